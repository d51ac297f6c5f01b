// Root's password follows its Secret. The server accepts the new password, and the previous one for
// another ten minutes.

import t from "tap";
import { AGENT_PASSWORD } from "../../fixtures/mysqld/accounts.ts";
import { startMysqld } from "../../fixtures/mysqld/server.ts";
import { PasswordRotatingConnector } from "../../src/agent/tasks/accounts/secret-login.ts";
import { AGENT_USER } from "../../src/api/names.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger, silentLogger as log } from "../../src/base/log.ts";
import { Secret } from "../../src/base/secret.ts";
import { type Login, openSession } from "../../src/mysql/session.ts";
import { openTestSession } from "./mysql-session.ts";
import { openStage } from "./mysqlsh-stage.ts";

t.setTimeout(800_000);

t.test("root's password follows its Secret, and the previous one works for ten minutes", async (t) => {
  const stage = await openStage(t, 13_510);
  await stage.start(4101);
  const { host, port } = stage.server(4101);
  const open = (password: string) =>
    openSession({
      server: { host, port },
      login: { user: "root", password: new Secret(password) },
      ...{ connectTimeoutMs: 5_000, queryTimeoutMs: 5_000, clock },
    });
  const works = async (password: string) => {
    try {
      (await open(password)).close();
      return true;
    } catch {
      return false;
    }
  };

  let secret = "rootpw";
  let tries = 0;
  const agent = (known: readonly string[] = []) => {
    return new PasswordRotatingConnector({
      open: (login) => {
        tries++;
        return open(login.password.reveal());
      },
      login: () => Promise.resolve({ user: "root", password: new Secret(secret) }),
      history: {
        read: () => Promise.resolve(known),
        write: (passwords) => Promise.resolve(void (known = passwords)),
      },
      ...{ clock, log },
    });
  };
  const other = agent();
  await other.recordPassword();
  const primary = agent();
  (await primary.open()).session.close();
  t.equal(tries, 1);

  secret = 'it\'s "new" \\ 1';
  (await primary.open()).session.close();
  t.ok(await works(secret), "the new one works");
  t.ok(await works("rootpw"), "so does the previous one");

  secret = "the third";
  (await other.open()).session.close();
  t.ok(await works(secret), "another member's agent knows what was before its Pod's last change");

  const asRoot = async (statement: string) => {
    const session = await open(secret);
    return await session.query(statement).finally(() => session.close());
  };
  const tenMinutesLater = async () => {
    const since = "UPDATE mysql.user SET password_last_changed = NOW() - INTERVAL 11 MINUTE";
    await asRoot(`${since} WHERE User = 'root'`);
    (await primary.open()).session.close();
  };
  await tenMinutesLater();
  t.ok(await works(secret));
  t.notOk(await works('it\'s "new" \\ 1'), "the previous password has expired");

  for (secret of ["a mistake", "the third"]) (await primary.open()).session.close();
  t.ok(await works("a mistake"), "after a revert both work");
  await tenMinutesLater();
  t.ok(await works("the third"), "the one that the Secret has again stays");
  t.notOk(await works("a mistake"), "and the other one expires");

  await asRoot("SET GLOBAL super_read_only = ON");
  secret = "during a hand-over";
  await t.rejects(primary.open(), { message: /read-only/ });
  const session = await open("the third");
  await session.query("SET GLOBAL read_only = OFF").finally(() => session.close());
  (await primary.open()).session.close();
  t.ok(await works(secret), "a change that failed on a read-only server is retried at once");

  const executed = () => asRoot("SELECT @@gtid_executed");
  const [before, untold] = [await executed(), agent([secret, secret])];
  (await untold.open()).session.close();
  const after = await executed();
  t.notSame(after, before, "a password that no binary log may have is written to it");
  t.ok(await works("the third"), "the previous password stays");
  (await untold.open()).session.close();
  t.same(await executed(), after, "once");

  secret = "nobody's";
  const stranger = agent();
  await t.rejects(stranger.open(), { message: /Access denied/ });
  tries = 0;
  await t.rejects(stranger.open(), { message: /Access denied/ });
  t.equal(tries, 0, "a wrong password is not tried again and again");
  secret = "the third";
  (await stranger.open()).session.close();
});

t.test("the agents' account sets root's password only if its history was lost", async (t) => {
  const server = await startMysqld({ port: 14_397, serverId: 1 });
  t.teardown(() => server.destroy());
  await server.query(`GRANT SYSTEM_USER ON *.* TO ${AGENT_USER}`);
  const open = (login: Login) => openTestSession(server, clock, login);
  const logIn = (known: string[]) =>
    new PasswordRotatingConnector({
      clock,
      log: silentLogger,
      open,
      openRescue: () => open({ user: AGENT_USER, password: new Secret(AGENT_PASSWORD) }),
      login: async () => ({ user: "root", password: new Secret("new") }),
      history: { read: async () => known, write: async () => {} },
    }).open().then(({ session }) => session.close());
  await t.rejects(logIn(["new"]), /Access denied/, "an administrator's password stays");
  await t.resolves(logIn(["new", "new"]));
  await t.resolves(logIn(["new"]));
});
