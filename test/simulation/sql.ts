// What a simulated server answers to the statements of src/mysql, by their texts. A statement that it does
// not know is a fault of the run, not of the server.

import { APPLIER_STATEMENTS } from "./applier.ts";
import type { VirtualClock } from "./clock.ts";
import { COPY_STATEMENTS, type CopyWorld } from "./copy.ts";
import { type Groups, WRONG_PASSWORDS } from "./group.ts";
import { ADD_FENCE_MARKER_SQL } from "../../src/mysql/clients/fencing.ts";
import { type Answer, Refusal, type Row } from "./answer.ts";
import type { Mysqld } from "./server.ts";
import { subtractSets } from "./transactions.ts";

export type SqlWorld = CopyWorld & {
  readonly groups: Groups;
  readonly clock: VirtualClock;
  readonly unknown: (sql: string) => void;
  /** Told before an agent starts its member, and before it stops it. */
  readonly starts: (server: Mysqld, isJoin: boolean) => void;
  readonly stops: (server: Mysqld) => void;
  /** Told before an agent makes its server read-only. */
  readonly waste: { readonly fences: (server: Mysqld) => void };
  /** Called before an agent undoes a creation, or erases a server for a clone. */
  readonly deeds: { readonly erases: (server: Mysqld) => void };
};

export type Statement = (context: {
  server: Mysqld;
  world: SqlWorld;
  sql: string;
  values: readonly unknown[];
}, answer: Answer) => void;

