// When a change of spec.groupReplication is reported as waiting for a restart of the whole group.

import t from "tap";
import {
  groupRestartWarnings,
  planVariables,
} from "../../../../../src/agent/tasks/variables/plan-variables.ts";
import { clusterSpecSchema } from "../../../../../src/api/cluster/spec.ts";
import { COLLECTION_VARIABLE } from "../../../../../src/mysql/config/garbage-collection.ts";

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
  const reasonsFor = (consistency: string) =>
    planVariables({
      group: clusterSpecSchema.parse({ groupReplication: { consistency } }).groupReplication,
      variables: new Map([[COLLECTION_VARIABLE, { value: "ON", setBy: "" }]]),
      options: new Map(),
      sizes: new Map(),
      slowLog: undefined,
    }).findings.map(({ reason }) => reason);
  t.strictSame(reasonsFor("BEFORE"), []);
  t.strictSame(reasonsFor("EVENTUAL"), ["GroupRestartNeeded"]);
  t.strictSame(reasonsFor("BEFORE"), []);
});

t.test("an older Pod logs full row metadata, unless the user has chosen", async (t) => {
  const name = "binlog_row_metadata";
  const valuesFor = (variable: object, options: [string, string][] = []) =>
    planVariables({
      group: undefined,
      variables: new Map([[name, { value: "MINIMAL", setBy: "", ...variable }]]),
      options: new Map(options),
      sizes: new Map(),
      slowLog: undefined,
    }).changes.map(({ value }) => value);
  t.strictSame(valuesFor({}), ["FULL"]);
  t.strictSame(valuesFor({ value: "FULL" }), []);
  t.strictSame(valuesFor({ setBy: "root" }), []);
  t.strictSame(valuesFor({ persisted: "MINIMAL" }), []);
  t.strictSame(valuesFor({}, [[name, "MINIMAL"]]), []);
});
