import t from "tap";
import { describeChange } from "../../../../../src/mysql/dump/sink/warnings.ts";

t.test("warnings about data are described without the details of their row", async (t) => {
  const rows = [
    [1681, "Integer display width is deprecated", undefined],
    [
      1062,
      "Duplicate entry '7' for key 't.PRIMARY'",
      "skipped rows in a.t: Duplicate entry for key 't.PRIMARY'",
    ],
    [
      1526,
      "Table has no partition for value 9",
      "skipped rows in a.t: Table has no partition for value",
    ],
    [
      3819,
      "Check constraint 'c' is violated.",
      "skipped rows in a.t: Check constraint 'c' is violated",
    ],
    [1048, "Column 'n' cannot be null", "changed values in a.t: Column 'n' cannot be null"],
    [
      1292,
      "Incorrect date value: '2020-01-01 10:00' for column 'd' at row 1",
      "changed values in a.t: Incorrect date value for column 'd'",
    ],
  ] as const;
  for (const [code, message, change] of rows) {
    t.equal(describeChange(code, message, "a.t"), change && `the server ${change}`);
  }
});
