// Sets mysqld's cache sizes according to its container's memory, and max_binlog_size according to
// the size of the data volume. The agent sets these system variables at runtime, so a Pod needs no
// restart after a resize or an operator upgrade. A variable that the user has set is left
// unchanged.

import type { Finding } from "../../../api/agent/findings.ts";
import { describeError } from "../../../base/errors.ts";
import { acquireAgentTaskLock, waitForBinaryLogMutex } from "../../../mysql/binlog/binary-logs.ts";
import { decideCacheSizes } from "../../../mysql/config/cache-sizes.ts";
import { computeBinlogSpaceLimits } from "../../../mysql/binlog/retention.ts";
import type { Session } from "../../../mysql/session.ts";
import {
  type GlobalVariable,
  readGlobalVariables,
  setGlobalUntilRestart,
} from "../../../mysql/config/variables.ts";
import type { ContextFields } from "../../context.ts";
import { isOnline } from "../../decide/facts.ts";
import type { MemoryAndVolumeLimits, MemoryAndVolumeLimitsObserver } from "./granted-resources.ts";
import { MIN_FREE_BYTES } from "../../observe/disk.ts";
import { ConsecutiveFailureCounter } from "../../observe/failures.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import type { DataVolumeFiles } from "../../observe/volume.ts";
import type { Task, TaskInput, TaskScheduler } from "../task.ts";

type CacheAndBinlogSizerOptions = ContextFields<"log"> & {
  readonly local: Pick<LocalServerObserver, "session" | "withSession">;
  readonly resources: Pick<MemoryAndVolumeLimitsObserver, "poll">;
  readonly volume: Pick<DataVolumeFiles, "space">;
};

export type CacheAndBinlogSizingInputs = MemoryAndVolumeLimits & {
  /** The value of spec.groupReplication.messageCacheSize. */
  readonly messageCacheSize: number | undefined;
};

const MESSAGE_CACHE_VARIABLE = "group_replication_message_cache_size";
const BUFFER_POOL_VARIABLE = "innodb_buffer_pool_size";
const BINLOG_SIZE_VARIABLE = "max_binlog_size";
const SIZE_VARIABLES = [
  BUFFER_POOL_VARIABLE,
  BINLOG_SIZE_VARIABLE,
  ...Object.keys(decideCacheSizes({}, 0)),
];

const CHECK_INTERVAL_MS = 60_000;
const RECHECK_DELAY_MS = 2_000;

export class CacheAndBinlogSizer implements Task {
  readonly name = "server-sizes";
  readonly #options: CacheAndBinlogSizerOptions;
  readonly #failure = new ConsecutiveFailureCounter(
    "sizing mysqld's caches and binary log files",
    "As a workaround, set the cache sizes and max_binlog_size in the Cluster's spec; see deploy/docs/configure.md",
  );
  #last: { readonly session: Session; readonly facts: string } | undefined;
  #messageCacheSize: number | undefined;

  constructor(options: CacheAndBinlogSizerOptions) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    return this.#failure.findings;
  }

  poll({ cluster, local }: TaskInput, scheduler: TaskScheduler): void {
    const { resources, local: { session } } = this.#options;
    const granted = resources.poll();
    if (session === undefined) return;
    // Keep the last known messageCacheSize while the Cluster is unreadable, invalid or paused.
    if (cluster?.groupReplication !== undefined && !cluster.paused) {
      this.#messageCacheSize = cluster.groupReplication.messageCacheSize;
    }
    const facts = { ...granted, messageCacheSize: this.#messageCacheSize };
    const current = { session, facts: JSON.stringify(facts) };
    // Check the variables at once if the memory, volume size or messageCacheSize has changed. Do
    // the same if the agent has reconnected to mysqld, because mysqld may have restarted.
    if (this.#last?.session !== session || this.#last.facts !== current.facts) scheduler.hurry();
    this.#last = current;
    const isMember = local.server === "up" && isOnline(local.member);
    scheduler.startIfDue(() => this.#round(session, facts, isMember));
  }

  async #round(
    session: Session,
    facts: CacheAndBinlogSizingInputs,
    isMember: boolean,
  ): Promise<number> {
    try {
      const isSettled = await this.#apply(session, facts);
      this.#failure.succeeded();
      return isSettled ? CHECK_INTERVAL_MS : RECHECK_DELAY_MS;
    } catch (error) {
      // Report the error only on an ONLINE member. MySQL rejects changes to group_replication_*
      // variables while Group Replication starts or stops.
      if (isMember) this.#failure.failed(error);
      this.#options.log.debug("cannot set the cache and binary log sizes", {
        err: describeError(error),
      });
      return RECHECK_DELAY_MS;
    }
  }

  /**
   * Sets mysqld's cache sizes and max_binlog_size where they differ from the wanted values. Returns
   * true if all of them were already correct. If it returns false, the caller checks them again
   * after a short delay.
   */
  async #apply(shared: Session, facts: CacheAndBinlogSizingInputs): Promise<boolean> {
    const { local, log, volume } = this.#options;
    const { free, total } = await volume.space();
    const volumeBytes = Math.min(facts.volumeBytes, total);
    const changes = planCacheAndBinlogSizeChanges(
      await readGlobalVariables(shared, SIZE_VARIABLES),
      {
        ...facts,
        volumeBytes,
      },
    );
    if (changes.size === 0) return true;
    await local.withSession(async (session) => {
      await acquireAgentTaskLock(session, "sizes");
      for (const [name, value] of changes) {
        if (name === BINLOG_SIZE_VARIABLE) {
          if (free < MIN_FREE_BYTES) continue;
          await waitForBinaryLogMutex(session);
        }
        await setGlobalUntilRestart(session, name, value);
        log.info("server variable set", { name, value });
      }
    });
    return false;
  }
}

/** Returns the new value of each system variable that must be changed. Does no I/O. */
export function planCacheAndBinlogSizeChanges(
  variables: ReadonlyMap<string, GlobalVariable>,
  { memory, messageCacheSize, volumeBytes }: CacheAndBinlogSizingInputs,
): Map<string, number> {
  const sizes = {
    ...decideCacheSizes(memory, Number(variables.get(BUFFER_POOL_VARIABLE)?.value ?? 0)),
    [BINLOG_SIZE_VARIABLE]: computeBinlogSpaceLimits(volumeBytes).file,
  };
  const changes = new Map<string, number>();
  for (const [name, size] of Object.entries(sizes)) {
    const variable = variables.get(name);
    if (variable === undefined) continue;
    const fromSpec = name === MESSAGE_CACHE_VARIABLE ? messageCacheSize : undefined;
    const wanted = fromSpec ?? (variable.isUsers ? undefined : size);
    if (wanted !== undefined && wanted !== Number(variable.value)) changes.set(name, wanted);
  }
  return changes;
}
