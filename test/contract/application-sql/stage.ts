// A group whose members have the option file of a new Cluster, and an application's account on it.

import assert from "node:assert";
import type { Connection } from "mysql2/promise";
import {
  AGENT_PASSWORD,
  AGENT_USER,
  type Mysqld,
  type MysqldOptions,
  startMysqld,
} from "../../../fixtures/mysqld/mod.ts";
import { findServerRoot } from "../../../fixtures/mysqld/server-root.ts";
import { alignWorkers } from "../../../src/agent/act/applier-workers.ts";
import {
  CREATE_KEY_PROCEDURE,
  KEY_PROCEDURE_PRIVILEGE,
} from "../../../src/agent/tasks/applications/key-procedure.ts";
import { ACCESS_LEVELS } from "../../../src/api/application/privileges.ts";
import { systemClock } from "../../../src/base/clock.ts";
import { Secret } from "../../../src/base/secret.ts";
import { renderMyCnf } from "../../../src/mysql/config/my-cnf.ts";
import { parseOptionFile } from "../../../src/mysql/config/option-file.ts";
import type { Session } from "../../../src/mysql/session.ts";
import { waitFor } from "../../e2e/wait.ts";
import { connectWithFixedEncoding } from "../../fixed-encoding.ts";
import { facts } from "../../unit/agent/builders.ts";
import { openTestSession } from "../mysql-session.ts";
import { installServerRoot } from "../other-series.ts";
import { run } from "../verify-stage.ts";

/** A test or a benchmark, which destroys its servers at the end. */
export type Owner = { teardown(cleanup: () => unknown): unknown };
export type Series = "8.4" | "9.7";
export type Group = {
  readonly members: readonly [Mysqld, ...Mysqld[]];
  readonly like: Pick<MysqldOptions, "root" | "options">;
};
type GroupOptions = {
  readonly port: number;
  readonly size?: number;
  readonly series?: Series;
  readonly mysqld?: Readonly<Record<string, string>>;
};

/** The fixture places each server, and no agent is there to lift the fencing. */
const NOT_RENDERED =
  /^(bind_address|datadir|tmpdir|socket|pid_file|port|report_.*|server_id|log_bin|plugin_load_add|init_connect|offline_mode|(super_)?read_only|replicate_same_server_id)$/;
/** The manual's setting for applications that create triggers. */
const TRIGGERS = { log_bin_trust_function_creators: "ON" };

const rootOf = async (series: Series) =>
  series === "8.4" ? await installServerRoot("8.4.2") : findServerRoot();

function renderSettings(series: Series, mysqld = {}): Record<string, string> {
  const place = {
    ...{ series, serverId: 1, port: 0, reportHost: "", unreachableMajorityTimeoutSeconds: 0 },
    ...{ dataDirectory: "", runDirectory: "", temporaryDirectory: "", nativeForeignKeys: true },
  };
  const { text } = renderMyCnf({ place, mysqld: { ...TRIGGERS, ...mysqld } });
  return Object.fromEntries(
    parseOptionFile(text, series).options.filter(({ name }) => !NOT_RENDERED.test(name))
      .map(({ name, value = "" }) => [name, value]),
  );
}

async function start(t: Owner, port: number, like: Group["like"]): Promise<Mysqld> {
  const options = { innodb_flush_method: "nosync", ...like.options };
  const server = await startMysqld({ ...like, options, port, serverId: port });
  t.teardown(() => server.destroy());
  return server;
}

/** The privileges are those of a User with `Owner` grants and `schemaMigrations`. */
const createAccount = (server: Mysqld): Promise<void> =>
  run(
    server,
    "CREATE USER app IDENTIFIED BY 'app'",
    `GRANT ${ACCESS_LEVELS.Owner.join(", ")} ON \`app%\`.* TO app`,
    CREATE_KEY_PROCEDURE.sql,
    `GRANT ${KEY_PROCEDURE_PRIVILEGE.toReversed().join(" ON ")} TO app`,
  );

/** Uses the ports from `port` to `port + 5`. The first member is the primary. */
export async function startGroup(t: Owner, options: GroupOptions): Promise<Group> {
  const { mysqld, port, series = "9.7", size = 3 } = options;
  const like = { root: await rootOf(series), options: renderSettings(series, mysqld) };
  const startMember = (ordinal: number) =>
    start(t, port + ordinal, {
      ...like,
      options: {
        ...like.options,
        plugin_load_add: "group_replication.so;mysql_clone.so",
        group_replication_group_name: "aaaaaaaa-1111-1111-1111-111111111111",
        group_replication_communication_stack: "XCOM",
        group_replication_local_address: `127.0.0.1:${port + 3 + ordinal}`,
        group_replication_group_seeds: `127.0.0.1:${port + 3}`,
        group_replication_recovery_use_ssl: "ON",
        group_replication_member_expel_timeout: "120",
      },
    });
  const primary = await startMember(0);
  const bootstrap = "SET GLOBAL group_replication_bootstrap_group =";
  await run(primary, `${bootstrap} ON`, "START GROUP_REPLICATION", `${bootstrap} OFF`);
  const others = await Promise.all([1, 2].slice(0, size - 1).map(startMember));
  for (const member of others) await join(member);
  await createAccount(primary);
  return { members: [primary, ...others], like };
}

