// `kubectl mysql status`: reads a Cluster with its lag and Events, once or repeatedly.

import process from "node:process";
import { AGENT_PORT } from "../api/agent/pod-paths.ts";
import type { Event, Pod } from "../api/kinds.ts";
import { CLUSTER_LABEL } from "../api/labels.ts";
import { type Clock, systemClock } from "../base/clock.ts";
import { defineCommand, OUTPUT_FLAG, type PluginCommandResult } from "./cli/command.ts";
import { formatResult, print } from "./cli/terminal.ts";
import { LINE_WIDTH } from "./cli/wrap.ts";
import { getCluster } from "./cluster-commands.ts";
import { createOptionalReader, isTransient, type Kubectl } from "./kubectl.ts";
import { describeOutdatedStatus, renderClusterStatus } from "./status-text.ts";

const MAX_EVENTS = 10;
const POLL_INTERVAL_MS = 2_000;

export const STATUS_COMMAND = defineCommand({
  args: ["CLUSTER"],
  summary: "Show the members, problems and recent Events",
  description: "--output prints the Cluster with the added fields lagSeconds, events and notShown.",
  flags: {
    watch: { short: "w", help: "Print the status again whenever it changes" },
    ...OUTPUT_FLAG,
  },
  examples: {
    "Show the Cluster main in the namespace shop": "status main -n shop",
    "Follow a failover or a restart": "status main --watch",
    "Get the status for a script": "status main -o json",
  },
  async run(kubectl, [name = ""], { output, watch }) {
    if (!watch) return readStatus(kubectl, name);
    let separator = "";
    const read = (): Promise<string> => formatResult(readStatus(kubectl, name), output);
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

function readStatus(kubectl: Kubectl, name: string): PluginCommandResult {
  const cluster = getCluster(kubectl, name);
  const { notShown, optional } = createOptionalReader();
  const { namespace = "" } = cluster.metadata;
  const pods = (cluster.status?.instances ?? []).filter(({ state }) => state === "Online");
  const lag = new Map(optional("Lag", () =>
    pods.map(({ name }): [string, number] => {
      const path = `/api/v1/namespaces/${namespace}/pods/${name}:${AGENT_PORT}/proxy/metrics`;
      const text = kubectl.run(["get", "--raw", path]);
      return [name, Number(/^mysql_agent_applier_lag_seconds\S* (\S+)$/m.exec(text)?.[1] ?? 0)];
    })));
  const selector = `--field-selector=involvedObject.kind=Cluster,involvedObject.name=${name}`;
  const all = optional("Events", () => kubectl.get<{ items: Event[] }>("events", selector).items);
  const events = (all ?? []).map(({ eventTime, lastTimestamp, message, reason }) => ({
    at: lastTimestamp ?? eventTime ?? "",
    reason,
    message,
  })).toSorted((a, b) => a.at < b.at ? -1 : 1).slice(-MAX_EVENTS);
  const outdated = optional("Pod readiness", () => {
    const { items } = kubectl.get<{ items: Pod[] }>("pods", `-l${CLUSTER_LABEL}=${name}`);
    return describeOutdatedStatus(cluster, items, systemClock.now());
  });
  const width = process.stdout.columns || LINE_WIDTH;
  return {
    text: renderClusterStatus(cluster, { lag, events, outdated, missing: notShown }, width),
    data: { ...cluster, lagSeconds: Object.fromEntries(lag), events, notShown },
  };
}
