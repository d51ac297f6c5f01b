// With --restrict-job-access, a Job gets only a ServiceAccount or claim that is labelled for backups.

import { cloudStorageOf, type StorageProvider } from "../../api/backup/storage-provider.ts";
import { persistentVolumeClaims, serviceAccounts } from "../../api/kinds.ts";
import { BACKUP_ACCESS_LABEL } from "../../api/labels.ts";
import type { KubeObject } from "../../kube/object.ts";
import type { ResourceType } from "../../kube/resource.ts";
import type { ControllerOptions } from "../options.ts";

/** Returns one message for each object that the Job may not use. */
export async function describeForbiddenAccess(
  { client, restrictsJobAccess }: Pick<ControllerOptions, "client" | "restrictsJobAccess">,
  { namespace, storage }: {
    readonly namespace: string | undefined;
    readonly storage: StorageProvider | undefined;
  },
  signal: AbortSignal,
): Promise<string[]> {
  const claim = storage?.persistentVolumeClaim?.claimName;
  const name = claim ?? cloudStorageOf(storage)?.serviceAccountName;
  if (!restrictsJobAccess || name === undefined) return [];
  const type: ResourceType<KubeObject> = claim ? persistentVolumeClaims : serviceAccounts;
  const found = await client.of(type).get({ namespace, name }, signal);
  if (found?.metadata.labels?.[BACKUP_ACCESS_LABEL] === "true") return [];
  return [`${type.kind} ${namespace}/${name} needs the label ${BACKUP_ACCESS_LABEL}=true`];
}
