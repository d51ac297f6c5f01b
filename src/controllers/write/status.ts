// Writes the status of one of our objects: exactly the fields that are given become ours.

import type { KubeClient } from "../../kube/client.ts";
import { isNotFound } from "../../kube/api-error.ts";
import type { KubeObject } from "../../kube/object.ts";
import type { ResourceType } from "../../kube/resource.ts";
import { FIELD_MANAGER } from "./apply.ts";
import type { RecentWrites } from "./recent-writes.ts";

type Writer = { readonly client: KubeClient; readonly recent: RecentWrites };

/** False if the object was deleted meanwhile: its watch event is on the way. */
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
    ...{ apiVersion, kind },
    metadata: {
      name,
      ...(namespace !== undefined && { namespace }),
      // Refused if the object was deleted and made again meanwhile.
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
