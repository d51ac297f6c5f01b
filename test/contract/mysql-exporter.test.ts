// The metrics exporter's account on a real server. The agent's privileges suffice to create it,
// even under a strict password policy, and it cannot read application tables.

import { isDeepStrictEqual } from "node:util";
import t from "tap";
import { AGENT_PASSWORD, AGENT_USER, startMysqld } from "../../fixtures/mysqld/mod.ts";
import { eventually } from "../../fixtures/mysqld/server.ts";
import { ExporterAccountSync } from "../../src/agent/tasks/accounts/exporter-account.ts";
import { EXPORTER_USER } from "../../src/api/names.ts";
import { systemClock } from "../../src/base/clock.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { Secret } from "../../src/base/secret.ts";
import { type Login, openSession, type Session, sqlErrno } from "../../src/mysql/session.ts";

t.setTimeout(120_000);

const TABLE_DENIED = 1142;
const ACCESS_DENIED = 1045;

t.test("the exporter's account follows its Secret and cannot read application tables", async (t) => {
  const server = await startMysqld({ port: 14_601, serverId: 1 });
  t.teardown(() => server.destroy());
  await server.query("INSTALL COMPONENT 'file://component_validate_password'");
  await server.query("SET GLOBAL validate_password.policy = STRONG");
  await server.query("CREATE TABLE mysql.of_somebody (id INT PRIMARY KEY)");

  const agent = { user: AGENT_USER, password: new Secret(AGENT_PASSWORD) };
  const limits = { connectTimeoutMs: 5_000, queryTimeoutMs: 5_000, clock: systemClock };
  const open = async (login: () => Promise<Login> = () => Promise.resolve(agent)) =>
    await openSession({ server, login: await login(), ...limits });
  const withSession = async <T>(use: (session: Session) => Promise<T>): Promise<T> => {
    const session = await open();
    return await use(session).finally(() => session.close());
  };
  const sync = (password: Secret | undefined, openWriter = open) =>
    withSession((session) =>
      new ExporterAccountSync({
        local: { open: openWriter, session },
        readExporterPassword: async () => password,
        login: async () => agent,
        clusterUid: "c",
        log,
      }).run()
    );
  /** The primary's agent with this in the exporter's Secret, until the server lets in whom it should. */
  const keep = async (password: Secret | undefined, wanted: readonly unknown[]) => {
    await sync(password);
    const areLetIn = async () => [await isLetIn(first), await isLetIn(second)];
    await eventually(
      10_000,
      async () => isDeepStrictEqual(await areLetIn(), wanted),
      async () => `${await areLetIn()}, and not ${wanted}`,
    );
  };
  const isLetIn = async (secret: Secret) => {
    const login = { user: EXPORTER_USER, password: secret };
    return await open(() => Promise.resolve(login)).then(async (session) => {
      const rows = await session.query("SHOW GLOBAL STATUS LIKE 'Uptime'");
      await session.query("SELECT * FROM performance_schema.replication_group_members");
      const look = session.query("SELECT * FROM mysql.of_somebody");
      t.equal(await look.catch(sqlErrno), TABLE_DENIED, "it cannot read other tables");
      session.close();
      return rows.length;
    }).catch(sqlErrno); // it may lose its rights while it looks
  };

  const [first, second] = [new Secret("firstPassword-1"), new Secret("secondPassword-2")];
  await keep(first, [1, ACCESS_DENIED]);
  await keep(first, [1, ACCESS_DENIED]);
  await keep(second, [ACCESS_DENIED, 1]);
  await keep(undefined, [ACCESS_DENIED, ACCESS_DENIED]);

  for (const statements of [1, 2, 3]) {
    await withSession(async (session) => {
      let left = statements;
      const ends = {
        query: async (...args: Parameters<Session["query"]>) => {
          if (left-- === 0) throw new Error("the agent ends here");
          return await session.query(...args);
        },
      };
      await t.rejects(
        sync(first, async () => ({ ...ends, [Symbol.dispose]() {} }) as Session),
        /ends here/,
      );
    });
    await keep(first, [1, ACCESS_DENIED]);
    await keep(undefined, [ACCESS_DENIED, ACCESS_DENIED]);
  }
});
