// When a Cluster was last backed up, for alerts.

import t from "tap";
import { MetricRegistry } from "../../../../src/base/metrics.ts";
import { registerBackupMetrics } from "../../../../src/controllers/backup/metrics.ts";

t.test("metrics give the times of each Cluster's newest complete backup and last restore test", async (t) => {
  const backup = (cluster: string, timeCompleted?: string, reason = "Stored") => ({
    metadata: { name: "b", namespace: "db" },
    spec: { cluster: { name: cluster } },
    status: { timeCompleted, conditions: [{ type: "Complete", reason, message: "" }] },
  });
  const schedule = {
    metadata: { name: "s", namespace: "db" },
    spec: { backupTemplate: { cluster: { name: "main" } } },
    status: { lastVerified: "1970-01-01T00:02:00Z" },
  };
  const snapshots = {
    cluster: { name: "main" },
    executor: { physical: { volumeSnapshotClassName: "a" } },
  };
  const hourly = {
    ...schedule,
    spec: { backupTemplate: snapshots },
    status: { lastVerified: "1970-01-01T00:03:00Z" },
  };
  let made: object[] = [
    { ...backup("main", "1970-01-01T00:01:40Z"), spec: snapshots },
    backup("main", "1970-01-01T00:01:00Z"),
    backup("main"),
    backup("main", "1970-01-01T00:01:30Z", "Damaged"),
    backup("main", "1970-01-01T00:00:30Z"),
  ];
  const list = (kind: string) => kind === "Backup" ? made : [schedule, hourly];
  let cluster: object | undefined = {};
  const stores = {
    of: ({ kind }: { kind: string }) => ({ list: () => list(kind), get: () => cluster }),
  };
  const metrics = new MetricRegistry();
  registerBackupMetrics(metrics, stores as never);
  const labels = String.raw`\{namespace="db",cluster="main"\}`;
  t.match(metrics.render(), new RegExp(`backup_complete_seconds${labels} 60\n`));
  t.match(metrics.render(), new RegExp(`backup_verified_seconds${labels} 120\n`));
  made = [];
  t.match(
    metrics.render(),
    new RegExp(`backup_complete_seconds${labels} 60\n`),
    "the time remains after the Backups are deleted",
  );
  made = [backup("main", "1970-01-01T00:01:00Z")];
  cluster = undefined;
  t.notMatch(metrics.render(), /cluster="main"/, "both end with the Cluster");
});
