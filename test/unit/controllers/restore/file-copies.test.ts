import t from "tap";
import {
  keysOfProtectedCluster,
  planFileCopyExclusion,
} from "../../../../src/controllers/restore/file-copies.ts";
import { aBackup, holds, statefulSet } from "./builders.ts";

const EXCLUDES = "backup.velero.io/backup-volumes-excludes";

t.test("only a complete Backup protects its Cluster", async (t) => {
  const keys = ["Complete", "Running", "Failed"].map((type) =>
    keysOfProtectedCluster(aBackup(holds(type)))
  );
  t.strictSame(keys, [["db/main"], [], []]);
  const snapshot = structuredClone(aBackup(holds("Complete")));
  snapshot.spec!.executor = { physical: { volumeSnapshotClassName: "a" } };
  t.strictSame(keysOfProtectedCluster(snapshot), [], "a volume snapshot does not");
});

t.test("the data volume is added to the user's own exclusions", async (t) => {
  for (const [own, expected] of [[undefined, "data"], ["tmp", "tmp,data"], ["data,tmp"]]) {
    const metadata = { name: "main-0", annotations: { [EXCLUDES]: own } };
    const pod = { metadata, spec: statefulSet.spec.template.spec } as never;
    t.strictSame(
      planFileCopyExclusion([pod]).map(({ body }) => body),
      expected ? [{ metadata: { annotations: { [EXCLUDES]: expected } } }] : [],
    );
  }
});
