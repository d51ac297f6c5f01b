// Applies the role labels and the primary Service's selector that decide/role.ts has planned. It
// writes in the background, one update at a time, when the plan changes and periodically to correct
// drift.
//
// A Service that points to a demoted server fails every write, so the Service is moved in three
// steps: read it (already during an election, to save time), confirm that the local server is still
// the primary, and patch it with the resourceVersion that was read. A successor can become the
// primary only after that confirmation, so its patch either comes later or makes ours conflict. The
// view ID in the Service's annotation stops an agent that was paused and has an older view.

import { parseInstanceReport } from "../../api/agent/instance-report.ts";
import {
  INSTANCE_ANNOTATION,
  PRIMARY_VIEW_ANNOTATION,
  type Role,
  ROLE_LABEL,
} from "../../api/labels.ts";
import { abortReason, describeError, isAbort } from "../../base/errors.ts";
import { isConflict, isForbidden } from "../../kube/api-error.ts";
import { type Pod, pods, type Service, services } from "../../api/kinds.ts";
import type { RolePlan } from "../decide/role.ts";
import { isOlderView } from "../../mysql/replication/view-id.ts";
import type { Uses } from "../context.ts";

export const POD_NAME_LABEL = "statefulset.kubernetes.io/pod-name";
const RETRY_MS = 1_000;
const HOLD_MS = 5_000;
const REFRESH_MS = 30_000;
/**
 * How often the agent rechecks its own Pod's label while it has no role, and for a while after each
 * change. Other agents may still have an older view and overwrite the label.
 */
const UNSURE_REFRESH_MS = 5_000;

export type RolesOptions = Uses<"client" | "identity" | "primaryService" | "clock" | "log"> & {
  /** Queries the local server. True if it is the primary of a group that has quorum. */
  readonly confirmPrimary: (signal: AbortSignal) => Promise<boolean>;
};

export class Roles {
  readonly #options: RolesOptions;
  #appliedPlan: RolePlan | undefined;
  #appliedAt = -Infinity;
  #changedAt = -Infinity;
  #ownLabelCheckedAt = -Infinity;
  #notBefore = -Infinity;
  #working = false;
  #wanted: RolePlan | undefined;
  #failing = false;
  #heldUntil = -Infinity;
  /** The primary Service, read during an election to save a request afterwards. */
  #prefetchedService: Promise<Service | undefined> | undefined;

  constructor(options: RolesOptions) {
    this.#options = options;
  }