export async function join(member: Mysqld): Promise<void> {
  await member.query("START GROUP_REPLICATION USER = 'root', PASSWORD = 'rootpw'");
  await waitForState(member, "ONLINE");
}

/** Lets the agent's code decide the workers for the next join. */
export async function alignWorkersAsAgent(member: Mysqld): Promise<void> {
  const login = { user: AGENT_USER, password: new Secret(AGENT_PASSWORD) };
  const session = await openTestSession(member, systemClock, login);
  const options = {
    local: { withSession: (work: (session: Session) => unknown) => work(session) },
    log: { warn: (_: string, { err }: { err: string }) => assert.fail(err) },
    serverFiles: () => Promise.resolve({ written: { text: "", own: "" } }),
  };
  await alignWorkers({ type: "start-group-replication" }, facts(0, { peers: [] }), options as never)
    .finally(() => session.close());
}

async function waitForState(member: Mysqld, state: string): Promise<void> {
  await waitFor(`a member in the state ${state}`, 120_000, async () => {
    const [row] = await member.query(`SELECT MEMBER_STATE state
      FROM performance_schema.replication_group_members WHERE MEMBER_ID = @@server_uuid`);
    return row?.state === state || String(row?.state);
  }, 250);
}

/** A server outside any group, without the product's settings, whose InnoDB handles foreign keys. */
export async function startReference(t: Owner, port: number, series: Series): Promise<Mysqld> {
  const options = { "skip-log-bin": "", loose_innodb_native_foreign_keys: "ON" };
  const server = await start(t, port, { root: await rootOf(series), options });
  await createAccount(server);
  return server;
}

/** Values arrive as text with one character for each byte, so that no conversion hides a difference. */
export class Client {
  readonly #connection: Connection;

  private constructor(connection: Connection) {
    this.#connection = connection;
  }

  static async open({ host, port }: Mysqld, user: "app" | "root"): Promise<Client> {
    const password = user === "root" ? "rootpw" : "app";
    const options = { host, port, user, password, allowPublicKeyRetrieval: true };
    const connection = await connectWithFixedEncoding({ ...options, connectTimeout: 60_000 });
    // The next query reports a lost connection.
    connection.on("error", () => {});
    return new Client(connection);
  }

  async query(sql: string): Promise<(string | null)[][]> {
    const options = { sql, rowsAsArray: true, typeCast: false, timeout: 120_000 };
    const [rows] = await this.#connection.query(options);
    return (Array.isArray(rows) ? rows as unknown as (Buffer | null)[][] : [])
      .map((row) => row.map((value) => value?.toString("latin1") ?? null));
  }

  /** Returns the number of the server's error, or 0. */
  attempt(sql: string): Promise<number> {
    return this.query(sql).then(() => 0, (error) => {
      if (error.sqlState === undefined) throw new Error(`no answer to ${sql}`, { cause: error });
      return error.errno;
    });
  }

  close(): void {
    this.#connection.destroy();
  }
}

export async function openNewDatabase(server: Mysqld, database: string): Promise<Client> {
  const client = await Client.open(server, "app");
  await client.query(`CREATE DATABASE ${database} COLLATE utf8mb4_0900_ai_ci`);
  await client.query(`USE ${database}`);
  return client;
}

/** Waits for the primary's transactions. Returns the applier's error if it stops before them. */
export async function catchUp(member: Client, primary: Client): Promise<string | undefined> {
  const gtids = String(await primary.query("SELECT @@global.gtid_executed"));
  let error: string | undefined;
  await waitFor("a member's applier", 120_000, async () => {
    const wait = `SELECT WAIT_FOR_EXECUTED_GTID_SET('${gtids}', 1)`;
    if (String(await member.query(wait)) === "0") return true;
    const [row] = await member.query(`SELECT LAST_ERROR_NUMBER, LAST_ERROR_MESSAGE
      FROM performance_schema.replication_applier_status_by_worker
      WHERE LAST_ERROR_NUMBER NOT IN (0, 3030)`);
    error = row?.join(" ");
    return error !== undefined || "it lags";
  }, 10);
  return error;
}

/** Does what an agent does after a member's first failure at a transaction. */
export async function rejoin(member: Mysqld, ...repairs: string[]): Promise<void> {
  await waitForState(member, "ERROR");
  await run(member, "STOP GROUP_REPLICATION", ...repairs);
  await join(member);
}

/** Drops a database on which the secondaries' appliers have failed, and brings them back. */
export async function dropAndRejoin({ members }: Group, database: string): Promise<void> {
  const [primary, ...others] = members;
  const [row] = await primary.query("SELECT @@gtid_executed gtids");
  for (const member of others) {
    await rejoin(
      member,
      "RESET REPLICA ALL FOR CHANNEL 'group_replication_applier'",
      "RESET BINARY LOGS AND GTIDS",
      `SET GLOBAL gtid_purged = '${row?.gtids}'`,
    );
  }
  await primary.query(`DROP DATABASE ${database}`);
}
