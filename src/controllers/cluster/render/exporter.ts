// Renders spec.metrics: an exporter container next to mysqld, its Secret, and a ServiceMonitor for
// Prometheus Operator. The exporter has its own account, which cannot read user tables.

import {
  type Container,
  type Secret,
  secrets,
  type ServiceMonitor,
  serviceMonitors,
  type Volume,
} from "../../../api/kinds.ts";
import { selectorLabels } from "../../../api/labels.ts";
import {
  EXPORTER_USER,
  exporterSecretName,
  OPTION_FILE_KEY,
  PASSWORD_KEY,
  serviceMonitorName,
} from "../../../api/names.ts";
import { EXPORTER_PORT, MYSQL_PORT, POD_PATHS } from "../../../api/agent/pod-paths.ts";
import type { Secret as SecretValue } from "../../../base/secret.ts";
import {
  type RenderContext,
  renderObjectMetadata,
  RESTRICTED_SECURITY_CONTEXT,
} from "./context.ts";

/** The name of the exporter's container and of its port. */
export const METRICS_EXPORTER_NAME = "exporter";
const LOGIN_VOLUME_NAME = "exporter-login";
const EXPORTER_RESOURCES = { requests: { cpu: "10m", memory: "32Mi" } };
/**
 * This suffix is appended to the exporter's password, because MySQL's validate_password may require
 * a lowercase letter, an uppercase letter, a digit and a special character.
 */
const CHARACTER_CLASS_SUFFIX = "aA1-";

/**
 * Renders the exporter's Secret. It has two keys: the password, from which the agents create the
 * MySQL account, and an option file with which the exporter logs in.
 */
export function renderExporterSecret(
  context: Pick<RenderContext, "cluster" | "settings">,
  generated: SecretValue,
): Secret {
  const password = `${generated.reveal()}${CHARACTER_CLASS_SUFFIX}`;
  const name = exporterSecretName(context.cluster.metadata.name);
  const file = [
    "[client]",
    `user=${EXPORTER_USER}`,
    `password=${password}`,
    "host=127.0.0.1",
    `port=${MYSQL_PORT}`,
    // Use TLS, because with `require_secure_transport` the server refuses unencrypted connections
    // even from 127.0.0.1.
    "tls=preferred",
    "",
  ].join("\n");
  return {
    ...renderObjectMetadata(context, { type: secrets, name }),
    type: "Opaque",
    stringData: { [PASSWORD_KEY]: password, [OPTION_FILE_KEY]: file },
  };
}

export function exporterVolumes({ cluster, spec }: RenderContext): Volume[] {
  if (spec.metrics === undefined) return [];
  const items = [
    { key: PASSWORD_KEY, path: PASSWORD_KEY },
    { key: OPTION_FILE_KEY, path: `.${OPTION_FILE_KEY}` },
  ];
  const secretName = exporterSecretName(cluster.metadata.name);
  return [{ name: LOGIN_VOLUME_NAME, secret: { secretName, items, defaultMode: 0o440 } }];
}

/** Mounts the exporter's Secret. Used by the agent and the exporter containers. */
export function exporterMounts({ spec }: RenderContext): NonNullable<Container["volumeMounts"]> {
  return spec.metrics === undefined
    ? []
    : [{ name: LOGIN_VOLUME_NAME, mountPath: POD_PATHS.exporter, readOnly: true }];
}

export function renderMetricsExporterContainer(context: RenderContext): Container[] {
  const { settings, spec: { metrics } } = context;
  if (metrics === undefined) return [];
  return [{
    name: METRICS_EXPORTER_NAME,
    image: metrics.exporterImage,
    imagePullPolicy: settings.imagePullPolicy,
    // Depending on its version, the exporter reads .my.cnf from HOME or its working directory.
    env: [{ name: "HOME", value: POD_PATHS.exporter }],
    workingDir: POD_PATHS.exporter,
    ports: [{ name: METRICS_EXPORTER_NAME, containerPort: EXPORTER_PORT, protocol: "TCP" }],
    resources: metrics.resources as Container["resources"] ?? EXPORTER_RESOURCES,
    securityContext: RESTRICTED_SECURITY_CONTEXT,
    terminationMessagePolicy: "FallbackToLogsOnError",
    volumeMounts: exporterMounts(context),
  }];
}

export function renderServiceMonitor(context: RenderContext): ServiceMonitor[] {
  const { cluster: { metadata }, spec: { metrics } } = context;
  if (!metrics?.serviceMonitor) return [];
  const name = serviceMonitorName(metadata.name);
  return [{
    ...renderObjectMetadata(context, { type: serviceMonitors, name }),
    spec: {
      // This selector matches all of the Cluster's Services, but only the headless Service has the
      // exporter port.
      selector: { matchLabels: selectorLabels(metadata.name) },
      endpoints: [{ port: METRICS_EXPORTER_NAME }],
    },
  }];
}
