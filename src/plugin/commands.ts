// What `kubectl mysql` does, each with the user's own rights.

import process from "node:process";
import type { Backup } from "../api/backup/backup.ts";
import type { BackupSchedule } from "../api/backup/backup-schedule.ts";
import type { Cluster } from "../api/cluster/cluster.ts";
import type { Event } from "../api/kinds.ts";
import { APPROVE_PLAN_ANNOTATION, CLUSTER_LABEL, SET_PRIMARY_ANNOTATION } from "../api/labels.ts";
import { rootPasswordSecretName } from "../api/names.ts";
import { AGENT_PORT } from "../api/agent/pod-paths.ts";
import type { KubeObject } from "../kube/object.ts";
import { passwordIn, renderOptionFile } from "../mysql/accounts/accounts.ts";
import { type Kubectl, KubectlError } from "./kubectl.ts";
import { type EventLine, renderPlan, renderStatus } from "./status-text.ts";

export type Options = {
  readonly replica: boolean;
  readonly follow: boolean;
  readonly schedule: string | undefined;
};
export type Outcome = { readonly text: string; readonly code?: number };
type Run = (kubectl: Kubectl, names: readonly string[], options: Options) => Outcome;
type Command = { readonly names: string; readonly does: string; readonly run: Run };

/** By the words that call them. */
export const COMMANDS: Readonly<Record<string, Command>> = {
  "status": {
    names: "CLUSTER",
    does: "members with role and lag, what is waited for, the last events",
    run: status,
  },
  "connect": {
    names: "CLUSTER",
    does: "a mysql prompt on the primary, or with --replica on another member",
    run: connect,
  },
  "primary": { names: "POD", does: "makes this member the primary", run: setPrimary },
  "plan approve": {
    names: "CLUSTER HASH",
    does: "has a recovery plan carried out; status shows it",
    run: approve,
  },
  "backup now": {
    names: "CLUSTER",
    does: "a Backup as its BackupSchedule makes them; --schedule NAME if it has several",
    run: backUp,
  },
  "logs": {
    names: "POD",
    does: "of a member's server and agent; --follow goes on",
    run: (kubectl, [pod = ""], { follow }) => ({
      text: "",
      code: kubectl.hand(["logs", pod, "--all-containers", "--prefix", `--follow=${follow}`]),
    }),
  },
};

const getCluster = (kubectl: Kubectl, name: string): Cluster =>
  kubectl.get<Cluster>("mysqlclusters.mysql.oracle.com", name);

const MOST_EVENTS = 10;

function status(kubectl: Kubectl, [name = ""]: readonly string[]): Outcome {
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
  const events = optional<EventLine[]>("Events", [], () => {
    const of = `--field-selector=involvedObject.kind=Cluster,involvedObject.name=${name}`;
    return kubectl.get<{ items: Event[] }>("events", of).items
      .map(({ eventTime, lastTimestamp, message, reason }) => ({
        ...{ message, reason, at: lastTimestamp ?? eventTime ?? "" },
      }))
      .toSorted((a, b) => a.at < b.at ? -1 : 1).slice(-MOST_EVENTS);
  });
  return { text: renderStatus(cluster, { lag, events, missing }) };
}

/** A file that only this login reads and that is gone when the prompt is there: arguments are readable by everybody. */
const KEEP = "umask 077; file=$(mktemp /run/mysql-operator/login.XXXXXX); cat >$file; echo $file";
const PROMPT = 'exec 3<"$1"; rm "$1"; exec mysql --defaults-extra-file=/dev/fd/3 --host="$2"';

function connect(kubectl: Kubectl, [name = ""]: readonly string[], { replica }: Options): Outcome {
  const { spec, status } = getCluster(kubectl, name);
  const pod = status?.instances?.find(({ state }) => state === "Online")?.name;
  if (pod === undefined) {
    return { text: `no member of ${name} is ONLINE: kubectl mysql status ${name}\n`, code: 1 };
  }
  const secret = kubectl.get<{ data: Record<string, string> }>(
    ...["secret", rootPasswordSecretName(name, spec)],
  );
  const password = passwordIn(Buffer.from(secret.data["password"] ?? "", "base64").toString());
  const inServer = ["exec", "--stdin", pod, "--container=mysql"];
  const login = renderOptionFile({ user: "root", password });
  const file = kubectl.run([...inServer, "--", "sh", "-c", KEEP], login).trim();
  const host = `${name}-${replica ? "replicas" : "primary"}`;
  const terminal = process.stdin.isTTY ? ["--tty"] : [];
  const code = kubectl.hand([...inServer, ...terminal, "--", "sh", "-c", PROMPT, "sh", file, host]);
  return { text: "", code };
}

function setPrimary(kubectl: Kubectl, [pod = ""]: readonly string[]): Outcome {
  const name = kubectl.get<KubeObject>("pod", pod).metadata.labels?.[CLUSTER_LABEL];
  if (name === undefined) return { text: `Pod ${pod} is no member of a Cluster\n`, code: 1 };
  annotate(kubectl, name, `${SET_PRIMARY_ANNOTATION}=${pod}`);
  return { text: `asked for; kubectl mysql status ${name} says when it is, or why not\n` };
}

function annotate(kubectl: Kubectl, cluster: string, annotation: string): void {
  kubectl.run(["annotate", "--overwrite", "mysqlclusters.mysql.oracle.com", cluster, annotation]);
}

/** Only one that waits: a hash that was typed wrongly would wait for ever. */
function approve(kubectl: Kubectl, [name = "", hash]: readonly string[]): Outcome {
  const plans = getCluster(kubectl, name).status?.plans ?? [];
  if (!plans.some((plan) => plan.hash === hash)) {
    const waiting = plans.map((plan) => renderPlan(name, plan)).join("\n\n") || "none waits";
    return { text: `there is no plan ${hash}: ${waiting}\n`, code: 1 };
  }
  annotate(kubectl, name, `${APPROVE_PLAN_ANNOTATION}=${hash}`);
  return { text: `approved; kubectl mysql status ${name} says how far it is\n` };
}

function backUp(kubectl: Kubectl, [name = ""]: readonly string[], options: Options): Outcome {
  const kind = "mysqlbackupschedules.mysql.oracle.com";
  const all = kubectl.get<{ items: BackupSchedule[] }>(kind).items;
  const own = all.filter(({ metadata, spec }) =>
    spec?.backupTemplate.cluster.name === name &&
    metadata.name === (options.schedule ?? metadata.name)
  );
  const [schedule] = own;
  if (schedule === undefined || own.length > 1) {
    const names = own.map(({ metadata }) => metadata.name).join(", ");
    const why = schedule === undefined
      ? `no BackupSchedule of ${name} says where to: make one, or a Backup (deploy/backups.md)`
      : `${name} has several: choose with --schedule one of ${names}`;
    return { text: `${why}\n`, code: 1 };
  }
  const { apiVersion, metadata: { namespace } } = schedule;
  const backup = {
    ...{ apiVersion, kind: "Backup", metadata: { generateName: `${name}-`, namespace } },
    spec: schedule.spec?.backupTemplate,
  };
  const args = ["create", "--filename=-", "--output=json"];
  const made: Backup = JSON.parse(kubectl.run(args, JSON.stringify(backup)));
  return { text: `kubectl get mysqlbackup ${made.metadata.name} says how far it is\n` };
}
