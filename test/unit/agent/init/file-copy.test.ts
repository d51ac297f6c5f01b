import { cpSync, renameSync } from "node:fs";
import t from "tap";
import {
  assertNoFileCopy,
  markVolumeIdle,
  markVolumeInUse,
} from "../../../../src/agent/init/file-copy.ts";
import { ACCEPT_COPY_ANNOTATION } from "../../../../src/api/labels.ts";

const copyFiles = (from: string, to: string) => cpSync(from, to, { recursive: true });

t.test("only an unaccepted file copy of an earlier, running Cluster is refused", async (t) => {
  const usual = { restore: copyFiles, wasRunning: true, clusterUid: "new", accepted: "" };
  const rows = [
    ["a file copy", {}, true],
    ["an acceptance for the earlier Cluster", { accepted: "old" }, true],
    ["an accepted file copy", { accepted: "new" }, false],
    ["a snapshot", { restore: renameSync }, false],
    ["a file copy of a stopped member", { wasRunning: false }, false],
    ["a file system without stable identities", { clusterUid: "old" }, false],
  ] as const;
  for (const [title, changes, isRefused] of rows) {
    await t.test(title, async (t) => {
      const { accepted, clusterUid, restore, wasRunning } = { ...usual, ...changes };
      const folder = t.testdir({ original: { data: {} } });
      const [original, volumeDirectory] = [`${folder}/original`, `${folder}/restored`];
      await markVolumeInUse({ volumeDirectory: original, clusterUid: "old" });
      if (!wasRunning) await markVolumeIdle(original);
      restore(original, volumeDirectory);
      const check = assertNoFileCopy(
        { volumeDirectory, clusterUid, clusterName: "main", namespace: "db" },
        async () => ({ [ACCEPT_COPY_ANNOTATION]: accepted }),
      );
      if (isRefused) {
        await t.rejects(check, { code: "FOREIGN_VOLUME", message: /accept-copy=new$/ });
      } else await t.resolves(check);
    });
  }
});
