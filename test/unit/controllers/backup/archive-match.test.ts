// Whether a Backup matches its Cluster's archive, and how a mismatch is reported.

import t from "tap";
import { parseBackupSpec, renderBackupResult } from "../../../../src/api/backup/backup.ts";
import { isSameStorage } from "../../../../src/api/backup/storage-provider.ts";
import {
  clusterOfBackupPath,
  describeArchiveStorageChange,
} from "../../../../src/controllers/backup/archive-match.ts";
import { withArchiveMismatchEvents } from "../../../../src/controllers/backup/controller.ts";
import { planBackup } from "../../../../src/controllers/backup/plan.ts";
import type { EventContent } from "../../../../src/controllers/write/recorder.ts";
import { aJob, aTry } from "../job-builders.ts";
import { aBackup, archiving, cluster as unarchived, ROOT } from "../schedule/builders.ts";

t.test("isSameStorage() compares locations, not credentials or spelling", async (t) => {
  const s3 = (more: object = {}) => ({ s3: { bucket: "b", ...more } });
  const at = (endpoint: string) => s3({ endpoint });
  const claim = (path?: string) => ({ persistentVolumeClaim: { claimName: "b", path } });
  const rows: [string, object, object, boolean][] = [
    ["other credentials", s3(), s3({ credentialsSecret: { name: "k" }, region: "x" }), true],
    ["another spelling", at("Store.example"), at("https://store.example:443/"), true],
    ["AWS by name", s3(), at("s3.eu-central-1.amazonaws.com"), true],
    ["an endpoint that is not a URL", at("[:"), at("[:"), true],
    ["one folder of a claim", claim("x"), claim("x"), true],
    ["another bucket", s3(), s3({ bucket: "c" }), false],
    ["another prefix", s3(), s3({ prefix: "x" }), false],
    ["another port", at("store.example"), at("store.example:9000"), false],
    ["another folder", claim(), claim("x"), false],
    ["a claim named like the bucket", s3(), claim(), false],
  ];
  for (const [name, a, b, expected] of rows) t.equal(isSameStorage(a, b), expected, name);
});

const backup = aBackup("10");
const cluster = archiving(
  "NoBackup",
  {},
  { storageProvider: { s3: { bucket: "logs" } }, encryptionKeySecret: undefined },
);

t.test("a stored Backup names each mismatch in its condition", async (t) => {
  const result = {
    location: "p",
    instance: "",
    version: "",
    bytes: 1,
    storedBytes: 1,
    completedAt: "",
  };
  const plan = planBackup({
    ...{ backup, parsed: parseBackupSpec(backup.spec), missing: [] },
    cluster: { ...cluster, status: { warnings: [{ reason: "SchemasDiffer", message: "" }] } },
    jobs: [aJob("nightly-backup", "complete")],
    pods: [aTry("backup", 1, [0, renderBackupResult(result)])],
  });
  t.match(plan, {
    reason: "Stored",
    message: /archives to bucket logs\..* The backup is encrypted, but.* reported SchemasDiffer/,
  });
});

t.test("a manual Backup gets a Warning for each mismatch, and a scheduled one gets none", async (t) => {
  const seen: string[] = [];
  const emit = (_: unknown, { reason, type }: EventContent) => void seen.push(`${type} ${reason}`);
  const stores = { of: () => new Map([["db/main", cluster]]) };
  const recorder = withArchiveMismatchEvents({ recorder: { emit }, stores: stores as never });
  const stored = { type: "Normal", reason: "Stored", message: "" } as const;
  const labels = { "backup-schedule": "nightly" };
  recorder.emit(backup, { ...stored, reason: "Running" });
  recorder.emit({ ...backup, metadata: { ...backup.metadata, labels } }, stored);
  t.strictSame(seen.splice(0), ["Normal Running", "Normal Stored"]);
  recorder.emit(backup, stored);
  t.strictSame(seen, ["Normal Stored", "Warning ArchiveElsewhere", "Warning ArchiveNotEncrypted"]);
});

t.test("the latest time is refused if the backup's Cluster no longer archives there", async (t) => {
  const location = { storageProvider: backup.spec!.storageProvider, path: `a/${ROOT}/backups/1` };
  t.strictSame(clusterOfBackupPath(location.path), { namespace: "db", name: "main" });
  t.equal(clusterOfBackupPath("a/copy-of-a-backup"), undefined);
  t.match(describeArchiveStorageChange(location, cluster), /main archives to another storage/);
  t.match(describeArchiveStorageChange(location, unarchived), /main has no spec\.archive/);
  t.equal(describeArchiveStorageChange(location, archiving("Archived")), undefined);
  const claim = (claimName: string) => ({
    storageProvider: { persistentVolumeClaim: { claimName } },
  });
  const restoredIn = (namespace: string) =>
    describeArchiveStorageChange(
      { ...location, ...claim("a"), namespace },
      archiving("Archived", {}, claim("b")),
    );
  t.match(restoredIn("db"), /another storage/);
  t.equal(restoredIn("other"), undefined, "it may be the same volume");
  const recreated = { ...cluster, metadata: { ...cluster.metadata, uid: "other" } };
  t.equal(describeArchiveStorageChange(location, recreated), undefined);
});
