// Compares a standby with its source in the background: schema objects, accounts, events and
// settings. Reading thousands of tables takes seconds, so the checksums are kept while a server runs
// no DDL. The last comparison, for which applications wait, then reads only what is quick.

import type { ReplicaSpec } from "../../../api/cluster/replica-fields.ts";
import { isProviderAccount } from "../../../api/cluster/source-scope.ts";
import { AGENT_USER } from "../../../api/names.ts";
import { describeError } from "../../../base/errors.ts";
import { readExecutedGtids } from "../../../mysql/binlog/binary-logs.ts";
import {
  findMissingSchemaPrivileges,
  parseSchemaObjectKey,
  readDdlStatementCount,
  readSchemaObjectChecksums,
  type SchemaObjectChecksums,
  setSessionLimitsForChecksums,
} from "../../../mysql/schemas.ts";
import { type Session, sqlErrno } from "../../../mysql/session.ts";
import * as inventory from "../../../mysql/source/inventory.ts";
import { readReadOnlyOverriders } from "../../../mysql/source/overriders.ts";
import type { ContextFields } from "../../context.ts";
import {
  compareInventories,
  type Comparison,
  describeObjectDifferences,
  type Difference,
  findDifferingKeys,
  formatAccount,
} from "../../replica/differences.ts";
import { isChannelRunning, shouldFollow, type SiteFacts } from "../../replica/facts.ts";
import type { RootPasswordRotation } from "../accounts/password-rotation.ts";
import type { SourceCredentials } from "./source-credentials.ts";
import type { SourceObserver } from "./source-observer.ts";

export type SourceComparerOptions = ContextFields<"clock" | "clusterUid"> & {
  readonly root: Pick<RootPasswordRotation, "openSession">;
  readonly credentials: Pick<SourceCredentials, "login">;
};

type Facts = Omit<SiteFacts, "comparison">;
type Result = Omit<Comparison, "isFinal"> & {
  readonly startedAt: number;
  readonly isComplete: boolean;
};
type Sessions = { readonly source: Session; readonly local: Session };

const FOLLOWING_INTERVAL_MS = 15_000;
const CUTOVER_INTERVAL_MS = 1_000;
/** While applications use the source, the pause between two reads of its schemas is this much longer than a read. */
const PAUSE_TO_READ_RATIO = { following: 50, cutover: 2 };
const CACHE_LIFETIME_MS = 600_000;
const CATCH_UP_SECONDS = 2;
/** A failure is shown, and can be approved, once it has lasted this long. */
const FAILURE_GRACE_MS = 5_000;
const MAX_OBJECTS_TO_READ_SINGLY = 100;

/** One server's checksums, and the count of its DDL statements before they were read. */
class ChecksumCache {
  checksums: SchemaObjectChecksums = new Map();
  #stamp = "";
  #readAt = -Infinity;

