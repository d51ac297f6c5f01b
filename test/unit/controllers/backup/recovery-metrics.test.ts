// The metrics behind MySQLArchiveLate and MySQLNoUsableBackup.

import t from "tap";
import { MetricRegistry } from "../../../../src/base/metrics.ts";
import { registerPointInTimeRecoveryMetrics } from "../../../../src/controllers/backup/recovery-metrics.ts";
import { registerDataMetrics } from "../../../../src/controllers/cluster/data-metrics.ts";

const at = (seconds: number): string => new Date(seconds * 1000).toISOString();
const metadata = { namespace: "db", name: "main" };
const target = { cluster: { name: "main" } };
const snapshot = { ...target, executor: { physical: { volumeSnapshotClassName: "a" } } };
const ARCHIVE = { archive: {} };
const SCHEDULE = { BackupSchedule: [{ metadata, spec: { backupTemplate: target } }] };
const backup = (status: string, spec: object = target) => ({
  Backup: [{ metadata, spec, status: { conditions: [{ type: "Complete", status }] } }],
});

function samples(spec: object, status: object, others: Record<string, object[]> = {}): string[] {
  const cluster = { metadata, spec, status: { bootstrap: { at: at(10) }, ...status } };
  const objects: Record<string, object[]> = { Cluster: [cluster], ...others };
  const stores = { of: ({ kind }: { kind: string }) => ({ list: () => objects[kind] ?? [] }) };
  const metrics = new MetricRegistry();
  registerPointInTimeRecoveryMetrics(metrics, stores as never);
  registerDataMetrics(metrics, stores as never);
  return [
    ...metrics.render().matchAll(
      /^mysql_operator_(\w+?)(?:_seconds)?\{namespace="db",cluster="main"\} (\d+)$/gm,
    ),
  ]
    .map(([, name, value]) => `${name} ${value}`).sort();
}

t.test("recovery metrics give the recovery window and whether a backup is usable", async (t) => {
  const recoveryWindow = { earliest: at(20), latest: at(30) };
  const reason = (type: string, reason: string) => ({ conditions: [{ type, reason }] });
  const rows: [string, string[], string[]][] = [
    ["a window", samples(ARCHIVE, { recoveryWindow }), [
      "archived_until 30",
      "backup_usable 1",
      "restorable_from 20",
    ]],
    [
      "no backup fits the archive",
      samples(ARCHIVE, { recoveryWindow: { latest: at(30) } }, backup("True")),
      ["archived_until 30", "backup_usable 0"],
    ],
    ["the storage was never reached", samples(ARCHIVE, {}), [
      "archived_until 10",
      "backup_usable 0",
    ]],
    [
      "an older agent lacks a backup",
      samples(ARCHIVE, reason("Archiving", "NoBackup"), backup("True")),
      ["archived_until 10", "backup_usable 0"],
    ],
    ["stopped", samples(ARCHIVE, { recoveryWindow, ...reason("Available", "Stopped") }), [
      "restorable_from 20",
    ]],
    ["a schedule never succeeded", samples({}, {}, { ...SCHEDULE, ...backup("False") }), [
      "backup_usable 0",
    ]],
    ["a schedule succeeded", samples({}, {}, { ...SCHEDULE, ...backup("True") }), [
      "backup_usable 1",
    ]],
    ["only a snapshot", samples({}, {}, { ...SCHEDULE, ...backup("True", snapshot) }), [
      "backup_usable 0",
    ]],
    ["neither archive nor schedule", samples({}, {}), []],
  ];
  for (const [name, seen, expected] of rows) t.strictSame(seen, expected, name);
});
