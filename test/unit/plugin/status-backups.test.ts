import t from "tap";
import { hasNoBackups } from "../../../src/plugin/status-backups.ts";
import { aBackup, cluster, holds } from "../controllers/restore/builders.ts";

t.test("only a complete Backup of this Cluster counts", async (t) => {
  const elsewhere = { ...aBackup(), metadata: { name: "nightly", namespace: "other" } };
  const rows = [
    ["no Backup", [], true],
    ["unfinished ones", [aBackup(holds("Failed")), aBackup(holds("Running"))], true],
    ["those of others", [elsewhere, aBackup(undefined, { cluster: { name: "other" } })], true],
    ["a complete one", [aBackup(holds("Failed")), aBackup()], false],
    ["they cannot be read", undefined, false],
  ] as const;
  for (const [title, backups, expected] of rows) {
    t.equal(hasNoBackups(cluster, backups), expected, title);
  }
});
