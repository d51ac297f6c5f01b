// The Cluster's accounts on a real group of two: damage is reported and repaired without errant
// transactions, an administrator's changes to root are kept, and the agent can log in after every
// start.

import { execFileSync } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import {
  AGENT_PASSWORD,
  AGENT_USER,
  type Mysqld,
  query,
  ROOT_PASSWORD,
} from "../../fixtures/mysqld/mod.ts";
import { findServerRoot, programCommand } from "../../fixtures/mysqld/server-root.ts";
import { AccountRepairTask } from "../../src/agent/tasks/accounts/account-keeper.ts";
import type { Identity } from "../../src/agent/settings.ts";
import { ExporterAccountSync } from "../../src/agent/tasks/accounts/exporter-account.ts";
import { EXPORTER_USER } from "../../src/api/names.ts";
import { systemClock } from "../../src/base/clock.ts";
import { silentLogger } from "../../src/base/log.ts";
import { Secret } from "../../src/base/secret.ts";
import { renderAgentSql } from "../../src/mysql/accounts/accounts.ts";
import { readAccounts } from "../../src/mysql/accounts/read-accounts.ts";
import { readRecoveryChannelCredentials } from "../../src/mysql/replication/recovery-credentials.ts";
import { type Login, openSession, type Session, sqlErrno } from "../../src/mysql/session.ts";
import { waitFor } from "../e2e/wait.ts";
import * as a from "../unit/agent/builders.ts";
import { openStage } from "./mysqlsh-stage.ts";
import { findingsOf, pollTask } from "../unit/agent/poll-task.ts";

t.setTimeout(400_000);

const AGENT = { user: AGENT_USER, password: new Secret(AGENT_PASSWORD) };
const ROOT = { user: "root", password: new Secret(ROOT_PASSWORD) };
const EXPORTER = { user: EXPORTER_USER, password: new Secret("exporter-pw") };
const ADMIN = { user: "admin", password: "admin-pw" };
const LIMITS = { connectTimeoutMs: 10_000, queryTimeoutMs: 10_000, clock: systemClock };

async function as<T>(server: Mysqld, login: Login, use: (session: Session) => Promise<T>) {
  const session = await openSession({ server, login, ...LIMITS });
  return await use(session).finally(() => session.close());
}

/** True, or the number of the refusal. */
const letsIn = (server: Mysqld, login: Login) =>
  as(server, login, () => Promise.resolve(true)).catch(sqlErrno);

/** One member's keeper, on a clock that makes a round due at each look. */
class Member {
  /** Every message that it has had, by reason. */
  readonly reported = new Set<string>();
  readonly keeper: AccountRepairTask;
  paused = false;
  rounds = 0;
  repairs = 0;
  #now = 0;
  readonly #clock = { ...systemClock, monotonic: () => this.#now };

  constructor(servers: readonly Mysqld[], ordinal: number) {
    const endpointOf = (at: number) => ({ host: "127.0.0.1", port: servers[at]?.port ?? 0 });
    const identity: Identity = {
      ...a.identity(ordinal),
      local: endpointOf(ordinal),
      endpointOf,
    };
    this.keeper = new AccountRepairTask({
      identity,
      clock: this.#clock,
      log: silentLogger,
      open: (options) => {
        if (options.server === identity.local && options.login.user === AGENT_USER) this.rounds++;
        return openSession(options);
      },
      login: () => Promise.resolve(AGENT),
      rootAccount: { login: () => Promise.resolve(ROOT) },
      root: { isLockedOut: true },
      rootConnector: { forgetRefusal: () => this.repairs++ },
    });
  }

