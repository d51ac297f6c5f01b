// The Job that copies a running server to the volume of a Cluster's first member. Pure.

import { binlogReplayDirectory, POD_PATHS } from "../../api/agent/pod-paths.ts";
import type { CopyRequest } from "../../api/backup/initial-copy.ts";
import type { Container, Job, PodTemplateSpec } from "../../api/kinds.ts";
import type { ObjectMeta } from "../../kube/object.ts";
import { containerInTemplate, mysqldConfigInitContainer } from "../member-template.ts";
import { affinityForVolumeProvisioning } from "../placement.ts";
import type { SpecObjectReference } from "../references.ts";
import { temporaryServerContainer } from "../jobs/job-pod.ts";
import {
  RESTORE_CONTAINER,
  type RestoreDestination,
  withoutRetryOfPermanentFailure,
} from "../jobs/restore-job.ts";
import { escapeVariableReferences, JOB_RESOURCES, renderJob } from "../jobs/storage-job.ts";
import { withUnfitMembers } from "../jobs/unfit-members.ts";

export type CopySource = {
  readonly request: CopyRequest;
  readonly requestId: string;
  /** The Secrets for the login at the source. Only the listed keys are mounted. */
  readonly secrets: readonly SpecObjectReference[];
  /** The Pods of the copied Cluster that must not be the donor. */
  readonly unfitMembers?: readonly string[];
};

const SOURCE_VOLUME = "mysql-operator-source";

export function renderCopyJob(
  metadata: ObjectMeta,
  { claimName, clusterName, inPlace, template, volume }: RestoreDestination,
  source: CopySource,
): Job {
  const { request, secrets } = source;
  const initialize = containerInTemplate(template, "initialize");
  const sources = secrets.map(({ keys, name }) => (
    { secret: { name, items: keys.map((key) => ({ key, path: key })) } }
  ));
  const access = "cluster" in request ? { clientOf: request.cluster } : {};
  return withoutRetryOfPermanentFailure(renderJob(metadata, template, access, {
    ...(inPlace === undefined && { affinity: affinityForVolumeProvisioning(template) }),
    initContainers: [
      mysqldConfigInitContainer(template, clusterName, JOB_RESOURCES),
      { ...initialize, args: ["copy"] },
      serverContainer(template),
    ],
    containers: [withUnfitMembers(copyContainer(template, source), source.unfitMembers ?? [])],
    volumes: [
      ...template.spec.volumes ?? [],
      { name: SOURCE_VOLUME, projected: { defaultMode: 0o440, sources } },
      { name: volume, persistentVolumeClaim: { claimName } },
    ],
  }));
}

/** The temporary mysqld has a member's resources, because a dump builds all indexes. */
function serverContainer(template: PodTemplateSpec): Container {
  const { resources = {} } = containerInTemplate(template, "mysql");
  return temporaryServerContainer(template, [
    `--datadir=${binlogReplayDirectory(POD_PATHS.volume)}`,
    `--init-file=${POD_PATHS.run}/init.sql`,
    "--innodb-flush-log-at-trx-commit=0",
  ], resources);
}

function copyContainer(template: PodTemplateSpec, { request, requestId }: CopySource): Container {
  const config = containerInTemplate(template, "config");
  const { volumeMounts: agentMounts = [] } = containerInTemplate(template, "agent");
  return {
    ...config,
    name: RESTORE_CONTAINER,
    resources: JOB_RESOURCES,
    args: ["backup", "copy", "--request", JSON.stringify(request), "--request-id", requestId]
      .map(escapeVariableReferences),
    volumeMounts: [
      ...config.volumeMounts ?? [],
      ...agentMounts.filter(({ name }) => name === "api-token"),
      { name: SOURCE_VOLUME, mountPath: POD_PATHS.source, readOnly: true },
    ],
  };
}
