// A base that the storage has lost marks its differentials, in a Cluster without an archive.

import t from "tap";
import type { Backup } from "../../../../src/api/backup/backup.ts";
import type { Job } from "../../../../src/api/kinds.ts";
import { deriveDamage, deriveDamagedStatus } from "../../../../src/controllers/backup/damage.ts";
import { aJob, aTry } from "../job-builders.ts";
import { aBackup, aSchedule, NOW, pass, ROOT } from "./builders.ts";

const HALF_A_DAY_MS = 43_200_000;
const locationOf = (day: string): string => `${ROOT}/backups/p-${day}-1`;

function aDifferential(day: string, base: string): Backup {
  const backup = aBackup(day, "Complete");
  return { ...backup, status: { ...backup.status, base: locationOf(base) } };
}

// The first base has no Backup object any more.
const backups = [
  aDifferential("07", "06"),
  aDifferential("08", "06"),
  aBackup("09", "Complete"),
  aDifferential("10", "09"),
];
const due = { backups, status: { nextBaseCheck: "2026-01-10T11:00:00Z" } };
const planned = pass(due).plan.actions[0]?.object as Job;

t.test("the bases are checked every 12 hours, also while no backup is due", async (t) => {
  for (const spec of [{ schedule: "@yearly", drill: "never" }, { suspend: true }]) {
    let { status } = pass({ spec, backups });
    for (const now of [NOW + HALF_A_DAY_MS, NOW + 2 * HALF_A_DAY_MS]) {
      const result = pass({ spec, backups, status, now });
      t.match(result.made.join(), /^create nightly-bases-\d+$/);
      status = result.status;
      t.strictSame(pass({ spec, backups, status, now }).made, []);
    }
  }
  t.strictSame(pass({ ...due, backups: [aBackup("10", "Complete")] }).made, [], "no differentials");
  t.strictSame(planned.spec.template.spec?.containers[0]?.args?.slice(0, 4), [
    "backup",
    "find-lost",
    "--path",
    `${locationOf("06")},${locationOf("09")}`,
  ]);
});

t.test("a lost base marks its differentials, and no others", async (t) => {
  const { status: ended } = aJob("", "complete");
  const job = { ...planned, status: { ...ended, completionTime: "2026-01-10T11:01:00Z" } };
  const found = pass({ backups, jobs: [job], pods: [aTry("find-lost", 1, [0, "[0]"])] }).status;
  const { status } = pass({ backups, status: found }); // the Job has expired
  const damages = backups.map((one) =>
    deriveDamage(one, { backups, schedules: [aSchedule({}, status)] })
  );
  t.strictSame(damages.map(Boolean), [true, true, false, false]);
  t.match(damages[0], `${locationOf("06")} has lost objects, perhaps to an expiry rule`);
  const marked = backups.map((one, at) => ({
    ...one,
    status: deriveDamagedStatus(one.status ?? {}, damages[at], NOW),
  }));
  t.equal(deriveDamage(marked[0]!, {}), damages[0], "the mark outlasts the schedule");
  const next = pass({ ...due, backups: marked }).plan.actions[0]?.object as Job;
  t.equal(next.spec.template.spec?.containers[0]?.args?.[3], locationOf("09"));
});

t.test("a failed check is reported, and marks nothing", async (t) => {
  const job = { ...planned, status: aJob("", "failed").status } as Job;
  const { healthy, status, warnings } = pass({
    backups,
    jobs: [job],
    pods: [aTry("find-lost", 1, [1, "403 AccessDenied"])],
  });
  t.match(healthy, { status: "False", message: /bases cannot be checked: 403 AccessDenied/ });
  t.strictSame([status.lostBases, warnings], [undefined, ["BackupFailed"]]);
});
