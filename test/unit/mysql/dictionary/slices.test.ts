// How the data dictionary is divided. test/contract/mysql-dictionary.test.ts runs the queries.

import t from "tap";
import {
  type DictionarySlice,
  planSlices,
  renderSliceFilter,
} from "../../../../src/mysql/dictionary/slices.ts";

t.test("the slices leave no gaps around their bounds", async (t) => {
  t.strictSame(planSlices([]), [{}]);
  const bounds = [
    { schema: "b", name: "f" },
    { schema: "b", name: "m" },
    { schema: "k", name: "c" },
  ];
  t.strictSame(planSlices(bounds), [
    { before: "b" },
    { schema: "b", upTo: "f" },
    { schema: "b", after: "f", upTo: "m" },
    { schema: "b", after: "m" },
    { after: "b", before: "k" },
    { schema: "k", upTo: "c" },
    { schema: "k", after: "c" },
    { after: "k" },
  ]);
});

t.test("objects other than tables are in their schema's first slice", async (t) => {
  const rows: [DictionarySlice, string | undefined, string, string[]][] = [
    [{}, "t", "", []],
    [{ after: "a", before: "c" }, "t", " AND s > ? AND s < ?", ["a", "c"]],
    [{ after: "a" }, undefined, " AND s > ?", ["a"]],
    [{ schema: "b", after: "f", upTo: "m" }, "t", " AND s = ? AND t > ? AND t <= ?", [
      "b",
      "f",
      "m",
    ]],
    [{ schema: "b", upTo: "f" }, undefined, " AND s = ?", ["b"]],
    [{ schema: "b", after: "f" }, undefined, " AND FALSE", []],
  ];
  for (const [slice, table, sql, values] of rows) {
    t.strictSame(renderSliceFilter(slice, { schema: "s", table }), { sql, values });
  }
});
