import t from "tap";
import { withBackups } from "../../../src/plugin/status-backups.ts";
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
    const reasons = withBackups([], cluster, backups).map(({ reason }) => reason);
    t.strictSame(reasons, expected ? ["NoBackups"] : [], title);
  }
});

t.test("an archive without a backup needs no action while a physical Backup runs", async (t) => {
  const problem = { reason: "NoBackup", level: "act", meaning: "", message: "" } as const;
  const physical = { executor: undefined };
  const rows = [
    [aBackup(holds("Running"), physical), "wait"],
    [aBackup(holds("Failed"), physical), "act"],
    [aBackup(holds("Running")), "act"],
  ] as const;
  for (const [backup, expected] of rows) {
    t.equal(withBackups([problem], cluster, [backup])[0]?.level, expected);
  }
});

t.test("a volume snapshot does not hide the lack of an upload", async (t) => {
  const problem = { reason: "NoBackup", level: "act", meaning: "", message: "" } as const;
  const asSnapshot = { executor: { physical: { volumeSnapshotClassName: "fast" } } };
  const snapshot = aBackup(holds("Complete"), asSnapshot);
  const damaged = aBackup({
    conditions: [{
      type: "Complete",
      status: "True",
      reason: "Damaged",
      message: "a chunk is lost",
    }],
  });
  const rows = [
    ["only a snapshot", [snapshot], ["NoUploads"]],
    ["the upload is running", [snapshot, aBackup(holds("Running"))], ["NoUploads"]],
    ["the upload is damaged", [snapshot, damaged], ["NoUploads"]],
    ["both", [snapshot, aBackup()], []],
  ] as const;
  for (const [title, backups, expected] of rows) {
    t.strictSame(withBackups([], cluster, backups).map(({ reason }) => reason), expected, title);
  }
  t.equal(
    withBackups([problem], cluster, [aBackup(holds("Running"), asSnapshot)])[0]?.level,
    "act",
  );
});
