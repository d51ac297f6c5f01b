// Makes role labels and the primary Service what decide/role.ts says: in the background, one pass at a
// time, when the plan has changed and now and then to be sure.
//
// Moving the Service: read it, ahead of an election if there is one, look at the own server once more, write with the
// Service's resourceVersion. A successor becomes primary after that look at the earliest, and then its write either
// comes later or makes ours fail; the view in the annotation stops whoever slept in between. Why this matters: a
// Service that points to a demoted server fails every write until somebody looks again.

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
/** The own label, without a role and for a while after every change: others may still have an older view, and label by it. */
const UNSURE_REFRESH_MS = 5_000;

export type RolesOptions = Uses<"client" | "identity" | "primaryService" | "clock" | "log"> & {
  /** Looks at the own server now: whether it is the primary of a majority. */
  readonly confirmPrimary: (signal: AbortSignal) => Promise<boolean>;
};

export class Roles {
  readonly #options: RolesOptions;
  #done: RolePlan | undefined;
  #doneAt = -Infinity;
  #changedAt = -Infinity;
  #ownAt = -Infinity;
  #notBefore = -Infinity;
  #working = false;
  #wanted: RolePlan | undefined;
  #failing = false;
  #heldUntil = -Infinity;
  /** The primary Service as it was before an election. */
  #ahead: Promise<Service | undefined> | undefined;

  constructor(options: RolesOptions) {
    this.#options = options;
  }

  /** Sees to it that the plan becomes true, soon; a later call replaces it. */
  want(plan: RolePlan, signal: AbortSignal): void {
    this.#wanted = plan;
    if (plan.mayBeNext) this.#ahead ??= this.#readService(signal).catch(() => undefined);
    else if (plan.primary === undefined) this.#ahead = undefined;
    const now = this.#options.clock.monotonic();
    const outside = plan.labels.get(this.#options.identity.podName) === null;
    const isNew = !isSame(plan, this.#done);
    if (isNew) this.#changedAt = now;
    const isOwnDue = (outside || now - this.#changedAt < REFRESH_MS) &&
      now - this.#ownAt >= UNSURE_REFRESH_MS;
    const isDue = isNew || now - this.#doneAt >= REFRESH_MS;
    // Who is outside takes its label away at once.
    const held = now < this.#heldUntil && !outside;
    if (!(isDue || isOwnDue) || held || this.#working || now < this.#notBefore) return;
    this.#working = true;
    this.#ownAt = now;
    const work = isDue ? this.#apply(plan, signal) : this.#labelOwn(plan, signal);
    work.then(() => {
      this.#done = plan;
      if (isDue) this.#doneAt = now;
      this.#failing = false;
    }, (error: unknown) => {
      this.#done = undefined; // a part of it may have been written
      if (isAbort(error) || isConflict(error)) return; // the next tick's plan says what is right by then
      this.#notBefore = now + RETRY_MS;
      if (!this.#failing) {
        this.#options.log.warn("roles not written", { err: describeError(error) });
      }
      this.#failing = true; // said once; tried again by the next tick
    }).finally(() => this.#working = false);
  }

  /** Nothing is written but by pointPrimary until `release()`, or for a while: labels must not be wrong for long. */
  hold(): void {
    this.#heldUntil = this.#options.clock.monotonic() + HOLD_MS;
  }

  release(): void {
    this.#heldUntil = -Infinity;
  }

  /** Points the primary Service to a Pod that was just made primary. @throws ApiError */
  async pointPrimary(pod: string, viewId: string, signal: AbortSignal): Promise<void> {
    const move = () => this.#moveService({ pod, viewId }, () => Promise.resolve(true), signal);
    // The Pod's own agent was first, mostly.
    await move().catch((error: unknown) => isConflict(error) ? move() : Promise.reject(error));
  }

  async #labelOwn({ labels }: RolePlan, signal: AbortSignal): Promise<void> {
    const { podName } = this.#options.identity;
    const role = labels.get(podName);
    if (role !== undefined) await this.#label(podName, role, signal);
  }

  async #apply(plan: RolePlan, signal: AbortSignal): Promise<void> {
    // The Service first: it is what clients wait for.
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
    const ahead = await this.#ahead;
    this.#ahead = undefined;
    // That it leads there already only a fresh look can tell.
    const isOfUse = ahead !== undefined && podOf(ahead) !== to.pod;
    const service = isOfUse ? ahead : await this.#readService(signal);
    if (service === undefined || podOf(service) === to.pod) return;
    const seen = service.metadata.annotations?.[PRIMARY_VIEW_ANNOTATION] ?? "";
    // Nor are labels written by it: this server does not know yet that the group has gone on.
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
      const role = live && isHomeOf(live, this.#wanted?.servers?.get(pod)) ? wanted : null;
      if (live === undefined || (live.metadata.labels?.[ROLE_LABEL] ?? null) === role) return;
      const own = pod === identity.podName && identity.podUid !== "";
      if (own && live.metadata.uid !== identity.podUid) return;
      // The answer may have taken long: what is wanted now counts.
      if (this.#wanted?.labels.get(pod) !== wanted) return;
      const body = { metadata: { uid: live.metadata.uid, labels: { [ROLE_LABEL]: role } } };
      await client.of(pods).patch(ref, { body }, signal);
      log.info("role label written", { pod, role });
    } catch (error) {
      // A Pod beyond spec.members is no longer ours to touch.
      if (!isForbidden(error) || pod === identity.podName) throw error;
    }
  }
}

/** False: the member runs on in the Pod before, which was deleted by force, and this one has another server. */
function isHomeOf({ metadata: { annotations } }: Pod, server: string | undefined): boolean {
  const { serverUuid = server } = parseInstanceReport(annotations?.[INSTANCE_ANNOTATION]) ?? {};
  return server === undefined || serverUuid === server;
}

/** The one that the primary Service leads to. */
function podOf(service: Service): string | undefined {
  return service.spec.selector?.[POD_NAME_LABEL];
}

function isSame(a: RolePlan, b: RolePlan | undefined): boolean {
  return b !== undefined && a.primary?.pod === b.primary?.pod &&
    a.primary?.viewId === b.primary?.viewId && a.labels.size === b.labels.size &&
    [...a.labels].every(([pod, role]) => b.labels.get(pod) === role);
}