const STATEMENTS: readonly [RegExp, Statement][] = [
  ...COPY_STATEMENTS,
  ...APPLIER_STATEMENTS,
  [/^SET SESSION gtid_next = \?/, ({ server, values }, answer) => {
    server.gtidNext = String(values[0]);
    answer([]);
  }],
  [/^FLUSH \/\* exclusion mark/, ({ server }, answer) => {
    if (server.group.state !== "OFFLINE") return answer(new Refusal(3100, "Error on observer"));
    const [source = "", number] = server.gtidNext.split(":");
    server.volume.execute({ source, number: Number(number), effect: { type: "account" } });
    answer([]);
  }],
  [/gtid_executed\) marked/, ({ server, values }, answer) => {
    answer([{
      marked: Number(subtractSets(String(values[0]), server.volume.executed.text) === ""),
    }]);
  }],
  [/clone_status/, ({ server }, answer) => answer([{ seconds: server.volume.clonedAt / 1000 }])],
  [/^SET SESSION/, (_, answer) => answer([])],
  [/^SELECT 1 FROM \(SELECT 1\) probe/, (_, answer) => answer([])],
  // No client is seen between its transactions, so all are disconnected after the switchover.
  [
    /^SELECT (CONNECTION_ID|DISTINCT USER user|USER served|PROCESSLIST_ID id, PROCESSLIST_COMMAND)/,
    (_, answer) => answer([]),
  ],
  [/^SELECT PROCESSLIST_ID holder/, (_, answer) => answer([{ holder: 1, isOwn: 1 }])],
  [/^SELECT UNIX_TIMESTAMP\(\) now/, (_, answer) => answer([{ now: 0 }])],
  [/^SET GLOBAL init_connect =\s+IF/, ({ server }, answer) => {
    server.holding ||= !server.refusing;
    answer([]);
  }],
  [/^SET @@global.init_connect =\s+IF/, ({ server }, answer) => {
    server.hasLagFence ||= !server.refusing;
    answer([]);
  }],
  [/^SET @@global.init_connect = REGEXP_REPLACE/, ({ server }, answer) => {
    server.hasLagFence = false;
    answer([]);
  }],
  [/user_variables_by_thread/, (_, answer) => answer([])],
  [/^SET GLOBAL init_connect = REGEXP_REPLACE/, ({ server }, answer) => {
    server.holding = false;
    answer([]);
  }],
  [
    /^SELECT LOCATE.* held$/,
    ({ server }, answer) => answer([{ held: server.holding && !server.refusing ? 1 : 0 }]),
  ],
  [/^SHOW GLOBAL STATUS WHERE Variable_name REGEXP '\^Com_/, (_, answer) => answer([])],
  [/^SELECT COUNT\(\*\) objects/, (_, answer) => answer([{ objects: 0, digest: 0 }])],
  [/^SELECT kind, db, name/, (_, answer) => answer([])],
  [/^SELECT VARIABLE_NAME status/, (_, answer) => answer([])],
  [
    /@@server_uuid uuid, @@version/,
    ({ server, world }, answer) => answer(memberRows(server, world)),
  ],
  [/gtid_executed executed/, ({ server }, answer) => answer([dataRow(server)])],
  [/^SELECT COUNT\(\*\) FROM .*metadata\.clusters/, ({ server, world }, answer) => {
    const { text } = server.holds;
    const wait = (): void => {
      if (subtractSets(text, server.volume.executed.text) === "") return answer([]);
      world.later(server, 100, wait);
    };
    wait();
  }],
  [/^SELECT attributes->>'\$.tags.operator_restarts/, ({ server }, answer) => {
    answer([{ site: server.volume.metadata?.reboots }]);
  }],
  [/^UPDATE .*metadata\.clusters/, ({ server, values }, answer) => {
    const reboots = JSON.parse(String(values[0])).tags.operator_restarts;
    if (reboots === undefined) return answer([]); // the other tags are not modelled
    if (server.superReadOnly) return answer(new Refusal(1290, "super_read_only is on"));
    const [source = "", number] = server.gtidNext.split(":");
    const effect = { type: "recordReboots", reboots } as const;
    server.volume.execute({ source, number: Number(number), effect });
    answer([]);
  }],
  [/metadata\.clusters/, ({ server }, answer) => answer(clusterRows(server))],
  [/metadata\.instances/, ({ server }, answer) => answer(instanceRows(server))],
  [/^(START|STOP) REPLICA SQL_THREAD/, ({ server, sql }, answer) => {
    if (server.group.state !== "OFFLINE") {
      return answer(new Refusal(3139, "Not allowed while Group Replication is running"));
    }
    server.group.appliesAlone = sql.startsWith("START");
    answer([]);
  }],
  [/gtid_executed\) backlog/, ({ server: { group, volume } }, answer) => {
    const backlog = subtractSets(volume.relay.text, volume.executed.text);
    answer([{ backlog, state: group.appliesAlone ? "ON" : "OFF" }]);
  }],
  [/^SELECT WAIT_FOR_EXECUTED_GTID_SET/, ({ server, world }, answer) => {
    world.later(server, 1_000, () => answer([]));
  }],
  [/GTID_SUBTRACT\(\?, \?\) beyond_/, ({ server, sql, values }, answer) => {
    if (server.comparesSlowly) return;
    const names = sql.match(/beyond_\d+_\d+/g) ?? [];
    const rest = (i: number): string =>
      subtractSets(String(values[2 * i]), String(values[2 * i + 1]));
    answer([Object.fromEntries(names.map((name, i) => [name, rest(i)]))]);
  }],
  // A simulated primary never commits later than its peers.
  [/'waiting for handler commit'/, (_, answer) => answer([])],
  [/ unknown_gtids\b/, ({ server: { volume }, values }, answer) => {
    const notExecuted = subtractSets(String(values[0]), volume.executed.text);
    answer([{ unknown_gtids: subtractSets(notExecuted, volume.relay.text) }]);
  }],
  [/GTID_SUBTRACT/, ({ server, values }, answer) => {
    if (server.comparesSlowly) return;
    answer([{ rest: subtractSets(String(values[0]), String(values[1])) }]);
  }],
  [/GTID_SUBSET/, ({ values }, answer) => {
    answer([{ within: subtractSets(String(values[0]), String(values[1])) === "" ? 1 : 0 }]);
  }],
  [
    /slave_master_info/,
    ({ server: { volume: { credential } } }, answer) => {
      const user = "mysql_innodb_cluster_1";
      answer(credential === undefined ? [] : [{ user, password: String(credential) }]);
    },
  ],
  [
    /SELECT STAGE stage|applier_status_by_worker|^SELECT LAST_ERROR_NUMBER errno/,
    (_, answer) => {
      answer([]);
    },
  ],
  [/^SET GLOBAL super_read_only = ON/, ({ server, world }, answer) => {
    world.waste.fences(server);
    server.superReadOnly = true;
    answer([]);
  }],
  [/^SET GLOBAL (super_read_only|read_only) = OFF/, ({ server }, answer) => {
    server.superReadOnly = false;
    answer([]);
  }],
  [/^SET GLOBAL init_connect/, ({ server, sql }, answer) => {
    server.refusing = sql.startsWith(`SET ${ADD_FENCE_MARKER_SQL}`);
    const [, offline] = /GLOBAL offline_mode = (ON|OFF)$/.exec(sql) ?? [];
    if (offline === "OFF") server.offlineMode = false;
    if (offline === "ON") server.enterOfflineMode();
    answer([]);
  }],
  [/^START GROUP_REPLICATION/, ({ server, world }, answer) => start(server, world, answer)],
  [/^STOP GROUP_REPLICATION/, ({ server, world }, answer) => {
    const stop = (): void => {
      server.group.isStopping = server.isBlocked && server.group.view !== undefined;
      const isHanging = world.clock.monotonic() < server.group.stopsAt;
      if (server.group.isStopping || isHanging) return world.later(server, 500, stop);
      world.groups.leave(server);
      answer([]);
    };
    stop();
  }],
  [/^XA RECOVER/, (_, answer) => answer([])],
  [/^SHOW SCHEMAS LIKE/, ({ server }, answer) => answer(server.volume.metadata ? [{}] : [])],
  [/^DROP SCHEMA IF EXISTS mysql_innodb_cluster_metadata/, ({ server }, answer) => {
    server.volume.metadata = undefined;
    answer([]);
  }],
  [
    /^SELECT @@global.group_replication_member_weight/,
    ({ server }, answer) => answer([{ weight: server.weight, persisted: null }]),
  ],
  [/^SET GLOBAL group_replication_member_weight/, ({ server, sql }, answer) => {
    server.weight = Number(/\d+$/.exec(sql)?.[0] ?? 50);
    answer([]);
  }],
  // As before MySQL 8.4, there is no preemptive garbage collection.
  [/^SELECT \(SELECT VARIABLE_VALUE.* preemptive$/s, (_, answer) => answer([])],
  [
    /^SELECT @@group_replication_local_address/,
    ({ server: { host, port } }, answer) => answer([{ address: `${host}:${port}` }]),
  ],
  [/^SET GLOBAL group_replication_local_address/, (_, answer) => answer([])],
  [/^DROP USER/, (_, answer) => answer([])],
  [/^FLUSH OPTIMIZER_COSTS/, (_, answer) => answer([])],
  // There are few tables, each has a primary key, and there are no extra replication channels.
  [/^SELECT \/\*\+ MAX_EXECUTION_TIME/, (_, answer) => answer([])],
  [/^SELECT CHANNEL_NAME name/, (_, answer) => answer([])],
  [/^SELECT CONCAT\(EVENT_SCHEMA/, (_, answer) => answer([])],
  [/^SELECT .*@@event_scheduler/s, (_, answer) => answer([])],
  [/^SELECT CONCAT\(QUOTE\(User\)/, (_, answer) => answer([])],
  [/^SELECT Host host, password_last_changed .* FROM mysql\.user/, (_, answer) => answer([])],
  [/^SELECT (1 FROM mysql\.user|authentication_string = )/, (_, answer) => answer([])],
  [/^SELECT attributes->>'\$.tags/, (_, answer) => answer([{ record: "[]" }])],
  [/^RESET REPLICA ALL FOR CHANNEL 'group_replication_recovery'/, ({ server }, answer) => {
    server.volume.credential = undefined;
    answer([]);
  }],
  [/^RESET REPLICA ALL FOR CHANNEL '__mysql/, ({ server }, answer) => {
    server.volume.creating = false;
    answer([]);
  }],
  [/^RESET REPLICA ALL/, (_, answer) => answer([])],
  [/^RESET (BINARY LOGS|MASTER)/, ({ server, world }, answer) => {
    world.deeds.erases(server);
    server.volume.erase();
    answer([]);
  }],
];

const found = new Map<string, (typeof STATEMENTS)[number]>();

function statementOf(sql: string): (typeof STATEMENTS)[number] | undefined {
  const known = found.get(sql) ??
    STATEMENTS.find(([pattern]) => pattern.test(sql.trimStart()));
  if (known !== undefined) found.set(sql, known);
  return known;
}

/** Carries a statement out; the answer may come later, or never when the server goes away. */
export function execute(
  server: Mysqld,
  world: SqlWorld,
  statement: { sql: string; values: readonly unknown[]; answer: Answer },
): void {
  const { answer, sql, values } = statement;
  const known = statementOf(sql);
  if (known === undefined) {
    world.unknown(sql);
    return answer(new Refusal(1064, `unknown statement: ${sql}`));
  }
  known[1]({ server, world, sql, values }, answer);
}

/** START GROUP_REPLICATION takes seconds, and has failed if it was not let in. */
export function start(server: Mysqld, world: SqlWorld, answer: Answer): void {
  if (server.group.starting || server.group.state !== "OFFLINE") {
    return answer(new Refusal(3093, "Group Replication is already running"));
  }
  if (server.clone) return answer(new Refusal(3663, "A clone is running"));
  if (server.channel.isApplying) return answer(new Refusal(3092, "A channel is running"));
  if (server.volume.groupName === "") {
    return answer(new Refusal(3092, "The server is not configured properly"));
  }
  server.group.starting = true;
  const before = server.superReadOnly;
  world.later(server, 1_500, () => {
    const failed = world.groups.join(server);
    if (failed === undefined) return answer([]);
    // Logins that are refused are tried for a minute.
    world.later(server, failed === WRONG_PASSWORDS ? 58_000 : 3_500, () => {
      server.group.starting = false;
      // A START that fails restores what read-only was before it.
      server.superReadOnly = before;
      answer(new Refusal(3092, `The server could not join: ${failed}`));
    });
  });
}

function memberRows(server: Mysqld, world: SqlWorld): Row[] {
  const { group, volume } = server;
  const self = {
    uuid: volume.uuid,
    version: "9.7.4",
    serverId: server.serverId,
    superReadOnly: server.superReadOnly ? 1 : 0,
    offlineMode: server.offlineMode ? 1 : 0,
    refusing: server.refusing ? 1 : 0,
    holdsClients: server.holding ? 1 : 0,
    hasLagFence: server.hasLagFence ? 1 : 0,
  };
  const rowOf = (of: Mysqld, state: string, role: string): Row => {
    const { host, port } = of;
    const viewId = group.view?.id ?? "";
    const queued = of.unapplied;
    return { ...self, memberId: of.uuid, host, port, state, role, viewId, queued };
  };
  if (group.view === undefined) return [rowOf(server, group.state, "")];
  const half = group.halfPromoted;
  group.halfPromoted = false;
  return group.view.members.map((member) => {
    const primary = group.view?.isPrimary(member.server) === true && !half;
    return rowOf(
      member.server,
      world.groups.stateOf(server, member),
      primary ? "PRIMARY" : "SECONDARY",
    );
  });
}

function dataRow(server: Mysqld): Row {
  const { group, volume } = server;
  return {
    executed: volume.executed.text,
    purged: volume.purged,
    received: volume.relay.text,
    groupName: volume.groupName,
    threads: group.rejoin === undefined ? null : "thread/group_rpl/THD_autorejoin",
    userSchemas: volume.valued ? 1 : 0,
    hasApplicationTable: volume.valued ? 1 : null,
    // Its rows are their GTIDs.
    conflict: "",
    creating: volume.creating ? 1 : 0,
    expires: 0,
    pages: `pages:${volume.damagedSince ? "damaged" : volume.pageCheck?.state ?? "checked"}`,
    crashesOnApply: Number(server.hasGivenUp),
    awaitsClone: Number(volume.awaitsClone),
    hasCatchUpChannel: Number(volume.catchUpSource !== undefined),
  };
}

function clusterRows({ volume: { metadata } }: Mysqld): Row[] | Refusal {
  if (metadata === undefined) return new Refusal(1049, "Unknown database");
  const { groupName, name, reboots } = metadata;
  return name === undefined ? [] : [{ name, groupName, reboots }];
}

function instanceRows({ volume: { metadata } }: Mysqld): Row[] | Refusal {
  if (metadata === undefined) return new Refusal(1049, "Unknown database");
  return metadata.entries.map(({ address, label, uuid }) => ({ uuid, address, label }));
}