  /** Starts applying the plan if a write is due and none is in progress. Called on every tick. */
  want(plan: RolePlan, signal: AbortSignal): void {
    this.#wanted = plan;
    if (plan.mayBeElected) {
      this.#prefetchedService ??= this.#readService(signal).catch(() => undefined);
    } else if (plan.primary === undefined) this.#prefetchedService = undefined;
    const now = this.#options.clock.monotonic();
    const outside = plan.labels.get(this.#options.identity.podName) === null;
    const isNew = !isSamePlan(plan, this.#appliedPlan);
    if (isNew) this.#changedAt = now;
    const isOwnLabelDue = (outside || now - this.#changedAt < REFRESH_MS) &&
      now - this.#ownLabelCheckedAt >= UNSURE_REFRESH_MS;
    const isDue = isNew || now - this.#appliedAt >= REFRESH_MS;
    // A member outside the group removes its own label even while writes are suspended.
    const held = now < this.#heldUntil && !outside;
    if (!(isDue || isOwnLabelDue) || held || this.#working || now < this.#notBefore) return;
    this.#working = true;
    this.#ownLabelCheckedAt = now;
    const work = isDue ? this.#apply(plan, signal) : this.#labelOwnPod(plan, signal);
    work.then(() => {
      this.#appliedPlan = plan;
      if (isDue) this.#appliedAt = now;
      this.#failing = false;
    }, (error: unknown) => {
      this.#appliedPlan = undefined; // the plan may be partly applied
      if (isAbort(error) || isConflict(error)) return; // the next tick makes a new plan
      this.#notBefore = now + RETRY_MS;
      if (!this.#failing) {
        this.#options.log.warn("cannot update the role labels or the primary Service", {
          err: describeError(error),
        });
      }
      this.#failing = true; // log only once; the next tick retries
    }).finally(() => this.#working = false);
  }

  /**
   * Suspends all writes except pointPrimary until `release()`. The suspension expires after
   * HOLD_MS, because labels must not stay wrong for long.
   */
  hold(): void {
    this.#heldUntil = this.#options.clock.monotonic() + HOLD_MS;
  }

  release(): void {
    this.#heldUntil = -Infinity;
  }

  /** Points the primary Service to a Pod that was just made primary. @throws ApiError */
  async pointPrimary(pod: string, viewId: string, signal: AbortSignal): Promise<void> {
    const move = () => this.#moveService({ pod, viewId }, () => Promise.resolve(true), signal);
    // A conflict usually means that the new primary's agent has moved the Service already.
    await move().catch((error: unknown) => isConflict(error) ? move() : Promise.reject(error));
  }

  async #labelOwnPod({ labels }: RolePlan, signal: AbortSignal): Promise<void> {
    const { podName } = this.#options.identity;
    const role = labels.get(podName);
    if (role !== undefined) await this.#label(podName, role, signal);
  }

  async #apply(plan: RolePlan, signal: AbortSignal): Promise<void> {
    // Move the Service before the labels, because clients are waiting for it.
    if (plan.primary !== undefined) {
      await this.#moveService(plan.primary, this.#options.confirmPrimary, signal);
    }
    await Promise.all([...plan.labels].map(([pod, role]) => this.#label(pod, role, signal)));
  }

  async #moveService(
    to: { pod: string; viewId: string },
    confirm: (signal: AbortSignal) => Promise<boolean>,
    signal: AbortSignal,
  ): Promise<void> {
    const { client, log } = this.#options;
    const prefetched = await this.#prefetchedService;
    this.#prefetchedService = undefined;
    // A prefetched copy may be stale, so it cannot prove that the Service is already correct.
    const isUsable = prefetched !== undefined && selectedPod(prefetched) !== to.pod;
    const service = isUsable ? prefetched : await this.#readService(signal);
    if (service === undefined || selectedPod(service) === to.pod) return;
    const seen = service.metadata.annotations?.[PRIMARY_VIEW_ANNOTATION] ?? "";
    // This server's view of the group is outdated. Throwing also skips the role labels.
    if (isOlderView(to.viewId, seen)) throw abortReason("a newer view is known");
    if (!await confirm(signal)) throw abortReason("no longer the primary");
    const body = {
      metadata: {
        resourceVersion: service.metadata.resourceVersion,
        annotations: { [PRIMARY_VIEW_ANNOTATION]: to.viewId },
      },
      spec: { selector: { [POD_NAME_LABEL]: to.pod } },
    };
    const { name, namespace } = service.metadata;
    await client.of(services).patch({ namespace, name }, { body }, signal);
    log.info("primary service moved", { service: name, to: to.pod, view: to.viewId });
  }

  async #readService(signal: AbortSignal): Promise<Service | undefined> {
    const { client, identity: { namespace }, primaryService: name } = this.#options;
    return name === null ? undefined : await client.of(services).get({ namespace, name }, signal);
  }

  async #label(pod: string, wanted: Role | null, signal: AbortSignal): Promise<void> {
    const { client, identity, log } = this.#options;
    const ref = { namespace: identity.namespace, name: pod };
    try {
      const live = await client.of(pods).get(ref, signal);
      const role = live && runsServer(live, this.#wanted?.servers?.get(pod)) ? wanted : null;
      if (live === undefined || (live.metadata.labels?.[ROLE_LABEL] ?? null) === role) return;
      const own = pod === identity.podName && identity.podUid !== "";
      if (own && live.metadata.uid !== identity.podUid) return;
      // The read may have been slow, so skip the write if the plan has changed meanwhile.
      if (this.#wanted?.labels.get(pod) !== wanted) return;
      const body = { metadata: { uid: live.metadata.uid, labels: { [ROLE_LABEL]: role } } };
      await client.of(pods).patch(ref, { body }, signal);
      log.info("role label written", { pod, role });
    } catch (error) {
      // The agents' Role does not allow access to a Pod beyond spec.members.
      if (!isForbidden(error) || pod === identity.podName) throw error;
    }
  }
}

/**
 * Whether the Pod runs the server with this UUID. False if the member still runs in a force-deleted
 * Pod and this replacement Pod has a different server.
 */
function runsServer({ metadata: { annotations } }: Pod, server: string | undefined): boolean {
  const { serverUuid = server } = parseInstanceReport(annotations?.[INSTANCE_ANNOTATION]) ?? {};
  return server === undefined || serverUuid === server;
}

/** The name of the Pod that the primary Service selects. */
function selectedPod(service: Service): string | undefined {
  return service.spec.selector?.[POD_NAME_LABEL];
}

function isSamePlan(a: RolePlan, b: RolePlan | undefined): boolean {
  return b !== undefined && a.primary?.pod === b.primary?.pod &&
    a.primary?.viewId === b.primary?.viewId && a.labels.size === b.labels.size &&
    [...a.labels].every(([pod, role]) => b.labels.get(pod) === role);
}
