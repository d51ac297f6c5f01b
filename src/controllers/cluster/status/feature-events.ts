// The Event for a Cluster whose backups have just been turned off. Without that feature, the
// operator can neither tell whether the Cluster has a BackupSchedule nor correct its status.

import type { ClusterStatus } from "../../../api/cluster/cluster.ts";
import { describeDisabledFeature } from "../../../api/disabled-features.ts";
import type { EventContent } from "../../write/recorder.ts";

type Status = Pick<ClusterStatus, "conditions" | "disabledFeatures">;

export function featureEvents(before: Status | undefined, after: Status): EventContent[] {
  const hadBackups = before?.conditions?.length && !before.disabledFeatures?.includes("backups");
  const cause = describeDisabledFeature("backups", after.disabledFeatures);
  if (!hadBackups || cause === undefined) return [];
  const message = `No more backups are taken, whatever a BackupSchedule's status says. ${cause}`;
  return [{ type: "Warning", reason: "FeatureDisabled", message }];
}
