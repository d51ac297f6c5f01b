// When a change of spec.groupReplication is reported as waiting for a restart of the whole group.

import t from "tap";
import { groupRestartWarnings } from "../../../../../src/agent/tasks/settings/group-settings.ts";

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
