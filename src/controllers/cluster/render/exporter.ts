// spec.metrics: an exporter beside each mysqld, its login, and a ServiceMonitor that tells Prometheus Operator of it.
//
// Its account reads no table of the users', and its Secret is none that the agents or mysqld log in with.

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
import { EXPORTER_PORT, MYSQL_PORT, PLACES } from "../../../api/agent/pod-paths.ts";
import type { Secret as Hidden } from "../../../base/secret.ts";
import { envelope, type RenderContext, RESTRICTED } from "./context.ts";

/** Container and port. */
export const EXPORTER = "exporter";
const VOLUME = "exporter-login";
const REQUESTS = { requests: { cpu: "10m", memory: "32Mi" } };
/** A server may ask for one of each kind of character, and here its rules hold already. */
const EACH_KIND = "aA1-";

/** The password for the agents, which make the account, and an option file for the exporter. */
export function renderExporterSecret(
  context: Pick<RenderContext, "cluster" | "settings">,
  drawn: Hidden,
): Secret {
  const password = `${drawn.reveal()}${EACH_KIND}`;
  const name = exporterSecretName(context.cluster.metadata.name);
  const file = [
    "[client]",
    `user=${EXPORTER_USER}`,
    `password=${password}`,
    "host=127.0.0.1",
    `port=${MYSQL_PORT}`,
    // With require_secure_transport the server refuses a plain connection, also from 127.0.0.1.
    "tls=preferred",
    "",
  ].join("\n");
  return {
    ...envelope(context, { type: secrets, name }),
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
  return [{ name: VOLUME, secret: { secretName, items, defaultMode: 0o440 } }];
}

/** For the agent, and for the exporter itself. */
export function exporterMounts({ spec }: RenderContext): NonNullable<Container["volumeMounts"]> {
  return spec.metrics === undefined
    ? []
    : [{ name: VOLUME, mountPath: PLACES.exporter, readOnly: true }];
}

export function renderExporter(context: RenderContext): Container[] {
  const { settings, spec: { metrics } } = context;
  if (metrics === undefined) return [];
  return [{
    name: EXPORTER,
    image: metrics.exporterImage,
    imagePullPolicy: settings.imagePullPolicy,
    // Its versions look for .my.cnf in their home or where they were started.
    env: [{ name: "HOME", value: PLACES.exporter }],
    workingDir: PLACES.exporter,
    ports: [{ name: EXPORTER, containerPort: EXPORTER_PORT, protocol: "TCP" }],
    resources: REQUESTS,
    securityContext: RESTRICTED,
    terminationMessagePolicy: "FallbackToLogsOnError",
    volumeMounts: exporterMounts(context),
  }];
}

export function renderServiceMonitor(context: RenderContext): ServiceMonitor[] {
  const { cluster: { metadata }, spec: { metrics } } = context;
  if (!metrics?.serviceMonitor) return [];
  const name = serviceMonitorName(metadata.name);
  return [{
    ...envelope(context, { type: serviceMonitors, name }),
    spec: {
      // Only the Service with every member has this port.
      selector: { matchLabels: selectorLabels(metadata.name) },
      endpoints: [{ port: EXPORTER }],
    },
  }];
}
