// The report has a bounded size.

import t from "tap";
import { surroundings } from "./builders.ts";

t.test("a report counts what it omits, and still names every differing server", async (t) => {
  const { findings } = surroundings();
  for (let n = 0; n < 5_000; n++) {
    const server = n < 4_999 ? "main-1" : "main-2";
    findings.addDifference("rows", { object: `table a.t${n}`, server, differFrom: [], detail: "" });
    findings.addUndecided(`${n} ${"long ".repeat(1_000)}`);
  }
  const { differences, different, omitted, undecided } = findings.report;
  t.strictSame([differences.length, omitted, different], [100, 4_900, ["main-1", "main-2"]]);
  t.equal(undecided.at(-1), "The Job's log lists 4980 more");
  t.ok(JSON.stringify(findings.report).length < 20_000);
});
