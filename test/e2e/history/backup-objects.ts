// Backups, retention and restores on Kubernetes, made with the objects that users apply.

import type { Backup } from "../../../src/api/backup/backup.ts";
import type { BackupSchedule } from "../../../src/api/backup/backup-schedule.ts";
import { BASE_ANNOTATION, FULL_BECAUSE_ANNOTATION } from "../../../src/api/backup/base.ts";
import type { Job } from "../../../src/api/kinds.ts";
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
import {
  describeTarget,
  drawTarget,
  isPromised,
  type StoredBackup,
  type Target,
} from "./targets.ts";
import { volumeGibibytes } from "./tuning.ts";
import { type Attempt, describeOutcome, judge, type Outcome, WrongData } from "./verdict.ts";

const API_VERSION = "mysql.oracle.com/v1alpha1";
const SCHEDULE = "kept";

const pathOf = ({ database }: History, plural: string): string =>
  `/apis/${API_VERSION}/namespaces/${database.namespace}/${plural}`;

/** Unique in the history, because the trace only grows. */
export const nameFor = (history: History, kind: string): string =>
  `${kind}-${history.trace.length}`;

/**
 * The Backup has the label and annotations of a schedule's, so that neither retention nor a
 * differential waits for a cron time.
 */
export async function takeBackup(history: History, isDifferential: boolean): Promise<void> {
  const { database, places } = history;
  const name = nameFor(history, "backup");
  const object = backup(database, name, places.backups);
  const lastFull = history.backups.findLast(({ base }) => base === undefined);
  const annotations = isDifferential && lastFull
    ? { [BASE_ANNOTATION]: lastFull.location }
    : { [FULL_BECAUSE_ANNOTATION]: "it was drawn" };
  const from = Date.now();
  await apply({
    ...object,
    metadata: { ...object.metadata, labels: { [SCHEDULE_LABEL]: SCHEDULE }, annotations },
  });
  await waitUntilComplete(database, ["mysqlbackups", name], STEP_TIMEOUT_MS);
  const { base, full, outcome } = (await getBackup(database, name)).status ?? {};
  if (full?.isBaseDamaged) throw new WrongData([`${name} is full, because ${full.because}`]);
  history.backups.push({ name, location: outcome?.location ?? "", base, from, to: Date.now() });
  history.note(`  ${name} is ${base ? "a differential" : `full, because ${full?.because}`}`);
}

/** Takes a differential, and expires only its base, for which both get a schedule of their own. */
export async function takeDifferentialAndExpireBase(history: History): Promise<void> {
  await takeBackup(history, true);
  // The member that was copied last may have become the primary, or left.
  if (history.backups.at(-1)?.base === undefined) await takeBackup(history, true);
  const last = history.backups.at(-1);
  const pair = history.backups.filter((one) => one === last || one.location === last?.base);
  if (pair.length < 2) throw new Error("two backups in a row were not stored as a differential");
  const names = pair.map(({ name }) => `mysqlbackup/${name}`);
  await kubectl([
    "-n",
    history.database.namespace,
    "label",
    "--overwrite",
    ...names,
    `${SCHEDULE_LABEL}=pair`,
  ]);
  await applyRetention(history, 1, { schedule: "pair", backups: pair });
}

/** Expires the `count` oldest backups, of which the bases of the others must stay. */
export async function applyRetention(
  history: History,
  count: number,
  { schedule, backups } = { schedule: SCHEDULE, backups: history.backups },
): Promise<void> {
  const kept = backups.slice(count);
  const unneeded = backups.slice(0, count)
    .filter(({ location }) => kept.every(({ base }) => base !== location));
  history.backups = await expireBackups(history, {
    schedule,
    template: history.places.backups,
    keepLast: kept.length,
    before: history.backups,
    unneeded,
  });
}

type Expiry<T> = {
  readonly schedule: string;
  readonly template: object;
  readonly keepLast: number;
  readonly before: readonly T[];
  /** Those of `before` that must be removed. */
  readonly unneeded: readonly T[];
};

/** A suspended schedule makes no backups, but its retention applies. Resolves to what is left. */
export async function expireBackups<T extends StoredBackup>(
  history: History,
  { before, keepLast, schedule, template, unneeded }: Expiry<T>,
): Promise<T[]> {
  const { name, namespace } = history.database;
  let stored = [...before];
  await apply({
    apiVersion: API_VERSION,
    kind: "BackupSchedule",
    metadata: { name: schedule, namespace },
    spec: {
      schedule: "@yearly",
      suspend: true,
      retention: { keepLast },
      backupTemplate: { cluster: { name }, ...template },
    },
  });
  await waitFor(`the retention of schedule ${schedule}`, STEP_TIMEOUT_MS, async () => {
    // The operator creates its Jobs before it writes the status, and deletes the objects last.
    const { metadata, status } = await read<BackupSchedule>(
      `${pathOf(history, "mysqlbackupschedules")}/${schedule}`,
    );
    const jobs = await read<{ items: Job[] }>(`/apis/batch/v1/namespaces/${namespace}/jobs`);
    const { items } = await read<{ items: Backup[] }>(pathOf(history, "mysqlbackups"));
    stored = before.filter((one) => items.some((item) => item.metadata.name === one.name));
    const removals = jobs.items.filter((job) =>
      job.metadata.ownerReferences?.[0]?.uid === metadata.uid &&
      !job.metadata.name.includes("-bases-")
    );
    const pruned = findCondition(status?.conditions, "Pruned");
    if (pruned === undefined || removals.length > before.length - stored.length) {
      return `${removals.length} removals: ${pruned?.message}`;
    }
    // Backups from before a Restore outlive their retention.
    return pruned.reason === "HistoryKept" ||
      unneeded.every((one) => !stored.includes(one)) || pruned.message;
  });
  await kubectl(["-n", namespace, "delete", "mysqlbackupschedule", schedule]);
  history.note(`  stored: ${stored.map((one) => one.name).join(", ")}`);
  return stored;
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
    history.restoredAt = Date.now();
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

/**
 * Starts a Cluster of one member with initFrom. The caller knows that the target is restorable.
 * With `isByTimeAlone`, the product chooses among the uploads and the snapshots.
 */
export async function restoreIntoNewCluster(
  history: History,
  target: Target,
  { isByTimeAlone = false, name = "copy" } = {},
): Promise<Attempt> {
  const { database: source, places } = history;
  const database = { namespace: source.namespace, name };
  // It names the key that the source does not imply.
  const { encryptionKeySecret } = isByTimeAlone ? places.backups : places.archive;
  const until = target.until && { ...target.until, encryptionKeySecret };
  const origin = isByTimeAlone
    ? { cluster: { name: source.name } }
    : { backup: { name: target.backup.name } };
  // A snapshot needs a volume as large as its member's, which may have grown.
  const resources = { requests: { storage: `${await volumeGibibytes(source)}Gi` } };
  const volumeClaimTemplate = {
    metadata: { name: "data" },
    spec: { accessModes: ["ReadWriteOnce"], resources },
  };
  await apply(
    manifest(database, { members: 1, volumeClaimTemplate, initFrom: { ...origin, until } }),
  );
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
