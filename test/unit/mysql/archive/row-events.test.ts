// Rows survive the way into an event and back, for any number of columns.

import t from "tap";
import { readEventHeader } from "../../../../src/mysql/archive/events.ts";
import {
  copyLayout,
  copyWholeRows,
  renderRowChange,
} from "../../../../src/mysql/archive/row-events.ts";

const ROWS = Buffer.from("the rows");

for (const change of ["insert", "update", "delete"] as const) {
  for (const columns of [1, 8, 9, 250, 251, 1017]) {
    const width = columns < 251 ? [columns] : [252, columns & 255, columns >> 8];
    const layout = Buffer.from([...width, 1, 2, 3]);
    const target = { schema: "größe", name: "t", change, serverId: 1, time: 0 };
    const bytes = Buffer.from(
      renderRowChange({ layout, rows: [ROWS] }, target).split("'")[1]!,
      "base64",
    );
    const { length } = readEventHeader(bytes);
    const event = bytes.subarray(length);
    t.strictSame(
      [copyLayout(bytes.subarray(0, length)), copyWholeRows(event)],
      [layout, ROWS],
      `${change} of ${columns} columns`,
    );
    event[event.length - ROWS.length - 1]! ^= 1 << (columns - 1) % 8;
    t.equal(copyWholeRows(event), undefined, "rows without their last column are not whole");
  }
}
