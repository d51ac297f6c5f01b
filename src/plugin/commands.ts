// The subcommands of `kubectl mysql`. Each runs with the user's own permissions.

import { listLaggingPods } from "../api/agent/lag.ts";
import process from "node:process";
import type { Backup } from "../api/backup/backup.ts";
import type { BackupSchedule } from "../api/backup/backup-schedule.ts";
import type { Cluster } from "../api/cluster/cluster.ts";
import type { Event } from "../api/kinds.ts";
import { CLUSTER_LABEL, SET_PRIMARY_ANNOTATION } from "../api/labels.ts";
import { AGENT_PORT } from "../api/agent/pod-paths.ts";
import { systemClock } from "../base/clock.ts";
import type { KubeObject } from "../kube/object.ts";
import { approvePlan, askInTerminal } from "./approve.ts";
import { listChanges, type SearchFlags } from "./archive/changes.ts";
import { type Kubectl, KubectlError } from "./kubectl.ts";
import { prepareMysqlClient } from "./mysql-client.ts";
import { type EventSummary, renderClusterStatus } from "./status-text.ts";
import { renderTop, TOP_SQL } from "./top.ts";
import { checkTrust } from "./trust.ts";
import type { TransferFlags } from "./dump/commands.ts";
import { planUndo, type UndoFlags } from "./archive/undo.ts";
import { keepMember, verifyCluster, type VerifyIo } from "./verify.ts";

export type PluginCommandOptions = TransferFlags & SearchFlags & UndoFlags & {
  readonly replica?: boolean | undefined;
  readonly yes?: boolean | undefined;
  readonly follow?: boolean | undefined;
  readonly schedule?: string | undefined;
  readonly keep?: string | undefined;
  readonly load?: string | undefined;
};
export type PluginCommandResult = {
  readonly text: string;
  readonly code?: number;
  /** Sends the text to the standard output, although the exit code is not 0. */
  readonly isResult?: boolean;
};
type Run = (
  kubectl: Kubectl,
  names: readonly string[],
  options: PluginCommandOptions,
) => PluginCommandResult | Promise<PluginCommandResult>;
type Command = {
  readonly names: string;
  readonly summary: string;
  readonly run: Run;
  /** If given, the command refuses the plugin's other flags. */
  readonly flags?: readonly string[];
};

/** The subcommands, keyed by their name on the command line. */
export const PLUGIN_COMMANDS: Readonly<Record<string, Command>> = {
  "status": {
    names: "CLUSTER",
    summary: "show each member's role and lag, the Cluster's problems and recent Events",
    run: status,
  },
  "connect": {
    names: "CLUSTER",
    summary: "open a mysql prompt on the primary, a secondary (--replica) or --member POD",
    run: connect,
  },
  "top": {
    names: "CLUSTER",
    summary: "show the costliest statements and the current lock waits",
    run: top,
  },
  "import": {
    names: "CLUSTER FILE",
    summary: "load a dump into all members; FILE may be - for the standard input",
    flags: ["database NAME", "rename OLD=NEW", "definer USER", "strict", "allow-incomplete"],
    run: transfer("runImport"),
  },
  "export": {
    names: "CLUSTER FILE",
    summary: "dump databases to a new .sql, .gz or .zst file, or - for the standard output",
    flags: ["database NAME", "member POD", "allow-inexact"],
    run: transfer("runExport"),
  },
  "verify": {
    names: "CLUSTER",
    summary:
      "compare the data of the members, and of a standby's source, or choose the data to keep",
    flags: ["load PERCENT", "keep POD"],
    run: (kubectl, [name = ""], { keep, load }) => {
      const io: VerifyIo = {
        read: () => getCluster(kubectl, name),
        annotate: (...annotations) => annotate(kubectl, name, ...annotations),
        progress: (line) => process.stderr.write(line),
        clock: systemClock,
      };
      return keep === undefined ? verifyCluster(io, load) : keepMember(io, keep);
    },
  },
  "primary": { names: "POD", summary: "make this Pod the primary (a switchover)", run: setPrimary },
  "plan approve": {
    names: "CLUSTER HASH",
    summary: "approve a plan that the status command shows; --yes skips the question",
    run: (kubectl, [name = "", hash = ""], { yes }) =>
      approvePlan({
        read: () => getCluster(kubectl, name),
        annotate: (annotation) => annotate(kubectl, name, annotation),
        ask: process.stdin.isTTY && process.stdout.isTTY && !yes ? askInTerminal : undefined,
      }, hash),
  },
  "backup now": {
    names: "CLUSTER",
    summary: "create a Backup from a BackupSchedule; --schedule NAME selects the schedule",
    run: backUp,
  },
  "changes": {
    names: "CLUSTER",
    summary: "list the archived statements that dropped, deleted or overwrote data",
    flags: ["since TIME|AGE", "match TEXT"],
    run: async (kubectl, [name = ""], flags) => ({
      text: await listChanges(kubectl, getCluster(kubectl, name), flags),
    }),
  },
  "undo": {
    names: "CLUSTER GTID",
    summary: "restore to just before that change, or to a time, into a new Cluster",
    flags: ["into NAME", "in-place"],
    run(kubectl, [name = "", target = ""], flags) {
      const { object, steps } = planUndo(getCluster(kubectl, name), target, flags);
      return { text: kubectl.run(["create", "--filename=-"], JSON.stringify(object)) + steps };
    },
  },
  "logs": {
    names: "POD",
    summary: "print a member's server and agent logs; --follow streams them",
    run: (kubectl, [pod = ""], { follow = false }) => ({
      text: "",
      code: kubectl.runInteractive([
        "logs",
        pod,
        "--all-containers",
        "--ignore-errors", // otherwise kubectl fails if a container has not started yet
        "--prefix",
        `--follow=${follow}`,
      ]),
    }),
  },
};

