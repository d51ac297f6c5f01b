// Which members are unfit, and why.

import t from "tap";
import { findUnfitness } from "../../../../src/api/agent/fitness.ts";

const listing = (name: string) => ({
  verification: { state: "Different", differing: [{ name, since: "2026-01-01T00:00:00Z" }] },
});
const ERRANT = { findings: [{ reason: "ErrantTransactions", message: "" }] };

const CASES = [
  ["a member that passed the check", { gtidNumbering: "passed" }, {}, undefined],
  ["a member with an older agent", {}, {}, undefined],
  ["a member without a report", undefined, undefined, undefined],
  ["a member whose peer differs", {}, listing("main-2"), undefined],
  ["a member of a standby that differs as a whole", {}, listing("source"), undefined],
  ["a member that differs", { gtidNumbering: "unchecked" }, listing("main-1"), "differs"],
  ["a member with errant transactions", { ...ERRANT, gtidNumbering: "passed" }, {}, "errant"],
  ["a member that failed the check", { gtidNumbering: "failed" }, {}, "errant"],
  ["a member that has just joined", { gtidNumbering: "unchecked" }, {}, "unchecked"],
] as const;

for (const [name, report, status, cause] of CASES) {
  t.test(name, async (t) => {
    const found = findUnfitness("main-1", report as never, status);
    t.equal(found?.cause, cause);
    if (found) t.match(found.message, /main-1.*\. (Approve|Wait)/, "it names the remedy");
  });
}
