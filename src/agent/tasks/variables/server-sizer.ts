// The variable reconciler's input for sizes. It gathers the facts for plan-sizes.ts, writes the
// options of mysqld's next start, and reports the values that mysqld has.

import type { Finding } from "../../../api/agent/findings.ts";
import { memoryBytes, type SizingReport } from "../../../api/agent/sizing.ts";
import { AGENT_USER } from "../../../api/names.ts";
import { readBufferPoolActivity, readBufferPoolBytes } from "../../../mysql/buffer-pool.ts";
import { SIZED_VARIABLES } from "../../../mysql/config/sizing.ts";
import type { VariableWithOrigin } from "../../../mysql/config/variable-origins.ts";
import { classifyVariable } from "../../../mysql/config/variables.ts";
import type { Session } from "../../../mysql/session.ts";
import type { ContextFields } from "../../context.ts";
import { MIN_FREE_BYTES } from "../../observe/disk.ts";
import type { DataVolumeFiles } from "../../observe/volume.ts";
import type { MemoryAndVolumeLimits } from "../limits/granted-resources.ts";
import {
  BINLOG_SIZE_VARIABLE,
  findAutomaticConnections,
  planSizes,
  planStartOptions,
  type PodSizingFacts,
  type ServerSizingFacts,
  SIZING_VARIABLES,
  type SizingPlan,
} from "./plan-sizes.ts";
import { StartOptionFiles } from "./start-options.ts";

export type ServerSizerOptions = ContextFields<"clock"> & {
  readonly volume: Pick<DataVolumeFiles, "persistedVariables" | "space">;
  readonly runDirectory: string;
};

/** A restarted agent waits this long for its Pod before it falls back to the smallest caches. */
const FIRST_READ_MS = 10_000;
/** A resize of the buffer pool that takes longer than this is reported. */
const SLOW_RESIZE_MS = 60_000;
const SLOW_RESIZE_WARNING: Finding = {
  reason: "SizingPending",
  message: "InnoDB has been resizing the buffer pool for over a minute. A long transaction can " +
    "delay that; see Innodb_buffer_pool_resize_status and mysqld's log",
};

export class ServerSizer {
  readonly #options: ServerSizerOptions;
  readonly #files: StartOptionFiles;
  #firstPollAt: number | undefined;
  #resizingSince: number | undefined;
  sizing: SizingReport | undefined;
  findings: readonly Finding[] = [];

  constructor(options: ServerSizerOptions) {
    this.#options = options;
    this.#files = new StartOptionFiles(options.runDirectory);
  }

  /** True in a new Pod, until the options for mysqld's first start are written. */
  get isUnprepared(): boolean {
    return this.#files.read().size === 0;
  }

  /** The sizes that the variables should have. */
  async sizesFor(
    variables: readonly VariableWithOrigin[],
    pod: PodSizingFacts,
  ): Promise<SizingPlan["sizes"]> {
    return planSizes(await this.#serverFacts(variables, pod)).sizes;
  }

  async #serverFacts(
    variables: readonly VariableWithOrigin[],
    pod: PodSizingFacts,
  ): Promise<ServerSizingFacts> {
    const { free, total } = await this.#options.volume.space();
    return {
      ...pod,
      volumeBytes: Math.min(pod.volumeBytes, total),
      freeBytes: free,
      variables: new Map(
        variables.filter(({ name }) => SIZING_VARIABLES.includes(name))
          .map((one) => [one.name, classifyVariable(one, AGENT_USER)]),
      ),
      ownConnections: this.#files.readOwnConnections(),
    };
  }

  async writeStartOptions(facts: PodSizingFacts & MemoryAndVolumeLimits): Promise<void> {
    this.#files.setDroppingPageCache(facts.isShrinking === true);
    if (facts.memory === undefined) return;
    await this.#files.write(planStartOptions(facts));
  }

  /** Returns the sizes that may be set now, and whether mysqld has all of its sizes. */
  async plan(
    session: Session,
    variables: readonly VariableWithOrigin[],
    pod: PodSizingFacts,
  ): Promise<{ sizes: ReadonlyMap<string, number>; isSettled: boolean }> {
    const now = this.#options.clock.monotonic();
    this.#firstPollAt ??= now;
    if (pod.memory === undefined && now - this.#firstPollAt < FIRST_READ_MS) {
      return { sizes: new Map(), isSettled: false };
    }
    const facts = await this.#serverFacts(variables, pod);
    const { isResizing } = await readBufferPoolActivity(session);
    const { changes, findings, needsRestart, sizes } = planSizes(facts);
    const connections = findAutomaticConnections(facts);
    if (connections !== undefined) {
      await this.#files.recordOwnConnections([connections, Number(sizes["max_connections"])]);
    }
    this.#resizingSince = isResizing ? this.#resizingSince ?? now : undefined;
    const isSlow = now - (this.#resizingSince ?? now) > SLOW_RESIZE_MS;
    this.findings = isSlow ? [SLOW_RESIZE_WARNING, ...findings] : findings;
    const isSettled = changes.size === 0 && !isResizing;
    const usesMemory = (name: string): boolean => name !== BINLOG_SIZE_VARIABLE;
    const isDone = !isResizing && ![...changes.keys()].some(usesMemory);
    const values = SIZED_VARIABLES.flatMap((name) => {
      const variable = facts.variables.get(name);
      return variable === undefined ? [] : [[name, Number(variable.value)]];
    });
    this.sizing = pod.memory && {
      memory: memoryBytes(pod.memory),
      state: needsRestart ? "NeedsRestart" : isDone ? "Done" : "Resizing",
      ...(isResizing && { isPoolResizing: true }),
      values: {
        ...Object.fromEntries(values),
        ...isResizing && { innodb_buffer_pool_size: await readBufferPoolBytes(session) },
      },
    };
    // InnoDB refuses a new buffer pool size during a resize. On a full disk, changing
    // max_binlog_size would block all other SET statements and new connections.
    const possible = [...changes].filter(([name]) =>
      !(name === "innodb_buffer_pool_size" && isResizing) &&
      !(name === BINLOG_SIZE_VARIABLE && facts.freeBytes < MIN_FREE_BYTES)
    );
    return { sizes: new Map(possible), isSettled };
  }
}
