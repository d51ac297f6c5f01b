// When a member passes the GTID numbering check, and with whom it compares itself.

import t from "tap";
import type { LocalServerState } from "../../../../../src/agent/decide/facts.ts";
import { GtidMismatchDetector } from "../../../../../src/agent/tasks/drift/gtid-numbering.ts";
import { silentLogger as log } from "../../../../../src/base/log.ts";
import type { ViewMember } from "../../../../../src/mysql/queries.ts";
import { FakeClock } from "../../../base/fake-clock.ts";
import * as a from "../../builders.ts";
import { findingsOf, pollTask } from "../../poll-task.ts";

type Server = {
  /** How much too high it numbers the transactions of each primary, by that primary's ordinal. */
  shift?: Record<number, number>;
  /** Its GTID set equals the others', although this many transactions wait to be applied. */
  queued?: number;
  /** It applies no probe. */
  isStuck?: boolean;
  /** It fails every second probe with an error. */
  isFlaky?: boolean;
};

/** The check of main-1. Without `isBusy`, all GTID sets are equal and stay so. */
function start(members: readonly ViewMember[], servers: Server[], isBusy = true) {
  const clock = new FakeClock();
  const state = { probes: 0, marker: "", drift: {} };
  let probe = { origin: 0, sql: "" };
  let committed = 10;
  const answer = (ordinal: number, sql: string): object[] => {
    const { isFlaky, isStuck, queued = 0, shift = {} } = servers[ordinal] ?? {};
    if (sql.includes("@@server_uuid")) {
      return members.map((one) => ({
        ...one,
        memberId: one.uuid,
        uuid: a.uuidOf(ordinal),
        queued,
      }));
    }
    if (sql.startsWith("FLUSH")) {
      probe = { origin: ordinal, sql };
      if (++state.probes % 2 === 1 && isFlaky) throw new Error("refused");
    }
    if (sql.startsWith("SHOW BINARY LOGS")) return [{ Log_name: "binlog.000001", File_size: 4 }];
    if (sql.endsWith("STATUS")) return [{ File: "binlog.000001", Position: 4 }];
    if (sql.startsWith("SHOW BINLOG EVENTS") && !isStuck) {
      const gtid = `${a.GROUP}:${100 + (shift[probe.origin] ?? 0)}`;
      return [
        { Event_type: "Gtid", Info: `SET @@SESSION.GTID_NEXT= '${gtid}'` },
        { Event_type: "Query", Info: probe.sql },
      ];
    }
    if (!sql.includes("gtid_executed")) return [];
    return [{ executed: `${a.GROUP}:1-${isBusy ? ++committed : committed}` }];
  };
  const sessionOf = (n: number) => ({
    query: async (sql: string) => answer(n, sql),
    close() {},
    [Symbol.dispose]() {},
  });
  const task = new GtidMismatchDetector({
    clock,
    log,
    login: async () => ({}),
    open: async ({ server }: { server: { host: string } }) => sessionOf(Number(server.host[5])),
    misnumbering: { write: async (text: string) => state.marker = text },
    local: {
      withSession: (work: (session: object) => unknown) => work(sessionOf(1)),
      invalidateData() {},
      noteDrift: (drift: object) => state.drift = drift,
    },
  } as never);
  const after = async (
    seconds: number,
    local: LocalServerState = a.up(a.member(1, { members })),
  ) => {
    for (let second = 0; second < seconds; second++) {
      pollTask(task, { isSteady: true, local }, clock);
      await clock.advance(1_000);
    }
    return task.report.gtidNumbering;
  };
  return { after, state, task };
}

const ELECTED = [a.row(0, { role: "SECONDARY" }), a.row(1, { role: "PRIMARY" }), a.row(2)];
const MULTI = [0, 1, 2].map((n) => a.row(n, { role: "PRIMARY" }));

t.test("a member is unchecked from its join until a conclusive check", async (t) => {
  const own: Server = { isStuck: true };
  const { after, state } = start(a.THREE, [{}, own]);
  t.equal(await after(10), "unchecked");
  t.strictSame(state.drift, { isNumberingUnchecked: true });
  own.isStuck = false;
  t.equal(await after(5), "passed");
  t.strictSame(state.drift, { isNumberingUnchecked: false });
  own.isStuck = true;
  t.equal(await after(5, a.up(a.member(1, { viewId: "1:6" }))), "passed", "in a later view too");
  await after(1, a.up(a.outside(1)));
  t.equal(await after(5, a.up(a.member(1, { viewId: "1:8" }))), "unchecked", "after a rejoin");
});

t.test("equal GTID sets pass without a probe only if nothing waits to be applied", async (t) => {
  const idle = start(a.THREE, [], false);
  t.equal(await idle.after(2), "passed");
  t.equal(idle.state.probes, 0);
  const behind = start(a.THREE, [{}, { queued: 1, shift: { 0: 1 } }], false);
  t.equal(await behind.after(2), "unchecked");
  t.match(behind.state.marker, /:100 the GTID .*:101/);
});

t.test("an elected member is detected although its first peer has recovered from it", async (t) => {
  const shift = { 1: 1 };
  const { after, state } = start(ELECTED, [{ shift }, { shift }, {}]);
  t.equal(await after(2), "unchecked");
  t.match(state.marker, "applied a transaction twice");
  const marked = a.up(a.member(1, { members: ELECTED }), a.data({ isMisnumbered: true }));
  t.equal(await after(1, marked), "failed");
});

t.test("in multi-primary mode, a shift in any primary's block is detected", async (t) => {
  const { after, state } = start(MULTI, [{}, { shift: { 2: 1 } }, {}]);
  t.equal(await after(2), "unchecked");
  t.match(state.marker, "applied a transaction twice");
});

t.test("a primary passes without peers, and despite a faulty or lagging peer", async (t) => {
  t.equal(await start([a.row(1, { role: "PRIMARY" })], []).after(1), "passed");
  t.equal(await start(ELECTED, [{ isStuck: true }, {}, { shift: { 1: 1 } }]).after(4), "passed");
});

t.test("inconclusive probes between failed ones do not hide the failures", async (t) => {
  const { after, task } = start(a.THREE, [{ isFlaky: true }, { isStuck: true }]);
  t.equal(await after(120), "unchecked");
  t.match(findingsOf(task), [{ reason: "ActionFailing", message: /keeps failing: refused/ }]);
});
