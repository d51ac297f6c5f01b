// Writes the status of a custom resource by server-side apply, so the operator owns exactly the
// given fields.

import type { Cluster } from "../../api/cluster/cluster.ts";
import { clusters } from "../../api/group.ts";
import { describeError } from "../../base/errors.ts";
import type { KubeClient } from "../../kube/client.ts";
import { ApiError, isNotFound } from "../../kube/api-error.ts";
import type { KubeObject } from "../../kube/object.ts";
import type { ResourceType } from "../../kube/resource.ts";
import { FIELD_MANAGER, type KubeWrite } from "./apply.ts";
import type { WriteResponseCache } from "./recent-writes.ts";
import type { EventRecorder } from "./recorder.ts";

type Writer = {
  readonly client: KubeClient;
  readonly recent: WriteResponseCache;
  readonly recorder: Pick<EventRecorder, "emit">;
};

/** How admission control and RBAC refuse a write. An unreachable webhook causes status 500. */
const REFUSAL_STATUSES = [400, 403, 422, 500];

/** Returns false if the object has been deleted. */
export async function writeStatus<T extends KubeObject & { status?: object }>(
  { client, recent, recorder }: Writer,
  { type, object, status }: {
    readonly type: ResourceType<T>;
    readonly object: T;
    readonly status: T["status"];
  },
  signal: AbortSignal,
): Promise<boolean> {
  const { apiVersion, kind, metadata: { name, namespace, uid } } = object;
  // With the UID, the write fails if the object was deleted and recreated.
  const written = { apiVersion, kind, metadata: { name, namespace, uid }, status } as T;
  const options = { fieldManager: FIELD_MANAGER, subresource: "status" };
  try {
    recent.note(await client.of(type).apply(written, options, signal));
    return true;
  } catch (error) {
    if (isNotFound(error)) return false;
    if (error instanceof ApiError && REFUSAL_STATUSES.includes(error.httpStatus)) {
      const message = "The status is outdated, because the API server refuses the operator's " +
        `update: ${describeError(error)}. Check the admission webhooks; see deploy/docs/network.md`;
      recorder.emit(object, {
        type: "Warning",
        reason: "ReconcileFailed",
        cause: "status",
        message,
      });
    }
    throw error;
  }
}

/** A merge patch for status fields that `writeStatus` does not own. */
export function clusterStatusPatch(object: Cluster, status: object, reason: string): KubeWrite {
  const body = { status };
  return { type: "patch", resource: clusters, object, subresource: "status", body, reason };
}
