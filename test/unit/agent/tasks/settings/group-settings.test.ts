// When a change of spec.groupReplication is reported as waiting for a restart of the whole group.

import t from "tap";
import {
  groupRestartWarnings,
  GroupSettingsSync,
} from "../../../../../src/agent/tasks/settings/group-settings.ts";
import { clusterSpecSchema } from "../../../../../src/api/cluster/spec.ts";
import { silentLogger as log } from "../../../../../src/base/log.ts";
import type { Session } from "../../../../../src/mysql/session.ts";
import { FakeClock, settle } from "../../../base/fake-clock.ts";
import * as a from "../../builders.ts";
import { pollTask } from "../../poll-task.ts";

const rows: [
  consistency: string,
  field: boolean | undefined,
  running: boolean | undefined,
  RegExp?,
][] = [
  ["BEFORE", undefined, true],
  ["BEFORE", undefined, false],
  ["BEFORE", true, true],
  ["BEFORE", true, undefined], // the upgrade from 8.0 has not reached this member
  ["BEFORE", true, false, /preemptiveGarbageCollection takes effect.*spec\.stopped/],
  ["BEFORE", false, true, /preemptiveGarbageCollection takes effect/],
  ["EVENTUAL", undefined, false],
  ["EVENTUAL", undefined, true, /EVENTUAL needs preemptive garbage collection turned off/],
];

for (const [consistency, preemptiveGarbageCollection, running, message] of rows) {
  t.test(`${consistency}, field ${preemptiveGarbageCollection}, server ${running}`, async (t) => {
    const warnings = groupRestartWarnings({ consistency, preemptiveGarbageCollection }, running);
    if (message === undefined) t.strictSame(warnings, []);
    else t.match(warnings, [{ reason: "GroupRestartNeeded", message }]);
  });
}

t.test("the warning lasts from the change of the spec until it is reverted", async (t) => {
  const clock = new FakeClock();
  const session = { query: async () => [{ preemptive: "ON" }] } as unknown as Session;
  const withSession = <T>(use: (session: Session) => Promise<T>) => use(session);
  const task = new GroupSettingsSync({ local: { session, withSession }, log });
  const reasonsFor = async (consistency: string) => {
    const { groupReplication } = clusterSpecSchema.parse({ groupReplication: { consistency } });
    pollTask(task, { local: a.up(a.member(0)), cluster: a.cluster({ groupReplication }) }, clock);
    await settle();
    return task.findings.map(({ reason }) => reason);
  };
  t.strictSame(await reasonsFor("BEFORE"), []);
  t.strictSame(await reasonsFor("EVENTUAL"), ["GroupRestartNeeded"]);
  t.strictSame(await reasonsFor("BEFORE"), []);
});
