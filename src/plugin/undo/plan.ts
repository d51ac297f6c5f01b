// Pure: the Cluster or Restore that `kubectl mysql undo` creates without --apply.

import type { RecoveryTargetSpec } from "../../api/backup/recovery-target.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { DEFAULT_DATA_CLAIM } from "../../api/cluster/volume-claim.ts";
import { canonicalVariableName } from "../../mysql/config/enforced-settings.ts";

/** The copy must neither act in the original's place nor receive its clients. */
const OMITTED_FIELDS = [
  "archive",
  "backupVolumeClaimTemplate",
  "certificateNames",
  "metrics",
  "paused",
  "replica",
  "services",
  "sidecars",
  "stopped",
  "topologySpreadConstraints",
  "verifySchedule",
];

export function renderInPlaceRestore(cluster: Cluster, until: RecoveryTargetSpec): object {
  const { apiVersion, metadata: { name, namespace } } = cluster;
  const metadata = { generateName: `${name}-undo-`, namespace };
  return { apiVersion, kind: "Restore", metadata, spec: { cluster: { name }, until } };
}

export function renderCopy(cluster: Cluster, until: RecoveryTargetSpec, copy: string): object {
  const { apiVersion, metadata: { name, namespace } } = cluster;
  return {
    apiVersion,
    kind: "Cluster",
    metadata: { name: copy, namespace },
    spec: { ...specOfCopy(cluster), initFrom: { cluster: { name }, until } },
  };
}

function specOfCopy({ spec = {}, status }: Cluster): object {
  const { affinity, mysqld = {}, podMetadata, volumeClaimTemplate: claim = DEFAULT_DATA_CLAIM } =
    spec;
  const { volumeClass: storageClassName, volumeSize: storage } = status ?? {};
  const settings = Object.entries(mysqld).filter(([key]) =>
    canonicalVariableName(key) !== "event_scheduler"
  );
  return {
    ...Object.fromEntries(
      Object.entries(spec).filter(([field]) => !OMITTED_FIELDS.includes(field)),
    ),
    members: 1,
    deletionPolicy: "Delete",
    affinity: affinity?.nodeAffinity && { nodeAffinity: affinity.nodeAffinity },
    podMetadata: podMetadata?.annotations && { annotations: podMetadata.annotations },
    // A scheduled event may be what deleted the rows.
    mysqld: { ...Object.fromEntries(settings), event_scheduler: "OFF" },
    volumeClaimTemplate: {
      ...claim,
      spec: {
        ...claim.spec,
        ...(storage && { resources: { requests: { storage } } }),
        ...(storageClassName && { storageClassName }),
      },
    },
  };
}
