import t from "tap";
import { parseJson, sameJson } from "../../../src/base/json.ts";

for (
  const { text, want } of [
    { text: '{"a":[1,null]}', want: { a: [1, null] } },
    { text: "null", want: null },
    { text: '"text"', want: "text" },
    { text: '{"a":', want: undefined },
    { text: "<html>", want: undefined },
    { text: "", want: undefined },
  ]
) {
  t.test(`parseJson() of ${JSON.stringify(text)}`, async (t) => {
    t.strictSame(parseJson(text), want);
  });
}

t.test("sameJson() ignores field order and undefined fields", async (t) => {
  t.ok(sameJson({ a: 1, b: [{ c: null }] }, { b: [{ c: null }], a: 1 }));
  t.ok(sameJson({ a: 1, b: undefined }, { a: 1 }));
  t.ok(sameJson({ a: 1 }, { b: undefined, a: 1 }));
  t.notOk(sameJson({ a: 1 }, { a: 1, b: null }));
  t.notOk(sameJson({ a: 1, b: 2 }, { a: 1 }));
  t.notOk(sameJson([1, 2], [2, 1]));
  t.notOk(sameJson([], {}));
});
