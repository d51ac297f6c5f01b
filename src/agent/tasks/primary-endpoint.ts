// Keeps the primary reachable through the Service NAME-primary when its Pod is unready only because
// of a sidecar. To do so, the agent sets publishNotReadyAddresses on the Service. The code calls
// this setting the readiness override (see api/cluster/sidecars.ts).
//
// Only the agent of a writable primary turns the override on. Any agent can turn it off. A failed
// primary is therefore removed from the Service even while the operator is down. Each patch
// includes the Service's resourceVersion, so it fails if the Service has changed since it was read.

import { type Pod, pods, type Service, services } from "../../api/kinds.ts";
import { HEARTBEAT_ANNOTATION } from "../../api/labels.ts";
import { podName, primaryServiceName } from "../../api/names.ts";
import {
  buildPublishNotReadyAddressesPatch,
  hasSidecars,
  primaryPodsBehindService,
  publishesNotReadyAddresses,
  unreadySidecars,
  whyToExcludeUnreadyPods,
} from "../../api/cluster/sidecars.ts";
import { formatTime, startDeadline } from "../../base/clock.ts";
import { isRefused } from "../../kube/api-error.ts";
import type { ContextFields } from "../context.ts";
import { isPrimary, MAX_OBSERVATION_AGE_MS, rejectsClients } from "../decide/facts.ts";
import { isApiRefusal, isOwnPod, readMemberPod } from "../observe/pods.ts";
import { POD_NAME_LABEL } from "../publish/roles.ts";
import type { Task, TaskDeclaration, TaskView } from "./task.ts";

/**
 * How often the agent polls when it must react quickly to a change in Pod readiness. This applies
 * to the primary's agent if its Pod has sidecars. It also applies to every agent while the primary
 * Service has publishNotReadyAddresses set.
 */
const FAST_POLL_INTERVAL_MS = 1_000;
const POLL_INTERVAL_WITH_SIDECARS_MS = 5_000;
const POLL_INTERVAL_WITHOUT_SIDECARS_MS = 30_000;
const HEARTBEAT_INTERVAL_MS = 5_000;
const CHECK_TIMEOUT_MS = 10_000;

export type PrimaryServiceReadinessTaskOptions = ContextFields<
  "client" | "identity" | "multiPrimary" | "clock" | "log"
>;

