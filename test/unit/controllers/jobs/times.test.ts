// When a schedule is due, also when clocks change.

import t from "tap";
import { formatTime } from "../../../../src/base/clock.ts";
import { parseSchedule } from "../../../../src/controllers/jobs/times.ts";

const at = (text: string): number => Date.parse(text);
const since = at("2026-01-01T00:00:30Z");
const shown = (time: number | undefined) => time === undefined ? "none" : formatTime(time);

t.test("parseSchedule() finds the last and the next due time", async (t) => {
  const rows: [string, string, string, string, string][] = [
    ["0 3 * * *", "UTC", "2026-01-02T02:59:59Z", "2026-01-01T03:00:00Z", "2026-01-02T03:00:00Z"],
    ["0 3 * * *", "UTC", "2026-01-02T03:00:00Z", "2026-01-02T03:00:00Z", "2026-01-03T03:00:00Z"],
    [
      "@daily",
      "Asia/Tokyo",
      "2026-01-02T12:00:00Z",
      "2026-01-01T15:00:00Z",
      "2026-01-02T15:00:00Z",
    ],
    ["0 4 * * SUN", "UTC", "2026-01-07T00:00:00Z", "2026-01-04T04:00:00Z", "2026-01-11T04:00:00Z"],
    // The hour that daylight saving time skips, and the one that it repeats.
    [
      "30 2 * * *",
      "Europe/Berlin",
      "2026-03-29T12:00:00Z",
      "2026-03-29T01:00:00Z",
      "2026-03-30T00:30:00Z",
    ],
    [
      "30 2 * * *",
      "Europe/Berlin",
      "2026-10-25T12:00:00Z",
      "2026-10-25T00:30:00Z",
      "2026-10-26T01:30:00Z",
    ],
    ["@every 6h", "UTC", "2026-01-01T05:00:00Z", "none", "2026-01-01T06:00:30Z"],
    ["@every 6h", "UTC", "2026-01-01T13:00:00Z", "2026-01-01T12:00:30Z", "2026-01-01T18:00:30Z"],
    ["0 0 30 2 *", "UTC", "2026-01-01T00:00:00Z", "none", "none"],
  ];
  for (const [text, timeZone, now, last, next] of rows) {
    const times = parseSchedule(text, { timeZone, since });
    t.equal(shown(times.lastDue(at(now))), last, `${text} ${timeZone} before ${now}`);
    t.equal(shown(times.nextAfter(at(now))), next, `${text} ${timeZone} after ${now}`);
  }
});

t.test("an invalid schedule is refused, and the error says why", async (t) => {
  const rows: [string, string, RegExp][] = [
    ["0 0 0 * * *", "UTC", /has 6 fields; minute, hour/],
    ["daily", "UTC", /has 1 fields/],
    ["61 * * * *", "UTC", /"61 \* \* \* \*" in the time zone UTC is not a valid schedule/],
    ["@every 5", "UTC", /needs a duration of a minute or more/],
    ["@every 5s", "UTC", /needs a duration of a minute or more/],
    ["0 0 * * *", "Europe/Nowhere", /time zone Europe\/Nowhere is not a valid schedule/],
  ];
  for (const [text, timeZone, message] of rows) {
    t.throws(() => parseSchedule(text, { timeZone, since }), { message }, text);
  }
});
