// Carries out a plan's writes, in its order and with its reasons; one log line for each.
//
// Every action is independent unless it says that it needs all before it: one that fails does not keep the
// others from being tried, and the first error is the one that is reported. Nothing is repeated here.

import { pods } from "../../api/kinds.ts";
import { describeError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { ApiError, isAlreadyExists, isNotFound, isTooMany } from "../../kube/api-error.ts";
import type { KubeClient } from "../../kube/client.ts";
import type { KubeObject } from "../../kube/object.ts";
import type { KubeRequest } from "../../kube/request.ts";
import { resourcePath, type ResourceType } from "../../kube/resource.ts";
import { firstDifference } from "./difference.ts";
import { APPLIED_ANNOTATION } from "./fingerprint.ts";
import type { Overruled } from "./overruled.ts";
import type { RecentWrites } from "./recent-writes.ts";

export const FIELD_MANAGER = "mysql-operator";

type PatchBody = { readonly metadata?: object; readonly spec?: object; readonly status?: object };
export type Action = {
  /**
   * `create` fails if the object exists; `apply` makes our fields of it so. `delete` and `evict` take an object as it
   * was looked at: if it has changed since, nothing happens. So does `patch`, for the few fields in `body`. An eviction
   * also asks the PodDisruptionBudget.
   */
  readonly type: "create" | "apply" | "patch" | "delete" | "evict";
  readonly resource: ResourceType<KubeObject>;
  readonly object: KubeObject;
  readonly reason: string;
  /** The Event by which it is told. */
  readonly event?: "PodReplaced" | "MemberRestarted" | "AgentReplaced";
  /**
   * Of an eviction: also if the Pod has changed since. Kubernetes counts one against the budget before it compares versions,
   * and one that is refused then holds up the next for two minutes.
   */
  readonly anyVersion?: boolean;
  /** Of a patch: a merge patch. */
  readonly body?: PatchBody;
  readonly subresource?: string;
  /** Of a patch that this server may not know, or refuse: what is patched then. */
  readonly refused?: PatchBody;
  /** Of a patch: identifies it in `Overruled`, if admission changes the `spec` that it sends. */
  readonly intent?: string;
  /** Of a create: an object of that name is the same one. */
  readonly mayExist?: boolean;
  /** Of an apply: the object that is there already. */
  readonly live?: KubeObject;
  /** What helps if it fails, where that is known. */
  readonly remedy?: string;
  /** Not tried after a failure. */
  readonly needsAll?: boolean;
};

export type Performed = {
  readonly done: readonly Action[];
  readonly failure?: { readonly action: Action; readonly error: unknown };
};

export type Performer = {
  readonly client: KubeClient;
  readonly recent: RecentWrites;
  readonly overruled: Overruled;
  readonly log: Logger;
};

const DONE = {
  create: "created",
  apply: "applied",
  patch: "patched",
  delete: "deleted",
  evict: "evicted",
} as const;

export async function perform(
  actions: readonly Action[],
  performer: Performer,
  signal: AbortSignal,
): Promise<Performed> {
  const { log } = performer;
  const done: Action[] = [];
  let failure: Performed["failure"];
  for (const action of actions) {
    if (action.needsAll && failure !== undefined) continue;
    const { type, reason, object: { kind, metadata: { name } } } = action;
    try {
      if (!await performOne(action, performer, signal)) continue;
      done.push(action);
      log.info("applied", { kind, name, result: DONE[type], reason });
    } catch (error) {
      signal.throwIfAborted();
      log.debug("not applied", { kind, name, reason, err: describeError(error) });
      failure ??= { action, error };
    }
  }
  return failure === undefined ? { done } : { done, failure };
}

/** False if nothing has changed by it. */
async function performOne(
  action: Action,
  performer: Performer,
  signal: AbortSignal,
): Promise<boolean> {
  const { type, resource, object } = action;
  const objects = performer.client.of(resource);
  switch (type) {
    case "create":
      // Its answer is not noted: Secrets, whose values are not kept, are among them.
      await objects.create(object, signal).catch((error: unknown) => {
        if (!action.mayExist || !isAlreadyExists(error)) throw error;
      });
      return true;
    case "apply":
      return await apply(action, performer, signal);
    case "patch":
      return await patch(action, performer, signal);
    case "delete":
      return await objects.delete(object.metadata, asSeen(object), signal);
    case "evict":
      return await evict(action, performer, signal);
  }
}

/** Not allowed, unknown to this version of Kubernetes, not valid. */
const REFUSALS = [403, 404, 405, 422];

async function patch(
  { body = {}, intent, object, reason, refused, resource, subresource }: Action,
  { client, log, overruled, recent }: Performer,
  signal: AbortSignal,
): Promise<boolean> {
  const send = async ({ metadata, ...rest }: PatchBody, how: { subresource?: string } = {}) => {
    const whole = { ...rest, metadata: { ...metadata, ...asSeen(object) } };
    const options = { ...how, body: whole };
    const result = await client.of(resource).patch(object.metadata, options, signal);
    recent.note(result);
    if (intent !== undefined && firstDifference(rest, result) !== undefined) {
      overruled.note(result, intent);
    }
  };
  try {
    await send(body, subresource === undefined ? {} : { subresource });
  } catch (error) {
    const isRefused = error instanceof ApiError && REFUSALS.includes(error.httpStatus);
    if (refused === undefined || !isRefused) throw error;
    log.info("refused", { name: object.metadata.name, reason, err: describeError(error) });
    await send(refused);
  }
  return true;
}

async function apply(
  { resource, object, live }: Action,
  { client, recent, overruled, log }: Performer,
  signal: AbortSignal,
): Promise<boolean> {
  const intent = object.metadata.annotations?.[APPLIED_ANNOTATION] ?? "";
  if (live !== undefined && overruled.intentOf(live) === intent) return false;
  const result = await client.of(resource).apply(object, { fieldManager: FIELD_MANAGER }, signal);
  recent.note(result);
  const difference = firstDifference(object, result);
  if (difference !== undefined) {
    overruled.note(result, intent);
    const { kind, metadata: { name } } = object;
    log.warn("changed by somebody else while it was applied", { kind, name, difference });
  }
  return result.metadata.resourceVersion !== live?.metadata.resourceVersion;
}

async function evict(
  { anyVersion = false, object: pod }: Action,
  { client, recent }: Performer,
  signal: AbortSignal,
): Promise<boolean> {
  const { namespace, name } = pod.metadata;
  const { uid, resourceVersion } = asSeen(pod);
  const body = {
    apiVersion: "policy/v1",
    kind: "Eviction",
    metadata: { namespace, name },
    deleteOptions: { preconditions: anyVersion ? { uid } : { uid, resourceVersion } },
  };
  const request: KubeRequest = {
    what: `evict Pod ${namespace}/${name}`,
    method: "POST",
    path: resourcePath(pods, { namespace, name, subresource: "eviction" }),
    query: {},
    headers: { "content-type": "application/json" },
    body: JSON.stringify(body),
  };
  try {
    await client.raw(request, signal);
  } catch (error) {
    // Gone, or not now, says the PodDisruptionBudget: the next pass looks again.
    if (isNotFound(error) || isTooMany(error)) return false;
    throw error;
  }
  // The answer does not show the Pod, and the next pass must know that it is stopping.
  const stopping = await client.of(pods).get(pod.metadata, signal).catch(() => undefined);
  if (stopping !== undefined) recent.note(stopping);
  return true;
}

/** Preconditions: nothing is removed or patched that was not looked at. */
function asSeen({ kind, metadata: { name, uid, resourceVersion } }: KubeObject) {
  if (!uid || !resourceVersion) {
    throw new Error(`${kind} ${name} was not read from the API server and is not changed`);
  }
  return { uid, resourceVersion };
}
