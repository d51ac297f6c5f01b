// What happens to a Restore that needs the feature archive or dumps while it is off.

import t from "tap";
import { planRestore } from "../../../../src/controllers/restore/plan.ts";
import type { RestoreReconcileInput } from "../../../../src/controllers/restore/snapshot.ts";
import { aRestore, MADE, snapshot } from "./builders.ts";
import { aCopy, given, stopped, waits } from "./in-place-builders.ts";

const restore = aRestore({ until: { latest: true } });
const recovery = given({ restore, cluster: waits, statefulSet: stopped });

const ROWS: [string, RestoreReconcileInput, RegExp][] = [
  ["a dump is refused", snapshot(), /^Refused.*"dumps" is off/],
  ["a recovery without a Job is refused", recovery, /^Refused.*"archive" is off/],
  [
    "a recovery with a Job finishes",
    { ...recovery, jobs: [aCopy("complete")] },
    /^Running.*members are starting/,
  ],
  ["a physical backup is restored", given({}), /^Running.*Stopping the members/],
];

for (const [title, input, expected] of ROWS) {
  t.test(title, async (t) => {
    const disabledFeatures = ["archive", "dumps"] as const;
    const { message, reason } = planRestore({ ...input, disabledFeatures }, Date.parse(MADE));
    t.match(`${reason}: ${message}`, expected);
  });
}
