// Writes the status of a custom resource by server-side apply, so the operator owns exactly the
// given fields.

import type { KubeClient } from "../../kube/client.ts";
import { isNotFound } from "../../kube/api-error.ts";
import type { KubeObject } from "../../kube/object.ts";
import type { ResourceType } from "../../kube/resource.ts";
import { FIELD_MANAGER } from "./apply.ts";
import type { WriteResponseCache } from "./recent-writes.ts";

type Writer = { readonly client: KubeClient; readonly recent: WriteResponseCache };

/** Returns false if the object has been deleted. */
export async function writeStatus<T extends KubeObject & { status?: object }>(
  { client, recent }: Writer,
  { type, object, status }: {
    readonly type: ResourceType<T>;
    readonly object: T;
    readonly status: T["status"];
  },
  signal: AbortSignal,
): Promise<boolean> {
  const { apiVersion, kind, metadata: { name, namespace, uid } } = object;
  const written = {
    apiVersion,
    kind,
    metadata: {
      name,
      ...(namespace !== undefined && { namespace }),
      // With the UID, the write fails if the object was deleted and recreated.
      ...(uid !== undefined && { uid }),
    },
    status,
  } as T;
  const options = { fieldManager: FIELD_MANAGER, subresource: "status" };
  try {
    recent.note(await client.of(type).apply(written, options, signal));
    return true;
  } catch (error) {
    if (isNotFound(error)) return false;
    throw error;
  }
}
