import t from "tap";
import { RESTORED_TO_ANNOTATION } from "../../../../../src/api/labels.ts";
import { describeSkippedRestore } from "../../../../../src/controllers/jobs/initial-data/skipped.ts";

t.test("the message gives the age of the earlier volumes' data", async (t) => {
  const cluster = { metadata: { name: "staging", creationTimestamp: "2026-01-10T12:00:00Z" } };
  const rows = [
    ["2026-01-03T11:00:00Z", "data of 2026-01-03T11:00:00Z, 7 days before"],
    ["2026-01-09T12:00:00Z", "data of 2026-01-09T12:00:00Z, 24.0 hours before"],
    [undefined, "data of 2026-01-10T10:30:00Z, 1.5 hours before"],
  ];
  for (const [time, expected] of rows) {
    const annotations = { [RESTORED_TO_ANNOTATION]: time };
    const claim = { metadata: { annotations, creationTimestamp: "2026-01-10T10:30:00Z" } };
    t.match(describeSkippedRestore(cluster as never, claim as never), expected);
  }
});
