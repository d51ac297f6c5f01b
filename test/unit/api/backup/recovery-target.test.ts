// Recovery targets: which times exist, and which GTIDs are accepted.

import t from "tap";
import {
  describeRecoveryTargetProblem,
  recoveryTargetSchema,
  VALID_RFC3339_TIME_PATTERN,
} from "../../../../src/api/backup/recovery-target.ts";
import { parseTime } from "../../../../src/base/clock.ts";

const pattern = new RegExp(VALID_RFC3339_TIME_PATTERN);
const two = (value: number): string => String(value).padStart(2, "0");

t.test("a time that does not exist is refused", async (t) => {
  const rows: [time: string, exists: boolean][] = [
    ["2026-02-28T23:59:59.999999Z", true],
    ["2028-02-29T00:00:00-23:59", true],
    ["2026-02-30T10:00:00Z", false],
    ["2026-04-31T10:00:00+09:00", false],
    ["2026-01-02T24:00:00Z", false],
    ["2026-01-02T10:60:00Z", false],
    ["2026-06-30T23:59:60Z", false],
    ["2026-01-02T10:00:00+24:00", false],
    ["2026-01-02T10:00:00-09:60", false],
    ["2026-01-02T10:00:00", false],
    ["1", false],
  ];
  for (const [time, exists] of rows) {
    t.equal(pattern.test(time), exists, `${time}: the API server`);
    t.equal(
      describeRecoveryTargetProblem({ time }, "spec.until") === undefined,
      exists,
      `${time}: the operator`,
    );
  }
});

t.test("the API server's pattern and parseTime agree with the calendar", async (t) => {
  const wrong: string[] = [];
  for (const year of [1900, 2000, 2023, 2024, 2026, 2032, 2100, 2400]) {
    for (let month = 0; month <= 13; month++) {
      for (let day = 0; day <= 32; day++) {
        const days = month >= 1 && month <= 12
          ? new Date(Date.UTC(year, month, 0)).getUTCDate()
          : 0;
        const exists = day >= 1 && day <= days;
        const time = `${year}-${two(month)}-${two(day)}T01:00:00+09:00`;
        const at = exists ? Date.UTC(year, month - 1, day, -8) : undefined;
        if (pattern.test(time) !== exists || parseTime(time) !== at) wrong.push(time);
      }
    }
  }
  t.strictSame(wrong, []);
});

t.test("a GTID may have a tag", async (t) => {
  const rows: [rest: string, isValid: boolean][] = [
    ["5", true],
    ["tag:5", true],
    [`_${"a".repeat(31)}:9223372036854775806`, true],
    [`${"a".repeat(33)}:5`, false],
    ["1tag:5", false],
    ["tag", false],
    ["tag:0", false],
    ["1-5", false],
  ];
  for (const [rest, isValid] of rows) {
    const gtid = `3e11fa47-71ca-11e1-9e33-c80aa9429562:${rest}`;
    t.equal(recoveryTargetSchema.safeParse({ gtid }).success, isValid, rest);
  }
});
