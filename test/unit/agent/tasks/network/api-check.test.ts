import t from "tap";
import { extractClusterFacts } from "../../../../../src/agent/observe/cluster.ts";
import { ApiAccessChecker } from "../../../../../src/agent/tasks/network/api-check.ts";
import { aPod, aReport } from "../../../controllers/cluster/builders.ts";
import * as a from "../../builders.ts";

function setUp(get: () => Promise<unknown>, report = aReport()) {
  const done: string[] = [];
  const open = () => {
    const session = {
      broken: false,
      query: (sql: string) => Promise.resolve(void done.push(sql)),
      close: () => {
        if (!session.broken) done.push("close");
        session.broken = true;
      },
    };
    return Promise.resolve(session as never);
  };
  const task = new ApiAccessChecker({
    identity: a.identity(0),
    client: { of: () => ({ get }) } as never,
    local: { open },
    publisher: { published: report, republish: () => void done.push("republish") },
  });
  return { done, task };
}

t.test("a change of readiness is answered, unless the report announced it", async (t) => {
  const rows = [
    [true, "11:00:00", []],
    [true, "12:00:10", []],
    [true, "12:00:11", ["republish"]],
    [false, "12:00:00", []],
    [false, "12:00:01", ["republish"]],
  ] as const;
  for (const [ready, time, expected] of rows) {
    const pod = aPod(0, { ready, readySince: `2026-01-01T${time}Z` });
    const { done, task } = setUp(() => Promise.resolve(pod));
    await task.run();
    t.strictSame(done, expected, `ready: ${ready} since ${time}`);
  }
});

t.test("a change of the Cluster reruns the check only if this member is Unknown", (t) => {
  const { task } = setUp(() => Promise.resolve(aPod(0)));
  const keyOf = (resourceVersion: string, state: string) => {
    const instances = [{ name: "main-0", state }, { name: "main-1", state: "Unknown" }];
    const cluster = {
      metadata: { name: "main", resourceVersion },
      spec: {},
      status: { instances },
    };
    return task.rerunKey({ cluster: extractClusterFacts(cluster as never, 0) } as never);
  };
  t.equal(keyOf("2", "Offline"), keyOf("1", "Online"));
  t.not(keyOf("3", "Unknown"), keyOf("2", "Offline"));
  t.not(keyOf("4", "Unknown"), keyOf("3", "Unknown"));
  t.end();
});

t.test("the lock is held while the API server is unreachable", async (t) => {
  let isAway = true;
  const { done, task } = setUp(() =>
    isAway ? Promise.reject(new Error("timeout")) : Promise.resolve(aPod(0))
  );
  await t.rejects(task.run());
  await t.rejects(task.run());
  isAway = false;
  await task.run();
  t.strictSame(done, ["DO GET_LOCK(?, 0)", "close"]);
});
