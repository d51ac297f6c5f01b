import t from "tap";
import { planUndo } from "../../../../src/plugin/archive/undo.ts";

t.test("the copy has one member, so it inherits no schedule of comparisons", async (t) => {
  const cluster = { metadata: { name: "main" }, spec: { archive: {}, verifySchedule: "@daily" } };
  const { object } = planUndo(cluster as never, "2026-01-02T03:04:05Z", {});
  t.match(object, { spec: { members: 1 } });
  t.notMatch(JSON.stringify(object), "verifySchedule");
});
