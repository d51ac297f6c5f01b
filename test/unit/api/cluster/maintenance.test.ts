// When a maintenance window is open.

import t from "tap";
import {
  findWindow,
  type MaintenanceWindow,
  maintenanceWindowSchema,
} from "../../../../src/api/cluster/maintenance.ts";

const night: MaintenanceWindow = { days: ["Saturday"], start: "23:00", duration: "3h" };
const berlin = (start: string): MaintenanceWindow => ({
  days: ["Sunday"],
  start,
  duration: "2h",
  timeZone: "Europe/Berlin",
});

/** The window, the time, and the open or next window. All times are in UTC. */
const CASES: Record<string, [MaintenanceWindow, string, string]> = {
  "before it": [night, "2026-01-03T22:59", "2026-01-03T23:00 2026-01-04T02:00"],
  "after midnight": [night, "2026-01-04T01:59", "2026-01-03T23:00 2026-01-04T02:00"],
  "at its end": [night, "2026-01-04T02:00", "2026-01-10T23:00 2026-01-11T02:00"],
  "every day": [
    { start: "2:00", duration: "90m" },
    "2026-01-04T04:00",
    "2026-01-05T02:00 2026-01-05T03:30",
  ],
  "for days": [
    { ...night, duration: "99h" },
    "2026-01-08T01:00",
    "2026-01-03T23:00 2026-01-08T02:00",
  ],
  "in winter": [berlin("02:30"), "2026-03-20T00:00", "2026-03-22T01:30 2026-03-22T03:30"],
  "in summer": [berlin("02:30"), "2026-04-01T00:00", "2026-04-05T00:30 2026-04-05T02:30"],
  "a skipped time": [berlin("02:30"), "2026-03-28T00:00", "2026-03-29T01:30 2026-03-29T03:30"],
  "after the skip": [berlin("04:00"), "2026-03-28T00:00", "2026-03-29T02:00 2026-03-29T04:00"],
  "a repeated time": [berlin("02:30"), "2026-10-24T00:00", "2026-10-25T00:30 2026-10-25T02:30"],
  "only once on that day": [
    berlin("02:30"),
    "2026-10-25T02:30",
    "2026-11-01T01:30 2026-11-01T03:30",
  ],
  "another weekday than in UTC": [
    { days: ["Monday"], start: "01:00", duration: "1h", timeZone: "Asia/Kathmandu" },
    "2026-01-04T19:30",
    "2026-01-04T19:15 2026-01-04T20:15",
  ],
  "west of UTC": [
    { ...night, timeZone: "America/St_Johns" },
    "2026-01-04T03:00",
    "2026-01-04T02:30 2026-01-04T05:30",
  ],
};

t.test("a window follows its time zone, and may cross midnight", async (t) => {
  for (const [title, [window, now, expected]] of Object.entries(CASES)) {
    const { start = 0, end = 0 } = findWindow(window, Date.parse(`${now}Z`)) ?? {};
    t.equal(
      [start, end].map((at) => new Date(at).toISOString().slice(0, 16)).join(" "),
      expected,
      title,
    );
  }
  t.equal(findWindow({ ...night, timeZone: "Europe/Atlantis" }, 0), undefined);
});

t.test("a malformed window is refused", async (t) => {
  for (
    const wrong of [
      { start: "24:00" },
      { duration: "2" },
      { duration: "5m" },
      { days: [] },
      { days: ["Sat"] },
    ]
  ) {
    t.notOk(
      maintenanceWindowSchema.safeParse({ ...night, ...wrong }).success,
      JSON.stringify(wrong),
    );
  }
});
