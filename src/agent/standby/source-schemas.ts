// Compares a standby's schema objects with its source's. Reading thousands of tables takes seconds,
// so each server's checksums are kept while it runs no DDL. The last comparison before a cut-over,
// for which applications wait, then reads only two counters.

import { AGENT_USER } from "../../api/names.ts";
import type { Clock } from "../../base/clock.ts";
import { readExecutedGtids } from "../../mysql/binlog/binary-logs.ts";
import { ScanTimer } from "../../mysql/dictionary/pace.ts";
import { waitForExecutedGtids } from "../../mysql/replication/applier.ts";
import {
  findDifferingKeys,
  parseSchemaObjectKey,
  readDdlStatementCount,
  readSchemaObjectChecksums,
  type SchemaObject,
  type SchemaObjectChecksums,
} from "../../mysql/schemas.ts";
import type { Session } from "../../mysql/session.ts";
import { isProgramKind, requestProgramChecksums } from "../../mysql/standby/program-checksums.ts";
import type { SourceState } from "../../mysql/standby/source-state.ts";
import { describeObjectDifferences, type Difference } from "./decide/differences.ts";

export type Sessions = { readonly source: Session; readonly local: Session };
type Read = (only?: readonly SchemaObject[]) => Promise<SchemaObjectChecksums>;

const CACHE_LIFETIME_MS = 600_000;
const CATCH_UP_SECONDS = 2;
const PEER_ANSWER_TIMEOUT_MS = 10_000;
const MAX_OBJECTS_TO_READ_SINGLY = 100;
const PROGRAMS_NOT_COMPARED: Difference = {
  topic: "Peer",
  text: "triggers and events were not compared, because the peer's agent did not list them",
};

class ChecksumCache {
  checksums: SchemaObjectChecksums = new Map();
  #stamp = "";

  invalidate(): void {
    this.#stamp = "";
  }

  /** `stamp` must have been read before. */
  async refresh(stamp: string, read: Read): Promise<void> {
    if (stamp === this.#stamp) return;
    this.checksums = await read();
    this.#stamp = stamp;
  }

  /** The DDL counter rises when a statement starts, so a slow one can leave an outdated checksum. */
  async reread(keys: readonly string[], read: Read): Promise<void> {
    const isFew = keys.length <= MAX_OBJECTS_TO_READ_SINGLY;
    const current = await read(isFew ? keys.map(parseSchemaObjectKey) : undefined);
    for (const key of keys) {
      const checksum = current.get(key);
      if (checksum === undefined) this.checksums.delete(key);
      else this.checksums.set(key, checksum);
    }
  }
}

export class SchemaComparer {
  readonly #options: { readonly clock: Clock; readonly signal: AbortSignal };
  readonly #source = new ChecksumCache();
  readonly #local = new ChecksumCache();
  /** Changes now and then while the source is unlocked, because a restart resets its counter. */
  #epoch = 0;
  /** True if the peer's agent has not shown its triggers and events in time. */
  #hidesPrograms = false;
  #timers: ScanTimer[] = [];

  constructor(options: { readonly clock: Clock; readonly signal: AbortSignal }) {
    this.#options = options;
  }

  /** How long the last comparison, even a failed one, spent reading all checksums of one server. */
  get readMs(): number {
    return Math.max(0, ...this.#timers.map(({ readMs }) => readMs));
  }

  /**
   * Returns undefined if the standby is behind, or if the source is changing a differing object.
   * @throws SqlError
   */
  async compare(
    sessions: Sessions,
    { isReadOnly, uuid }: SourceState,
    isPeer: boolean,
  ): Promise<Difference[] | undefined> {
    const { clock } = this.#options;
    const [source, local] = [this.#source, this.#local];
    const timed = (read: Read): Read => {
      const timer = new ScanTimer(clock);
      this.#timers.push(timer);
      return (only) => only === undefined ? timer.time(read) : read(only);
    };
    this.#timers = [];
    const readLocal = timed((only) => readSchemaObjectChecksums(sessions.local, "complete", only));
    const readSource = timed((only) => this.#readSource(sessions.source, isPeer, only));
    if (!await catchUp(sessions)) return undefined;
    const startedAt = clock.monotonic();
    if (!isReadOnly && startedAt - this.#epoch > CACHE_LIFETIME_MS) this.#epoch = startedAt;
    const stampOf = async (session: Session): Promise<string> =>
      `${uuid} ${this.#epoch} ${await readDdlStatementCount(session)}`;
    const stamps = [await stampOf(sessions.source), await stampOf(sessions.local)] as const;
    if (this.#hidesPrograms) source.invalidate();
    await Promise.all([source.refresh(stamps[0], readSource), local.refresh(stamps[1], readLocal)]);
    const suspects = this.#differingKeys();
    if (suspects.length === 0) return this.#describe([]);
    // A difference is real if the source's object stays the same while the standby catches up.
    await source.reread(suspects, readSource);
    const before = suspects.map((key) => source.checksums.get(key));
    if (!await catchUp(sessions)) return undefined;
    await local.reread(suspects, readLocal);
    await source.reread(suspects, readSource);
    if (suspects.some((key, index) => source.checksums.get(key) !== before[index])) {
      return undefined;
    }
    return this.#describe(this.#differingKeys());
  }

  #describe(keys: readonly string[]): Difference[] {
    const found = describeObjectDifferences(keys, this.#source.checksums, this.#local.checksums);
    return this.#hidesPrograms ? [...found, PROGRAMS_NOT_COMPARED] : found;
  }

  #differingKeys(): string[] {
    return findDifferingKeys(this.#source.checksums, this.#local.checksums)
      .filter((key) => !this.#hidesPrograms || !isProgramKind(parseSchemaObjectKey(key).kind));
  }

  async #readSource(
    session: Session,
    isPeer: boolean,
    only: readonly SchemaObject[] | undefined,
  ): Promise<SchemaObjectChecksums> {
    const checksums = await readSchemaObjectChecksums(session, "complete", only);
    if (only?.every(({ kind }) => !isProgramKind(kind))) return checksums;
    const request = { ...this.#options, agentUser: AGENT_USER, timeoutMs: PEER_ANSWER_TIMEOUT_MS };
    const programs = isPeer ? await requestProgramChecksums(session, request) : [];
    this.#hidesPrograms = programs === undefined;
    for (const [key, checksum] of programs ?? []) checksums.set(key, checksum);
    return checksums;
  }
}

async function catchUp({ local, source }: Sessions): Promise<boolean> {
  return await waitForExecutedGtids(local, await readExecutedGtids(source), CATCH_UP_SECONDS);
}
