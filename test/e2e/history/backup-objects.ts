// Backups, retention and restores on Kubernetes, made with the objects that users apply.

import type { Backup } from "../../../src/api/backup/backup.ts";
import type { BackupSchedule } from "../../../src/api/backup/backup-schedule.ts";
import type { ClusterStatus } from "../../../src/api/cluster/status.ts";
import { findCondition, isConditionTrue } from "../../../src/api/conditions.ts";
import { SCHEDULE_LABEL } from "../../../src/api/labels.ts";
import type { Restore } from "../../../src/api/backup/restore.ts";
import type { Chance } from "../../model/random.ts";
import { read } from "../api.ts";
import { backup, getBackup, waitUntilComplete } from "../backups.ts";
import { condition, getCluster, isRight, manifest, waitUntilRight } from "../database.ts";
import { apply, kubectl } from "../kubectl.ts";
import { waitFor } from "../wait.ts";
import { Client } from "./client.ts";
import { connectToPrimary, type History, STEP_TIMEOUT_MS } from "./history.ts";
import { describeTarget, drawTarget, isPromised, type Target } from "./targets.ts";
import { type Attempt, describeOutcome, judge, type Outcome, WrongData } from "./verdict.ts";

const API_VERSION = "mysql.oracle.com/v1alpha1";
const SCHEDULE = "kept";

const pathOf = ({ database }: History, plural: string): string =>
  `/apis/${API_VERSION}/namespaces/${database.namespace}/${plural}`;

/** Unique in the history, because the trace only grows. */
const nameFor = (history: History, kind: string): string => `${kind}-${history.trace.length}`;

/** The Backup has the schedule's label, so that retention applies without waiting for a cron time. */
export async function takeBackup(history: History): Promise<void> {
  const { database, places } = history;
  const name = nameFor(history, "backup");
  const object = backup(database, name, places.backups);
  const from = Date.now();
  await apply({
    ...object,
    metadata: { ...object.metadata, labels: { [SCHEDULE_LABEL]: SCHEDULE } },
  });
  await waitUntilComplete(database, ["mysqlbackups", name], STEP_TIMEOUT_MS);
  const location = (await getBackup(database, name)).status?.outcome?.location ?? "";
  history.backups.push({ name, location, from, to: Date.now() });
  history.note(`  ${name} is stored`);
}

/** Expires the oldest backup. A suspended schedule makes no backups, but its retention applies. */
export async function applyRetention(history: History): Promise<void> {
  const { database: { name, namespace }, places } = history;
  const [oldest, ...kept] = history.backups;
  await apply({
    apiVersion: API_VERSION,
    kind: "BackupSchedule",
    metadata: { name: SCHEDULE, namespace },
    spec: {
      schedule: "@yearly",
      suspend: true,
      retention: { keepLast: kept.length },
      backupTemplate: { cluster: { name }, ...places.backups },
    },
  });
  const schedulePath = `${pathOf(history, "mysqlbackupschedules")}/${SCHEDULE}`;
  await waitFor(`retention to deal with ${oldest?.name}`, STEP_TIMEOUT_MS, async () => {
    const { items } = await read<{ items: Backup[] }>(pathOf(history, "mysqlbackups"));
    if (items.every(({ metadata }) => metadata.name !== oldest?.name)) {
      history.backups = kept;
      return true;
    }
    const { status } = await read<BackupSchedule>(schedulePath);
    const pruned = findCondition(status?.conditions, "Pruned");
    // Backups from before a Restore outlive their retention.
    return pruned?.reason === "HistoryKept" || String(pruned?.message);
  });
  await kubectl(["-n", namespace, "delete", "mysqlbackupschedule", SCHEDULE]);
  history.note(`  stored: ${history.backups.map((one) => one.name).join(", ")}`);
}

/** Forks the ledger. The load pauses: after a restore no read could tell whether a write had committed. */
export async function restoreInPlace(history: History, chance: Chance): Promise<void> {
  const { backups, client, database, ledger } = history;
  const backup = chance.of(backups);
  if (backup === undefined) throw new Error("no backup is stored");
  await history.waitForEventRecord();
  await history.waitForArchive();
  const target = drawTarget(backup, { chance, end: history.archivedAt, ledger });
  const previousData = chance.pick({ Keep: 1, Delete: 1 });
  await client.exclusively(async () => {
    const name = nameFor(history, "restore");
    const wasPromised = isPromised(target, history);
    const sentAt = Date.now();
    await apply({
      apiVersion: API_VERSION,
      kind: "Restore",
      metadata: { name, namespace: database.namespace },
      spec: {
        cluster: { name: database.name },
        backup: { name: backup.name },
        until: target.until,
        previousData,
      },
    });
    const attempt = { target, wasPromised, outcome: await outcomeOfRestore(history, name) };
    history.note(`  ${describeOutcome(attempt)}`);
    const problems = judge(attempt, history);
    if (problems.length > 0) throw new WrongData(problems);
    if ("refusal" in attempt.outcome) return;
    const what = `restore of ${describeTarget(target)}`;
    ledger.fork(attempt.outcome.contents, { what, sentAt, settledAt: Date.now() });
    history.wasRestored = true;
  });
}

async function outcomeOfRestore(history: History, name: string): Promise<Outcome> {
  let status: Restore["status"];
  await waitFor(`Restore ${name} to end`, STEP_TIMEOUT_MS, async () => {
    ({ status } = await read<Restore>(`${pathOf(history, "mysqlrestores")}/${name}`));
    const conditions = status?.conditions;
    return isConditionTrue(conditions, "Complete") || isConditionTrue(conditions, "Failed") ||
      String(findCondition(conditions, "Complete")?.message);
  });
  const failed = findCondition(status?.conditions, "Failed");
  if (failed?.status === "True") return { refusal: failed.message };
  await waitUntilRight(history.database, history.members, STEP_TIMEOUT_MS);
  return { contents: await history.client.read(), reached: status?.restoredTo?.time };
}

/** Starts a Cluster of one member with initFrom. The caller knows that the target is restorable. */
export async function restoreIntoNewCluster(history: History, target: Target): Promise<Attempt> {
  const database = { namespace: history.database.namespace, name: "copy" };
  const { encryptionKeySecret } = history.places.archive;
  const until = target.until && { ...target.until, encryptionKeySecret };
  await apply(manifest(database, {
    members: 1,
    initFrom: { backup: { name: target.backup.name }, until },
  }));
  let refusal: string | undefined;
  await waitFor("the restored Cluster", STEP_TIMEOUT_MS, async () => {
    const ready = condition(await getCluster(database), "Ready");
    if (ready?.reason === "RestoreFailed") refusal = ready.message;
    return refusal !== undefined || await isRight(database, 1);
  });
  if (refusal !== undefined) return { target, wasPromised: true, outcome: { refusal } };
  const status = (await getCluster(database)).status as ClusterStatus;
  const client = new Client(history.ledger, () => connectToPrimary(database));
  const contents = await client.read().finally(() => client.close());
  return { target, wasPromised: true, outcome: { contents, reached: status.restoredTo?.time } };
}
