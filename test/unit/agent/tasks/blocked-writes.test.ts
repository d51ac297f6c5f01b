import t from "tap";
import { BlockedWritesObserver } from "../../../../src/agent/tasks/blocked-writes.ts";
import { SqlError } from "../../../../src/mysql/session.ts";
import { FakeClock } from "../../base/fake-clock.ts";

const metrics = { setCommitWait(): void {} };

type Step = "writable" | "fenced" | "demoted";
const FENCED: Step[] = ["fenced", "fenced", "fenced"];

t.test("super_read_only is blamed on a client only after the primary was writable", async (t) => {
  const rows: [string, Step[], string | undefined, boolean][] = [
    ["set by a client", ["writable", ...FENCED], "root", true],
    ["for a moment", ["writable", "fenced", "fenced"], "root", false],
    ["turned off again", ["writable", ...FENCED, "writable"], "root", false],
    ["set by the agent or the group", ["writable", ...FENCED], undefined, false],
    ["a new primary applies its backlog", FENCED, "root", false],
    ["elected again", ["writable", "demoted", ...FENCED], "root", false],
  ];
  for (const [name, steps, user, isReported] of rows) {
    let isFenced = 0;
    const query = (sql: string) => {
      if (sql.includes("SET_USER")) return Promise.resolve(user ? [{ user }] : []);
      if (sql.includes("PROCESSLIST_STATE")) return Promise.resolve([]);
      return Promise.resolve([{ isFenced, isReadOnly: isFenced }]);
    };
    const local = { open: () => Promise.resolve({ query }), withSession: () => Promise.resolve() };
    const task = new BlockedWritesObserver({ clock: new FakeClock(), local, metrics } as never);
    for (const step of steps) {
      isFenced = Number(step === "fenced");
      if (step === "demoted") task.standDown();
      else await task.run();
    }
    t.strictSame(
      task.findings.map(({ reason }) => reason),
      isReported ? ["WritesBlocked"] : [],
      name,
    );
  }
});

t.test("writes do not work while logins or the measurement keep failing", async (t) => {
  const failure = (errno?: number): SqlError =>
    Object.assign(Object.create(SqlError.prototype), { errno });
  const rows: [string, "login" | "query", SqlError, string[]][] = [
    ["logins time out", "login", failure(), ["WritesBlocked"]],
    ["mysqld cannot create a thread", "login", failure(1135), ["WritesBlocked"]],
    ["the query times out", "query", failure(), ["WritesBlocked"]],
    ["only the agents' password is wrong", "login", failure(1045), []],
    ["ConnectionsExhausted has the remedy", "login", failure(1040), []],
  ];
  for (const [name, step, error, expected] of rows) {
    const clock = new FakeClock();
    let failing: string | undefined = step;
    const answer = (at: string) => () =>
      at === failing ? Promise.reject(error) : Promise.resolve([]);
    const local = { open: async () => ({ query: answer("query") }), withSession: answer("login") };
    const task = new BlockedWritesObserver({ clock, local, metrics } as never);
    const runFor = async (seconds: number): Promise<string[]> => {
      for (let second = 0; second < seconds; second += 3) {
        await task.run().catch((thrown: unknown) => {
          if (thrown !== error) throw thrown;
        });
        await clock.advance(3_000);
      }
      return task.findings.map(({ reason }) => reason);
    };
    t.strictSame(await runFor(12), [], `${name}: not yet`);
    t.strictSame(await runFor(3), expected, name);
    failing = undefined;
    t.strictSame(await runFor(3), [], `${name}: over`);
  }
});
