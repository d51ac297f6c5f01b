// The operator's code that `kubectl mysql move-volumes` runs before it deletes anything. Pure.

import { POD_PATHS } from "../../api/agent/pod-paths.ts";
import type { VolumeClaimTemplate } from "../../api/cluster/volume-claim.ts";
import type { StatefulSet } from "../../api/kinds.ts";
import { mysqlImageScriptContainer } from "../member-template.ts";
import { inheritedPodMetadata, memberPodBaseSpec } from "../placement.ts";

export { renderMemberPod } from "../member-template.ts";
export { describePodProblem } from "../pod-problem.ts";
export { reasonToRestart } from "./operations/rolling-restart.ts";

const TEST_RESOURCES = {
  requests: { cpu: "20m", memory: "128Mi" },
  limits: { cpu: "1", memory: "512Mi" },
};

/** A Job that writes to a new volume, as a member would. It removes itself with that volume. */
export function renderVolumeTest(
  { metadata: { name }, spec: { template } }: StatefulSet,
  { metadata: { annotations, labels }, spec }: VolumeClaimTemplate,
): object {
  const script = `echo test >${POD_PATHS.volume}/test && sync ${POD_PATHS.volume}/test`;
  const { command, image, imagePullPolicy, name: container, resources, securityContext } =
    mysqlImageScriptContainer(template, script, TEST_RESOURCES);
  const volumeMounts = [{ name: "data", mountPath: POD_PATHS.volume }];
  const claim = { annotations, labels: { ...labels, "velero.io/exclude-from-backup": "true" } };
  const pod = {
    ...memberPodBaseSpec(template),
    terminationGracePeriodSeconds: 1,
    containers: [
      {
        name: container,
        image,
        imagePullPolicy,
        command,
        resources,
        securityContext,
        volumeMounts,
      },
    ],
    volumes: [{ name: "data", ephemeral: { volumeClaimTemplate: { metadata: claim, spec } } }],
  };
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { generateName: `${name.slice(0, 40)}-volume-test-` },
    spec: {
      backoffLimit: 0,
      activeDeadlineSeconds: 900,
      ttlSecondsAfterFinished: 60,
      template: { metadata: inheritedPodMetadata(template), spec: pod },
    },
  };
}
