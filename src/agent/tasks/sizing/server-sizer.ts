// Keeps mysqld's sizes in line with its container's memory and its volume, without a restart, and
// reports the values that mysqld has. plan-sizes.ts decides; a value that the user has set is kept.

import type { Finding } from "../../../api/agent/findings.ts";
import { memoryBytes, type SizingReport } from "../../../api/agent/sizing.ts";
import { describeError } from "../../../base/errors.ts";
import { acquireAgentTaskLock, waitForBinaryLogMutex } from "../../../mysql/binlog/binary-logs.ts";
import { readBufferPoolActivity } from "../../../mysql/buffer-pool.ts";
import { parseOptionValues } from "../../../mysql/config/live-variables.ts";
import { SIZED_VARIABLES } from "../../../mysql/config/sizing.ts";
import { readGlobalVariables, setGlobalUntilRestart } from "../../../mysql/config/variables.ts";
import type { Session } from "../../../mysql/session.ts";
import type { ContextFields } from "../../context.ts";
import { isOnline } from "../../decide/facts.ts";
import { MIN_FREE_BYTES } from "../../observe/disk.ts";
import { ConsecutiveFailureCounter } from "../../observe/failures.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import type { DataVolumeFiles } from "../../observe/volume.ts";
import type { InstanceReportTaskFields } from "../../publish/report.ts";
import type {
  MemoryAndVolumeLimits,
  MemoryAndVolumeLimitsObserver,
} from "../limits/granted-resources.ts";
import type { Task, TaskInput, TaskScheduler } from "../task.ts";
import {
  BINLOG_SIZE_VARIABLE,
  findAutomaticConnections,
  planSizes,
  planStartOptions,
  type PodSizingFacts,
  type ServerSizingFacts,
  SIZING_VARIABLES,
} from "./plan-sizes.ts";
import { StartOptionFiles } from "./start-options.ts";

type ServerSizerOptions = ContextFields<"clock" | "log"> & {
  readonly local: Pick<LocalServerObserver, "session" | "withSession">;
  readonly resources: Pick<MemoryAndVolumeLimitsObserver, "poll" | "hurry" | "read">;
  readonly volume: Pick<DataVolumeFiles, "space">;
  readonly runDirectory: string;
  /** Reads the my.cnf of this Pod. */
  readonly readMyCnf: () => Promise<string>;
};

const CHECK_INTERVAL_MS = 60_000;
const RECHECK_DELAY_MS = 2_000;
/** A restarted agent waits this long for its Pod before it falls back to the smallest caches. */
const FIRST_READ_MS = 10_000;
/** A resize of the buffer pool that takes longer than this is reported. */
const SLOW_RESIZE_MS = 60_000;
const SLOW_RESIZE_WARNING: Finding = {
  reason: "SizingPending",
  message: "InnoDB has been resizing the buffer pool for over a minute. A long transaction can " +
    "delay that; see Innodb_buffer_pool_resize_status and mysqld's log",
};

