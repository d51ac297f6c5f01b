// With several primaries, a checkpoint needs a barrier across the group.

import { readLogSample } from "../../../../../src/agent/tasks/archive/log-sample.ts";
import { SqlError } from "../../../../../src/mysql/session.ts";
import { FakeClock } from "../../../base/fake-clock.ts";

import t from "tap";

t.test("a sample has a GTID set only once the barrier has passed", async (t) => {
  const members = ["a", "b"].map((host) => ({ host, role: "PRIMARY", state: "ONLINE" }));
  const local = { server: "up", member: { members } } as never;
  const session = { query: async () => [{ timedOut: 0, executed: "" }] } as never;
  const clock = new FakeClock();
  for (
    const [failure, gtids] of [
      [undefined, ""],
      [{ timedOut: true }, undefined],
      [{ errno: 1049 }, ""],
    ] as const
  ) {
    const query = async () => failure ? Promise.reject(new SqlError("", failure)) : [];
    const sample = await readLogSample(session, local, {
      clock,
      openSession: async () => ({ query, [Symbol.dispose]() {} }) as never,
    });
    t.strictSame([sample.gtids, sample.completeUntil], [gtids, clock.now()]);
  }
});
