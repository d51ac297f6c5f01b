// Times as people type them.

import t from "tap";
import { formatExactTime } from "../../../src/base/clock.ts";
import { parseTypedTime } from "../../../src/base/typed-time.ts";
import { Chance } from "../../model/random.ts";

const NOW = Date.parse("2027-01-09T12:00:00Z");

function read(text: string, dateAlone?: "start" | "end"): string {
  const time = parseTypedTime(text, NOW, dateAlone);
  return "at" in time ? formatExactTime(time.at) : time.problem;
}

const ACCEPTED: Record<string, string> = {
  "2027-01-02T00:41:30.412Z": "2027-01-02T00:41:30.412Z",
  "2027-01-02 00:41:30 UTC": "2027-01-02T00:41:30Z",
  "2027-01-02 00:41:30 +01:00": "2027-01-01T23:41:30Z",
  "2027-01-02 00:41:30.123456+01": "2027-01-01T23:41:30.123Z",
  "2027-01-02T00:41Z": "2027-01-02T00:41:00Z",
  "now": "2027-01-09T12:00:00Z",
  "10m": "2027-01-09T11:50:00Z",
  "1h30m": "2027-01-09T10:30:00Z",
  "1.5h": "2027-01-09T10:30:00Z",
  "7d": "2027-01-02T12:00:00Z",
  " 2026-01-02 14:30 UTC ": "2026-01-02T14:30:00Z",
  "2026-01-02 15:30 +01:00": "2026-01-02T14:30:00Z",
  "99999999999d": "1970-01-01T00:00:00Z",
};

const REFUSED = [
  "2027-01-02 00:41:30",
  "2027-01-02 00:41 CST",
  "2027-01-02",
  "2027-01-02 +01:00",
  "14:30",
  "2027-02-30 00:00 UTC",
  "2027-01-02 02:41 pm UTC",
  "01/02/2027",
  "1M",
  "1h30",
  "0",
  "10",
  "",
];

t.test("unambiguous times are accepted, and the others get a remedy", async (t) => {
  for (const [text, time] of Object.entries(ACCEPTED)) t.equal(read(text), time, text);
  for (const text of REFUSED) t.match(read(text), /is neither an age .* time zone, such as/, text);
});

t.test("a date alone bounds a search", async (t) => {
  t.equal(read("2027-01-02", "start"), "2027-01-02T00:00:00Z");
  t.equal(read("2027-01-02", "end"), "2027-01-02T23:59:59.999Z");
});

t.test("a time reads the same in every zone and spelling", async (t) => {
  const chance = new Chance(1);
  const wrong = [];
  for (let n = 0; n < 1_000; n++) {
    const [at, offset] = [chance.below(60_000_000) * 60_000, (chance.below(105) - 48) * 900_000];
    const local = new Date(at + offset).toISOString().slice(0, chance.of([16, 19, 23]));
    const zone = new Date(Math.abs(offset)).toISOString().slice(11, 16);
    const text = local.replace("T", chance.is(0.5) ? " " : "T") + chance.of(["", " "]) +
      (offset < 0 ? "-" : "+") + zone.replace(":", chance.is(0.5) ? "" : ":");
    if (read(text) !== formatExactTime(at)) wrong.push(text);
  }
  t.strictSame(wrong, []);
});
