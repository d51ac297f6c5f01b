// What counts as a line of code, and that a part over its limit fails the check.

import t from "tap";
import { checkLimits, countCode } from "../../../scripts/budgets.ts";

t.test("neither empty lines nor comments are code", (t) => {
  const text = "// a\n\nconst a = 1; // b\n/** c */\n/*\n d\n */\n  const b = `\n// in a text`;\n";
  t.equal(countCode(text), 2);
  t.end();
});

t.test("only the two limited parts can fail the check", (t) => {
  const lines = (count: number): string => "a();\n".repeat(count);
  const check = (extra: number) =>
    checkLimits(
      new Map([
        ["kube/a.ts", lines(1_500)],
        ["runtime/a.ts", lines(500 + extra)],
        ["agent/decide/a.ts", lines(1_600 + extra)],
        ["agent/act/a.ts", lines(50_000)],
      ]),
    );
  t.strictSame(check(0).exceeded, []);
  t.strictSame(check(1).exceeded, [
    "kube + runtime has 2001 lines of code; the limit is 2000",
    "agent/decide has 1601 lines of code; the limit is 1600",
  ]);
  t.match(check(0).table, /^agent +50000$/m);
  t.match(check(0).table, /^total +53600$/m);
  t.end();
});
