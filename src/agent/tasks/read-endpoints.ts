// Writes the labels by which NAME-readable and NAME-replicas select this member (decide/reads.ts).
//
// Only a member's own agent puts it into the Services. If that agent dies, its Pod turns unready,
// so the primary reads the secondaries' Pods to learn whether it must serve reads. The primary also
// takes out members that the group has lost, because their agents may be cut off.
//
// A lagging member first reports MemberLagging. The primary sees that in the member's Pod and takes
// over, and only then does the member leave. stale-reads.ts closes its connections.

import { parseInstanceReport } from "../../api/agent/instance-report.ts";
import { reportsLag } from "../../api/agent/lag.ts";
import { isRejoinRequested } from "../../api/agent/switchover.ts";
import { type Pod, pods } from "../../api/kinds.ts";
import { isServingPod } from "../../api/cluster/sidecars.ts";
import { AGENT_REPORT_ANNOTATION, READABLE_LABEL, REPLICA_READS_LABEL } from "../../api/labels.ts";
import { AGENT_USER, podName } from "../../api/names.ts";
import { pollUntil, startDeadline } from "../../base/clock.ts";
import { isRefused } from "../../kube/api-error.ts";
import { killClientConnections } from "../../mysql/clients/connections.ts";
import { SqlError } from "../../mysql/session.ts";
import type { ContextFields } from "../context.ts";
import type { ClusterFacts } from "../decide/cluster-facts.ts";
import { isCoordinatingPrimary, isPrimary } from "../decide/facts.ts";
import { type LagOption, NO_LAG } from "../decide/lag.ts";
import {
  decideReads,
  decideStaleReads,
  deriveReadLabels,
  listOnlinePods,
  type Membership,
  type ReadLabels,
  type ReadPlan,
} from "../decide/reads.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import { isApiRefusal, isOwnPod, readMemberPod } from "../observe/pods.ts";
import type { RoleLabelWriter } from "../publish/roles.ts";
import type { Task, TaskDeclaration, TaskView } from "./task.ts";

type Options =
  & ContextFields<"client" | "clock" | "identity" | "log" | "multiPrimary">
  & LagOption
  & {
    readonly local: Pick<LocalServerObserver, "withSession">;
    readonly roles: Pick<RoleLabelWriter, "isServiceMoving">;
  };

/** The interval of a lagging member, and of a primary with at most one secondary for reads. */
const FAST_INTERVAL_MS = 1_000;
const INTERVAL_MS = 5_000;
const RESYNC_INTERVAL_MS = 30_000;
const TIMEOUT_MS = 10_000;
const SERVICE_MOVE_WAIT = { intervalMs: 20, timeoutMs: 3_000 };
/** A restarted agent has forgotten errant transactions, and finds them again within this time. */
const REDISCOVERY_MS = 30_000;
/** How long kube-proxy may still send new connections to a Pod that has left a Service. */
const ROUTING_DELAY_MS = 5_000;

