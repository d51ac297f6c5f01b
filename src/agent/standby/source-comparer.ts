// Compares a standby with its source in the background: schema objects, accounts, events and
// settings. It runs rarely while the standby follows, and continuously once a cut-over is requested.

import type { ReplicaSpec } from "../../api/cluster/replica-fields.ts";
import { isProviderAccount } from "../../api/cluster/source-scope.ts";
import { AGENT_USER } from "../../api/names.ts";
import { describeError } from "../../base/errors.ts";
import { derivePauseMs } from "../../mysql/dictionary/pace.ts";
import { findMissingSchemaPrivileges, setSessionLimitsForChecksums } from "../../mysql/schemas.ts";
import { type Session, sqlErrno } from "../../mysql/session.ts";
import { readInventory } from "../../mysql/standby/inventory.ts";
import { readReadOnlyOverriders } from "../../mysql/standby/overriders.ts";
import type { ContextFields } from "../context.ts";
import {
  compareInventories,
  type Comparison,
  type Difference,
  formatAccount,
} from "./decide/differences.ts";
import {
  isChannelRunning,
  type ReachableSource,
  shouldFollow,
  type SiteFacts,
} from "./decide/facts.ts";
import type { RootPasswordRotation } from "../tasks/accounts/password-rotation.ts";
import type { SourceCredentials } from "./source-credentials.ts";
import type { SourceObserver } from "./source-observer.ts";
import { SchemaComparer, type Sessions } from "./source-schemas.ts";

export type SourceComparerOptions = ContextFields<"clock" | "clusterUid"> & {
  readonly root: Pick<RootPasswordRotation, "openSession">;
  readonly credentials: Pick<SourceCredentials, "login">;
  readonly signal: AbortSignal;
};

type Request = {
  readonly source: ReachableSource;
  readonly spec: ReplicaSpec;
  /** False if the standby will not catch up, so that its schemas cannot be compared. */
  readonly mayCatchUp: boolean;
};
type Result = Omit<Comparison, "isFinal"> & { readonly isComplete: boolean };

/** The least pause between comparisons. */
const FOLLOWING_PAUSE_MS = 15_000;
const CUTOVER_PAUSE_MS = 1_000;
/** Before a cut-over, the pause is only this multiple of the time spent reading the schemas. */
const CUTOVER_PAUSE_RATIO = 2;
/** A failure is shown, and can be approved, once it has lasted this long. */
const FAILURE_GRACE_MS = 5_000;

export class SourceComparer {
  readonly #options: SourceComparerOptions;
  readonly #observer: Pick<SourceObserver, "openSession">;
  readonly #schemas: SchemaComparer;
  #objects: readonly Difference[] = [];
  #result: Result & { readonly startedAt: number } | undefined;
  #isRunning = false;
  #endedAt = -Infinity;
  #failingSince: number | undefined;

  constructor(options: SourceComparerOptions, observer: Pick<SourceObserver, "openSession">) {
    this.#options = options;
    this.#observer = observer;
    this.#schemas = new SchemaComparer(options);
  }

  /** Starts a comparison if one is due, and returns the latest result. Never waits. */
  poll(facts: Omit<SiteFacts, "comparison">): Comparison | undefined {
    const { channel, source, spec, wanted } = facts;
    if (spec === undefined || !shouldFollow(facts)) {
      [this.#result, this.#objects] = [undefined, []];
      return undefined;
    }
    const result = this.#result;
    const isFinal = source.isReachable && !!result?.isComplete &&
      result.startedAt >= source.quietSince;
    if (source.isReachable && !this.#isRunning) {
      const isRequested = wanted === "Active";
      const isAwaited = result === undefined || isRequested && source.isReadOnly && !isFinal;
      const mayCatchUp = source.isReadOnly || isChannelRunning(channel) && spec.delaySeconds === 0;
      if (this.#isDue(isRequested, isAwaited)) void this.#run({ mayCatchUp, source, spec });
    }
    return result && { differences: result.differences, overriders: result.overriders, isFinal };
  }

  #isDue(isRequested: boolean, isAwaited: boolean): boolean {
    const isFailing = this.#failingSince !== undefined;
    if (isAwaited && !isFailing) return true;
    const idleMs = this.#options.clock.monotonic() - this.#endedAt;
    const { readMs } = this.#schemas;
    return idleMs >=
      (isRequested || isAwaited
        ? Math.max(CUTOVER_PAUSE_MS, CUTOVER_PAUSE_RATIO * readMs)
        : derivePauseMs({ readMs, hasFailed: isFailing }, FOLLOWING_PAUSE_MS));
  }

  async #run(request: Request): Promise<void> {
    const { clock, root } = this.#options;
    const startedAt = clock.monotonic();
    using opened = new DisposableStack();
    const prepare = async (opening: Promise<Session>): Promise<Session> => {
      const session = opened.use(await opening);
      await setSessionLimitsForChecksums(session);
      return session;
    };
    this.#isRunning = true;
    try {
      const local = await prepare(root.openSession());
      const source = await prepare(this.#observer.openSession(request.spec));
      this.#result = { ...await this.#compare({ local, source }, request), startedAt };
      this.#failingSince = undefined;
    } catch (error) {
      this.#failingSince ??= startedAt;
      if (clock.monotonic() - this.#failingSince >= FAILURE_GRACE_MS) {
        const errno = sqlErrno(error);
        const cause = errno === undefined ? describeError(error) : `MySQL error ${errno}`;
        this.#result = { ...this.#notCompared(`the comparison fails with: ${cause}`), startedAt };
      }
    } finally {
      this.#endedAt = clock.monotonic();
      this.#isRunning = false;
    }
  }

  async #compare(sessions: Sessions, request: Request): Promise<Result> {
    const { clusterUid, credentials } = this.#options;
    const { mayCatchUp, source: state, spec } = request;
    const { local, source } = sessions;
    const missing = spec.peer ? [] : await findMissingSchemaPrivileges(source);
    if (missing.length > 0) {
      return this.#notCompared(`the account at the source lacks ${missing.join(", ")} ON *.*`);
    }
    const objects = mayCatchUp
      ? await this.#schemas.compare(sessions, state, spec.peer)
      : undefined;
    this.#objects = objects ?? this.#objects;
    const [there, here] = await Promise.all([
      readInventory(source, AGENT_USER),
      readInventory(local, AGENT_USER),
    ]);
    const replicationUser = (await credentials.login(spec)).user;
    const scope = { clusterUid, replicationUser, isPeer: spec.peer };
    return {
      differences: [...this.#objects, ...compareInventories(there, here, scope)],
      overriders: spec.peer ? [] : await readWriters(source),
      isComplete: objects !== undefined,
    };
  }

  #notCompared(text: string): Result {
    const differences = [...this.#objects, { topic: "Not compared", text } as const];
    return { differences, overriders: [], isComplete: true };
  }
}

/** The accounts that can write at a source that has only read_only on. */
async function readWriters(source: Session): Promise<string[]> {
  const [lock] = await source.query("SELECT @@global.read_only > @@global.super_read_only weak");
  if (Number(lock?.weak) !== 1) return [];
  return (await readReadOnlyOverriders(source)).filter((one) => !isProviderAccount(one))
    .map(formatAccount);
}
