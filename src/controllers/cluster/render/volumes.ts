// Renders the volumes of a member's Pod, and each container's mounts.
//
// Three volumes hold passwords: `root-password`, `agent-password` and `agent-files`. Only the
// containers that run the operator's image mount them; mysqld gets only password hashes. Only the
// agent container mounts the API token.
//
// Besides that of hosts.ts, three volumes are in memory. `agent-files` holds the agent's option
// file, the agent's earlier passwords and MySQL Shell's directory. `run` is shared between the
// containers, and holds the server's option files, scripts and socket. `mysql-slow-log` bounds the
// slow query log.

import {
  agentSecretName,
  caSecretName,
  configMapName,
  PASSWORD_KEY,
  rootPasswordSecretName,
} from "../../../api/names.ts";
import type { Container, StatefulSet, Volume } from "../../../api/kinds.ts";
import { POD_PATHS } from "../../../api/agent/pod-paths.ts";
import { ROOT_PASSWORD_VOLUME } from "../../../api/cluster/root-secret.ts";
import { backupStorageVolumes } from "../../storage-volumes.ts";
import { CA_VOLUME_NAME } from "../model/certificate-authority.ts";
import type { RenderContext } from "./context.ts";
import { exporterMounts, exporterVolumes } from "./exporter.ts";
import { renderHostsParts } from "./hosts.ts";

type Mount = NonNullable<Container["volumeMounts"]>[number];
type ClaimTemplate = NonNullable<StatefulSet["spec"]["volumeClaimTemplates"]>[number];

/** Readable only by the owner and by the group that all containers run as (fsGroup). */
const GROUP_READABLE_MODE = 0o440;
const TOKEN_PATH = "/var/run/secrets/kubernetes.io/serviceaccount";
export const TOKEN_LIFETIME_SECONDS = 3600;
/** Every Pod has this volume, so that turning the slow query log on needs no restart. */
export const SLOW_LOG_MOUNT: Mount = { name: "mysql-slow-log", mountPath: POD_PATHS.slowLog };

export function renderVolumes(context: RenderContext): Volume[] {
  const { cluster, spec } = context;
  const name = cluster.metadata.name;
  const volumes: Volume[] = [
    { name: "run", emptyDir: { medium: "Memory", sizeLimit: "16Mi" } },
    { name: "agent-files", emptyDir: { medium: "Memory", sizeLimit: "16Mi" } },
    { name: SLOW_LOG_MOUNT.name, emptyDir: { medium: "Memory", sizeLimit: "16Mi" } },
    ...renderHostsParts(context).volumes,
    { name: "tmp", emptyDir: {} },
    { name: "config", configMap: { name: configMapName(name) } },
    passwordVolume(ROOT_PASSWORD_VOLUME, rootPasswordSecretName(name, spec)),
    passwordVolume("agent-password", agentSecretName(name)),
    apiTokenVolume(),
    ...exporterVolumes(context),
  ];
  if (spec.archive !== undefined) volumes.push(...backupStorageVolumes(spec.archive).volumes);
  if (context.usesEmptyDir) {
    volumes.unshift({ name: spec.volumeClaimTemplate.metadata.name, emptyDir: {} });
  }
  if (spec.config !== undefined) {
    const items = [{ key: "my.cnf", path: "my.cnf" }];
    volumes.push({ name: "user-config", configMap: { name: spec.config.name, items } });
  }
  if (spec.sslSecret !== undefined) {
    const items = ["ca.crt", "tls.crt", "tls.key"].map((key) => ({ key, path: key }));
    const secretName = spec.sslSecret.name;
    volumes.push({ name: "ssl", secret: { secretName, items, defaultMode: GROUP_READABLE_MODE } });
  }
  if (context.hasAuthority) {
    const secret = { secretName: caSecretName(name), defaultMode: GROUP_READABLE_MODE };
    volumes.push({ name: CA_VOLUME_NAME, secret });
  }
  return [...volumes, ...(spec.volumes ?? []) as Volume[]];
}