const getCluster = (kubectl: Kubectl, name: string): Cluster =>
  kubectl.get<Cluster>("mysqlclusters.mysql.oracle.com", name);

const MAX_EVENTS = 10;

function status(kubectl: Kubectl, [name = ""]: readonly string[]): PluginCommandResult {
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

function connect(
  kubectl: Kubectl,
  [name = ""]: readonly string[],
  { member, replica = false }: PluginCommandOptions,
): PluginCommandResult {
  const options = { member, replica, isTerminal: process.stdin.isTTY };
  const cluster = getCluster(kubectl, name);
  process.stderr.write(checkTrust("connect", cluster, options));
  const args = prepareMysqlClient(kubectl, cluster, options);
  if (args === undefined) return noMemberOnline(name);
  return { text: "", code: kubectl.runInteractive(args) };
}

function top(
  kubectl: Kubectl,
  [name = ""]: readonly string[],
  { member, replica = false }: PluginCommandOptions,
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

/** Only these commands load the MySQL driver. */
function transfer(command: "runImport" | "runExport"): Run {
  return async (kubectl, [name = "", file = ""], flags) => {
    const run = (await import("./dump/commands.ts"))[command];
    return {
      text: await run(kubectl, { ...flags, file, getCluster: () => getCluster(kubectl, name) }),
    };
  };
}

function noMemberOnline(name: string): PluginCommandResult {
  return { text: `no member of ${name} is ONLINE; run kubectl mysql status ${name}\n`, code: 1 };
}

function setPrimary(kubectl: Kubectl, [pod = ""]: readonly string[]): PluginCommandResult {
  const name = kubectl.get<KubeObject>("pod", pod).metadata.labels?.[CLUSTER_LABEL];
  if (name === undefined) return { text: `Pod ${pod} is not a member of a Cluster\n`, code: 1 };
  annotate(kubectl, name, `${SET_PRIMARY_ANNOTATION}=${pod}`);
  return { text: `switchover requested; follow it with kubectl mysql status ${name}\n` };
}

function annotate(kubectl: Kubectl, cluster: string, ...pairs: string[]): void {
  kubectl.run(["annotate", "--overwrite", "mysqlclusters.mysql.oracle.com", cluster, ...pairs]);
}

function backUp(
  kubectl: Kubectl,
  [name = ""]: readonly string[],
  options: PluginCommandOptions,
): PluginCommandResult {
  const kind = "mysqlbackupschedules.mysql.oracle.com";
  const all = kubectl.get<{ items: BackupSchedule[] }>(kind).items;
  const matching = all.filter(({ metadata, spec }) =>
    spec?.backupTemplate.cluster.name === name &&
    metadata.name === (options.schedule ?? metadata.name)
  );
  const [schedule] = matching;
  if (schedule === undefined || matching.length > 1) {
    const names = matching.map(({ metadata }) => metadata.name).join(", ");
    const why = schedule === undefined
      ? `Cluster ${name} has no BackupSchedule: create one, or create a Backup ` +
        "(deploy/docs/backup-restore.md)"
      : `Cluster ${name} has several BackupSchedules: use --schedule with one of ${names}`;
    return { text: `${why}\n`, code: 1 };
  }
  const { apiVersion, metadata: { namespace } } = schedule;
  const backup = {
    apiVersion,
    kind: "Backup",
    metadata: { generateName: `${name}-`, namespace },
    spec: schedule.spec?.backupTemplate,
  };
  const args = ["create", "--filename=-", "--output=json"];
  const created: Backup = JSON.parse(kubectl.run(args, JSON.stringify(backup)));
  return {
    text: `Backup created; follow it with kubectl get mysqlbackup ${created.metadata.name}\n`,
  };
}
