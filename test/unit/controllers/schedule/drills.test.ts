// The weekly restore test of a schedule without spec.drill.

import t from "tap";
import { parseScheduleSpec } from "../../../../src/api/backup/backup-schedule.ts";
import type { Job } from "../../../../src/api/kinds.ts";
import { planSupervision } from "../../../../src/controllers/jobs/supervision.ts";
import { aJob } from "../job-builders.ts";
import {
  aBackup,
  archiving,
  aSchedule,
  backupTemplate,
  type Given,
  NOW,
  pass,
} from "./builders.ts";

const DAY_MS = 86_400_000;
const DUE = "2026-01-10T11:00:00Z";
const backups = [aBackup("10", "Complete")];
const due = { backups, status: { nextDrill: DUE } };
const dumps = { ...backupTemplate, executor: { mysqldump: { databases: [{ name: "shop" }] } } };
const jobOf = (given: Given): Job => pass({ ...due, ...given }).plan.actions[0]?.object as Job;

t.test("after an upgrade, the schedules' first tests are spread over a week", async (t) => {
  const times = Array.from({ length: 100 }, (_, number) => {
    const schedule = aSchedule({}, { lastBackup: "2026-01-10T03:00:00Z" });
    schedule.metadata.uid = `uid-${number}`;
    const { made, status } = pass({ schedule, backups });
    return made.length > 0 ? NOW : Date.parse(status.nextDrill ?? "");
  });
  t.ok(times.every((time) => time > NOW && time <= NOW + 7 * DAY_MS));
  t.equal(new Set(times.map((time) => Math.floor((time - NOW) / DAY_MS))).size, 7);
  t.ok(new Set(times.map((time) => Math.floor(time / 60_000))).size > 95);
});

t.test("a test runs once a week", async (t) => {
  let { status } = pass({ backups });
  const first = Date.parse(status.nextDrill ?? "");
  const started: number[] = [];
  for (let now = NOW; now <= NOW + 21 * DAY_MS; now += DAY_MS / 4) {
    const result = pass({ spec: { schedule: "@yearly" }, backups, status, now });
    status = result.status;
    if (result.made.length > 0) started.push(Date.parse(status.lastDrill ?? ""));
  }
  t.strictSame(started, [0, 7, 14].map((days) => first + days * DAY_MS));
});

t.test("a test that cannot start stays due, and one that is off is not", async (t) => {
  t.strictSame(pass(due).made, ["create nightly-drill-20260110110000"]);
  const rows: [string, Given, string | undefined, RegExp][] = [
    ["no backup yet", { backups: [] }, DUE, /a backup is complete/],
    ["a running backup", { backups: [...backups, aBackup("11")] }, DUE, /no other is running/],
    ["no Cluster", { cluster: undefined, statefulSet: undefined }, DUE, /the Cluster exists/],
    ["suspended", { spec: { suspend: true } }, undefined, /not suspended/],
    ["never", { spec: { drill: "never" } }, undefined, /are off/],
    ["dumps", { spec: { backupTemplate: dumps } }, undefined, /are off/],
    ["its own times", { spec: { drill: "@yearly" }, lastDrill: DUE }, undefined, /when it is due/],
  ];
  for (const [name, given, nextDrill, message] of rows) {
    const { made, status, verified } = pass({ ...due, ...given });
    t.strictSame([made, status.nextDrill, verified?.reason], [[], nextDrill, "NoDrill"], name);
    t.match(verified?.message, message, name);
  }
});

t.test("a schedule of dumps accepts only drill: never", async (t) => {
  const accepts = (drill: string) =>
    parseScheduleSpec(aSchedule({ backupTemplate: dumps, drill }).spec).ok;
  t.strictSame(["never", "@weekly"].map(accepts), [true, false]);
});

t.test("a test replays logs only if the Cluster has an archive, and that feature is on", async (t) => {
  const replays = (given: Given) =>
    jobOf(given).metadata.annotations?.["mysql.oracle.com/drill-replays"];
  t.equal(replays({}), "false");
  t.equal(replays({ cluster: archiving("Archived") }), "true");
  t.equal(replays({ cluster: archiving("Archived", { disabledFeatures: ["archive"] }) }), "false");
});

t.test("a test frees its volume after 15 minutes, also if it fails", async (t) => {
  const { metadata, spec } = jobOf({});
  t.equal(spec.ttlSecondsAfterFinished, 900);
  const job = { ...aJob(metadata.name, "failed"), spec };
  t.strictSame(planSupervision({ job, pods: [], log: "", events: [], now: NOW }), []);
});
