// The warnings and commands below the list of `kubectl mysql changes`.

import t from "tap";
import type { Cluster } from "../../../../src/api/cluster/cluster.ts";
import { GtidSet } from "../../../../src/mysql/replication/gtid.ts";
import {
  listArchiveWarnings,
  listUndoAdvice,
} from "../../../../src/plugin/archive/changes-advice.ts";

const UUID = "3e11fa47-71ca-11e1-9e33-c80aa9429562";
const CREATED = "2027-01-09T12:00:00Z";
const NOTHING = { canApply: false, needsCopy: false, beginsLater: false };
const clusterWith = (spec: object = {}) =>
  ({ metadata: { name: "main", creationTimestamp: CREATED }, spec }) as Cluster;

t.test("--apply is offered only where it can work", async (t) => {
  const cases: [spec: object, summary: object | undefined, flags: string][] = [
    [{}, {}, ""],
    [{}, { canApply: true }, "--apply"],
    [{}, { needsCopy: true }, "--follow"],
    [{}, { canApply: true, needsCopy: true }, "--apply,--follow"],
    [{}, undefined, "--apply,--follow"],
    [{ multiPrimary: true }, { canApply: true }, "--follow"],
    [{ replica: { enabled: true } }, { canApply: true }, "--follow"],
  ];
  for (const [spec, summary, flags] of cases) {
    const lines = listUndoAdvice(clusterWith(spec), summary && { ...NOTHING, ...summary });
    const offered = lines.flatMap((line) => /(?<=GTIDS ).*/.exec(line) ?? []);
    t.equal(offered.join(), flags, JSON.stringify([spec, summary]));
  }
});

t.test("the end of the archive is compared with the primary", async (t) => {
  const warn = (archived: string | undefined, executed: string | undefined): string =>
    listArchiveWarnings(clusterWith(), {
      summary: { ...NOTHING, archiveEnd: { until: "T", gtids: archived && `${UUID}:${archived}` } },
      executed: executed === undefined ? undefined : new GtidSet(`${UUID}:${executed}`),
      from: 0,
    }).join("\n");
  t.equal(warn("1-9", "1-9"), "");
  t.equal(warn("1-12", "1-9"), "");
  t.match(warn("1-7", "1-9"), /ends at T, and lacks 2 of the primary's .*\nSearch again in 10 s/);
  t.match(warn("1-7", undefined), /^Changes after T are not archived yet/);
  t.match(warn(undefined, "1-9"), /^Changes after T are not archived yet/);
});

t.test("the archive of a young Cluster may begin after --since", async (t) => {
  const summary = { ...NOTHING, beginsLater: true };
  const warn = (from: number) =>
    listArchiveWarnings(clusterWith(), { summary, from, executed: undefined });
  t.strictSame(warn(Date.parse(CREATED) - 1), []);
  t.match(warn(Date.parse(CREATED) + 1), ["kubectl mysql backup list main"]);
});
