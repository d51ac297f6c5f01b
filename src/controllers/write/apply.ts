// Executes a plan's writes in order, and logs each one with its reason.
//
// After an action fails, the remaining actions still run, unless they are marked
// `skipAfterFailure`. The first error is returned. A write is sent again only in a changed form, or
// after a correction of the object.

import { pods } from "../../api/kinds.ts";
import type { Clock } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { ApiError, isAlreadyExists, isNotFound, isTooManyRequests } from "../../kube/api-error.ts";
import type { KubeClient } from "../../kube/client.ts";
import type { KubeObject } from "../../kube/object.ts";
import type { KubeRequest } from "../../kube/request.ts";
import { resourcePath, type ResourceType } from "../../kube/resource.ts";
import { describeFirstDifference } from "./difference.ts";
import { planPortCorrections } from "./edited-ports.ts";
import { APPLIED_HASH_ANNOTATION } from "./fingerprint.ts";
import { WebhookMutationCache } from "./overruled.ts";
import { WriteResponseCache } from "./recent-writes.ts";
import { parseExceededQuota } from "./refusal.ts";

export const FIELD_MANAGER = "mysql-operator";

type PatchBody = { readonly metadata?: object; readonly spec?: object; readonly status?: object };
export type KubeWrite = {
  /**
   * `create` fails if the object exists. `apply` is a server-side apply. `patch`, `delete` and
   * `evict` have the observed UID and resourceVersion as preconditions, so they do nothing if the
   * object has changed since. `evict` also respects the PodDisruptionBudget.
   */
  readonly type: "create" | "apply" | "patch" | "delete" | "evict";
  readonly resource: ResourceType<KubeObject>;
  readonly object: KubeObject;
  readonly reason: string;
  /** If the write succeeds, a Kubernetes Event with this `reason` is emitted. */
  readonly event?:
    | "Recreated"
    | "PodReplaced"
    | "MemberRestarted"
    | "AgentReplaced"
    | "Rejoining"
    | "VolumeExpanding"
    | "RestoreFailed";
  /**
   * For `evict`: evicts the Pod even if its resourceVersion has changed. This avoids a version
   * conflict, which is costly: Kubernetes counts the failed eviction against the
   * PodDisruptionBudget, and that blocks further evictions for two minutes.
   */
  readonly anyVersion?: boolean;
  /** For `patch`: the merge patch. */
  readonly body?: PatchBody;
  readonly subresource?: string;
  /** For `patch`: a fallback patch to send if the API server rejects or does not support `body`. */
  readonly refused?: PatchBody;
  /**
   * For `patch`: an ID for the requested change. If an admission webhook alters the patch, the
   * operator remembers this ID and does not send the same patch again.
   */
  readonly intent?: string;
  /** For `create`: treats AlreadyExists as success. */
  readonly mayExist?: boolean;
  /** For `apply`: the existing object. */
  readonly live?: KubeObject;
  /** Advice for the user if the action fails. */
  readonly remedy?: string;
  /** How to take the request back. If it is refused, this follows the advice for that refusal. */
  readonly undo?: string;
  /** Skips this action if an earlier one failed. */
  readonly skipAfterFailure?: boolean;
};

export type KubeWriteResults = {
  readonly done: readonly KubeWrite[];
  readonly failure?: { readonly action: KubeWrite; readonly error: unknown };
};

export type WriteContext = {
  readonly client: KubeClient;
  readonly recent: WriteResponseCache;
  readonly overruled: WebhookMutationCache;
  readonly log: Logger;
};

/** What a controller remembers about its own writes. */
export function createWriteCaches(clock: Clock): Pick<WriteContext, "recent" | "overruled"> {
  return { recent: new WriteResponseCache(clock), overruled: new WebhookMutationCache(clock) };
}

const PAST_TENSE = {
  create: "created",
  apply: "applied",
  patch: "patched",
  delete: "deleted",
  evict: "evicted",
} as const;

export async function performWrites(
  actions: readonly KubeWrite[],
  context: WriteContext,
  signal: AbortSignal,
): Promise<KubeWriteResults> {
  const { log } = context;
  const done: KubeWrite[] = [];
  let failure: KubeWriteResults["failure"];
  for (const action of actions) {
    if (action.skipAfterFailure && failure !== undefined) continue;
    const { type, reason, object: { kind, metadata: { name } } } = action;
    try {
      if (!await performOne(action, context, signal)) continue;
      done.push(action);
      log.info("applied", { kind, name, result: PAST_TENSE[type], reason });
    } catch (error) {
      signal.throwIfAborted();
      log.debug("not applied", { kind, name, reason, err: describeError(error) });
      failure ??= { action, error };
    }
  }
  return failure === undefined ? { done } : { done, failure };
}

