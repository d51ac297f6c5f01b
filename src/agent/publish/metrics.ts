// The agent's Prometheus metrics. They include the metrics of oracle/mysql-operator, with the same
// names and labels, and additional metrics for alerting. Counters are incremented when an event
// happens. Gauges are updated each time the agent polls mysqld.

import { DEFAULT_BUCKETS_SECONDS, MetricRegistry } from "../../base/metrics.ts";
import type { Counter, Gauge, Histogram } from "../../base/metrics.ts";
import { countTransactions } from "../../mysql/replication/gtid.ts";
import type { ActionType } from "../decide/actions.ts";
import { hasQuorum, type LocalServerState, ownMemberRow } from "../decide/facts.ts";
import { instanceState } from "./report.ts";
import type { Identity } from "../settings.ts";

/**
 * For each action type, the names of its success and failure counters. The names are the same as in
 * oracle/mysql-operator.
 */
const ACTION_COUNTERS: Readonly<
  Partial<Record<ActionType, readonly [ok: string, failed: string]>>
> = {
  "create-cluster": ["mysql_innodb_cluster_created", "mysql_innodb_cluster_create_error"],
  "add-instance": ["mysql_innodb_instance_added", "mysql_innodb_instance_add_error"],
  "rejoin-instance": ["mysql_innodb_instance_rejoined", "mysql_innodb_instance_rejoin_error"],
  "start-group-replication": [
    "mysql_innodb_instance_rejoined",
    "mysql_innodb_instance_rejoin_error",
  ],
};

const COUNTER_HELP_TEXTS: Readonly<Record<string, string>> = {
  mysql_innodb_cluster_created: "Number of times this agent created the replication group.",
  mysql_innodb_cluster_create_error: "Number of failed attempts to create the replication group.",
  mysql_innodb_instance_added: "Number of times this instance was added to its group.",
  mysql_innodb_instance_add_error: "Number of failed attempts to add this instance to its group.",
  mysql_innodb_instance_rejoined: "Number of times this instance rejoined its group.",
  mysql_innodb_instance_rejoin_error: "Number of failed attempts to rejoin the group.",
};

type ReplicaFigures = {
  readonly isStandby: boolean;
  readonly isFollowing: boolean;
  readonly lagSeconds: number;
  readonly delaySeconds: number;
};

export class AgentMetrics {
  readonly registry = new MetricRegistry();
  /** The duration of each MySQL Shell run, recorded by mysql/shell/shell.ts. */
  readonly shellSeconds: Histogram;
  readonly #labels: { podName: string; clusterName: string };
  readonly #actions: Histogram;
  readonly #states: Counter;
  readonly #noQuorum: Counter;
  readonly #online: Gauge;
  readonly #role: Gauge;
  readonly #gauges: Record<
    "archived" | "queued" | "executed" | "members" | "restarts" | "age" | "lag" | "commit",
    Gauge
  >;
  readonly #replica: Record<keyof ReplicaFigures, Gauge>;
  readonly #lastValues = new Map<Gauge, number>();
  #executed: string | undefined;
  #lastState = "";
  /** When mysqld last answered the agent. If it has never answered, the time of the first poll. */
  #answeredAt: number | undefined;

