// Which later updates an undo keeps. Each letter is the hash of one column.

import t from "tap";
import { decideMerge, listColumnsOfSetter } from "../../../../src/backup/undo/merge-decision.ts";

const kept = { reverted: [0], isRewritten: false, isUnaffected: true };
const rewritten = { reverted: [0], isRewritten: true, isUnaffected: false };

/** The row before and after the mistake, and then before and after each later update. */
const CASES: Record<string, [string, object | undefined]> = {
  "another column": ["ab xb  xb xc", kept],
  "another column, twice": ["ab xb  xb xc  xc xd", kept],
  "the same column": ["ab xb  xb yb", rewritten],
  "the same column, and back": ["ab xb  xb yb  yb xb", rewritten],
  "the same column back, in a later portion of the log": ["ab xb  yb xb", rewritten],
  "another column, after the same one": ["ab xb  yb yc", { ...rewritten, isUnaffected: true }],
  "both columns": ["ab xb  xb yc", rewritten],
  "an unlogged write before the first update": ["ab xb  xc xd", undefined],
  "an unlogged write between two updates": ["ab xb  xb xc  xd xe", undefined],
  "a mistake in two columns": ["abc xyc  xyc xyd", {
    reverted: [0, 1],
    isRewritten: false,
    isUnaffected: true,
  }],
  "a row that the mistake inserted": ["- xb  xb xc", undefined],
};

t.test("updates are merged only if they continue the row that the mistake left", async (t) => {
  for (const [title, [images, expected]] of Object.entries(CASES)) {
    const [before, after, ...later] = images.split(/ +/).map((one) => [...one]);
    t.strictSame(
      decideMerge(before?.[0] === "-" ? undefined : before, after, later),
      expected,
      title,
    );
  }
});

t.test("a trigger's columns count only if it may set one", async (t) => {
  const cases = {
    "SET NEW.total = NEW.Price * new.`the qty`": ["total", "price", "the qty"],
    "IF OLD.größe > 1 THEN SET @a = 1, NEW.b := 2; END IF": ["größe", "b"],
    "CALL fill(NEW.a)": ["a"],
    "INSERT INTO audit VALUES (OLD.a, NEW.a, 'SET NEW.a = 1')": [],
    "IF NEW.a = 0 THEN SIGNAL SQLSTATE '45000'; END IF": [],
  };
  for (const [body, expected] of Object.entries(cases)) {
    t.strictSame(listColumnsOfSetter(body), expected, body);
  }
});
