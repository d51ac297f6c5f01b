// `kubectl mysql status`: reads a Cluster with its lag and Events, once or repeatedly.

import process from "node:process";
import { AGENT_PORT } from "../api/agent/pod-paths.ts";
import type { Cluster } from "../api/cluster/cluster.ts";
import { CLUSTER_LABEL } from "../api/labels.ts";
import { OPERATOR_NAME } from "../api/names.ts";
import { type Clock, systemClock } from "../base/clock.ts";
import { formatTable } from "../base/table.ts";
import {
  CommandLineError,
  defineCommand,
  type FlagValues,
  OUTPUT_FLAG,
  type PluginCommandResult,
} from "./cli/command.ts";
import { formatResult, print } from "./cli/terminal.ts";
import { LINE_WIDTH } from "./cli/wrap.ts";
import { CLUSTER_RESOURCE, getCluster } from "./cluster-commands.ts";
import { createOptionalReader, isTransient, type Kubectl, KubectlError } from "./kubectl.ts";
import { revealApplierErrors } from "./row-values.ts";
import { renderClusterStatus } from "./status-text.ts";
import { assessCluster, type Evidence, listEventsOf } from "./status-verdict.ts";

const MAX_EVENTS = 10;
const LAG_TIMEOUT_MS = 5_000;
const POLL_INTERVAL_MS = 2_000;

const FLAGS = {
  "all-namespaces": { short: "A", help: "Print one line for each Cluster in any namespace" },
  "verbose": { help: "Print whole GTID sets, information and Events, also routine ones" },
  "watch": { short: "w", help: "Print the status again whenever it changes" },
  ...OUTPUT_FLAG,
} as const;

type StatusFlags = FlagValues<typeof FLAGS>;

export const STATUS_COMMAND = defineCommand({
  args: ["[CLUSTER]"],
  summary: "Show whether writes work, and what to act on",
  description: "Without a name, it shows the namespace's only Cluster, or one line for each. " +
    "--output adds the fields assessment, lagSeconds, events and notShown to the Cluster.",
  flags: FLAGS,
  examples: {
    "Show the Cluster main in the namespace shop": "status main -n shop",
    "Follow a failover or a restart": "status main --watch",
    "Get the status for a script": "status main -o json",
  },
  async run(kubectl, [name], flags) {
    const { output, watch } = flags;
    if (!watch) return readStatus(kubectl, name, flags);
    let separator = "";
    const read = (): Promise<string> => formatResult(readStatus(kubectl, name, flags), output);
    for await (const text of pollChanges(read, systemClock)) {
      if (!await print(process.stdout, separator + text)) break;
      separator = output === "json" ? "" : "---\n";
    }
    return { text: "" };
  },
});

/** Yields each new result. After the first one, it outlasts an outage of the API server. */
export async function* pollChanges(
  read: () => Promise<string>,
  clock: Pick<Clock, "sleep">,
): AsyncGenerator<string> {
  let shown: string | undefined;
  for (;;) {
    try {
      const text = await read();
      if (text !== shown) yield shown = text;
    } catch (error) {
      if (shown === undefined || !isTransient(error)) throw error;
      if (shown !== "") process.stderr.write(`Retrying: ${error.message}\n`);
      shown = "";
    }
    await clock.sleep(POLL_INTERVAL_MS, new AbortController().signal);
  }
}

function readStatus(
  kubectl: Kubectl,
  name: string | undefined,
  flags: StatusFlags,
): PluginCommandResult {
  const isAll = flags["all-namespaces"];
  if (name !== undefined) {
    if (isAll) throw new CommandLineError("--all-namespaces takes no Cluster name");
    return readDetails(kubectl, getCluster(kubectl, name), flags);
  }
  const scope = isAll ? ["--all-namespaces"] : [];
  const { items } = kubectl.get<{ items: Cluster[] }>(CLUSTER_RESOURCE, ...scope);
  const [first] = items;
  if (first === undefined) throw new KubectlError("No Cluster found; try another --namespace");
  if (items.length === 1 && !isAll) return readDetails(kubectl, first, flags);
  const { notShown, ...evidence } = readEvidence(kubectl, items, scope);
  const assessed = items.map((cluster) => ({
    ...cluster,
    assessment: assessCluster(cluster, evidence),
  }));
  const rows = assessed.map(({ assessment, metadata: { name, namespace } }) => [
    `${namespace}/${name}:`,
    assessment.summary,
  ]);
  return {
    text: [formatTable(rows), ...notShown, ""].join("\n"),
    data: { items: assessed, notShown },
  };
}

function readDetails(kubectl: Kubectl, first: Cluster, flags: StatusFlags): PluginCommandResult {
  const { notShown: lagErrors, optional } = createOptionalReader();
  const { namespace = "" } = first.metadata;
  const pods = (first.status?.instances ?? []).filter(({ state }) => state === "Online");
  const lag = new Map(optional("Lag", () =>
    pods.map(({ name }): [string, number] => {
      const path = `/api/v1/namespaces/${namespace}/pods/${name}:${AGENT_PORT}/proxy/metrics`;
      const text = kubectl.withTimeout(LAG_TIMEOUT_MS).run(["get", "--raw", path]);
      return [name, Number(/^mysql_agent_applier_lag_seconds\S* (\S+)$/m.exec(text)?.[1] ?? 0)];
    })));
  // A member that did not answer may have just failed, so the first status may be outdated.
  const cluster = lagErrors.length > 0 ? getCluster(kubectl, first.metadata.name) : first;
  const evidence = readEvidence(kubectl, [cluster], []);
  const assessment = assessCluster(cluster, evidence);
  const events = listEventsOf(cluster, evidence).slice(-MAX_EVENTS);
  const notShown = [...lagErrors, ...evidence.notShown];
  const details = { assessment, lag, events, missing: notShown, isVerbose: flags.verbose };
  const errors = flags.watch || flags.output ? "" : revealApplierErrors(kubectl, cluster);
  return {
    text: renderClusterStatus(cluster, details, process.stdout.columns || LINE_WIDTH) + errors,
    data: { ...cluster, assessment, lagSeconds: Object.fromEntries(lag), events, notShown },
  };
}

function readEvidence(
  kubectl: Kubectl,
  clusters: readonly Cluster[],
  scope: readonly string[],
): Evidence & { readonly notShown: readonly string[] } {
  const { notShown, optional } = createOptionalReader();
  const list = <T>(what: string, ...args: string[]): T[] | undefined =>
    optional(what, () => kubectl.get<{ items: T[] }>(...args).items);
  const hasBackups = clusters.some(({ status }) => !status?.disabledFeatures?.includes("backups"));
  const leaseName = `--field-selector=metadata.name=${OPERATOR_NAME}`;
  return {
    // The Pods come first, so that they have little time to change after the status was read.
    pods: list("Pod readiness", "pods", `-l${CLUSTER_LABEL}`, ...scope),
    events: list("Events", "events", "--field-selector=involvedObject.kind=Cluster", ...scope),
    schedules: hasBackups ? list("Backups", "mysqlbackupschedules.mysql.oracle.com", ...scope) : [],
    backups: hasBackups ? list("Stored backups", "mysqlbackups.mysql.oracle.com", ...scope) : [],
    leases: list("Operator", "leases", leaseName, "--all-namespaces"),
    now: systemClock.now(),
    notShown,
  };
}
