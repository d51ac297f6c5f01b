// The message of the reason BackupsDisabled, which Clusters, schedules and Restores report.

import { backups } from "../group.ts";

export const BACKUPS_DISABLED_MESSAGE =
  "Backups are off: the operator is installed without its CRD " +
  `${backups.plural}.${backups.group} or without permission to read it. To turn backups on, use the ` +
  "complete installation, which needs a Kubernetes cluster without Oracle's CRD of that name";
