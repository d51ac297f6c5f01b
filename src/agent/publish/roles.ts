// Writes the Pods' role labels (primary or secondary) and the primary Service's selector.
// decide/role.ts computes the wanted values. Writes run in the background, one update at a time.
// They happen when the wanted values change, when the Service is edited, and periodically.
//
// If the primary Service pointed to a former primary, every client write would fail. To prevent
// that, the agent changes the selector in three steps:
//   1. Read the Service. To save time, this is done while the election is still running.
//   2. Confirm that the local server is still the primary.
//   3. Patch the Service with the resourceVersion from step 1.
// If another member becomes the primary after step 2, its agent also patches the Service. That
// patch either overwrites this agent's patch or makes it fail with a conflict.
//
// An annotation on the Service also records the Group Replication view ID. An agent with an older
// view ID, such as one that was frozen for a while, does not change the selector.

import type { Finding } from "../../api/agent/findings.ts";
import { parseInstanceReport } from "../../api/agent/instance-report.ts";
import {
  buildPublishNotReadyAddressesPatch,
  publishesNotReadyAddresses,
} from "../../api/cluster/sidecars.ts";
import {
  AGENT_REPORT_ANNOTATION,
  type MemberRole,
  PRIMARY_VIEW_ID_ANNOTATION,
  ROLE_LABEL,
} from "../../api/labels.ts";
import { createAbortError, describeError, isAbortError } from "../../base/errors.ts";
import { isConflict, isForbidden } from "../../kube/api-error.ts";
import { type Pod, pods, type Service, services } from "../../api/kinds.ts";
import type { RoleLabelPlan } from "../decide/role.ts";
import { isOlderView } from "../../mysql/replication/view-id.ts";
import type { ContextFields } from "../context.ts";
import { isApiRefusal } from "../observe/pods.ts";
import { ConsecutiveFailureCounter } from "../observe/failures.ts";

export const POD_NAME_LABEL = "statefulset.kubernetes.io/pod-name";
const WRITE_RETRY_DELAY_MS = 1_000;
const MAX_SUSPENSION_MS = 5_000;
const RESYNC_INTERVAL_MS = 30_000;
/**
 * How often the agent rechecks its own Pod's role label, and those that it has removed. Another agent
 * with an outdated view of the group may have overwritten them. These rechecks run shortly after each
 * role change, and for as long as one of these members is neither a primary nor a secondary.
 */
const LABEL_RECHECK_INTERVAL_MS = 5_000;

export type RoleLabelWriterOptions =
  & ContextFields<"client" | "identity" | "primaryService" | "clock" | "log">
  & {
    /** Queries the local server. True if it is the primary of a group that has quorum. */
    readonly confirmPrimary: (signal: AbortSignal) => Promise<boolean>;
  };

export type ServiceMoveOptions = {
  /** Step 2 of the procedure in this file's header. */
  readonly confirm?: (signal: AbortSignal) => Promise<boolean>;
  /**
   * The Pod is not the primary yet. The move then ends the readiness override, whose selector needs
   * the role label "primary" (api/cluster/sidecars.ts).
   */
  readonly isEarly?: boolean;
};