  look(): void {
    this.#now += 20_000;
    const cluster = { ...a.cluster(), paused: this.paused };
    const view = { local: a.up(a.member(0)), cluster, isSteady: true, actsForGroup: false };
    pollTask(this.keeper, view, this.#clock);
    for (const { message, reason } of findingsOf(this.keeper)) {
      this.reported.add(`${reason}: ${message}`);
    }
  }
}

function client(program: string, { host, port }: Mysqld, args: string[], input = ""): string {
  const [file = "", ...first] = programCommand(findServerRoot(), `usr/bin/${program}`);
  const login = ["--no-defaults", `-h${host}`, `-P${port}`, "-uroot"];
  const options = { input, env: { MYSQL_PWD: ROOT_PASSWORD }, timeout: 60_000 };
  return execFileSync(file, [...first, ...login, ...args], options).toString("latin1");
}

t.test("damaged accounts are reported and repaired", async (t) => {
  const stage = await openStage(t, 13_670, true);
  await stage.formCluster([4101, 4102]);
  const [primary, secondary] = [stage.server(4101), stage.server(4102)];
  const servers = [primary, secondary];
  const members = [new Member(servers, 0), new Member(servers, 1)] as const;
  const sql = (statement: string, { host, port } = primary) =>
    query({ host, port, ...ADMIN }, statement);
  (await primary.hold(
    `CREATE USER admin IDENTIFIED BY '${ADMIN.password}'`,
    "GRANT ALL ON *.* TO admin WITH GRANT OPTION",
    "CREATE DATABASE app",
    "CREATE VIEW app.defined_by_root AS SELECT 1",
  ))();
  const syncExporter = () =>
    as(
      primary,
      AGENT,
      (session) =>
        new ExporterAccountSync({
          local: { session, open: async () => session },
          readExporterPassword: async () => EXPORTER.password,
          login: async () => AGENT,
          clusterUid: "c",
          log: silentLogger,
        }).run(),
    );
  await syncExporter();

  const executed = async (server: Mysqld) =>
    (await sql("SELECT @@gtid_executed executed", server))[0]?.executed;
  const reasons = () =>
    members.flatMap(({ keeper }) => findingsOf(keeper).map((one) => one.reason));
  const reported = () => members.flatMap((one) => [...one.reported]).join("\n");
  const replicated = () =>
    waitFor("the same transactions on both", 30_000, async () => {
      return await executed(primary) === await executed(secondary) || "they differ";
    });
  /** Runs both keepers until they have these findings and have written nothing for three rounds. */
  const settle = async (expected: readonly string[] = []): Promise<void> => {
    await replicated();
    for (const member of members) member.reported.clear();
    let since = { state: "", rounds: [0, 0] };
    await waitFor(`the findings [${expected}]`, 90_000, async () => {
      for (const member of members) member.look();
      const state = `${await executed(primary)} ${reasons()}`;
      if (state !== since.state) since = { state, rounds: members.map(({ rounds }) => rounds) };
      const isQuiet = members.every(({ rounds }, at) => rounds > since.rounds[at]! + 3);
      return isQuiet && `${reasons()}` === `${expected}` || reported() || "no finding";
    }, 30);
    await replicated();
  };
  const switchover = (to: number) =>
    stage.shell(4101, "cluster", "set-primary-instance", `127.0.0.1:${to}`);

  await t.test("an agent account from MySQL 8.0 or an earlier release gets its missing privileges", async (t) => {
    await sql(`REVOKE TRANSACTION_GTID_TAG ON *.* FROM ${AGENT_USER}`);
    await t.rejects(switchover(4102), {
      message:
        /missing privileges required to manage an InnoDB Cluster: \\nGRANT TRANSACTION_GTID_TAG ON \*\.\* TO 'mysqlagent'@'%' WITH GRANT OPTION;/,
    });
    await sql("ALTER USER root ACCOUNT LOCK");
    await settle(["RootAccountUnusable"]);
    t.notMatch(reported(), /AccountsDamaged|ActionFailing/, "quietly, and without root");
    await sql("ALTER USER root ACCOUNT UNLOCK");
    await settle();
    for (const server of servers) {
      await as(server, AGENT, (session) => session.query("PURGE BINARY LOGS BEFORE '2001-01-01'"));
    }
    await switchover(4101);
  });

  await t.test("a privilege that only the primary has is also granted on the secondary", async (t) => {
    await sql(`REVOKE SYSTEM_USER ON *.* FROM ${AGENT_USER}`);
    const grant = `GRANT SYSTEM_USER ON *.* TO ${AGENT_USER} WITH GRANT OPTION`;
    (await primary.hold("SET sql_log_bin = 0", grant))();
    await settle();
    t.match(JSON.stringify(await sql(`SHOW GRANTS FOR ${AGENT_USER}`, secondary)), "SYSTEM_USER");
    t.equal(reported(), "");
  });

  /** After a reload of the grant tables, as at a restart. */
  const everyLoginWorks = async (): Promise<boolean> => {
    await syncExporter();
    await sql("FLUSH PRIVILEGES");
    await replicated();
    const recovery = await Promise.all(
      servers.map((one) => as(one, AGENT, readRecoveryChannelCredentials)),
    );
    const logins = [AGENT, ROOT, EXPORTER, ...recovery as Login[]];
    const results = servers.flatMap((server) => logins.map((login) => letsIn(server, login)));
    return (await Promise.all(results)).every((result) => result === true);
  };

  const damages: Record<string, RegExp> = {
    [`DROP USER ${AGENT_USER}, ${EXPORTER_USER}@127.0.0.1`]: /'mysqlagent'@'%' is missing/,
    [`ALTER USER ${AGENT_USER} ACCOUNT LOCK`]: /'mysqlagent'@'%' is locked/,
    [`REVOKE ALL, GRANT OPTION FROM ${AGENT_USER}`]: /'mysqlagent'@'%' lacks privileges/,
    "DROP USER mysql_innodb_cluster_3001, mysql_innodb_cluster_3002": /_3002'@'%' is missing/,
  };
  for (const [statement, message] of Object.entries(damages)) {
    await t.test(`accounts are repaired after ${statement}`, async (t) => {
      await sql(statement);
      await settle();
      t.match(reported(), /^AccountsDamaged: /);
      t.match(reported(), message);
      t.ok(await everyLoginWorks());
    });
  }

  // The grant tables of a dump of all databases, as a plain server and as another Cluster has them.
  const load = (where: string, change = (dump: string) => dump) => {
    const tables = ["mysql", "db", "global_grants", "user"];
    const options = ["--set-gtid-purged=OFF", "--hex-blob", `--where=${where}`];
    client(
      "mysql",
      primary,
      ["mysql"],
      change(client("mysqldump", primary, [...options, ...tables])),
    );
  };

  await t.test("accounts that a loaded dump removed are repaired, but not while paused", async (t) => {
    load("User = 'admin' OR User LIKE 'mysql.%'");
    for (const member of members) member.paused = true;
    const before = await executed(primary);
    await settle(["AccountsDamaged", "AccountsDamaged"]);
    t.equal(await syncExporter(), "skipped");
    t.match(reported(), /'mysqlagent'@'%' is missing.*'root'@'%' is missing.*spec\.paused/);
    t.equal(await executed(primary), before);
    for (const member of members) member.paused = false;
    await settle();
    t.ok(await everyLoginWorks());
    t.same(await secondary.query("SELECT * FROM app.defined_by_root"), [{ 1: 1 }]);
    await switchover(4101);
  });

  await t.test("passwords that a loaded dump changed are repaired", async (t) => {
    // The last character of the hash, in the rows of mysql.user. The salt before it is random.
    const hash = /(\('%','(?:mysqlagent|root)','[YN]',.*?\$A\$00.\$.{20,40}?[\w./]{42})[\w./]'/gs;
    load("TRUE", (dump) => dump.replace(hash, "$1-'"));
    await settle();
    t.match(
      reported(),
      /'mysqlagent'@'%' has an unexpected password, 'root'@'%' has an unexpected password/,
    );
    t.ok(await everyLoginWorks());
  });

  const roots = [
    ["DROP USER root", "RootAccountUnusable"],
    ["ALTER USER root ACCOUNT LOCK", "RootAccountUnusable"],
    ["REVOKE ALL ON *.* FROM root", "RootAccountUnusable"],
    ["ALTER USER root IDENTIFIED BY 'mine'", "RootPasswordDiffers"],
  ] as const;
  for (const [statement, reason] of roots) {
    await t.test(`${statement} is reported but not undone, and the suggested SQL repairs it`, async (t) => {
      await sql(statement);
      const before = await executed(primary);
      await settle([reason]);
      const { repairs } = members[0];
      t.equal(await executed(primary), before);
      const advice = members[0].keeper.findings[0]!.message.split("as an administrator: ")[1]!;
      for (const one of advice.split("; ")) {
        await sql(one.replace("the password in the Secret", ROOT_PASSWORD));
      }
      await settle();
      t.equal(await letsIn(primary, ROOT), true);
      t.equal(members[0].repairs, repairs + 1, "root's password may be tried again at once");
    });
  }

  await t.test("a later start of mysqld restores the agent's account", async (t) => {
    const file = join(t.testdir({}), "start.sql");
    const agent = { agentUser: AGENT_USER, agentPassword: AGENT_PASSWORD };
    await writeFile(file, renderAgentSql(agent, "later"));
    const options = { "init-file": file, "authentication-policy": "sha256_password" };
    const rotated = { ...AGENT, password: new Secret("rotated") };
    await sql(`DROP USER ${AGENT_USER}`);
    await replicated();
    const before = await executed(secondary);
    await stage.manualStart(4102);
    await secondary.restart({ options });
    t.equal(await letsIn(secondary, AGENT), true);
    t.match(await as(secondary, AGENT, (session) => readAccounts(session, [AGENT_USER])), [
      { plugin: "caching_sha2_password" },
    ]);
    t.equal(await executed(secondary), before, "without an errant transaction");

    (await secondary.hold(
      "SET sql_log_bin = 0, GLOBAL super_read_only = OFF",
      `ALTER USER ${AGENT_USER} IDENTIFIED BY 'rotated' RETAIN CURRENT PASSWORD ACCOUNT LOCK`,
    ))();
    await secondary.restart();
    t.equal(await letsIn(secondary, rotated), true, "and does not undo a rotation");
    t.same(await secondary.query("SELECT @@super_read_only fenced"), [{ fenced: 1 }]);
  });
});
