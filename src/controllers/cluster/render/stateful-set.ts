// Renders a Cluster's StatefulSet and its Pod template.
//
// Pod management is Parallel, because after a complete outage all members must be running before
// one is chosen to reboot the group. The update strategy is OnDelete, because the operator controls
// the restart order. The selector and the claim templates are immutable.

import {
  AGENT_IMAGE_ANNOTATION,
  APP_INSTANCE_LABEL,
  APP_NAME_LABEL,
  HASH_WITHOUT_MYSQLD_ANNOTATION,
  HASH_WITHOUT_RESOURCES_ANNOTATION,
  POD_SPEC_HASH_ANNOTATION,
  selectorLabels,
  SERVER_IMAGE_ANNOTATION,
} from "../../../api/labels.ts";
import {
  agentServiceAccountName,
  headlessServiceName,
  statefulSetName,
} from "../../../api/names.ts";
import {
  type PodSpec,
  type PodTemplateSpec,
  type StatefulSet,
  statefulSets,
} from "../../../api/kinds.ts";
import { AGENT_PORT } from "../../../api/agent/pod-paths.ts";
import { renderPlacement } from "./placement.ts";
import { podSpecHash, SHORT_GRACE_PERIOD_SECONDS } from "./pod-spec-hash.ts";
import { renderInitContainers, renderServerContainer, renderUserSidecars } from "./containers.ts";
import { type RenderContext, renderObjectMetadata } from "./context.ts";
import { renderMetricsExporterContainer } from "./exporter.ts";
import { renderClaimTemplates, renderVolumes } from "./volumes.ts";

const SAFE_TO_EVICT_VOLUMES_ANNOTATION =
  "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes";
/** The uid and gid that all containers run as. MySQL's own images use the same value. */
const MYSQL_UID_AND_GID = 27;
/** Flushing a large buffer pool takes long, and a kill costs an even longer crash recovery. */
const LONG_GRACE_PERIOD_SECONDS = 3600;

export function renderStatefulSet(context: RenderContext): StatefulSet {
  const { cluster, members } = context;
  const name = cluster.metadata.name;
  const claims = renderClaimTemplates(context);
  return {
    ...renderObjectMetadata(context, { type: statefulSets, name: statefulSetName(name) }),
    spec: {
      replicas: members,
      serviceName: headlessServiceName(name),
      podManagementPolicy: "Parallel",
      updateStrategy: { type: "OnDelete" },
      selector: { matchLabels: selectorLabels(name) },
      persistentVolumeClaimRetentionPolicy: {
        // Always retain the claims here. The operator itself applies `spec.deletionPolicy` when the
        // Cluster is deleted (operations/delete-volumes.ts).
        whenDeleted: "Retain",
        // A removed member may be added again; keeping its data avoids a clone.
        whenScaled: "Retain",
      },
      template: renderPodTemplate(context),
      ...(claims.length > 0 && { volumeClaimTemplates: claims }),
    },
  };
}

/**
 * Renders the Pod template. Its labels omit the operator's version, so that a new version number
 * alone never changes the template.
 */
function renderPodTemplate(context: RenderContext): PodTemplateSpec {
  const { cluster, spec } = context;
  const name = cluster.metadata.name;
  return {
    metadata: {
      labels: {
        ...spec.podMetadata?.labels,
        ...selectorLabels(name),
        [APP_NAME_LABEL]: "mysql",
        [APP_INSTANCE_LABEL]: name,
      },
      annotations: {
        "prometheus.io/scrape": "true",
        "prometheus.io/port": String(AGENT_PORT),
        // Mark the emptyDir volumes "run" and "tmp" as safe to evict. Otherwise the cluster
        // autoscaler treats them as data and never removes the node.
        ...(!context.usesEmptyDir &&
          { [SAFE_TO_EVICT_VOLUMES_ANNOTATION]: "run,tmp" }),
        ...spec.podMetadata?.annotations,
        [POD_SPEC_HASH_ANNOTATION]: podSpecHash(spec),
        [HASH_WITHOUT_RESOURCES_ANNOTATION]: podSpecHash(spec, "resources"),
        [HASH_WITHOUT_MYSQLD_ANNOTATION]: podSpecHash(spec, "mysqld"),
        [AGENT_IMAGE_ANNOTATION]: context.settings.agentImage,
        [SERVER_IMAGE_ANNOTATION]: context.serverImage,
      },
    },
    spec: renderPod(context),
  };
}

function renderPod(context: RenderContext): PodSpec {
  const { cluster, spec } = context;
  return {
    initContainers: renderInitContainers(context),
    containers: [
      renderServerContainer(context),
      ...renderMetricsExporterContainer(context),
      ...renderUserSidecars(context),
    ],
    volumes: renderVolumes(context),
    serviceAccountName: agentServiceAccountName(cluster.metadata.name),
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    securityContext: {
      runAsNonRoot: true,
      runAsUser: MYSQL_UID_AND_GID,
      runAsGroup: MYSQL_UID_AND_GID,
      fsGroup: MYSQL_UID_AND_GID,
      fsGroupChangePolicy: "OnRootMismatch",
      seccompProfile: { type: "RuntimeDefault" },
      ...(spec.securityContext as PodSpec["securityContext"]),
    },
    // A sidecar that ignores SIGTERM holds up every restart for the whole grace period.
    terminationGracePeriodSeconds: spec.terminationGracePeriodSeconds ??
      (spec.sidecars?.length ? SHORT_GRACE_PERIOD_SECONDS : LONG_GRACE_PERIOD_SECONDS),
    ...renderPlacement(context),
  };
}
