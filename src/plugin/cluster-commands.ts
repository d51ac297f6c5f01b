// The subcommands of `kubectl mysql` that inspect a Cluster, connect to it or change its primary.

import process from "node:process";
import type { Cluster } from "../api/cluster/cluster.ts";
import { CommandLineError, type PluginCommandResult } from "./cli/command.ts";
import type { Kubectl } from "./kubectl.ts";
import { findOnlinePod, prepareMysqlClient } from "./mysql-client.ts";
import { checkTrust } from "./trust.ts";

type MemberFlags = { readonly member?: string | undefined; readonly replica?: boolean | undefined };

export const CLUSTER_RESOURCE = "mysqlclusters.mysql.oracle.com";

export const getCluster = (kubectl: Kubectl, name: string): Cluster =>
  kubectl.get<Cluster>(CLUSTER_RESOURCE, name);

/** The given name, or else that of the namespace's only Cluster. @throws CommandLineError */
export function resolveClusterName(kubectl: Kubectl, name: string | undefined): string {
  if (name !== undefined) return name;
  const { items } = kubectl.get<{ items: Cluster[] }>(CLUSTER_RESOURCE);
  const [first, ...others] = items.map(({ metadata }) => metadata.name);
  if (first === undefined) {
    throw new CommandLineError("this namespace has no Cluster; select another with --namespace");
  }
  if (others.length === 0) return first;
  throw new CommandLineError(`name one of the Clusters ${[first, ...others].join(", ")}`);
}

export function connect(
  kubectl: Kubectl,
  [name = "", ...clientArgs]: readonly string[],
  { execute, member, replica = false }: MemberFlags & {
    readonly execute?: readonly string[] | undefined;
  },
): PluginCommandResult {
  const { stdin, stdout } = process;
  // The arguments of kubectl exec reach the audit log, so the statements are sent as input.
  const input = execute && `${execute.join("\n")}\n`;
  // A remote terminal would add carriage returns to redirected output.
  const isTerminal = stdin.isTTY && !execute && (stdout.isTTY || clientArgs.length === 0);
  const options = { member, replica, isTerminal };
  const cluster = getCluster(kubectl, name);
  process.stderr.write(checkTrust("connect", cluster, options));
  const args = prepareMysqlClient(kubectl, cluster, options);
  if (args === undefined) return noMemberOnline(name);
  const hasOptions = clientArgs.some((arg) => arg.startsWith("-"));
  const format = execute && stdout.isTTY && !hasOptions ? ["--table"] : [];
  // Without a terminal, the client of MySQL 9 needs this option for \G. Older ones may not know it.
  const pod = member ?? findOnlinePod(cluster);
  const version = cluster.status?.instances?.find((one) => one.name === pod)?.version ?? "";
  const commands = !isTerminal && parseInt(version) >= 9 ? ["--commands"] : [];
  const code = kubectl.runInteractive([...args, ...commands, ...format, ...clientArgs], input);
  return { text: "", code };
}

function noMemberOnline(name: string): PluginCommandResult {
  return { text: `no member of ${name} is ONLINE; run kubectl mysql status ${name}\n`, code: 1 };
}

export function annotate(kubectl: Kubectl, cluster: string, ...pairs: string[]): void {
  kubectl.run(["annotate", "--overwrite", CLUSTER_RESOURCE, cluster, ...pairs]);
}
