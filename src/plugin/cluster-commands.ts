// The subcommands of `kubectl mysql` that inspect a Cluster, connect to it or change its primary.

import { listLaggingPods } from "../api/agent/lag.ts";
import process from "node:process";
import type { Cluster } from "../api/cluster/cluster.ts";
import type { Event } from "../api/kinds.ts";
import { CLUSTER_LABEL, SET_PRIMARY_ANNOTATION } from "../api/labels.ts";
import { AGENT_PORT } from "../api/agent/pod-paths.ts";
import type { KubeObject } from "../kube/object.ts";
import type { PluginCommandResult } from "./cli/command.ts";
import { type Kubectl, KubectlError } from "./kubectl.ts";
import { prepareMysqlClient } from "./mysql-client.ts";
import { type EventSummary, renderClusterStatus } from "./status-text.ts";
import { renderTop, TOP_SQL } from "./top.ts";
import { checkTrust } from "./trust.ts";

type MemberFlags = { readonly member?: string | undefined; readonly replica?: boolean | undefined };

export const getCluster = (kubectl: Kubectl, name: string): Cluster =>
  kubectl.get<Cluster>("mysqlclusters.mysql.oracle.com", name);

const MAX_EVENTS = 10;

export function status(kubectl: Kubectl, [name = ""]: readonly string[]): PluginCommandResult {
  const cluster = getCluster(kubectl, name);
  const missing: string[] = [];
  const optional = <T>(what: string, otherwise: T, read: () => T): T => {
    try {
      return read();
    } catch (error) {
      if (!(error instanceof KubectlError)) throw error;
      missing.push(`${what} not shown: ${error.message}`);
      return otherwise;
    }
  };
  const { namespace = "" } = cluster.metadata;
  const pods = (cluster.status?.instances ?? []).filter(({ state }) => state === "Online");
  const lag = optional("Lag", new Map<string, number>(), () =>
    new Map(pods.map(({ name }) => {
      const path = `/api/v1/namespaces/${namespace}/pods/${name}:${AGENT_PORT}/proxy/metrics`;
      const text = kubectl.run(["get", "--raw", path]);
      return [name, Number(/^mysql_agent_applier_lag_seconds\S* (\S+)$/m.exec(text)?.[1] ?? 0)];
    })));
  const events = optional<EventSummary[]>("Events", [], () => {
    const selector = `--field-selector=involvedObject.kind=Cluster,involvedObject.name=${name}`;
    return kubectl.get<{ items: Event[] }>("events", selector).items
      .map(({ eventTime, lastTimestamp, message, reason }) => ({
        message,
        reason,
        at: lastTimestamp ?? eventTime ?? "",
      }))
      .toSorted((a, b) => a.at < b.at ? -1 : 1).slice(-MAX_EVENTS);
  });
  return { text: renderClusterStatus(cluster, { lag, events, missing }) };
}

export function connect(
  kubectl: Kubectl,
  [name = ""]: readonly string[],
  { member, replica = false }: MemberFlags,
): PluginCommandResult {
  const options = { member, replica, isTerminal: process.stdin.isTTY };
  const cluster = getCluster(kubectl, name);
  process.stderr.write(checkTrust("connect", cluster, options));
  const args = prepareMysqlClient(kubectl, cluster, options);
  if (args === undefined) return noMemberOnline(name);
  return { text: "", code: kubectl.runInteractive(args) };
}

export function top(
  kubectl: Kubectl,
  [name = ""]: readonly string[],
  { member, replica = false }: MemberFlags,
): PluginCommandResult {
  const cluster = getCluster(kubectl, name);
  if (replica && cluster.spec?.members === 1) {
    return { text: `${name} has no secondary; omit --replica\n`, code: 1 };
  }
  const args = prepareMysqlClient(kubectl, cluster, { member, replica });
  if (args === undefined) return noMemberOnline(name);
  const reports = [renderTop(kubectl.run(args, TOP_SQL))];
  // The locks that block replication are on the lagging member, and not on the primary.
  for (const pod of member || replica ? [] : listLaggingPods(cluster.status?.warnings)) {
    try {
      const client = prepareMysqlClient(kubectl, cluster, { member: pod }) ?? [];
      reports.push(`${pod} lags behind the group.\n`, renderTop(kubectl.run(client, TOP_SQL)));
    } catch (error) {
      if (!(error instanceof KubectlError)) throw error;
      reports.push(`${pod} lags behind the group, and cannot be queried: ${error.message}\n`);
    }
  }
  return { text: reports.join("\n") };
}

function noMemberOnline(name: string): PluginCommandResult {
  return { text: `no member of ${name} is ONLINE; run kubectl mysql status ${name}\n`, code: 1 };
}

export function setPrimary(kubectl: Kubectl, [pod = ""]: readonly string[]): PluginCommandResult {
  const name = kubectl.get<KubeObject>("pod", pod).metadata.labels?.[CLUSTER_LABEL];
  if (name === undefined) return { text: `Pod ${pod} is not a member of a Cluster\n`, code: 1 };
  annotate(kubectl, name, `${SET_PRIMARY_ANNOTATION}=${pod}`);
  return { text: `switchover requested; follow it with kubectl mysql status ${name}\n` };
}

export function annotate(kubectl: Kubectl, cluster: string, ...pairs: string[]): void {
  kubectl.run(["annotate", "--overwrite", "mysqlclusters.mysql.oracle.com", cluster, ...pairs]);
}