export class RoleLabelWriter {
  readonly #options: RoleLabelWriterOptions;
  readonly #refusals = new ConsecutiveFailureCounter(
    "updating the primary Service and the role labels",
    "Clients may reach the wrong member. Check the agents' Role, and the admission webhooks and " +
      "policies; see deploy/docs/network.md",
  );
  #appliedPlan: RoleLabelPlan | undefined;
  #isServiceWrong = false;
  #isServiceRefused = false;
  /** True if a write of the running update has failed. Each write follows a successful read. */
  #hasWriteFailed = false;
  #appliedAt = -Infinity;
  #changedAt = -Infinity;
  #recheckedAt = -Infinity;
  #notBefore = -Infinity;
  #working = false;
  #wanted: RoleLabelPlan | undefined;
  #failing = false;
  #heldUntil = -Infinity;
  /** The primary Service, read ahead of time during an election so that the failover is faster. */
  #prefetchedService: Promise<Service | undefined> | undefined;

  constructor(options: RoleLabelWriterOptions) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    return this.#refusals.findings;
  }

  /** True if this member is the primary, and its Service could not be pointed to it. */
  get isUnrouted(): boolean {
    return this.#isServiceRefused;
  }

  /**
   * Call with each watched version of the primary Service. A switchover moves it on purpose: either
   * this agent's, or the one that the Pod `upgradeCandidate` runs for an agent upgrade.
   */
  noteService(service: Service, upgradeCandidate: string | undefined): void {
    const pod = this.#wanted?.primary?.pod;
    if (pod === undefined || this.#options.clock.monotonic() < this.#heldUntil) return;
    if (upgradeCandidate !== undefined && selectsOnly(service, upgradeCandidate)) return;
    this.#isServiceWrong ||= !selectsOnly(service, pod);
  }

  /**
   * Starts writing the planned labels and selector, if a write is due and none is in progress. The
   * agent's main loop calls this in every iteration.
   */
  want(plan: RoleLabelPlan, signal: AbortSignal): void {
    this.#wanted = plan;
    if (plan.primary === undefined) this.#isServiceRefused = false;
    if (plan.mayBeElected) {
      this.#prefetchedService ??= this.#readService(signal).catch(() => undefined);
    } else if (plan.primary === undefined) this.#prefetchedService = undefined;
    const now = this.#options.clock.monotonic();
    const outside = plan.labels.get(this.#options.identity.podName) === null;
    const isNew = !isSamePlan(plan, this.#appliedPlan);
    if (isNew) this.#changedAt = now;
    const hasOutsider = [...plan.labels.values()].includes(null);
    const isRecheckDue = (hasOutsider || now - this.#changedAt < RESYNC_INTERVAL_MS) &&
      now - this.#recheckedAt >= LABEL_RECHECK_INTERVAL_MS;
    const isDue = isNew || this.#isServiceWrong || now - this.#appliedAt >= RESYNC_INTERVAL_MS;
    // A member that has left the group removes its Pod's role label at once, even while hold() has
    // suspended label updates.
    const held = now < this.#heldUntil && !outside;
    if (!(isDue || isRecheckDue) || held || this.#working || now < this.#notBefore) return;
    this.#working = true;
    this.#isServiceWrong = false;
    this.#hasWriteFailed = false;
    this.#recheckedAt = now;
    const work = isDue ? this.#apply(plan, signal) : this.#recheck(plan, signal);
    work.then(() => {
      this.#appliedPlan = plan;
      if (isDue) this.#appliedAt = now;
      this.#failing = false;
      this.#refusals.succeeded();
    }, (error: unknown) => {
      this.#appliedPlan = undefined; // some of the writes may have succeeded
      if (isAbortError(error) || isConflict(error)) return; // the next call retries with a new plan
      this.#notBefore = now + WRITE_RETRY_DELAY_MS;
      if (this.#hasWriteFailed || isApiRefusal(error)) this.#refusals.failed(error);
      if (!this.#failing) {
        this.#options.log.warn("cannot update the role labels or the primary Service", {
          err: describeError(error),
        });
      }
      this.#failing = true; // log only the first failure; a later call retries
    }).finally(() => this.#working = false);
  }

  /**
   * Suspends updates of the role labels and the primary Service until `release()` is called.
   * `pointServiceToPrimary()` still works. The suspension expires after MAX_SUSPENSION_MS, because
   * labels must not stay wrong for long.
   */
  hold(): void {
    this.#heldUntil = this.#options.clock.monotonic() + MAX_SUSPENSION_MS;
  }

  /** Ends the suspension. The next plan is applied even if unchanged, as the Service may have moved. */
  release(): void {
    this.#heldUntil = -Infinity;
    this.#appliedAt = -Infinity;
  }

  /** Whether a switchover is running, or this member `isPrimary` and has yet to claim the Service. */
  isServiceMoving(isPrimary: boolean): boolean {
    return this.#options.clock.monotonic() < this.#heldUntil ||
      isPrimary && this.#appliedPlan?.primary === undefined;
  }

  /** Points the primary Service to a Pod that is or will become the primary. @throws ApiError */
  async pointServiceToPrimary(
    pod: string,
    viewId: string,
    signal: AbortSignal,
    options: ServiceMoveOptions = {},
  ): Promise<void> {
    const move = () => this.#moveService({ pod, viewId }, options, signal);
    // Retry once after a conflict, which usually means that the new primary's agent has already
    // changed the Service's selector.
    await move().catch((error: unknown) => isConflict(error) ? move() : Promise.reject(error));
  }

  async #recheck({ labels }: RoleLabelPlan, signal: AbortSignal): Promise<void> {
    const { podName } = this.#options.identity;
    const due = [...labels].filter(([pod, role]) => pod === podName || role === null);
    await Promise.all(due.map(([pod, role]) => this.#label(pod, role, signal)));
  }

  async #apply(plan: RoleLabelPlan, signal: AbortSignal): Promise<void> {
    // Update the Service before the labels, because clients are waiting to reach the new primary.
    if (plan.primary !== undefined) {
      await this.#moveService(plan.primary, { confirm: this.#options.confirmPrimary }, signal);
    }
    await Promise.all([...plan.labels].map(([pod, role]) => this.#label(pod, role, signal)));
  }

  async #moveService(
    to: { pod: string; viewId: string },
    { confirm = () => Promise.resolve(true), isEarly = false }: ServiceMoveOptions,
    signal: AbortSignal,
  ): Promise<void> {
    const { client, log } = this.#options;
    const prefetched = await this.#prefetchedService;
    this.#prefetchedService = undefined;
    // The prefetched copy of the Service may be stale. If it suggests that no patch is needed (it
    // already selects the wanted Pod), read the Service again to be sure.
    const isUsable = prefetched !== undefined && selectedPod(prefetched) !== to.pod;
    const service = isUsable ? prefetched : await this.#readService(signal);
    if (service === undefined || selectsOnly(service, to.pod)) {
      this.#isServiceRefused = false;
      return;
    }
    const removals = foreignSelectorKeys(service).map((key) => [key, null] as const);
    const seen = service.metadata.annotations?.[PRIMARY_VIEW_ID_ANNOTATION] ?? "";
    // Abort if the Service's annotation has a newer Group Replication view ID than this server has.
    // Throwing here also stops this agent from writing outdated role labels.
    if (isOlderView(to.viewId, seen)) {
      throw createAbortError("the primary Service records a newer group view than this member has");
    }
    if (!await confirm(signal)) throw createAbortError("this member is no longer the primary");
    const override = isEarly && publishesNotReadyAddresses(service)
      ? buildPublishNotReadyAddressesPatch(false, false)
      : undefined;
    const body = {
      metadata: {
        resourceVersion: service.metadata.resourceVersion,
        annotations: { [PRIMARY_VIEW_ID_ANNOTATION]: to.viewId },
      },
      spec: {
        ...override,
        selector: {
          ...Object.fromEntries(removals),
          ...override?.selector,
          [POD_NAME_LABEL]: to.pod,
        },
      },
    };
    const { name, namespace } = service.metadata;
    try {
      await client.of(services).patch({ namespace, name }, { body }, signal);
      this.#isServiceRefused = false;
    } catch (error) {
      this.#hasWriteFailed = true;
      this.#isServiceRefused = !isConflict(error) && to.pod === this.#options.identity.podName;
      throw error;
    }
    log.info("primary service moved", { service: name, to: to.pod, view: to.viewId });
  }

  async #readService(signal: AbortSignal): Promise<Service | undefined> {
    const { client, identity: { namespace }, primaryService: name } = this.#options;
    return name === null ? undefined : await client.of(services).get({ namespace, name }, signal);
  }

  async #label(pod: string, wanted: MemberRole | null, signal: AbortSignal): Promise<void> {
    const { client, identity, log } = this.#options;
    const ref = { namespace: identity.namespace, name: pod };
    try {
      const live = await client.of(pods).get(ref, signal);
      const role = live && runsServer(live, this.#wanted?.servers?.get(pod)) ? wanted : null;
      if (live === undefined || (live.metadata.labels?.[ROLE_LABEL] ?? null) === role) return;
      const own = pod === identity.podName && identity.podUid !== "";
      if (own && live.metadata.uid !== identity.podUid) return;
      // Skip the write if the wanted label changed while the Pod was being read.
      if (this.#wanted?.labels.get(pod) !== wanted) return;
      const body = { metadata: { uid: live.metadata.uid, labels: { [ROLE_LABEL]: role } } };
      await client.of(pods).patch(ref, { body }, signal).catch((error: unknown) => {
        this.#hasWriteFailed = true;
        throw error;
      });
      log.info("role label written", { pod, role });
    } catch (error) {
      // Ignore "403 Forbidden" for other Pods. It is expected during scaling, because the agents'
      // RBAC Role allows access only to Pods whose ordinal is below spec.members.
      if (!isForbidden(error) || pod === identity.podName) throw error;
    }
  }
}

/**
 * Whether the Pod runs the MySQL server with this UUID. After a Pod is force-deleted, its server
 * can stay in the group while the replacement Pod of the same name runs a different server.
 */
function runsServer({ metadata: { annotations } }: Pod, server: string | undefined): boolean {
  const { serverUuid = server } = parseInstanceReport(annotations?.[AGENT_REPORT_ANNOTATION]) ??
    {};
  return server === undefined || serverUuid === server;
}

/** The name of the Pod that the primary Service selects. */
function selectedPod(service: Service): string | undefined {
  return service.spec.selector?.[POD_NAME_LABEL];
}

function selectsOnly(service: Service, pod: string): boolean {
  return selectedPod(service) === pod && foreignSelectorKeys(service).length === 0;
}

/** The keys that no agent has written. They could keep the Service from selecting the primary. */
function foreignSelectorKeys({ spec: { selector = {} } }: Service): string[] {
  return Object.keys(selector).filter((key) =>
    key !== POD_NAME_LABEL && (key !== ROLE_LABEL || selector[key] !== "primary")
  );
}

function isSamePlan(a: RoleLabelPlan, b: RoleLabelPlan | undefined): boolean {
  return b !== undefined && a.primary?.pod === b.primary?.pod &&
    a.primary?.viewId === b.primary?.viewId && a.labels.size === b.labels.size &&
    [...a.labels].every(([pod, role]) => b.labels.get(pod) === role);
}