export class ReadEndpointTask implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "read-endpoints",
    runsOn: "any",
    whilePaused: "run",
    writes: [
      "the labels that the read Services select",
      "the connections of a member with doubtful data",
    ],
    intervalMs: RESYNC_INTERVAL_MS,
    retryMs: FAST_INTERVAL_MS,
    isEarly: true,
    activity: "updating the members of the read Services",
    remedy: {
      when: isRefused,
      text:
        "Apply the manifests of this operator version, which include the agents' admission policies",
    },
    testedBy: "integration/agent-reads.test.ts",
  };
  readonly #options: Options;
  readonly #startedAt: number;
  #cluster: ClusterFacts | undefined;
  #plan: ReadPlan = { value: null, relief: [] };
  /** The Pods that are not ONLINE, if this member is the coordinating primary. */
  #lost: readonly string[] = [];
  /** The other ONLINE members' Pods. */
  #peers: readonly string[] = [];
  /** True once this secondary has left NAME-readable to the primary. It stays out in a failover. */
  #hasYielded = false;
  #isOnlyPrimary = false;
  #mustCloseClients = false;
  #change = { key: "", at: -Infinity };
  #confirmed: { key: string; at: number } | undefined;
  /** When to close the clients' connections. Infinity once that is done. */
  #closeAt: number | undefined;

  constructor(options: Options) {
    this.#options = options;
    this.#startedAt = options.clock.monotonic();
  }

  observe({ cluster = this.#cluster, local }: TaskView): void {
    const { clock, identity, multiPrimary } = this.#options;
    this.#cluster = cluster;
    this.#plan = decideReads(local, { evidence: cluster, identity, multiPrimary });
    const isUp = local.server === "up";
    const online = isUp ? listOnlinePods(local, identity) : [];
    this.#peers = online.filter((pod) => pod !== identity.podName);
    this.#lost = [];
    if (isUp && isCoordinatingPrimary(local.member)) {
      this.#lost = Array.from(
        { length: cluster?.members ?? 0 },
        (_, n) => podName(identity.clusterName, n),
      )
        .filter((pod) => !online.includes(pod));
    }
    this.#isOnlyPrimary = isUp && !multiPrimary && isPrimary(local.member);
    const isLeaving = isUp && !this.#isOnlyPrimary &&
      isRejoinRequested(cluster?.switchover, identity.podName, local.member.viewId);
    if (isLeaving) this.#plan = { value: null, relief: [] };
    if (this.#isOnlyPrimary || !cluster?.hasUnsafeColumns) this.#hasYielded = false;
    // The writers on the only primary have nowhere else to go.
    this.#mustCloseClients = (this.#plan.value === "false" || this.#hasYielded) &&
      !cluster?.paused &&
      !this.#isOnlyPrimary;
    if (!this.#mustCloseClients) this.#closeAt = undefined;
    const key = `${this.#plan.value} ${this.#plan.relief} ${this.#lost} ${this.#mustCloseClients}`;
    if (key !== this.#change.key) this.#change = { key, at: clock.monotonic() };
  }

  /** Without the Cluster, the agent cannot know that its member is trusted. */
  isNeeded(): boolean {
    return this.#cluster !== undefined;
  }

  rerunKey(): string {
    const { isExact, staleSince } = this.#options.lag?.state ?? NO_LAG;
    return `${this.#change.key} ${isExact} ${staleSince}`;
  }

  isExpected(error: unknown): boolean {
    return error instanceof SqlError ? error.errno === undefined : !isApiRefusal(error);
  }

  async run(): Promise<number> {
    using deadline = startDeadline(this.#options.clock, TIMEOUT_MS);
    return await this.#update(deadline.signal);
  }

  async #update(signal: AbortSignal): Promise<number> {
    const { clock, roles } = this.#options;
    // kube-proxy pauses after each change of endpoints, so the primary Service goes first.
    const mayWrite = () =>
      Promise.resolve(this.#plan.value === null || !roles.isServiceMoving(this.#isOnlyPrimary));
    await pollUntil(mayWrite, { ...SERVICE_MOVE_WAIT, clock, signal });
    const { value } = this.#plan;
    const relief = this.#hasYielded ? [] : this.#plan.relief;
    const [mayYield, mustCloseClients] = [!this.#isOnlyPrimary, this.#mustCloseClients];
    const serving = await this.#findServing(relief, signal);
    if (serving && mayYield) this.#hasYielded = true;
    // A primary with an outdated view may remove the label of a member that has just joined.
    const isRecent = clock.monotonic() - this.#change.at < RESYNC_INTERVAL_MS;
    const recheckMs = isRecent ? INTERVAL_MS : RESYNC_INTERVAL_MS;
    const stale = await this.#planStaleLabels(signal);
    const fillsIn = value === "spare" && !serving && !this.#hasYielded;
    const labels = stale ?? deriveReadLabels(fillsIn ? "true" : value);
    await this.#labelOwnPod(labels, recheckMs, signal);
    for (const name of this.#lost) {
      const pod = await readMemberPod(this.#options, name, signal);
      if (pod !== undefined && this.#lost.includes(name)) {
        await this.#label(pod, deriveReadLabels(null), signal);
      }
    }
    if (mustCloseClients && this.#mustCloseClients) await this.#closeClients();
    if (stale) return FAST_INTERVAL_MS;
    if (relief.length === 0) return recheckMs;
    return serving === undefined || serving === relief.at(-1) ? FAST_INTERVAL_MS : INTERVAL_MS;
  }

  async #findServing(names: readonly string[], signal: AbortSignal): Promise<string | undefined> {
    for (const name of names) {
      const pod = await readMemberPod(this.#options, name, signal);
      const membership = pod && isServingPod(pod) ? membershipOf(pod) : undefined;
      if (membership?.inReadable && !membership.lags) return name;
    }
    return undefined;
  }

  /** Undefined unless the member is trusted, and must give up reads because of its lag. */
  async #planStaleLabels(signal: AbortSignal): Promise<ReadLabels | undefined> {
    const { clock, identity, lag } = this.#options;
    const { isExact, staleSince } = lag?.state ?? NO_LAG;
    const isTrusted = this.#plan.value === "true" || this.#plan.value === "spare";
    if (!isTrusted || isExact && staleSince === undefined) return undefined;
    const pod = await readMemberPod(this.#options, identity.podName, signal);
    if (pod === undefined) return undefined;
    if (staleSince === undefined) {
      // A restarted agent keeps its predecessor's verdict until it has measured the lag.
      const { labels = {} } = pod.metadata;
      const hasLeft = labels[READABLE_LABEL] === "spare" && !labels[REPLICA_READS_LABEL];
      return hasLeft ? { readable: "spare", replicas: null } : undefined;
    }
    return decideStaleReads({
      own: membershipOf(pod),
      isRelieved: await this.#findServing(this.#peers, signal) !== undefined,
      staleForMs: clock.monotonic() - staleSince,
    });
  }

  async #labelOwnPod(
    labels: ReadLabels,
    recheckMs: number,
    signal: AbortSignal,
  ): Promise<void> {
    const { clock, identity } = this.#options;
    const now = clock.monotonic();
    const key = `${labels.readable} ${labels.replicas}`;
    if (this.#confirmed?.key === key && now - this.#confirmed.at < recheckMs) return;
    this.#confirmed = undefined;
    const pod = await readMemberPod(this.#options, identity.podName, signal);
    if (pod === undefined || !isOwnPod(pod, identity)) return;
    const wasUnfit = pod.metadata.labels?.[READABLE_LABEL] === "false";
    if (wasUnfit && now - this.#startedAt < REDISCOVERY_MS) return;
    await this.#label(pod, labels, signal);
    this.#confirmed = { key, at: now };
  }

  async #label({ metadata }: Pod, values: ReadLabels, signal: AbortSignal): Promise<void> {
    const { client, log } = this.#options;
    const { labels, name, namespace, uid } = metadata;
    const wanted = { [READABLE_LABEL]: values.readable, [REPLICA_READS_LABEL]: values.replicas };
    if (Object.entries(wanted).every(([key, value]) => (labels?.[key] ?? null) === value)) return;
    const body = { metadata: { uid, labels: wanted } };
    await client.of(pods).patch({ namespace, name }, { body }, signal);
    log.info("read labels written", { pod: name, ...values });
  }

  // A pool keeps its connections when their Pod leaves a Service. They are closed only once, because
  // later ones do not come through the Services that it has left.
  async #closeClients(): Promise<void> {
    const { clock, local, log } = this.#options;
    this.#closeAt ??= clock.monotonic() + ROUTING_DELAY_MS;
    if (clock.monotonic() < this.#closeAt) return;
    const closed = await local.withSession((session) => killClientConnections(session, AGENT_USER));
    this.#closeAt = Infinity;
    log.info("closed the applications' connections to a member with doubtful data", { closed });
  }
}

function membershipOf({ metadata: { annotations, labels } }: Pod): Membership {
  return {
    inReadable: labels?.[READABLE_LABEL] === "true",
    lags: reportsLag(parseInstanceReport(annotations?.[AGENT_REPORT_ANNOTATION])),
  };
}
