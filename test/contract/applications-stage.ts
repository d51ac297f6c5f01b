// A real mysqld, and the agent's pass over Databases and Users. Secrets and ConfigMaps are plain maps.

import t from "tap";
import { startMysqld } from "../../fixtures/mysqld/mod.ts";
import { applyApplications } from "../../src/agent/tasks/applications/apply-applications.ts";
import { InitSqlRunner } from "../../src/agent/tasks/applications/init-sql.ts";
import { EntryError } from "../../src/agent/tasks/applications/references.ts";
import type { WantedDatabase, WantedUser } from "../../src/api/agent/applications.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { Secret } from "../../src/base/secret.ts";
import { type Login, sqlErrno } from "../../src/mysql/session.ts";
import type { Endpoint } from "../../src/mysql/shell/request.ts";
import { CopyPod } from "./copy-stage.ts";
import { login, openTestSession } from "./mysql-session.ts";
import { installServer } from "./other-series.ts";

/** MYSQL_VERSION selects another release. */
async function startServer(port: number): Promise<Endpoint> {
  const version = process.env["MYSQL_VERSION"];
  if (!version) {
    const server = await startMysqld({ port, serverId: 1 });
    t.teardown(() => server.destroy());
    return server;
  }
  const pod = await CopyPod.start(t, { port, program: await installServer(version) });
  const session = await pod.serve("data.replaying", ["--log-bin=binlog", "--init-connect="]);
  await session.query("ALTER USER CURRENT_USER() IDENTIFIED BY ?", [login.password.reveal()]);
  session.close();
  return pod.access.server;
}

export async function openApplicationsStage(port: number) {
  const server = await startServer(port);
  const root = await openTestSession(server, clock);
  t.teardown(() => root.close());
  const asRoot = async (...statements: string[]) => {
    for (const statement of statements) await root.query(statement);
  };
  const valueOf = async (sql: string) => String(Object.values((await root.query(sql))[0] ?? {})[0]);

  const scripts = new Map<string, string>();
  /** In these tests, a Secret's resourceVersion is also its password. */
  const references = {
    readPassword: ({ secret }: WantedUser) =>
      Promise.resolve({
        password: new Secret(secret?.resourceVersion.trimEnd() ?? ""),
        newline: !!secret?.resourceVersion.endsWith("\n"),
      }),
    readScript: ({ configMap }: { configMap: string }) =>
      scripts.has(configMap)
        ? Promise.resolve(scripts.get(configMap) ?? "")
        : Promise.reject(new EntryError("ReferenceMissing", "no script")),
  };
  const openAs = (login: Login) => openTestSession(server, clock, login);
  const newRunner = (initSqlTimeLimitMs = 60_000) =>
    new InitSqlRunner({
      clock,
      log,
      references,
      openAs,
      initSqlTimeLimitMs,
      root: { openSession: () => openTestSession(server, clock) },
    });
  const options = { session: root, references, initSql: newRunner(), log, knownOrigins: new Map() };

  /** Runs a pass, checks that the next one writes nothing, and returns the problems. */
  async function sync(
    users: WantedUser[],
    databases: WantedDatabase[] = [],
    clusterUid = "c",
  ): Promise<string[]> {
    const wanted = { clusterUid, revision: 1, users, databases };
    const pass = () => applyApplications(wanted, options);
    const ended = options.initSql.endedScripts;
    let first = await pass();
    await options.initSql.running?.ended;
    if (options.initSql.endedScripts > ended) first = await pass();
    const gtids = await valueOf("SELECT @@gtid_executed");
    const second = await pass();
    if (gtids !== await valueOf("SELECT @@gtid_executed")) {
      throw new Error(`the second pass wrote: ${JSON.stringify([...second.changes])}`);
    }
    return [...first.problems.values()].map(({ message, reason }) => `${reason}: ${message}`);
  }

  /** "ok", or the number of the error. */
  async function attempt(user: string, password: string, sql = "DO 1") {
    try {
      const session = await openAs({ user, password: new Secret(password) });
      await session.query(sql).finally(() => session.close());
      return "ok";
    } catch (error) {
      return sqlErrno(error) ?? String(error);
    }
  }

  const owner = (database: string) => ({ grants: [{ database, access: "Owner" as const }] });
  const grantsOf = async (name: string) =>
    (await root.query("SHOW GRANTS FOR ?", [name])).map((row) => Object.values(row)[0]);

  return {
    newRunner,
    asRoot,
    attempt,
    grantsOf,
    openAs,
    options,
    owner,
    root,
    scripts,
    server,
    sync,
    valueOf,
  };
}
