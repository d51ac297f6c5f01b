import t from "tap";
import { renderLineCount } from "../../../scripts/feature-table.ts";

t.test("a line count changes only when it is off by more than a tenth", async (t) => {
  t.equal(renderLineCount(3_249), "3,200");
  t.equal(renderLineCount(3_550, "3,200"), "3,200");
  t.equal(renderLineCount(3_560, "3,200"), "3,600");
  t.equal(renderLineCount(2_900, "3,200"), "2,900");
});
