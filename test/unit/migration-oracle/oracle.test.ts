import { readFileSync } from "node:fs";
import t from "tap";
import { compare } from "../../integration/migration/oracle.ts";

const importsOf = (file: string) => {
  const text = readFileSync(
    new URL(`../../integration/migration/${file}`, import.meta.url),
    "utf8",
  );
  return [...text.matchAll(/ from "(.+)";/g)].map(([, path]) => path);
};

t.test("the comparison uses none of the product's code", async (t) => {
  t.strictSame(importsOf("oracle.ts"), ["mysql2/promise", "./traits.ts"]);
  t.strictSame(importsOf("traits.ts"), []);
});

t.test("a plan can excuse a missing table, but never different rows", async (t) => {
  const table = (rows: string) =>
    new Map([["definition of shop.t", "t"], ["rows in shop.t", rows]]);
  t.strictSame(compare(table("1"), table("1")), []);
  t.strictSame(compare(table("1"), table("2")), [{
    what: "rows in shop.t",
    source: "1",
    cluster: "2",
  }]);
  t.strictSame(compare(new Map(), table("1")), [
    { what: "definition of shop.t", name: "shop.t", source: "(absent)", cluster: "t" },
  ]);
});