function passwordVolume(name: string, secretName: string): Volume {
  const items = [{ key: PASSWORD_KEY, path: PASSWORD_KEY }];
  return { name, secret: { secretName, items, defaultMode: GROUP_READABLE_MODE } };
}

/** The service account token volume, defined explicitly so that only the agent mounts it. */
function apiTokenVolume(): Volume {
  const namespace = { path: "namespace", fieldRef: { fieldPath: "metadata.namespace" } };
  return {
    name: "api-token",
    projected: {
      defaultMode: GROUP_READABLE_MODE,
      sources: [
        // Do not use Kubernetes' default of 3607 seconds. The API server treats that value
        // specially and extends the token's lifetime to one year.
        { serviceAccountToken: { path: "token", expirationSeconds: TOKEN_LIFETIME_SECONDS } },
        { configMap: { name: "kube-root-ca.crt", items: [{ key: "ca.crt", path: "ca.crt" }] } },
        { downwardAPI: { items: [namespace] } },
      ],
    },
  };
}

/** The mounts that every container has: the data volume, the in-memory volume `run`, and /tmp. */
export function mountsForAllContainers({ spec }: RenderContext): Mount[] {
  const data = spec.volumeClaimTemplate.metadata.name;
  return [
    { name: data, mountPath: POD_PATHS.volume, subPath: "mysql" },
    { name: "run", mountPath: POD_PATHS.run },
    { name: "tmp", mountPath: "/tmp" },
  ];
}

export function userServerMounts({ spec }: RenderContext): Mount[] {
  return (spec.server?.volumeMounts ?? []) as Mount[];
}

export function tlsMounts({ spec }: RenderContext): Mount[] {
  return spec.sslSecret === undefined
    ? []
    : [{ name: "ssl", mountPath: POD_PATHS.tls, readOnly: true }];
}

/** The additional mounts of the containers that run the operator's image. */
export function mountsForOperatorImageContainers({ hasAuthority, spec }: RenderContext): Mount[] {
  const mounts: Mount[] = [
    { name: "agent-files", mountPath: POD_PATHS.agent },
    { name: "config", mountPath: POD_PATHS.config, readOnly: true },
    { name: ROOT_PASSWORD_VOLUME, mountPath: POD_PATHS.rootPassword, readOnly: true },
    { name: "agent-password", mountPath: POD_PATHS.agentPassword, readOnly: true },
  ];
  if (spec.config !== undefined) {
    mounts.push({ name: "user-config", mountPath: POD_PATHS.userConfig, readOnly: true });
  }
  if (hasAuthority) mounts.push({ name: CA_VOLUME_NAME, mountPath: POD_PATHS.ca, readOnly: true });
  return mounts;
}

/**
 * The mounts that only the agent sidecar has: the API token, the exporter's Secret, the archive,
 * and the volume of spec.backupVolumeClaimTemplate.
 */
export function agentMounts(context: RenderContext): Mount[] {
  const { spec } = context;
  const mounts: Mount[] = [
    { name: "api-token", mountPath: TOKEN_PATH, readOnly: true },
    SLOW_LOG_MOUNT,
    ...exporterMounts(context),
  ];
  if (spec.archive !== undefined) mounts.push(...backupStorageVolumes(spec.archive).mounts);
  const backup = spec.backupVolumeClaimTemplate;
  if (backup !== undefined) {
    const name = backup.metadata.name;
    mounts.push({ name, mountPath: "/var/lib/mysql-agent", subPath: "mysql" });
  }
  return mounts;
}

export function renderClaimTemplates({ spec, usesEmptyDir }: RenderContext): ClaimTemplate[] {
  const data = usesEmptyDir ? undefined : spec.volumeClaimTemplate;
  const templates = [data, spec.backupVolumeClaimTemplate];
  return templates.filter((template) => template !== undefined).map(({ metadata, spec }) => ({
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata,
    spec,
  } as ClaimTemplate));
}
