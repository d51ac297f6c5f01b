import t from "tap";
import type { RunningServer } from "../../../../src/agent/decide/facts.ts";
import { SlowDiskObserver } from "../../../../src/agent/tasks/slow-disk.ts";
import { renderInstanceReport } from "../../../../src/api/agent/instance-report.ts";
import { AGENT_REPORT_ANNOTATION } from "../../../../src/api/labels.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import { FakeClock } from "../../base/fake-clock.ts";
import { aReport } from "../../controllers/cluster/builders.ts";
import * as a from "../builders.ts";

/** `syncMs` has each member's time for a sync. `findings` has the secondaries' warnings. */
function observed(syncMs: number[], findings: Record<string, string> = {}) {
  const clock = new FakeClock();
  const totals = syncMs.map(() => ({
    syncs: 0,
    syncMs: 0,
    pending: 1,
    bytes: 0,
    committedBytes: 0,
  }));
  const sessionOf = (n: number) => ({
    query: async () => [{ ...totals[n] }],
    close() {},
    [Symbol.dispose]() {},
  });
  const get = async ({ name }: { name: string }) => {
    const reason = findings[name];
    const report = aReport({ findings: reason ? [{ reason, message: "" }] : [] });
    const annotations = { [AGENT_REPORT_ANNOTATION]: renderInstanceReport(report) };
    return { metadata: { name, annotations }, spec: { containers: [] } };
  };
  const local = {
    anySession: sessionOf(0),
    fasterMember: undefined as RunningServer["fasterMember"],
  };
  const task = new SlowDiskObserver({
    clock,
    local,
    log: silentLogger,
    identity: a.identity(0),
    client: { of: () => ({ get }) },
    login: async () => ({}),
    open: async ({ server }: { server: { host: string } }) =>
      sessionOf(server.host === a.hostOf(1) ? 1 : 2),
  } as never);
  const run = async (seconds: number) => {
    for (let second = 0; second < seconds; second += 5) {
      totals.forEach((total, n) => {
        if (syncMs[n] === Infinity) return;
        total.syncs += 2;
        total.syncMs += 2 * (syncMs[n] ?? 0);
      });
      await clock.advance(5_000);
      await task.run({ local: a.up(a.member(0)) } as never);
    }
    return [local.fasterMember?.address, ...task.findings.map(({ reason }) => reason)];
  };
  return { clock, local, run, task };
}

t.test("the successor is fit, far faster, and has not been slow lately", async (t) => {
  const rows: [string, number[], Record<string, string>, number | undefined][] = [
    ["both are fast", [900, 2, 2], {}, 1],
    ["one is slow too", [900, 900, 2], {}, 2],
    ["all hang", [Infinity, Infinity, Infinity], {}, undefined],
    ["all are slow", [900, 900, 900], {}, undefined],
    ["one is unfit", [900, 2, 2], { "main-1": "ErrantTransactions" }, 2],
    ["one lags, and one has handed over", [900, 2, 2], {
      "main-1": "MemberLagging",
      "main-2": "DiskSlow",
    }, undefined],
  ];
  for (const [name, syncMs, findings, successor] of rows) {
    const { run } = observed(syncMs, findings);
    t.strictSame(await run(30), [undefined], `${name}: not yet`);
    t.strictSame(await run(5), [successor && a.addressOfOrdinal(successor), "DiskSlow"], name);
  }
});

t.test("a fast sample restarts the count, and the warning lasts an hour", async (t) => {
  const syncMs = [900, 2, 2];
  const { clock, run, task } = observed(syncMs);
  await run(35);
  syncMs[0] = 2;
  t.strictSame(await run(5), [undefined, "DiskSlow"]);
  syncMs[0] = 900;
  t.strictSame(await run(25), [undefined, "DiskSlow"]);
  t.strictSame(await run(5), [a.addressOfOrdinal(1), "DiskSlow"]);
  task.standDown();
  await clock.advance(3_599_000);
  t.equal(task.findings.length, 1);
  await clock.advance(1_000);
  t.strictSame(task.findings, []);
});

t.test("a primary is stalled if its syncs take seconds", async (t) => {
  for (const syncMs of [900, 2_500, Infinity]) {
    const { local, run } = observed([syncMs, 2, 2]);
    await run(35);
    t.equal(local.fasterMember?.isStalled, syncMs > 900);
  }
});
