// Which scheduled events are enabled in a copy, given their state on the primary before and after.

import t from "tap";
import {
  type ScheduledEventVersion,
  selectScheduledEventsToEnable,
} from "../../../../src/backup/create/copied-events.ts";

const state = (status: string) => (alteredAt: number): ScheduledEventVersion[] => [
  { id: "shop.e", status, alteredAt },
];
const on = state("ENABLED");
const off = state("DISABLED");
const replicated = state("REPLICA_SIDE_DISABLED");

t.test("an event runs in the copy if it ran at the copy's point in time", async (t) => {
  type Row = [
    name: string,
    before: ScheduledEventVersion[],
    copiedAt: number,
    after: ScheduledEventVersion[],
    boolean,
  ];
  const rows: Row[] = [
    ["enabled throughout", on(1), 1, on(1), true],
    ["disabled throughout", off(1), 1, off(1), false],
    ["created during the copy", [], 2, on(2), true],
    ["created disabled during the copy", [], 2, off(2), false],
    ["enabled during the copy", off(1), 2, on(2), true],
    ["disabled during the copy", on(1), 2, off(2), false],
    ["enabled just after the copy", off(1), 1, on(2), false],
    ["disabled just after the copy", on(1), 1, off(2), true],
    ["dropped just after the copy", on(1), 1, [], true],
    ["enabled within the second of the first reading", off(1), 1, on(1), true],
    ["changed during the copy and again after it", off(1), 2, on(3), true],
    ["a new primary has not enabled it yet", on(1), 1, replicated(1), true],
    ["replicated and never enabled", replicated(1), 1, replicated(1), false],
  ];
  for (const [name, before, copiedAt, after, runs] of rows) {
    const running = selectScheduledEventsToEnable({ before, after, copy: replicated(copiedAt) });
    t.strictSame(running, runs ? ["shop.e"] : [], name);
  }
});

t.test("a standby's copy runs the events that its source runs", async (t) => {
  const copy = ["on", "off"].map((id) => ({ id, status: "REPLICA_SIDE_DISABLED", alteredAt: 0 }));
  t.strictSame(
    selectScheduledEventsToEnable({ before: copy, after: copy, copy, disabledAtSource: ["off"] }),
    ["on"],
  );
});
