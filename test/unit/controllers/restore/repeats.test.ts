import t from "tap";
import { COMPLETED_RESTORES_ANNOTATION } from "../../../../src/api/labels.ts";
import { planRestore } from "../../../../src/controllers/restore/plan.ts";
import { planCompletionRecord } from "../../../../src/controllers/restore/repeats.ts";
import { aJob } from "../job-builders.ts";
import { aRestore, cluster, MADE, snapshot } from "./builders.ts";

const NOW = Date.parse(MADE);
const claim = { kind: "PersistentVolumeClaim", metadata: { name: "data-main-0" } } as never;

const finishedAs = (type: string) => {
  const job = { ...aJob("back-load"), status: { conditions: [{ type, status: "True" }] } };
  return planRestore(snapshot({ jobs: [job], firstClaim: claim }), NOW);
};
const [recordedCluster, recordedClaim] = (finishedAs("Complete").records ?? []).map((
  { body, object },
) => ({ ...object, metadata: { ...object.metadata, ...body?.metadata } } as never));

t.test("only a completed Restore is recorded, and only once", async (t) => {
  t.match(finishedAs("Complete"), { reason: "Loaded", records: { length: 2 } });
  t.has(finishedAs("Failed"), { reason: "JobFailed", records: undefined });
  const holders = { restore: aRestore(), cluster: recordedCluster, firstClaim: recordedClaim };
  t.strictSame(planCompletionRecord(holders), []);
});

t.test("a completed Restore that returns is refused", async (t) => {
  const renamed = { ...aRestore(), metadata: { ...aRestore().metadata, name: "again" } };
  const rows = [
    ["the same Cluster", { cluster: recordedCluster, firstClaim: recordedClaim }, "Refused"],
    ["a replaced claim", { cluster: recordedCluster, firstClaim: claim }, "Refused"],
    ["a Cluster that was recreated on its volumes", { firstClaim: recordedClaim }, "Refused"],
    ["a new Cluster with new volumes", { firstClaim: claim }, "Running"],
    ["another name", { cluster: recordedCluster, restore: renamed }, "Running"],
    [
      "another spec",
      { cluster: recordedCluster, restore: aRestore({ backup: { name: "other" } }) },
      "Running",
    ],
  ] as const;
  for (const [title, changes, expected] of rows) {
    const { create, reason } = planRestore(snapshot(changes), NOW);
    t.strictSame([reason, create !== undefined], [expected, expected === "Running"], title);
  }
});

t.test("the record keeps the newest Restores", async (t) => {
  const earlier = Array.from({ length: 400 }, (_, at) => `hash${at}`);
  const annotations = { [COMPLETED_RESTORES_ANNOTATION]: earlier.join() };
  const full = { ...cluster, metadata: { ...cluster.metadata, annotations } };
  const [write] = planCompletionRecord({ restore: aRestore(), cluster: full });
  const { metadata } = write?.body as typeof full;
  const hashes = metadata.annotations[COMPLETED_RESTORES_ANNOTATION].split(",");
  t.strictSame(hashes.slice(0, -1), earlier.slice(1));
});
