// Root's password rotation, and how the task for scheduled events logs in after it.

import t from "tap";
import { RootPasswordRotation } from "../../../../../src/agent/tasks/accounts/password-rotation.ts";
import { PasswordRotatingConnector } from "../../../../../src/agent/tasks/accounts/secret-login.ts";
import { ScheduledEventEnabler } from "../../../../../src/agent/tasks/scheduled-events.ts";
import { silentLogger as log } from "../../../../../src/base/log.ts";
import { Secret } from "../../../../../src/base/secret.ts";
import {
  ACCESS_DENIED,
  type Login,
  type Session,
  SqlError,
} from "../../../../../src/mysql/session.ts";
import { FakeClock, settle } from "../../../base/fake-clock.ts";
import { pollTask } from "../../poll-task.ts";

function start(retryMs?: number) {
  const clock = new FakeClock();
  const world = { secret: "first", server: "first", logins: 0 };
  let history: readonly string[] = [];
  const query = (sql: string) => {
    if (sql.includes("IDENTIFIED")) world.server = world.secret;
    return Promise.resolve(sql.startsWith("SELECT") && !sql.includes("isOver") ? [{}] : []);
  };
  const openAs = ({ password }: Login): Promise<Session> => {
    world.logins++;
    return password.reveal() === world.server
      ? Promise.resolve({ query, close() {}, [Symbol.dispose]() {} } as unknown as Session)
      : Promise.reject(new SqlError("Access denied", { errno: ACCESS_DENIED }));
  };
  const root = new PasswordRotatingConnector({
    clock,
    log,
    open: openAs,
    ...retryMs !== undefined && { retryMs },
    login: () => Promise.resolve({ user: "root", password: new Secret(world.secret) }),
    history: {
      read: () => Promise.resolve(history),
      write: (passwords) => Promise.resolve(void (history = passwords)),
    },
  });
  const rotation = new RootPasswordRotation({ rootConnector: root, openAs });
  const poll = (actsForGroup: boolean) => pollTask(rotation, { actsForGroup }, clock);
  return { clock, poll, root, rotation, world };
}

t.test("a new primary rotates at once, with the password that it saw as a secondary", async (t) => {
  const { poll, rotation, world } = start();
  poll(false);
  await settle();
  t.equal(world.logins, 0, "a secondary does not log in");
  world.secret = "second";
  poll(true);
  await t.resolves(rotation.openSession(), "another task's login waits for the rotation");
  t.equal(world.server, "second");
  t.notOk(rotation.isLockedOut);
});

t.test("the events task waits for a rotation that a secondary's round has delayed", async (t) => {
  const { clock, poll, rotation, world } = start();
  const events = new ScheduledEventEnabler({
    log,
    root: rotation,
    readEventLog: () => Promise.reject(new Error("unused")),
  });
  poll(false);
  poll(true);
  pollTask(events, { actsForGroup: true, local: { member: {} } }, clock);
  await settle();
  t.equal(world.logins, 2, "the rotation's and the events task's");
});

t.test("while root is locked out, no task keeps trying its password", async (t) => {
  const { clock, poll, rotation, world } = start();
  world.server = "changed by an administrator";
  for (let round = 0; round < 5; round++) {
    poll(true);
    await t.rejects(rotation.openSession(), { message: "Access denied" });
    await settle();
    await clock.advance(15_000);
  }
  t.equal(world.logins, 1);
  t.ok(rotation.isLockedOut);
  poll(false);
  t.notOk(rotation.isLockedOut, "only the primary knows");
});

t.test("a repaired account is tried again at once", async (t) => {
  const { root, world } = start();
  world.server = "overwritten";
  await t.rejects(root.open());
  world.server = world.secret;
  await t.rejects(root.open(), "the refusal is remembered");
  root.forgetRefusal();
  await t.resolves(root.open());
});

t.test("without a retry delay, as for the agents' account, no refusal is remembered", async (t) => {
  const { root, world } = start(0);
  world.server = "dropped";
  await t.rejects(root.open());
  world.server = world.secret;
  await t.resolves(root.open());
});
