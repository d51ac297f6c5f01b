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
import { renderHostsParts } from "./hosts.ts";
import {
  agentMounts,
  mountsForAllContainers,
  mountsForOperatorImageContainers,
  SLOW_LOG_MOUNT,
  tlsMounts,
  userServerMounts,
} from "./volumes.ts";

export const CLUSTER_DOMAIN_ENV_NAME = "CLUSTER_DOMAIN";

/**
 * The default resource requests of mysqld, enough for an idle member. With less memory, MySQL 9.7
 * is OOM-killed when Group Replication starts.
 */
const DEFAULT_SERVER_RESOURCES = { requests: { cpu: "100m", memory: "640Mi" } };
const DEFAULT_AGENT_RESOURCES = { requests: { cpu: "20m", memory: "128Mi" } };

/**
 * Builds an HTTP probe that the agent answers. An exec probe is not used, because the server image
 * may contain no MySQL client.
 */
function probe(path: string, timing: Omit<Probe, "httpGet">): Probe {
  return { httpGet: { path, port: AGENT_PORT, scheme: "HTTP" }, timeoutSeconds: 3, ...timing };
}

/**
 * The readiness probe. Its period is short, so that Service endpoints update quickly. The Pod
 * becomes unready only after two failures in a row, so one slow response is tolerated.
 */
const READINESS_PROBE = probe("/ready", { periodSeconds: 2, failureThreshold: 2 });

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
    { name: CLUSTER_DOMAIN_ENV_NAME, value: settings.clusterDomain },
  ];
}

/**
 * Returns environment variables that tell the `config` init container about the last in-place
 * Restore. A ConfigMap is not used for this, because a mounted ConfigMap could be out of date when
 * the Pod starts.
 */
function restoreEnvironment({ cluster }: RenderContext): EnvVar[] {
  const { restore } = cluster.status?.bootstrap ?? {};
  if (restore === undefined) return [];
  return [
    { name: "MYSQL_RESTORE_UID", value: restore.uid },
    { name: "MYSQL_PREVIOUS_DATA", value: restore.previousData },
    { name: "MYSQL_ENDED_GROUP", value: restore.endedGroup ?? "" },
  ];
}

function agentImageContainerFields(context: RenderContext): Omit<Container, "name"> {
  const { settings, spec } = context;
  return {
    image: settings.agentImage,
    imagePullPolicy: settings.imagePullPolicy,
    env: agentEnvironment(context),
    resources: resourcesOf(spec.resources?.agent, DEFAULT_AGENT_RESOURCES),
    securityContext: RESTRICTED_SECURITY_CONTEXT,
    terminationMessagePolicy: "FallbackToLogsOnError",
  };
}

function serverImageContainerFields(
  { settings, spec, serverImage }: RenderContext,
): Omit<Container, "name"> {
  return {
    image: serverImage,
    imagePullPolicy: settings.imagePullPolicy,
    ...(spec.server?.env?.length ? { env: spec.server.env as EnvVar[] } : {}),
    resources: resourcesOf(spec.resources?.server, DEFAULT_SERVER_RESOURCES),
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

function initializeCommand(copyHosts: string | undefined): string[] {
  const script = `${POD_PATHS.run}/initialize.sh`;
  if (copyHosts === undefined) return ["/bin/sh", script];
  return ["/bin/sh", "-c", `${copyHosts} && exec /bin/sh "$0" "$@"`, script];
}

export function renderInitContainers(context: RenderContext): Container[] {
  const hosts = renderHostsParts(context);
  const settings = [
    ...mountsForAllContainers(context),
    ...mountsForOperatorImageContainers(context),
    ...tlsMounts(context),
  ];
  return [{
    name: "config",
    ...agentImageContainerFields(context),
    env: [...agentEnvironment(context), ...restoreEnvironment(context)],
    args: ["agent", "init"],
    volumeMounts: settings,
  }, {
    name: "initialize",
    ...serverImageContainerFields(context),
    command: initializeCommand(hosts.copyCommand),
    volumeMounts: [
      ...mountsForAllContainers(context),
      ...hosts.writerMounts,
      ...userServerMounts(context),
    ],
  }, {
    name: "agent",
    ...agentImageContainerFields(context),
    args: ["agent", "run"],
    restartPolicy: "Always",
    ports: [{ name: "agent", containerPort: AGENT_PORT, protocol: "TCP" }],
    // Probe every second, because the mysql container starts only after this probe succeeds.
    startupProbe: probe("/live", { periodSeconds: 1, failureThreshold: 120 }),
    // Without its own grace period, the kill of a hung agent would wait for the Pod's.
    livenessProbe: probe("/live", {
      periodSeconds: 10,
      failureThreshold: 6,
      terminationGracePeriodSeconds: 5,
    }),
    readinessProbe: READINESS_PROBE,
    volumeMounts: [
      ...settings,
      ...agentMounts(context),
      ...hosts.writerMounts,
      ...hosts.readerMounts,
    ],
  }];
}

export function renderServerContainer(context: RenderContext): Container {
  return {
    name: "mysql",
    ...serverImageContainerFields(context),
    command: ["/bin/sh", `${POD_PATHS.run}/mysqld.sh`],
    ports: [{ name: "mysql", containerPort: MYSQL_PORT, protocol: "TCP" }],
    // Startup has no time limit, because a killed crash recovery or upgrade only starts over.
    startupProbe: probe("/startup", { periodSeconds: 1, failureThreshold: 2 ** 31 - 1 }),
    readinessProbe: READINESS_PROBE,
    // There is no liveness probe, because a server that is cloning or recovering would fail the
    // probe and must not be killed. The container's script restarts mysqld if it exits.
    //
    // The preStop hook asks the agent to prepare this member for shutdown (/drain). The agent first
    // verifies that the Pod is really terminating (agent/act/drain-gate.ts).
    lifecycle: { preStop: { httpGet: { path: "/drain", port: AGENT_PORT, scheme: "HTTP" } } },
    volumeMounts: [
      ...mountsForAllContainers(context),
      SLOW_LOG_MOUNT,
      ...renderHostsParts(context).readerMounts,
      ...tlsMounts(context),
      ...userServerMounts(context),
    ],
  };
}

/**
 * The containers of spec.sidecars. They are ordinary containers, because the kubelet does not start
 * mysqld while a native sidecar cannot start.
 */
export function renderUserSidecars({ spec }: RenderContext): Container[] {
  return (spec.sidecars ?? []).map((sidecar) => ({
    securityContext: RESTRICTED_SECURITY_CONTEXT,
    terminationMessagePolicy: "FallbackToLogsOnError",
    ...sidecar,
  } as Container));
}