  /** Returns true if it had to read the schemas. */
  async refresh(
    session: Session,
    server: string,
    now: number,
    mayExpire: boolean,
  ): Promise<boolean> {
    const stamp = `${server} ${await readDdlStatementCount(session)}`;
    const isExpired = mayExpire && now - this.#readAt > CACHE_LIFETIME_MS;
    if (stamp === this.#stamp && !isExpired) return false;
    this.checksums = await readSchemaObjectChecksums(session, "complete");
    [this.#stamp, this.#readAt] = [stamp, now];
    return true;
  }

  /** The count rises when a statement starts, so a slow one can leave an outdated checksum. */
  async reread(session: Session, keys: readonly string[]): Promise<void> {
    const only = keys.length > MAX_OBJECTS_TO_READ_SINGLY
      ? undefined
      : keys.map(parseSchemaObjectKey);
    const current = await readSchemaObjectChecksums(session, "complete", only);
    for (const key of keys) {
      const checksum = current.get(key);
      if (checksum === undefined) this.checksums.delete(key);
      else this.checksums.set(key, checksum);
    }
  }
}

export class SourceComparer {
  readonly #options: SourceComparerOptions;
  readonly #observer: Pick<SourceObserver, "openSession">;
  readonly #caches = { source: new ChecksumCache(), local: new ChecksumCache() };
  #objects: readonly Difference[] = [];
  #result: Result | undefined;
  #isRunning = false;
  #last = { endedAt: -Infinity, schemaReadMs: 0 };
  #failingSince: number | undefined;

  constructor(options: SourceComparerOptions, observer: Pick<SourceObserver, "openSession">) {
    this.#options = options;
    this.#observer = observer;
  }

  /** Starts a comparison if one is due, and returns the latest result. Never waits. */
  poll(facts: Facts): Comparison | undefined {
    const { source, spec, wanted } = facts;
    const now = this.#options.clock.monotonic();
    const follows = shouldFollow(facts);
    if (!follows) this.#result = undefined;
    const result = this.#result;
    const isLocked = source.isReachable && source.isReadOnly;
    const isFinal = isLocked && !!result?.isComplete && result.startedAt >= source.quietSince;
    const mayStart = follows ? source.isReachable : spec?.peer;
    if (spec !== undefined && wanted !== undefined && mayStart && !this.#isRunning) {
      const isRequested = follows && wanted === "Active";
      const isAwaited = isRequested && isLocked && !isFinal && this.#failingSince === undefined;
      const { endedAt, schemaReadMs } = this.#last;
      const pauseMs = isRequested || this.#failingSince !== undefined
        ? Math.max(CUTOVER_INTERVAL_MS, PAUSE_TO_READ_RATIO.cutover * schemaReadMs)
        : Math.max(FOLLOWING_INTERVAL_MS, PAUSE_TO_READ_RATIO.following * schemaReadMs);
      const isFirst = follows && result === undefined && this.#failingSince === undefined;
      if (isAwaited || isFirst || now - endedAt >= pauseMs) void this.#run(facts, spec, now);
    }
    return result && { differences: result.differences, overriders: result.overriders, isFinal };
  }

  async #run(facts: Facts, spec: ReplicaSpec, startedAt: number): Promise<void> {
    const { clock, root } = this.#options;
    const opened: Session[] = [];
    const prepare = async (opening: Promise<Session>): Promise<Session> => {
      const session = await opening;
      opened.push(session);
      await setSessionLimitsForChecksums(session);
      return session;
    };
    this.#isRunning = true;
    this.#last.schemaReadMs = 0;
    try {
      const local = await prepare(root.openSession());
      if (shouldFollow(facts)) {
        const source = await prepare(this.#observer.openSession(spec));
        this.#result = { ...await this.#compare({ local, source }, facts, spec), startedAt };
      } else await this.#publishForPeer(local);
      this.#failingSince = undefined;
    } catch (error) {
      this.#failingSince ??= clock.monotonic();
      if (clock.monotonic() - this.#failingSince >= FAILURE_GRACE_MS) {
        const errno = sqlErrno(error);
        const cause = errno === undefined ? describeError(error) : `MySQL error ${errno}`;
        const failure = notCompared(`the comparison fails with ${cause}`);
        const differences = [...this.#objects, failure];
        this.#result = { differences, overriders: [], startedAt, isComplete: true };
      }
    } finally {
      for (const session of opened) session.close();
      this.#last.endedAt = clock.monotonic();
      this.#isRunning = false;
    }
  }

  async #publishForPeer(local: Session): Promise<void> {
    await this.#refresh("local", local, "", true);
    const digest = inventory.digestHiddenObjects(this.#caches.local.checksums);
    await inventory.publishHiddenObjectsDigest(local, digest);
  }

  async #compare(
    sessions: Sessions,
    facts: Facts,
    spec: ReplicaSpec,
  ): Promise<Omit<Result, "startedAt">> {
    const { clusterUid, credentials } = this.#options;
    const { local, source } = sessions;
    const missing = spec.peer ? [] : await findMissingSchemaPrivileges(source);
    if (missing.length > 0) {
      const text = `the source hides objects from an account without ${missing.join(", ")} ON *.*`;
      return { differences: [notCompared(text)], overriders: [], isComplete: true };
    }
    const applies = isChannelRunning(facts.channel) && spec.delaySeconds === 0 ||
      facts.source.isReachable && facts.source.isReadOnly;
    const objects = applies ? await this.#compareObjects(sessions, facts, spec) : undefined;
    this.#objects = objects ?? this.#objects;
    const [there, here] = await Promise.all([
      inventory.readInventory(source, AGENT_USER),
      inventory.readInventory(local, AGENT_USER),
    ]);
    const replicationUser = (await credentials.login(spec)).user;
    const others = compareInventories(there, here, {
      clusterUid,
      replicationUser,
      isPeer: spec.peer,
    });
    const [lock] = await source.query("SELECT @@global.read_only > @@global.super_read_only weak");
    const overriders = Number(lock?.weak) === 1 && !spec.peer
      ? (await readReadOnlyOverriders(source)).filter((one) => !isProviderAccount(one))
      : [];
    return {
      differences: [...this.#objects, ...others],
      overriders: overriders.map(formatAccount),
      isComplete: objects !== undefined,
    };
  }

  /** Returns undefined if the standby is behind, or if the source is changing a differing object. */
  async #compareObjects(
    sessions: Sessions,
    { source: state }: Facts,
    { peer }: ReplicaSpec,
  ): Promise<Difference[] | undefined> {
    const { local, source } = this.#caches;
    if (!state.isReachable || !await catchUp(sessions)) return undefined;
    await Promise.all([
      this.#refresh("source", sessions.source, state.uuid, !state.isReadOnly),
      this.#refresh("local", sessions.local, "", !state.isReadOnly),
    ]);
    const differing = (): string[] =>
      findDifferingKeys(source.checksums, local.checksums)
        .filter((key) => !peer || !inventory.isHiddenFromPeer(key));
    const suspects = differing();
    if (suspects.length > 0) {
      // A difference is real if the source's object stays the same while the standby catches up.
      await source.reread(sessions.source, suspects);
      const before = suspects.map((key) => source.checksums.get(key));
      if (!await catchUp(sessions)) return undefined;
      await local.reread(sessions.local, suspects);
      await source.reread(sessions.source, suspects);
      if (suspects.some((key, index) => source.checksums.get(key) !== before[index])) {
        return undefined;
      }
    }
    const found = describeObjectDifferences(differing(), source.checksums, local.checksums);
    const digest = peer ? await inventory.readHiddenObjectsDigest(sessions.source) : undefined;
    return digest === undefined || digest === inventory.digestHiddenObjects(local.checksums)
      ? found
      : [...found, { topic: "Schemas", text: "triggers or events differ" }];
  }

  async #refresh(
    side: keyof Sessions,
    session: Session,
    server: string,
    mayExpire: boolean,
  ): Promise<void> {
    const { clock } = this.#options;
    const now = clock.monotonic();
    if (!await this.#caches[side].refresh(session, server, now, mayExpire)) return;
    this.#last.schemaReadMs = Math.max(this.#last.schemaReadMs, clock.monotonic() - now);
  }
}

const notCompared = (text: string): Difference => ({ topic: "Not compared", text });

async function catchUp({ local, source }: Sessions): Promise<boolean> {
  const [row] = await local.query(
    `SELECT WAIT_FOR_EXECUTED_GTID_SET(?, ${CATCH_UP_SECONDS}) late`,
    [await readExecutedGtids(source)],
    2_000 * CATCH_UP_SECONDS,
  );
  return Number(row?.late) === 0;
}
