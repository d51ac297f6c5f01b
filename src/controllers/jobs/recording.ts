// Keeps the record of a Backup or Restore (api/backup/record.ts) up to date. Pure.

import type { BackupStatus } from "../../api/backup/backup.ts";
import { firstRecordOf, type ObjectRecord, recordOf } from "../../api/backup/record.ts";
import { RECORD_ANNOTATION } from "../../api/labels.ts";
import { sameJson } from "../../base/json.ts";
import type { KubeObject } from "../../kube/object.ts";
import type { ResourceType } from "../../kube/resource.ts";
import type { KubeWrite } from "../write/apply.ts";

/** A copy keeps the original's UID and name, and the recorded status unless `status` is given. */
export function planRecording(
  resource: ResourceType<KubeObject>,
  object: KubeObject,
  status?: BackupStatus,
): KubeWrite[] {
  const stored = recordOf(object);
  const record: ObjectRecord = { ...stored ?? firstRecordOf(object), ...(status && { status }) };
  if (sameJson(stored ?? {}, record)) return [];
  const body = { metadata: { annotations: { [RECORD_ANNOTATION]: JSON.stringify(record) } } };
  return [{ type: "patch", resource, object, body, reason: "a copy must not run again" }];
}
