// Renders the Job that compares a Cluster's data. Pure. Its Pod gets root's password, the CA, the
// source's login, and the agents' token for its report. It gets no data volume and no private key.

import { POD_PATHS } from "../../api/agent/pod-paths.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { USERNAME_KEY } from "../../api/cluster/replica-fields.ts";
import type { VerificationRequest } from "../../api/cluster/verification.ts";
import type { Job, PodTemplateSpec, Volume } from "../../api/kinds.ts";
import { PASSWORD_KEY } from "../../api/names.ts";
import { CA_VOLUME_NAME } from "../cluster/model/certificate-authority.ts";
import { withJobResources } from "../jobs/job-resources.ts";
import {
  escapeVariableReferences,
  JOB_RESOURCES,
  jobMetadata,
  renderJob,
  withSingleAttempt,
} from "../jobs/storage-job.ts";
import { containerInTemplate } from "../member-template.ts";

export const VERIFY_CONTAINER = "verify";

const SHARED_VOLUMES = ["tmp", "config", "root-password", "ssl", CA_VOLUME_NAME, "api-token"];
const SOURCE_VOLUME = "mysql-operator-source";
/** With its pauses, the comparison of a large database takes days. */
const DEADLINE_SECONDS = 14 * 86_400;

export function renderVerificationJob(
  cluster: Cluster,
  template: PodTemplateSpec,
  request: VerificationRequest,
): Job {
  const isShared = ({ name }: { name: string }): boolean => SHARED_VOLUMES.includes(name);
  const mounts = (containerInTemplate(template, "agent").volumeMounts ?? []).filter(isShared);
  const volumes = (template.spec.volumes ?? []).filter(isShared).map(withoutPrivateKey);
  if (request.replica !== undefined) {
    const items = [USERNAME_KEY, PASSWORD_KEY].map((key) => ({ key, path: key }));
    const secretName = request.replica.source.credentialsSecret.name;
    // Without the Secret, the members are still compared.
    const secret = { secretName, items, optional: true, defaultMode: 0o440 };
    volumes.push({ name: SOURCE_VOLUME, secret });
    mounts.push({ name: SOURCE_VOLUME, mountPath: POD_PATHS.source, readOnly: true });
  }
  const container = {
    ...containerInTemplate(template, "config"),
    name: VERIFY_CONTAINER,
    resources: JOB_RESOURCES,
    args: ["verify", "--request", JSON.stringify(request)].map(escapeVariableReferences),
    volumeMounts: mounts,
  };
  const metadata = jobMetadata(request.job, cluster, cluster.metadata.name);
  const job = withJobResources(
    renderJob(metadata, template, {}, { containers: [container], volumes }),
    cluster,
  );
  // A second Pod would start from the beginning, and overwrite what the first has reported.
  return withSingleAttempt({
    ...job,
    spec: { ...job.spec, activeDeadlineSeconds: DEADLINE_SECONDS },
  });
}

function withoutPrivateKey(volume: Volume): Volume {
  if (volume.name !== "ssl" && volume.name !== CA_VOLUME_NAME) return volume;
  return { ...volume, secret: { ...volume.secret, items: [{ key: "ca.crt", path: "ca.crt" }] } };
}
