// Copies containers and volumes from the members' Pod template for Pods that are not members, such
// as the preflight Pod, and renders what the StatefulSet controller makes of its templates. Pure.

import { HOSTS_VOLUME_NAME } from "../api/agent/pod-paths.ts";
import type {
  Container,
  PersistentVolumeClaim,
  Pod,
  PodTemplateSpec,
  StatefulSet,
  Volume,
} from "../api/kinds.ts";
import { dataClaimName, podName } from "../api/names.ts";
import { controllerRef } from "../api/owner.ts";

export type Resources = NonNullable<Container["resources"]>;

/**
 * A container that runs a POSIX sh script in the server image. Avoid `$$` in the script, because
 * Kubernetes replaces it with `$`.
 */
export function mysqlImageScriptContainer(
  template: PodTemplateSpec,
  script: string,
  resources: Resources,
): Container {
  const {
    lifecycle: _lifecycle,
    ports: _ports,
    readinessProbe: _readinessProbe,
    startupProbe: _startupProbe,
    ...same
  } = containerInTemplate(template, "mysql");
  const path =
    'PATH="$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/usr/libexec"';
  // Without an agent, the Pod uses the kubelet's /etc/hosts.
  const volumeMounts = (same.volumeMounts ?? []).filter(({ name }) => name !== HOSTS_VOLUME_NAME);
  return { ...same, command: ["/bin/sh", "-c", `${path}; ${script}`], resources, volumeMounts };
}

/**
 * The init container that writes mysqld's configuration files. It uses the first member's settings.
 */
export function mysqldConfigInitContainer(
  template: PodTemplateSpec,
  clusterName: string,
  resources: Resources,
): Container {
  const container = containerInTemplate(template, "config");
  const env = (container.env ?? []).map((one) =>
    one.name === "POD_NAME" ? { name: one.name, value: podName(clusterName, 0) } : one
  );
  return { ...container, env, resources };
}

/** Finds a container in the members' template. @throws if it is missing */
export function containerInTemplate({ spec }: PodTemplateSpec, name: string): Container {
  const found = [...spec.initContainers ?? [], ...spec.containers].find((one) => one.name === name);
  if (found === undefined) throw new Error(`the members' Pod template has no container ${name}`);
  return found;
}

/** One emptyDir volume for each of the StatefulSet's volume claim templates. */
export function emptyDirsForClaimTemplates({ spec }: StatefulSet): Volume[] {
  const claims = spec.volumeClaimTemplates ?? [];
  return claims.map((claim) => ({ name: claim.metadata?.name ?? "", emptyDir: {} }));
}

/** The Pod as the StatefulSet controller would create it, so that policies see no difference. */
export function renderMemberPod(statefulSet: StatefulSet, name: string): Pod {
  const { namespace = "" } = statefulSet.metadata;
  const { serviceName, template, volumeClaimTemplates = [] } = statefulSet.spec;
  const claims = volumeClaimTemplates.map(({ metadata: { name: volume = "" } = {} }) => ({
    name: volume,
    persistentVolumeClaim: { claimName: dataClaimName(volume, name) },
  }));
  const labels = {
    ...template.metadata?.labels,
    "statefulset.kubernetes.io/pod-name": name,
    "apps.kubernetes.io/pod-index": name.slice(name.lastIndexOf("-") + 1),
    "controller-revision-hash": statefulSet.status?.updateRevision ?? "",
  };
  // Blocking the owner's deletion would need a further permission.
  const ownerReferences = [{ ...controllerRef(statefulSet), blockOwnerDeletion: false }];
  const identity = { hostname: name, subdomain: serviceName };
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { ...template.metadata, name, namespace, labels, ownerReferences },
    spec: { ...template.spec, ...identity, volumes: [...claims, ...template.spec.volumes ?? []] },
  };
}

/** The claims of the Pod `name`, as the StatefulSet controller would create them. */
export function renderMemberClaims(
  { metadata: { namespace }, spec }: StatefulSet,
  name: string,
): PersistentVolumeClaim[] {
  return (spec.volumeClaimTemplates ?? []).map(({ metadata, spec: claim }) => ({
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: {
      ...metadata,
      name: dataClaimName(metadata?.name, name),
      namespace,
      labels: { ...metadata?.labels, ...spec.selector.matchLabels },
    },
    spec: claim,
  } as PersistentVolumeClaim));
}