/** Returns false if the action changed nothing. */
async function performOne(
  action: KubeWrite,
  context: WriteContext,
  signal: AbortSignal,
): Promise<boolean> {
  const { type, resource, object } = action;
  const objects = context.client.of(resource);
  switch (type) {
    case "create":
      // Unlike for other writes, the returned object is not cached. It could be a Secret, whose
      // values must not stay in memory.
      await objects.create(object, signal).catch((error: unknown) => {
        if (!action.mayExist || !isAlreadyExists(error)) throw error;
      });
      return true;
    case "apply":
      return await apply(action, context, signal);
    case "patch":
      return await patch(action, context, signal);
    case "delete":
      return await objects.delete(object.metadata, preconditionsOf(object), signal);
    case "evict":
      return await evict(action, context, signal);
  }
}

/**
 * HTTP statuses that reject a patch: forbidden (403), not supported by this Kubernetes version
 * (404, 405), or invalid (422).
 */
const REJECTION_STATUSES = [403, 404, 405, 422];

async function patch(
  { body = {}, intent, object, reason, refused, resource, subresource }: KubeWrite,
  { client, log, overruled, recent }: WriteContext,
  signal: AbortSignal,
): Promise<boolean> {
  const send = async ({ metadata, ...rest }: PatchBody, how: { subresource?: string } = {}) => {
    const guardedBody = { ...rest, metadata: { ...metadata, ...preconditionsOf(object) } };
    const options = { ...how, body: guardedBody };
    const result = await client.of(resource).patch(object.metadata, options, signal);
    recent.note(result);
    if (intent !== undefined && describeFirstDifference(rest, result) !== undefined) {
      overruled.note(result, intent);
    }
  };
  try {
    await send(body, subresource === undefined ? {} : { subresource });
  } catch (error) {
    const isRefused = error instanceof ApiError && REJECTION_STATUSES.includes(error.httpStatus);
    // A quota would refuse the result of the fallback too.
    if (refused === undefined || !isRefused || parseExceededQuota(error)) throw error;
    log.info("refused", { name: object.metadata.name, reason, err: describeError(error) });
    await send(refused);
  }
  return true;
}

async function apply(
  { resource, object, live }: KubeWrite,
  { client, recent, overruled, log }: WriteContext,
  signal: AbortSignal,
): Promise<boolean> {
  const intent = object.metadata.annotations?.[APPLIED_HASH_ANNOTATION] ?? "";
  if (live !== undefined && overruled.intentOf(live) === intent) return false;
  const objects = client.of(resource);
  const send = () => objects.apply(object, { fieldManager: FIELD_MANAGER }, signal);
  const result = await send().catch(async (error: unknown) => {
    const isInvalid = error instanceof ApiError && error.httpStatus === 422;
    const corrections = isInvalid ? planPortCorrections(object, live) : [];
    if (live === undefined || corrections.length === 0) throw error;
    const guards = Object.entries(preconditionsOf(live))
      .map(([key, value]) => ({ op: "replace", path: `/metadata/${key}`, value }));
    const body = [...guards, ...corrections];
    recent.note(await objects.patch(live.metadata, { body, contentType: "json" }, signal));
    return await send();
  });
  recent.note(result);
  const difference = describeFirstDifference(object, result);
  if (difference !== undefined) {
    overruled.note(result, intent);
    const { kind, metadata: { name } } = object;
    log.warn("the applied object was modified by admission or another writer", {
      kind,
      name,
      difference,
    });
  }
  return result.metadata.resourceVersion !== live?.metadata.resourceVersion;
}

async function evict(
  { anyVersion = false, object: pod }: KubeWrite,
  { client, recent }: WriteContext,
  signal: AbortSignal,
): Promise<boolean> {
  const { namespace, name } = pod.metadata;
  const { uid, resourceVersion } = preconditionsOf(pod);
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
    // The Pod is gone, or the PodDisruptionBudget blocks the eviction. The next reconcile retries.
    if (isNotFound(error) || isTooManyRequests(error)) return false;
    throw error;
  }
  // Read the Pod again, so that the next reconcile sees that it is terminating. The eviction's
  // response does not include the Pod.
  const stopping = await client.of(pods).get(pod.metadata, signal).catch(() => undefined);
  if (stopping !== undefined) recent.note(stopping);
  return true;
}

/** The preconditions that limit a write to the object version that was observed. */
function preconditionsOf({ kind, metadata: { name, uid, resourceVersion } }: KubeObject) {
  if (!uid || !resourceVersion) {
    throw new Error(`cannot change ${kind} ${name}: it has no UID or resourceVersion`);
  }
  return { uid, resourceVersion };
}

/** True if validation, RBAC, an admission policy or a quota has refused an object. */
export function isRefusedWrite(error: unknown): boolean {
  return error instanceof ApiError && [400, 403, 422].includes(error.httpStatus);
}