export class PrimaryServiceReadinessTask implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "primary-endpoint",
    runsOn: "any",
    whilePaused: "run",
    writes: ["the primary Service's readiness override"],
    intervalMs: POLL_INTERVAL_WITHOUT_SIDECARS_MS,
    retryMs: FAST_POLL_INTERVAL_MS,
    activity: "keeping the primary reachable through its Service while a sidecar is unready",
    remedy: {
      when: isRefused,
      text:
        "Apply the manifests of this operator version, which include the agents' admission policies",
    },
    testedBy: "simulation",
  };
  readonly #options: PrimaryServiceReadinessTaskOptions;
  #isWritablePrimary = false;
  #members = 0;
  /**
   * Whether this agent's Pod has sidecars; assumed true until the Pod is read. A Pod without
   * sidecars is read only once, because its list of containers never changes.
   */
  #hasSidecars = true;
  #isOverrideOn = false;
  #serviceReadAt = -Infinity;
  #heartbeatAt = -Infinity;

  constructor(options: PrimaryServiceReadinessTaskOptions) {
    this.#options = options;
  }

  observe({ cluster, local }: TaskView): void {
    this.#isWritablePrimary = local.server === "up" &&
      this.#options.clock.monotonic() - local.at <= MAX_OBSERVATION_AGE_MS &&
      isPrimary(local.member) && !rejectsClients(local.member);
    this.#members = cluster?.members ?? this.#members;
  }

  isNeeded(): boolean {
    return this.#members > 0;
  }

  async run(): Promise<number> {
    using deadline = startDeadline(this.#options.clock, CHECK_TIMEOUT_MS);
    await this.#check(deadline.signal);
    if (this.#isOverrideOn || this.#hasSidecars && this.#isWritablePrimary) {
      return FAST_POLL_INTERVAL_MS;
    }
    return this.#hasSidecars ? POLL_INTERVAL_WITH_SIDECARS_MS : POLL_INTERVAL_WITHOUT_SIDECARS_MS;
  }

  /** Only a refusal counts. The main loop reports an unreachable API server. */
  isExpected(error: unknown): boolean {
    return !isApiRefusal(error);
  }

  async #check(signal: AbortSignal): Promise<void> {
    const { client, clock, identity: { clusterName, namespace, podName: name } } = this.#options;
    const own = this.#hasSidecars ? await readMemberPod(this.#options, name, signal) : undefined;
    if (own !== undefined) this.#hasSidecars = hasSidecars(own);
    const hasUnreadySidecar = own !== undefined && isOwnPod(own, this.#options.identity) &&
      unreadySidecars(own).length > 0;
    if (hasUnreadySidecar) await this.#heartbeat(own, signal);
    const needsOverride = hasUnreadySidecar && this.#isWritablePrimary;
    const isDue = clock.monotonic() - this.#serviceReadAt >= POLL_INTERVAL_WITH_SIDECARS_MS;
    if (!needsOverride && !this.#isOverrideOn && !isDue) return;
    this.#serviceReadAt = clock.monotonic();
    const ref = { namespace, name: primaryServiceName(clusterName) };
    const service = await client.of(services).get(ref, signal);
    this.#isOverrideOn = service !== undefined && publishesNotReadyAddresses(service);
    if (service === undefined || !this.#isOverrideOn && !needsOverride) return;
    const selected = primaryPodsBehindService(service, await this.#readCandidates(service, signal));
    const endReason = whyToExcludeUnreadyPods(selected, clock.now());
    if (this.#isOverrideOn) {
      if (endReason !== undefined) {
        await this.#setOverride(service, { isOn: false, why: endReason }, signal);
      }
      return;
    }
    const isSelected = selected.some(({ metadata }) => metadata.name === name);
    // Check again that this member is the writable primary. Its role may have changed during the
    // API requests above.
    if (!isSelected || endReason !== undefined || !this.#isWritablePrimary) return;
    await this.#setOverride(
      service,
      { isOn: true, why: `a sidecar of ${name} is not ready` },
      signal,
    );
  }

  async #heartbeat(
    { metadata: { name, namespace, uid } }: Pod,
    signal: AbortSignal,
  ): Promise<void> {
    const { client, clock } = this.#options;
    if (clock.monotonic() - this.#heartbeatAt < HEARTBEAT_INTERVAL_MS) return;
    const metadata = { uid, annotations: { [HEARTBEAT_ANNOTATION]: formatTime(clock.now()) } };
    await client.of(pods).patch({ namespace, name }, { body: { metadata } }, signal);
    this.#heartbeatAt = clock.monotonic();
  }

  async #readCandidates({ spec }: Service, signal: AbortSignal): Promise<Pod[]> {
    const { clusterName } = this.#options.identity;
    const only = spec.selector?.[POD_NAME_LABEL];
    const names = only !== undefined
      ? [only]
      : Array.from({ length: this.#members }, (_, ordinal) => podName(clusterName, ordinal));
    const found = await Promise.all(
      names.map((name) => readMemberPod(this.#options, name, signal)),
    );
    return found.filter((pod) => pod !== undefined);
  }

  async #setOverride(
    { metadata: { name, namespace, resourceVersion } }: Service,
    { isOn, why }: { readonly isOn: boolean; readonly why: string },
    signal: AbortSignal,
  ): Promise<void> {
    const { client, log, multiPrimary } = this.#options;
    const body = {
      metadata: { resourceVersion },
      spec: buildPublishNotReadyAddressesPatch(isOn, multiPrimary),
    };
    await client.of(services).patch({ namespace, name }, { body }, signal);
    this.#isOverrideOn = isOn;
    log.info(isOn ? "readiness override set" : "readiness override ended", { service: name, why });
  }
}
