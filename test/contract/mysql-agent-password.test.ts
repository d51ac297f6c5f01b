// Rotates the agents' password through its Secret, which reaches the Pods at different times.
// Neither an agent nor MySQL Shell is locked out, and finally only the new password works.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { AGENT_PASSWORD, AGENT_USER } from "../../fixtures/mysqld/mod.ts";
import { AgentPasswordRotation } from "../../src/agent/tasks/accounts/agent-password.ts";
import { PasswordRotatingConnector } from "../../src/agent/tasks/accounts/secret-login.ts";
import { systemClock } from "../../src/base/clock.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { Secret } from "../../src/base/secret.ts";
import { renderAgentSql } from "../../src/mysql/accounts/accounts.ts";
import { type Login, openSession } from "../../src/mysql/session.ts";
import { waitFor } from "../e2e/wait.ts";
import { agentFile } from "./mysqlsh-account.ts";
import { openStage, type Stage } from "./mysqlsh-stage.ts";
import { pollTask } from "../unit/agent/poll-task.ts";

t.setTimeout(800_000);

const NEW = 'the "new" one\'s \\ 1';

/** One Pod: its mounted Secret, what it remembers, and which password its MySQL Shell has. */
class Pod {
  secret = AGENT_PASSWORD;
  adopted = AGENT_PASSWORD;
  isPrimary = false;
  isWhole = true;
  readonly #stage: Stage;
  readonly #port: number;
  #known: readonly string[] = [];
  #now = 0;
  readonly #clock = { ...systemClock, monotonic: () => this.#now };
  readonly #keeper: AgentPasswordRotation;

  constructor(stage: Stage, port: number) {
    this.#stage = stage;
    this.#port = port;
    const clock = this.#clock;
    const openAs = (login: Login) => this.open(login);
    const account = new PasswordRotatingConnector({
      ...{ clock, log, open: openAs },
      login: () => Promise.resolve(this.#login()),
      history: {
        read: () => Promise.resolve(this.#known),
        write: (passwords) => Promise.resolve(void (this.#known = passwords)),
      },
    });
    const adopt = (password: Secret) => Promise.resolve(void (this.adopted = password.reveal()));
    this.#keeper = new AgentPasswordRotation({
      agentConnector: account,
      openAs,
      adoptPassword: adopt,
    });
  }

  #login(): Login {
    return { user: AGENT_USER, password: new Secret(this.secret) };
  }

  open(login: Login) {
    const { host, port } = this.#stage.server(this.#port);
    const limits = { connectTimeoutMs: 5_000, queryTimeoutMs: 5_000 };
    return openSession({ server: { host, port }, login, ...limits, clock: systemClock });
  }

  /** As all of its sessions are opened, here at any member. */
  async logIn(to: Pod): Promise<void> {
    const others = this.#known.map((one) => new Secret(one));
    (await to.open({ ...this.#login(), others })).close();
  }

  /** Looks until it is as it should be. */
  async until(what: string, isSo: () => boolean | Promise<boolean>): Promise<void> {
    await waitFor(what, 30_000, async () => {
      this.#now += 60_000;
      // The metadata lists one member, which is missing from the view unless the group is whole.
      const members = this.isWhole ? [{ state: "ONLINE" }] : [];
      const local = { server: "up", member: { members }, data: { metadata: { instances: [{}] } } };
      pollTask(this.#keeper, { actsForGroup: this.isPrimary, local }, this.#clock);
      return await isSo() || "not yet";
    });
  }

  async takes(password: string): Promise<boolean> {
    const login = { user: AGENT_USER, password: new Secret(password) };
    return await this.open(login).then((session) => (session.close(), true), () => false);
  }
}

t.test("rotating the agents' password locks no agent out", async (t) => {
  const stage = await openStage(t, 13_610, true);
  await stage.formCluster([4101, 4102]);
  const [primary, other] = [new Pod(stage, 4101), new Pod(stage, 4102)];
  primary.isPrimary = true;
  const knows = (pod: Pod) => pod.until("a first look", () => pod.adopted === pod.secret);
  await Promise.all([knows(primary), knows(other)]);

  other.secret = NEW;
  for (let look = 0; look < 5; look++) await other.until("a look", () => true);
  t.equal(other.adopted, AGENT_PASSWORD, "its Shell keeps the password that the servers accept");
  await Promise.all([other.logIn(other), other.logIn(primary), primary.logIn(other)]);

  primary.secret = NEW;
  await primary.until("the primary's agent changes it", () => primary.adopted === NEW);
  await other.until("the other one follows", () => other.adopted === NEW);
  for (const pod of [primary, other]) {
    t.ok(await pod.takes(NEW));
    t.ok(await pod.takes(AGENT_PASSWORD), "the previous password works too");
  }
  await stage.file("pw.cnf", agentFile(NEW));
  await stage.shell(4102, "cluster", "status");

  const since = "UPDATE mysql.user SET password_last_changed = NOW() - INTERVAL 11 MINUTE";
  const age = ["SET SESSION sql_log_bin = 0", `${since} WHERE User = '${AGENT_USER}'`];
  (await stage.server(4101).hold(...age, "FLUSH PRIVILEGES"))();
  primary.isWhole = false;
  for (let look = 0; look < 5; look++) {
    await primary.until("a look", () => true);
  }
  t.ok(
    await primary.takes(AGENT_PASSWORD),
    "the previous password is kept while a member is missing",
  );
  primary.isWhole = true;
  await primary.until(
    "the previous password to be discarded",
    async () => !await primary.takes(AGENT_PASSWORD),
  );
  await other.until("the same on the secondary", async () => !await other.takes(AGENT_PASSWORD));
  t.ok(await other.takes(NEW));

  // A Pod that is made after another change, on the volume of a member that has not heard of it.
  const [before] = await stage.server(4102).query("SELECT @@GLOBAL.gtid_executed executed");
  const file = join(t.testdir({}), "first-start.sql");
  const accounts = {
    agentUser: AGENT_USER,
    agentPassword: "the third",
  };
  await writeFile(file, renderAgentSql(accounts));
  await stage.server(4102).restart({ options: { "init-file": file } });
  t.ok(await other.takes("the third"));
  const [after] = await stage.server(4102).query(
    "SELECT @@GLOBAL.gtid_executed executed, @@GLOBAL.super_read_only locked",
  );
  t.same(after, { ...before, locked: 1 }, "the restart causes no errant transaction");
});