  constructor(identity: Identity) {
    const names = ["podName", "clusterName"];
    this.#labels = { podName: identity.podName, clusterName: identity.clusterName };
    const { registry } = this;
    for (const name of Object.keys(COUNTER_HELP_TEXTS)) {
      this.#actionCounter(name).inc(this.#labels, 0);
    }
    this.#states = registry.counter(
      "mysql_innodb_instance_status",
      "Number of times this instance entered each state.",
      [...names, "instanceStatus"],
    );
    this.#noQuorum = registry.counter(
      "mysql_innodb_cluster_no_quorum",
      "Number of times this instance lost quorum.",
      names,
    );
    this.shellSeconds = registry.histogram(
      "mysql_agent_shell_seconds",
      "Duration of MySQL Shell runs, by operation and outcome.",
      ["operation", "outcome"],
      DEFAULT_BUCKETS_SECONDS,
    );
    this.#actions = registry.histogram(
      "mysql_agent_action_seconds",
      "Duration of the agent's actions, by type and outcome.",
      ["action", "outcome"],
      DEFAULT_BUCKETS_SECONDS,
    );
    const gauge = (name: string, help: string) =>
      registry.gauge(`mysql_agent_${name}`, help, names);
    this.#online = gauge("online", "1 while the member is ONLINE in a partition with quorum.");
    this.#role = gauge("primary", "1 while the member is a primary.");
    this.#replica = {
      isStandby: gauge("replica_standby", "1 on the primary of a standby."),
      isFollowing: gauge("replica_following", "1 while the primary replicates from the source."),
      lagSeconds: gauge("replica_lag_seconds", "Seconds that the standby is behind its source."),
      delaySeconds: gauge("replica_delay_seconds", "The value of spec.replica.delaySeconds."),
    };
    this.#gauges = {
      queued: gauge("applier_queue", "Number of transactions received but not yet applied."),
      executed: gauge(
        "gtid_executed",
        "Number of transactions in gtid_executed, as last read by the agent.",
      ),
      members: gauge("group_members", "Members in this instance's view of the group."),
      restarts: gauge("mysqld_restarts", "Restarts of mysqld inside its container."),
      age: gauge("observation_age_seconds", "Seconds since mysqld last answered the agent."),
      commit: gauge("commit_wait_seconds", "Seconds that the primary's oldest commit has waited."),
      archived: gauge(
        "archived_until_seconds",
        "Unix time up to which the binary logs are archived.",
      ),
      lag: gauge(
        "applier_lag_seconds",
        "Replication lag in seconds, measured from the original commit.",
      ),
    };
  }

  actionEnded(action: ActionType, outcome: string, durationMs: number): void {
    this.#actions.observe({ action, outcome }, durationMs / 1000);
    const pair = ACTION_COUNTERS[action];
    if (pair !== undefined) {
      this.#actionCounter(outcome === "ok" ? pair[0] : pair[1]).inc(this.#labels);
    }
  }

  observed(local: LocalServerState, restarts: number): void {
    const state = instanceState(local);
    if (state !== this.#lastState) {
      this.#states.inc({ ...this.#labels, instanceStatus: state.toUpperCase() });
      if (state === "Unreachable") this.#noQuorum.inc(this.#labels);
    }
    this.#lastState = state;
    this.#set(this.#gauges.restarts, restarts);
    this.#set(this.#online, state === "Online" ? 1 : 0);
    if (local.server === "up") this.#answeredAt = local.at;
    this.#answeredAt ??= local.at;
    const own = local.server === "up" ? ownMemberRow(local.member) : undefined;
    this.#set(this.#role, state === "Online" && own?.role === "PRIMARY" ? 1 : 0);
    if (local.server !== "up") return;
    this.#set(this.#gauges.queued, own?.queued ?? 0);
    const members = hasQuorum(local.member) ? local.member.members.length : 0;
    this.#set(this.#gauges.members, members);
    const executed = local.data?.executed;
    if (executed === undefined || executed === this.#executed) return;
    this.#executed = executed;
    this.#set(this.#gauges.executed, countTransactions(executed));
  }

  setReplica(figures: ReplicaFigures): void {
    for (const name of Object.keys(figures) as (keyof ReplicaFigures)[]) {
      this.#set(this.#replica[name], Number(figures[name]));
    }
  }

  setCommitWait(waitMs: number): void {
    this.#set(this.#gauges.commit, waitMs / 1000);
  }

  /** Sets the gauge "archived_until_seconds". `until` is a Unix time in milliseconds. */
  setArchivedUntil(until: number): void {
    this.#set(this.#gauges.archived, Math.floor(until / 1000));
  }

  /** Sets the gauges that are computed at scrape time. `now` is monotonic time. */
  updateForScrape({ lagSeconds = 0, now }: { lagSeconds: number | undefined; now: number }): void {
    this.#gauges.age.set(this.#labels, (now - (this.#answeredAt ?? now)) / 1000);
    this.#gauges.lag.set(this.#labels, lagSeconds);
  }

  // Sets a gauge only if its value has changed. Most values rarely change, so this saves CPU.
  #set(gauge: Gauge, value: number): void {
    if (this.#lastValues.get(gauge) === value) return;
    this.#lastValues.set(gauge, value);
    gauge.set(this.#labels, value);
  }

  #actionCounter(name: string): Counter {
    return this.registry.counter(name, COUNTER_HELP_TEXTS[name] ?? "", ["podName", "clusterName"]);
  }
}
