import t from "tap";
import { listKnownDifferences } from "../../../../src/api/cluster/known-differences.ts";

t.test("every difference that the status records is listed, and no other warning", async (t) => {
  t.strictSame(listKnownDifferences(undefined), []);
  const since = "2026-01-01T00:00:00Z";
  const copy = { podUid: "a", copiedBytes: 1, totalBytes: 1, obstacles: [], warnings: [] };
  t.strictSame(
    listKnownDifferences({
      verification: {
        state: "Running",
        differing: [{ name: "main-1", since }, { name: "source", since }],
      },
      warnings: ["SingleMember", "SchemasDiffer"].map((reason) => ({ reason, message: "details" })),
      initialCopy: { ...copy, changedColumns: ["shop.docs.j"] },
    }),
    [
      "verify found that main-1 differs from the other members",
      "verify found that the standby differs from its source",
      "the Cluster reports SchemasDiffer",
      "the first copy changed values of shop.docs.j",
    ],
  );
});
