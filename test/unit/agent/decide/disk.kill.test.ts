import t from "tap";
import { mayKillStalledPrimary } from "../../../../src/agent/decide/disk.ts";
import type { ViewMember } from "../../../../src/mysql/queries.ts";
import * as a from "../builders.ts";

t.test("a stalled primary is killed only if the others can go on without it", async (t) => {
  const rows: [members: ViewMember[], failing: string[], expected: boolean][] = [
    [[...a.THREE], [], true],
    [[...a.THREE], ["main-1", "main-2"], false],
    [[a.row(0), a.row(1)], [], false],
    [[a.row(0), a.row(1), a.row(2, { state: "UNREACHABLE" })], [], false],
    [[a.row(0), a.row(1, { queued: 1 }), a.row(2, { queued: 1 })], [], false],
    [[a.row(0), a.row(1, { role: "PRIMARY" }), a.row(2)], [], false],
  ];
  for (const [members, podsWithDiskProblem, expected] of rows) {
    t.equal(
      mayKillStalledPrimary(a.member(0, { members }), a.cluster({ podsWithDiskProblem })),
      expected,
    );
  }
});
