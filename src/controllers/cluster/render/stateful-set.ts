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
  type TopologySpreadConstraint,
} from "../../../api/kinds.ts";
import { AGENT_PORT } from "../../../api/agent/pod-paths.ts";
import { podSpecHash } from "./pod-spec-hash.ts";
import { renderInitContainers, renderServerContainer, renderUserSidecars } from "./containers.ts";
import { type RenderContext, renderObjectMetadata } from "./context.ts";
import { renderMetricsExporterContainer } from "./exporter.ts";
import { renderClaimTemplates, renderVolumes } from "./volumes.ts";

const SAFE_TO_EVICT_VOLUMES_ANNOTATION =
  "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes";
/** The uid and gid that all containers run as. MySQL's own images use the same value. */
const MYSQL_UID_AND_GID = 27;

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
        ...(spec.volumeClaimTemplate !== undefined &&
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
    terminationGracePeriodSeconds: spec.terminationGracePeriodSeconds,
    ...renderPlacement(context),
  };
}

function renderPlacement({ cluster, spec }: RenderContext): Partial<PodSpec> {
  const labelSelector = { matchLabels: selectorLabels(cluster.metadata.name) };
  const placement: Partial<PodSpec> = {
    affinity: (spec.affinity as PodSpec["affinity"]) ?? defaultAntiAffinity(labelSelector),
    nodeSelector: { "kubernetes.io/os": "linux", ...spec.nodeSelector },
  };
  if (spec.tolerations !== undefined) {
    placement.tolerations = spec.tolerations as Record<string, unknown>[];
  }
  if (spec.topologySpreadConstraints !== undefined) {
    placement.topologySpreadConstraints = spec.topologySpreadConstraints.map((constraint) => ({
      labelSelector,
      ...constraint,
    })) as TopologySpreadConstraint[];
  }
  if (spec.priorityClassName !== undefined) placement.priorityClassName = spec.priorityClassName;
  if (spec.imagePullSecrets.length > 0) placement.imagePullSecrets = spec.imagePullSecrets;
  return placement;
}

/**
 * Spreads the members across nodes. The anti-affinity is preferred rather than required, because a
 * Cluster must also start on fewer nodes than it has members.
 */
function defaultAntiAffinity(labelSelector: object): Record<string, unknown> {
  const term = { labelSelector, topologyKey: "kubernetes.io/hostname" };
  return {
    podAntiAffinity: {
      preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm: term }],
    },
  };
}
