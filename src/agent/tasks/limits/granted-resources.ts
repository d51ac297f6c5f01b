// Reads this member's Pod and the size of its PersistentVolumeClaim. The memory and the size are
// not taken from the Cluster's spec, because a LimitRange, a webhook or a resize can make them
// differ from it. Reading mysqld's cgroup is not possible from the agent's container.

import { cpus } from "node:os";
import { memoryBytes, memoryToSizeFor, serverMemoryOf } from "../../../api/agent/sizing.ts";
import { persistentVolumeClaims, type Pod, pods } from "../../../api/kinds.ts";
import { APPLY_SETTINGS_ANNOTATION, MEMORY_TARGET_ANNOTATION } from "../../../api/labels.ts";
import { dataClaimName } from "../../../api/names.ts";
import { quantityValue } from "../../../api/quantity.ts";
import { isForbidden } from "../../../kube/api-error.ts";
import type { ContainerMemory } from "../../../mysql/config/sizing.ts";
import type { ContextFields } from "../../context.ts";
import { EAGER_INTERVAL_MS, type PendingRestartChecker } from "../settings/pending.ts";
import type { RunResult, Task, TaskDeclaration, TaskView } from "../task.ts";

type GrantedResourcesOptions = ContextFields<"client" | "identity" | "dataClaim" | "clock"> & {
  readonly pending: Pick<PendingRestartChecker, "current" | "hasChangedRecently">;
};

export type MemoryAndVolumeLimits = {
  /** Undefined until the Pod has been read. */
  readonly memory: ContainerMemory | undefined;
  /** mysqld's CPU limit, or else the node's CPUs. */
  readonly cpus?: number;
  /** Infinite until the claim has been read, so that no binary log is purged too early. */
  readonly volumeBytes: number;
  /** True from the announcement of a lower memory until the kubelet has applied it. */
  readonly isShrinking?: boolean;
  /** The hash of the configuration that the operator allows the agent to apply at run time. */
  readonly approvedConfig?: string | undefined;
};

const READ_INTERVAL_MS = 60_000;
const RESIZE_READ_INTERVAL_MS = 2_000;
/** A resize that is stuck for this long no longer causes frequent reads or page cache drops. */
const RESIZE_ATTENTION_MS = 900_000;
const RETRY_DELAY_MS = 10_000;
/**
 * The size assumed for an emptyDir data volume. Without it, the size limit for binary logs would be
 * based on the node's entire disk.
 */
const ASSUMED_EMPTY_DIR_BYTES = 10 * 2 ** 30;

export class MemoryAndVolumeLimitsObserver implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "granted-resources",
    runsOn: "any",
    whilePaused: "run",
    writes: [],
    intervalMs: READ_INTERVAL_MS,
    retryMs: RETRY_DELAY_MS,
    activity: "reading the member's Pod and volume claim",
  };

  readonly #options: GrantedResourcesOptions;
  readonly #nodeCpus = cpus().length;
  /** The last known values. */
  current: MemoryAndVolumeLimits = { memory: undefined, volumeBytes: Infinity };
  #resize = { step: "", since: 0 };

  constructor(options: GrantedResourcesOptions) {
    this.#options = options;
  }

  /** Each step of a resize or of a change of settings changes the Cluster's status. */
  rerunKey({ cluster }: TaskView): string {
    return `${cluster?.resourceVersion} ${this.#options.pending.current?.by}`;
  }

  async run(): Promise<RunResult> {
    const { client, identity: { namespace, podName: name }, pending } = this.#options;
    // This signal is never aborted, because the API client applies its own timeout.
    const { signal } = new AbortController();
    const pod = await client.of(pods).get({ namespace, name }, signal);
    if (pod === undefined) return { skippedForMs: RETRY_DELAY_MS };
    const { annotations = {} } = pod.metadata;
    const growth = pendingMemoryGrowth(pod);
    const target = annotations[MEMORY_TARGET_ANNOTATION];
    const isResizing = this.#isResizeRecent(growth === 0 && !target ? "" : `${target} ${growth}`);
    this.current = {
      memory: memoryToSizeFor(pod),
      cpus: Math.min(cpuLimitOf(pod), this.#nodeCpus),
      volumeBytes: await this.#volumeBytes(signal),
      isShrinking: isResizing && growth <= 0,
      approvedConfig: annotations[APPLY_SETTINGS_ANNOTATION],
    };
    const awaitsApproval = !!pending.current?.names.length;
    if (awaitsApproval && pending.hasChangedRecently) return EAGER_INTERVAL_MS;
    return isResizing
      ? RESIZE_READ_INTERVAL_MS
      : awaitsApproval
      ? RETRY_DELAY_MS
      : READ_INTERVAL_MS;
  }

  /** The main loop reports an unreachable API server. */
  isExpected(error: unknown): boolean {
    return !isForbidden(error);
  }

  /** `step` identifies the current step of a resize, and is empty if there is none. */
  #isResizeRecent(step: string): boolean {
    const now = this.#options.clock.monotonic();
    if (step !== this.#resize.step) this.#resize = { step, since: now };
    return step !== "" && now - this.#resize.since < RESIZE_ATTENTION_MS;
  }

  async #volumeBytes(signal: AbortSignal): Promise<number> {
    const { client, dataClaim, identity: { namespace, podName } } = this.#options;
    if (dataClaim === null) return ASSUMED_EMPTY_DIR_BYTES;
    const name = dataClaimName(dataClaim, podName);
    const claim = await client.of(persistentVolumeClaims).get({ namespace, name }, signal);
    const size = claim?.status?.capacity?.["storage"] ??
      claim?.spec.resources?.requests?.["storage"];
    return quantityValue(size ?? 0) || Infinity;
  }
}

/** The bytes by which the kubelet has yet to raise mysqld's memory; negative if it must lower it. */
function pendingMemoryGrowth({ spec, status }: Pod): number {
  const current = memoryBytes(serverMemoryOf(status?.containerStatuses ?? []));
  return current === 0 ? 0 : memoryBytes(serverMemoryOf(spec.containers)) - current;
}

function cpuLimitOf({ spec }: Pod): number {
  const server = spec.containers.find(({ name }) => name === "mysql");
  return quantityValue(server?.resources?.limits?.["cpu"] ?? 0) || Infinity;
}