export class ServerSizer implements Task {
  readonly name = "server-sizes";
  readonly #options: ServerSizerOptions;
  readonly #files: StartOptionFiles;
  readonly #failure = new ConsecutiveFailureCounter(
    "sizing mysqld",
    "As a workaround, set the sizes in the Cluster's spec; see deploy/docs/sizing.md",
  );
  #last: { readonly session: Session | undefined; readonly facts: string } | undefined;
  #clusterVersion: string | undefined;
  #messageCacheSize: number | undefined;
  /** The memory that the Pod had when this agent first read it. */
  #firstMemory: number | undefined;
  #firstPollAt: number | undefined;
  #resizingSince: number | undefined;
  #sizing: SizingReport | undefined;
  #findings: readonly Finding[] = [];
  #isOutdated = false;

  constructor(options: ServerSizerOptions) {
    this.#options = options;
    this.#files = new StartOptionFiles(options.runDirectory);
  }

  get findings(): readonly Finding[] {
    return [...this.#findings, ...this.#failure.findings];
  }

  get report(): InstanceReportTaskFields {
    return { sizing: this.#sizing };
  }

  /** In a new Pod, writes the options for mysqld's first start. Never throws. */
  async prepareFirstStart(): Promise<void> {
    try {
      if (this.#files.read()?.size !== 0) return;
      await this.#writeStartOptions(await this.#podFacts(await this.#options.resources.read()));
    } catch (error) {
      this.#options.log.warn("cannot size mysqld before its start", { err: describeError(error) });
    }
  }

  /** The sizes that the variables would get if my.cnf had this text. @throws SqlError */
  async sizesFor(session: Session, myCnf: string): Promise<Readonly<Record<string, number>>> {
    const pod = await this.#podFacts(this.#options.resources.poll());
    const facts = await this.#serverFacts(session, { ...pod, options: parseOptionValues(myCnf) });
    return planSizes(facts).sizes;
  }

  /** Call after my.cnf has changed. */
  noteChange(): void {
    this.#isOutdated = true;
  }

  poll({ cluster, local }: TaskInput, scheduler: TaskScheduler): void {
    const { clock, resources, local: { session } } = this.#options;
    // Each step of a resize changes the Cluster's status, which the agent watches.
    if (cluster?.resourceVersion !== this.#clusterVersion) resources.hurry();
    this.#clusterVersion = cluster?.resourceVersion;
    const granted = resources.poll();
    // Keep the last known messageCacheSize while the Cluster is unreadable, invalid or paused.
    if (cluster?.groupReplication !== undefined && !cluster.paused) {
      this.#messageCacheSize = cluster.groupReplication.messageCacheSize;
    }
    if (local.server === "down") this.#sizing = undefined;
    this.#firstPollAt ??= clock.monotonic();
    const isStarting = clock.monotonic() - this.#firstPollAt < FIRST_READ_MS;
    if (isStarting && granted.memory === undefined) return;
    // Check at once if an input has changed, or after a reconnect: mysqld may have restarted.
    const facts = JSON.stringify([granted, this.#messageCacheSize]);
    const hasChanged = this.#last?.session !== session || this.#last?.facts !== facts;
    if (hasChanged || this.#isOutdated) scheduler.hurry();
    this.#last = { session, facts };
    this.#isOutdated = false;
    const isMember = local.server === "up" && isOnline(local.member);
    scheduler.startIfDue(() => this.#round(session, granted, isMember));
  }

  async #round(
    session: Session | undefined,
    granted: MemoryAndVolumeLimits,
    isMember: boolean,
  ): Promise<number> {
    try {
      this.#files.setDroppingPageCache(granted.isShrinking === true);
      const facts = await this.#podFacts(granted);
      const isSettled = session === undefined || await this.#adjust(session, facts);
      await this.#writeStartOptions(facts);
      this.#failure.succeeded();
      return isSettled ? CHECK_INTERVAL_MS : RECHECK_DELAY_MS;
    } catch (error) {
      // Report the error only on an ONLINE member. MySQL rejects changes to group_replication_*
      // variables while Group Replication starts or stops.
      if (isMember) this.#failure.failed(error);
      this.#options.log.debug("cannot size mysqld", { err: describeError(error) });
      return RECHECK_DELAY_MS;
    }
  }

  async #podFacts({ memory, volumeBytes }: MemoryAndVolumeLimits): Promise<PodSizingFacts> {
    const options = parseOptionValues(await this.#options.readMyCnf());
    return { memory, volumeBytes, options, messageCacheSize: this.#messageCacheSize };
  }

  async #serverFacts(session: Session, pod: PodSizingFacts): Promise<ServerSizingFacts> {
    const { free, total } = await this.#options.volume.space();
    return {
      ...pod,
      volumeBytes: Math.min(pod.volumeBytes, total),
      freeBytes: free,
      variables: await readGlobalVariables(session, SIZING_VARIABLES),
      isEnabled: this.#isEnabled(pod),
      ownConnections: this.#files.readOwnConnections(),
    };
  }

  /** In a Pod of an older operator, automatic sizing begins with the first resize. */
  #isEnabled({ memory }: PodSizingFacts): boolean {
    const bytes = memory && memoryBytes(memory);
    this.#firstMemory ??= bytes;
    return this.#files.read() !== undefined || bytes !== this.#firstMemory;
  }

  async #writeStartOptions(facts: PodSizingFacts): Promise<void> {
    if (facts.memory === undefined || !this.#isEnabled(facts)) return;
    await this.#files.write(planStartOptions(facts));
  }

  /** Sets the variables that differ. Returns true if mysqld already had all of its sizes. */
  async #adjust(session: Session, pod: PodSizingFacts): Promise<boolean> {
    const facts = await this.#serverFacts(session, pod);
    const { isResizing } = await readBufferPoolActivity(session);
    const { changes, findings, needsRestart, sizes } = planSizes(facts);
    const connections = findAutomaticConnections(facts);
    if (connections !== undefined) {
      await this.#files.recordOwnConnections([connections, Number(sizes["max_connections"])]);
    }
    const now = this.#options.clock.monotonic();
    this.#resizingSince = isResizing ? this.#resizingSince ?? now : undefined;
    const isSlow = now - (this.#resizingSince ?? now) > SLOW_RESIZE_MS;
    this.#findings = isSlow ? [SLOW_RESIZE_WARNING, ...findings] : findings;
    const isSettled = changes.size === 0 && !isResizing;
    const usesMemory = (name: string): boolean => name !== BINLOG_SIZE_VARIABLE;
    const isDone = !isResizing && ![...changes.keys()].some(usesMemory);
    const values = SIZED_VARIABLES.flatMap((name) => {
      const variable = facts.variables.get(name);
      return variable === undefined ? [] : [[name, Number(variable.value)]];
    });
    this.#sizing = pod.memory && {
      memory: memoryBytes(pod.memory),
      state: needsRestart ? "NeedsRestart" : isDone ? "Done" : "Resizing",
      ...(isResizing && { isPoolResizing: true }),
      values: Object.fromEntries(values),
    };
    // InnoDB refuses a new buffer pool size during a resize. On a full disk, changing
    // max_binlog_size would block all other SET statements and new connections.
    const possible = [...changes].filter(([name]) =>
      !(name === "innodb_buffer_pool_size" && isResizing) &&
      !(name === BINLOG_SIZE_VARIABLE && facts.freeBytes < MIN_FREE_BYTES)
    );
    if (possible.length > 0) await this.#set(possible, pod);
    return isSettled;
  }

  async #set(changes: readonly (readonly [string, number])[], pod: PodSizingFacts): Promise<void> {
    const { local, log, readMyCnf } = this.#options;
    await local.withSession(async (session) => {
      await acquireAgentTaskLock(session, "sizes");
      // The agent may have applied a value from the spec since these changes were planned.
      if (String([...parseOptionValues(await readMyCnf())]) !== String([...pod.options])) return;
      for (const [name, value] of changes) {
        if (name === BINLOG_SIZE_VARIABLE) await waitForBinaryLogMutex(session);
        await setGlobalUntilRestart(session, name, value);
        log.info("server variable set", { name, value });
      }
    });
  }
}
