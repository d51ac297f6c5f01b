// What a standby reports, and how long it pauses, when a scan of the dictionary does not finish.

import t from "tap";
import { MissingDefinerObserver } from "../../../../src/agent/standby/missing-definers.ts";
import { SourceComparer } from "../../../../src/agent/standby/source-comparer.ts";
import { type Session, SqlError } from "../../../../src/mysql/session.ts";
import { CLOSED_RECORD } from "../../../../src/mysql/standby/site-record.ts";
import { FakeClock } from "../../base/fake-clock.ts";
import { pollTask } from "../poll-task.ts";

/** A server on which each query of the dictionary times out after 20 s. */
function slowServer() {
  const clock = new FakeClock();
  const scans: string[] = [];
  const query = async (sql: string) => {
    if (!/FROM information_schema/.test(sql)) {
      return [{ executed: "", late: 0 }];
    }
    scans.push(sql);
    await new Promise<void>((resolve) => clock.setTimer(20_000, resolve));
    throw new SqlError("no answer", { timedOut: true });
  };
  const openSession = async () =>
    ({ query, close() {}, [Symbol.dispose]() {} }) as unknown as Session;
  const repeat = async (seconds: number, poll: () => void) => {
    for (let second = 0; second < seconds; second++) {
      poll();
      await clock.advance(1_000);
    }
  };
  return { clock, openSession, repeat, scans };
}

t.test("a comparison that times out is shown at once, and is followed by a long pause", async (t) => {
  const { clock, openSession, repeat, scans } = slowServer();
  const comparer = new SourceComparer({ clock, root: { openSession } } as never, { openSession });
  const source = { isReachable: true, isReadOnly: true, quietSince: 0 };
  const facts = {
    source,
    spec: { peer: true },
    wanted: "Standby",
    record: { ...CLOSED_RECORD, mayFollow: true },
    id: "a",
  };
  const poll = () => comparer.poll(facts as never);
  await repeat(25, poll);
  t.match(poll()?.differences, [{ topic: "Not compared" }]);
  await repeat(190, poll);
  t.equal(scans.length, 2, "one on each server");
  await repeat(10, poll);
  t.equal(scans.length, 4);
});

t.test("definers that cannot be listed in time are reported as unknown", async (t) => {
  const { clock, openSession, repeat, scans } = slowServer();
  const task = new MissingDefinerObserver({ root: { openSession }, clock });
  const input = { actsForGroup: true, cluster: { spec: { replica: { enabled: true } } } };
  await repeat(215, () => pollTask(task, input, clock));
  t.match(task.findings, [{ reason: "CheckTimedOut", message: /unknown whether all exist/ }]);
  t.equal(scans.length, 1);
});
