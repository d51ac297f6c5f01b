// Finds the lowest write limit that another member asks for, which the variable reconciler then sets.
// Secondaries do so too, so that the limit outlasts a failover. Nothing is stored: a request counts
// only while its agent renews it.

import { parseInstanceReport, WRITE_LIMIT_RENEWAL_MS } from "../../../api/agent/instance-report.ts";
import { AGENT_REPORT_ANNOTATION } from "../../../api/labels.ts";
import { podName } from "../../../api/names.ts";
import { parseTime, startDeadline } from "../../../base/clock.ts";
import type { ContextFields } from "../../context.ts";
import { isOnline } from "../../decide/facts.ts";
import { listOnlinePods } from "../../decide/reads.ts";
import { isApiRefusal, readMemberPod } from "../../observe/pods.ts";
import type { Task, TaskDeclaration, TaskView } from "../task.ts";
import type { WriteLimitRequest } from "../variables/plan-quota.ts";

type Options = ContextFields<"client" | "clock" | "identity">;
type SeenRequest = WriteLimitRequest & { readonly renewedAt: string; readonly seenAt: number };

const EXPIRY_MS = 3 * WRITE_LIMIT_RENEWAL_MS;
/** A restarted agent knows a request's age only by the other node's clock, until it is renewed. */
const MAX_CLOCK_SKEW_MS = 300_000;
const TIMEOUT_MS = 10_000;

export function allowsWriteLimit({ mayWrite, spec }: TaskView): boolean {
  return mayWrite && spec !== undefined &&
    spec.groupReplication.flowControl?.limitForCatchUp !== false;
}

export class WriteLimitObserver implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "write-limit",
    runsOn: "online",
    whilePaused: "skip",
    writes: [],
    intervalMs: 3_000,
    activity: "reading whether another member needs a write limit",
  };
  readonly #options: Options;
  readonly #requests = new Map<string, SeenRequest>();
  /** The Pods whose requests count. */
  #pods: readonly string[] = [];

  constructor(options: Options) {
    this.#options = options;
  }

  get current(): WriteLimitRequest | undefined {
    const now = this.#options.clock.monotonic();
    const [lowest] = this.#pods.flatMap((pod) => this.#requests.get(pod) ?? [])
      .filter(({ seenAt }) => now - seenAt < EXPIRY_MS).toSorted((a, b) => a.quota - b.quota);
    return lowest && { pod: lowest.pod, quota: lowest.quota };
  }

  observe(view: TaskView): void {
    const { identity } = this.#options;
    const { cluster, local, spec } = view;
    if (local.server !== "up") return;
    const current = cluster?.switchover?.restartNext === identity.podName
      ? [identity.podName]
      : listOnlinePods(local, identity);
    const length = allowsWriteLimit(view) && isOnline(local.member) ? spec?.members ?? 0 : 0;
    this.#pods = Array.from({ length }, (_, n) => podName(identity.clusterName, n))
      .filter((pod) => !current.includes(pod));
  }

  isNeeded(): boolean {
    return this.#pods.length > 0;
  }

  isExpected(error: unknown): boolean {
    return !isApiRefusal(error);
  }

  async run(): Promise<void> {
    using deadline = startDeadline(this.#options.clock, TIMEOUT_MS);
    await Promise.all(this.#pods.map((pod) => this.#read(pod, deadline.signal)));
  }

  async #read(pod: string, signal: AbortSignal): Promise<void> {
    const { clock } = this.#options;
    const { annotations } = (await readMemberPod(this.#options, pod, signal))?.metadata ?? {};
    const request = parseInstanceReport(annotations?.[AGENT_REPORT_ANNOTATION])?.writeLimit;
    if (!request) return void this.#requests.delete(pod);
    const known = this.#requests.get(pod);
    if (known?.renewedAt === request.renewedAt) {
      return void this.#requests.set(pod, { ...known, ...request });
    }
    const isOld = !known && clock.now() - (parseTime(request.renewedAt) ?? 0) > MAX_CLOCK_SKEW_MS;
    const seenAt = isOld ? -Infinity : clock.monotonic();
    this.#requests.set(pod, { ...request, pod, seenAt });
  }
}
