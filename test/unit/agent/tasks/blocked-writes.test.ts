import t from "tap";
import { BlockedWritesObserver } from "../../../../src/agent/tasks/blocked-writes.ts";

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
      return Promise.resolve([{ isFenced, isReadOnly: isFenced }]);
    };
    const local = { open: () => Promise.resolve({ query }) };
    const task = new BlockedWritesObserver({ local } as never);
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
