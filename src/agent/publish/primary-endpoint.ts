// Keeps a primary in NAME-primary while only a sidecar of its Pod is unready (api/cluster/sidecars.ts).
//
// Only the agent of a writable primary turns the readiness override on. Every agent turns it off, so
// that a primary whose agent is dead or whose node is lost leaves the Service without the operator.
// Each write carries the resourceVersion of the Service that was judged.

import { type Pod, pods, type Service, services } from "../../api/kinds.ts";
import { HEARTBEAT_ANNOTATION } from "../../api/labels.ts";
import { podName, primaryServiceName } from "../../api/names.ts";
import {
  hasOverride,
  hasSidecars,
  overridePatch,
  selectedPrimaries,
  unreadySidecars,
  whyOverrideEnds,
} from "../../api/cluster/sidecars.ts";
import type { Finding } from "../../api/agent/findings.ts";
import { formatTime, startDeadline } from "../../base/clock.ts";
import { Rounds } from "../../base/rounds.ts";
import { ApiError, isConflict, isForbidden, isTooMany } from "../../kube/api-error.ts";
import type { Uses } from "../context.ts";
import { isClosed, isPrimary, MAX_AGE_MS } from "../decide/facts.ts";
import { RepeatedFailure } from "../observe/failures.ts";
import type { Task, TaskView } from "../observe/task.ts";
import { POD_NAME_LABEL } from "./roles.ts";

/** For a primary with sidecars, and for every agent while the override is on. */
const ALERT_MS = 1_000;
const WITH_SIDECARS_MS = 5_000;
const WITHOUT_SIDECARS_MS = 30_000;
const HEARTBEAT_MS = 5_000;
const ROUND_TIMEOUT_MS = 10_000;

export type PrimaryEndpointOptions = Uses<"client" | "identity" | "multiPrimary" | "clock" | "log">;

export class PrimaryEndpoint implements Task {
  readonly #options: PrimaryEndpointOptions;
  readonly #rounds: Rounds;
  readonly #failure = new RepeatedFailure(
    "keeping the primary in its Service despite an unready sidecar",
    "Apply the manifests of this operator version, which hold the agents' admission policies",
  );
  #isWritablePrimary = false;
  #members = 0;
  /** A Pod's containers never change, so a Pod without sidecars is read once. */
  #hasSidecars = true;
  #isOn = false;
  #serviceReadAt = -Infinity;
  #heartbeatAt = -Infinity;

  constructor(options: PrimaryEndpointOptions) {
    this.#options = options;
    this.#rounds = new Rounds(options.clock);
  }

  get findings(): readonly Finding[] {
    return this.#failure.findings;
  }

  look({ cluster, local }: TaskView): void {
    const { clock } = this.#options;
    this.#isWritablePrimary = local.server === "up" && clock.monotonic() - local.at <= MAX_AGE_MS &&
      isPrimary(local.member) && !isClosed(local.member);
    this.#members = cluster?.members ?? this.#members;
    if (this.#members === 0) return;
    this.#rounds.begin(async () => {
      const deadline = startDeadline(clock, ROUND_TIMEOUT_MS);
      try {
        await this.#check(deadline.signal);
        this.#failure.succeeded();
      } catch (error) {
        // A lost race is decided again in the next round, and the loop reports an absent API server.
        const isRefused = error instanceof ApiError && error.httpStatus < 500;
        if (isRefused && !isConflict(error) && !isTooMany(error)) this.#failure.failed(error);
      } finally {
        deadline.clear();
      }
      if (this.#isOn || this.#hasSidecars && this.#isWritablePrimary) return ALERT_MS;
      return this.#hasSidecars ? WITH_SIDECARS_MS : WITHOUT_SIDECARS_MS;
    });
  }

  async #check(signal: AbortSignal): Promise<void> {
    const { client, clock, identity: { clusterName, namespace, podName: name } } = this.#options;
    const own = this.#hasSidecars ? await this.#readPod(name, signal) : undefined;
    if (own !== undefined) this.#hasSidecars = hasSidecars(own);
    const isHeldBack = own !== undefined && this.#isOwn(own) && unreadySidecars(own).length > 0;
    if (isHeldBack) await this.#heartbeat(own, signal);
    const needsOverride = isHeldBack && this.#isWritablePrimary;
    const isDue = clock.monotonic() - this.#serviceReadAt >= WITH_SIDECARS_MS;
    if (!needsOverride && !this.#isOn && !isDue) return;
    this.#serviceReadAt = clock.monotonic();
    const ref = { namespace, name: primaryServiceName(clusterName) };
    const service = await client.of(services).get(ref, signal);
    this.#isOn = service !== undefined && hasOverride(service);
    if (service === undefined || !this.#isOn && !needsOverride) return;
    const selected = selectedPrimaries(service, await this.#readCandidates(service, signal));
    const whyEnds = whyOverrideEnds(selected, clock.now());
    if (this.#isOn) {
      if (whyEnds !== undefined) await this.#set(service, { isOn: false, why: whyEnds }, signal);
      return;
    }
    const isSelected = selected.some(({ metadata }) => metadata.name === name);
    // The reads have taken time, and the loop has looked at mysqld meanwhile.
    if (!isSelected || whyEnds !== undefined || !this.#isWritablePrimary) return;
    await this.#set(service, { isOn: true, why: `a sidecar of ${name} is not ready` }, signal);
  }

  /** False for a later Pod of the same name, after this one was deleted by force. */
  #isOwn({ metadata }: Pod): boolean {
    const { podUid } = this.#options.identity;
    return podUid === "" || metadata.uid === podUid;
  }

  async #heartbeat(
    { metadata: { name, namespace, uid } }: Pod,
    signal: AbortSignal,
  ): Promise<void> {
    const { client, clock } = this.#options;
    if (clock.monotonic() - this.#heartbeatAt < HEARTBEAT_MS) return;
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
    const found = await Promise.all(names.map((name) => this.#readPod(name, signal)));
    return found.filter((pod) => pod !== undefined);
  }

  async #readPod(name: string, signal: AbortSignal): Promise<Pod | undefined> {
    const { client, identity: { namespace } } = this.#options;
    try {
      return await client.of(pods).get({ namespace, name }, signal);
    } catch (error) {
      // The Role follows spec.members with a delay.
      if (isForbidden(error)) return undefined;
      throw error;
    }
  }

  async #set(
    { metadata: { name, namespace, resourceVersion } }: Service,
    { isOn, why }: { readonly isOn: boolean; readonly why: string },
    signal: AbortSignal,
  ): Promise<void> {
    const { client, log, multiPrimary } = this.#options;
    const body = { metadata: { resourceVersion }, spec: overridePatch(isOn, multiPrimary) };
    await client.of(services).patch({ namespace, name }, { body }, signal);
    this.#isOn = isOn;
    log.info(isOn ? "readiness override set" : "readiness override ended", { service: name, why });
  }
}
