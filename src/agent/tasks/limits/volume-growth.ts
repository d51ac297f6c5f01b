// With spec.volumeAutoExpansion, reports the size that the data volume needs. The operator expands
// the claims, because agents may not write them.

import type { Finding } from "../../../api/agent/findings.ts";
import { quantityValue } from "../../../api/quantity.ts";
import { computeBinlogSpaceLimits, totalBytes } from "../../../mysql/binlog/retention.ts";
import type { ContextFields } from "../../context.ts";
import { isOnline } from "../../decide/facts.ts";
import type { DataVolumeFiles } from "../../observe/volume.ts";
import type { InstanceReportTaskFields } from "../../publish/report.ts";
import type { MemoryAndVolumeLimitsObserver } from "./granted-resources.ts";
import type { BinaryLogPurger } from "./log-purger.ts";
import type { Task, TaskDeclaration, TaskView } from "../task.ts";

type VolumeGrowthOptions = ContextFields<"clock"> & {
  readonly resources: Pick<MemoryAndVolumeLimitsObserver, "current">;
  readonly volume: Pick<DataVolumeFiles, "binaryLogs" | "usage">;
  readonly purger: Pick<BinaryLogPurger, "spareBytes">;
};

export type VolumeGrowthFacts = {
  readonly capacity: number;
  readonly used: number;
  /** Bytes by which the data has grown within the last hour. The logs are bounded and left out. */
  readonly hourlyGrowth: number;
  /** Bytes of all binary logs, and of those that only applications may need. */
  readonly logs: number;
  readonly spareLogs: number;
};

const GIB = 2 ** 30;
const HOUR_MS = 3_600_000;
const SAMPLE_INTERVAL_MS = 60_000;
const CHECK_INTERVAL_MS = 2_000;
/** Some clouds allow one expansion in six hours. One more hour is the safety margin. */
const HOURS_AHEAD = 7;

/** Pure: the size to expand the volume to, or undefined if it is large enough. */
export function decideVolumeSize(facts: VolumeGrowthFacts): number | undefined {
  const { capacity, hourlyGrowth, logs, spareLogs } = facts;
  const { reserve, share } = computeBinlogSpaceLimits(capacity);
  // Spare logs beyond the logs' share give way to the data. On a volume this full, they have not.
  const isLow = capacity - facts.used < reserve / 2;
  const used = facts.used - (isLow ? 0 : Math.min(spareLogs, Math.max(0, logs - share)));
  if (capacity - used >= Math.max(capacity / 5, reserve, HOURS_AHEAD * hourlyGrowth)) {
    return undefined;
  }
  // One step at most triples the volume, because a short import also looks like fast growth.
  const wanted = Math.min(used + 2 * HOURS_AHEAD * hourlyGrowth, 3 * capacity);
  return Math.ceil(Math.max(wanted, 1.5 * capacity) / GIB) * GIB;
}

export class VolumeGrowthObserver implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "volume-growth",
    runsOn: "any",
    whilePaused: "run",
    writes: [],
    intervalMs: CHECK_INTERVAL_MS,
    retryMs: 5_000,
    activity: "measuring the data volume",
  };
  readonly #options: VolumeGrowthOptions;
  #samples: { readonly at: number; readonly data: number }[] = [];
  #request: { readonly capacity: number; readonly size: number } | undefined;
  #maxSize: string | number | undefined;

  constructor(options: VolumeGrowthOptions) {
    this.#options = options;
  }

  get report(): InstanceReportTaskFields {
    return { neededVolumeBytes: this.#request?.size };
  }

  get findings(): readonly Finding[] {
    const maximum = quantityValue(this.#maxSize ?? 0) ?? 0;
    if (this.#request === undefined || this.#request.capacity < maximum) return [];
    const message = "the data volume has little free space, or would fill within seven hours at " +
      "the last hour's growth, and has reached its maximum of " +
      `${this.#maxSize}. Raise spec.volumeAutoExpansion.maxSize, or delete data`;
    return [{ reason: "VolumeAtMaximum", message }];
  }

  observe({ local, spec }: TaskView): void {
    this.#maxSize = spec?.volumeAutoExpansion?.maxSize;
    // A clone fills the volume quickly, but says nothing about how fast the data grows.
    if (local.server !== "up" || !isOnline(local.member)) this.#samples = [];
    if (this.#maxSize === undefined) this.#request = undefined;
  }

  isNeeded(): boolean {
    return this.#maxSize !== undefined;
  }

  async run(): Promise<number> {
    const { clock, purger, resources, volume } = this.#options;
    const capacity = resources.current.volumeBytes;
    if (capacity === Infinity) return CHECK_INTERVAL_MS;
    const at = clock.monotonic();
    const { data, used } = await volume.usage(capacity);
    this.#samples = this.#samples.filter((sample) => at - sample.at < HOUR_MS);
    const lastAt = this.#samples.at(-1)?.at ?? -Infinity;
    if (at - lastAt >= SAMPLE_INTERVAL_MS) this.#samples.push({ at, data });
    const hourlyGrowth = data - (this.#samples[0]?.data ?? data);
    const logs = totalBytes(await volume.binaryLogs());
    const size = decideVolumeSize({
      capacity,
      used,
      hourlyGrowth,
      logs,
      spareLogs: purger.spareBytes,
    });
    // Keep an open request unchanged, because a second one could cost six hours.
    const isOpen = this.#request?.capacity === capacity;
    if (size === undefined) this.#request = undefined;
    else if (!isOpen) this.#request = { capacity, size };
    // Spend at most a twentieth of the time on measuring.
    return Math.max(CHECK_INTERVAL_MS, 20 * (clock.monotonic() - at));
  }
}
