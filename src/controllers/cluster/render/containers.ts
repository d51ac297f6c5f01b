// Renders a member's containers, in start order: `config` writes the instance's files, `initialize`
// creates the data directory, `agent` is a native sidecar that starts before mysqld and stops after
// it, and `mysql` runs the server.
//
// All of them meet the restricted Pod Security Standard, and none has a password in its arguments
// or environment. Nothing here may depend on the number of members: scaling must not change the Pod
// template.

import type { Container, EnvVar, Probe } from "../../../api/kinds.ts";
import { AGENT_PORT, MYSQL_PORT, POD_PATHS } from "../../../api/agent/pod-paths.ts";
import { type RenderContext, RESTRICTED_SECURITY_CONTEXT } from "./context.ts";
import { agentMounts, settingsMounts, sharedMounts, tlsMounts } from "./volumes.ts";

export const DOMAIN_VARIABLE = "CLUSTER_DOMAIN";

/**
 * What an idle member needs. With less memory, MySQL 9.7 is killed when Group Replication starts.
 */
const SERVER_REQUESTS = { requests: { cpu: "100m", memory: "640Mi" } };
const AGENT_REQUESTS = { requests: { cpu: "20m", memory: "128Mi" } };

/** The agent answers the probes over HTTP, because the server image may contain no MySQL client. */
function probe(path: string, timing: Omit<Probe, "httpGet">): Probe {
  return { httpGet: { path, port: AGENT_PORT, scheme: "HTTP" }, timeoutSeconds: 3, ...timing };
}

/**
 * A short period, so that Services update quickly. One slow response does not make a Pod unready.
 */
const READINESS = probe("/ready", { periodSeconds: 2, failureThreshold: 2 });

function agentEnvironment({ cluster, settings }: RenderContext): EnvVar[] {
  const field = (name: string, fieldPath: string) => ({
    name,
    valueFrom: { fieldRef: { apiVersion: "v1", fieldPath } },
  });
  return [
    field("POD_NAME", "metadata.name"),
    field("POD_NAMESPACE", "metadata.namespace"),
    field("POD_UID", "metadata.uid"),
    { name: "MYSQL_CLUSTER_NAME", value: cluster.metadata.name },
    { name: DOMAIN_VARIABLE, value: settings.clusterDomain },
  ];
}

/** Passed in the Pod template, because a mounted ConfigMap could be out of date at startup. */
function restoreEnvironment({ cluster }: RenderContext): EnvVar[] {
  const { restore } = cluster.status?.bootstrap ?? {};
  if (restore === undefined) return [];
  return [
    { name: "MYSQL_RESTORE_UID", value: restore.uid },
    { name: "MYSQL_PREVIOUS_DATA", value: restore.previousData },
    { name: "MYSQL_ENDED_GROUP", value: restore.endedGroup ?? "" },
  ];
}

function fromAgentImage(context: RenderContext): Omit<Container, "name"> {
  const { settings, spec } = context;
  return {
    image: settings.agentImage,
    imagePullPolicy: settings.imagePullPolicy,
    env: agentEnvironment(context),
    resources: resourcesOf(spec.resources?.agent, AGENT_REQUESTS),
    securityContext: RESTRICTED_SECURITY_CONTEXT,
    terminationMessagePolicy: "FallbackToLogsOnError",
  };
}

function fromServerImage({ settings, spec, serverImage }: RenderContext): Omit<Container, "name"> {
  return {
    image: serverImage,
    imagePullPolicy: settings.imagePullPolicy,
    resources: resourcesOf(spec.resources?.server, SERVER_REQUESTS),
    securityContext: RESTRICTED_SECURITY_CONTEXT,
    terminationMessagePolicy: "FallbackToLogsOnError",
  };
}

/** The user's resources, with numbers converted to strings as the API server stores them. */
function resourcesOf(
  given:
    | Readonly<Record<string, Readonly<Record<string, string | number>> | undefined>>
    | undefined,
  defaults: Container["resources"] & object,
): Container["resources"] & object {
  if (given === undefined) return defaults;
  const kinds = Object.entries(given).flatMap(([kind, amounts]) =>
    amounts === undefined ? [] : [[kind, amountsAsStrings(amounts)]]
  );
  return Object.fromEntries(kinds);
}

function amountsAsStrings(
  amounts: Readonly<Record<string, string | number>>,
): Record<string, string> {
  return Object.fromEntries(Object.entries(amounts).map(([name, value]) => [name, String(value)]));
}

export function renderInitContainers(context: RenderContext): Container[] {
  const settings = [...sharedMounts(context), ...settingsMounts(context), ...tlsMounts(context)];
  return [{
    name: "config",
    ...fromAgentImage(context),
    env: [...agentEnvironment(context), ...restoreEnvironment(context)],
    args: ["agent", "init"],
    volumeMounts: settings,
  }, {
    name: "initialize",
    ...fromServerImage(context),
    command: ["/bin/sh", `${POD_PATHS.run}/initialize.sh`],
    volumeMounts: sharedMounts(context),
  }, {
    name: "agent",
    ...fromAgentImage(context),
    args: ["agent", "run"],
    restartPolicy: "Always",
    ports: [{ name: "agent", containerPort: AGENT_PORT, protocol: "TCP" }],
    // mysqld starts only after this probe succeeds, so it runs every second.
    startupProbe: probe("/live", { periodSeconds: 1, failureThreshold: 120 }),
    livenessProbe: probe("/live", { periodSeconds: 10, failureThreshold: 6 }),
    readinessProbe: READINESS,
    volumeMounts: [...settings, ...agentMounts(context)],
  }];
}

export function renderServerContainer(context: RenderContext): Container {
  return {
    name: "mysql",
    ...fromServerImage(context),
    command: ["/bin/sh", `${POD_PATHS.run}/mysqld.sh`],
    ports: [{ name: "mysql", containerPort: MYSQL_PORT, protocol: "TCP" }],
    // Crash recovery of a large database may take long: one hour before the kubelet gives up.
    startupProbe: probe("/startup", { periodSeconds: 1, failureThreshold: 3600 }),
    readinessProbe: READINESS,
    // No liveness probe: a server that is cloning or recovering looks dead and must not be killed,
    // and the container's script restarts a mysqld that exits. The agent handles /drain only after
    // it has verified that the Pod is terminating (agent/act/drain-gate.ts).
    lifecycle: { preStop: { httpGet: { path: "/drain", port: AGENT_PORT, scheme: "HTTP" } } },
    volumeMounts: [...sharedMounts(context), ...tlsMounts(context)],
  };
}
