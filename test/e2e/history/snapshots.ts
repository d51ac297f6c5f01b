// Backups that are volume snapshots: taking, losing and expiring them. These operations leave the
// generator's model as it is, because a snapshot never counts in the recovery window.

import { setSnapshotClass } from "../../../fixtures/kubernetes/snapshots.ts";
import {
  SNAPSHOT_API_GROUP,
  type VolumeSnapshot,
} from "../../../src/api/backup/volume-snapshot.ts";
import { findCondition } from "../../../src/api/conditions.ts";
import { SCHEDULE_LABEL } from "../../../src/api/labels.ts";
import { GtidSet } from "../../../src/mysql/replication/gtid.ts";
import type { Chance } from "../../model/random.ts";
import { read } from "../api.ts";
import { backup, getBackup, waitUntilEnded } from "../backups.ts";
import { primaryOf, sql } from "../database.ts";
import { apply, kubectl } from "../kubectl.ts";
import { waitFor } from "../wait.ts";
import { expireBackups, nameFor, restoreIntoNewCluster } from "./backup-objects.ts";
import { SCHEMA } from "./contents.ts";
import { type History, STEP_TIMEOUT_MS } from "./history.ts";
import type { Operation } from "./operations.ts";
import { BURST, type StoredSnapshot } from "./targets.ts";
import { WrongData } from "./verdict.ts";
import { type MakeWrite, WRITES } from "./writes.ts";

export const SNAPSHOTS = {
  "snapshot": { weight: () => 1, seconds: 25, run: takeSnapshot },
  "snapshot deleted": { weight: () => 1, seconds: 3, run: deleteSnapshot },
  "snapshot retention": { weight: () => 1, seconds: 10, run: expireSnapshots },
} satisfies Record<string, Operation>;

const SCHEDULE = "snapshots";
/** The operator reads each VolumeSnapshot once a minute. */
const DAMAGE_TIMEOUT_MS = 90_000;
const BURST_WEIGHTS = {
  "insert": 20,
  "update": 40,
  "delete": 30,
  "transaction of two statements": 8,
  "create table": 1,
  "rename table": 1,
};

/**
 * InnoDB has no part in this transaction, so until the next rotation only the binary log has its
 * GTID. A recovery without that log thus lacks it every time. It lacks a write of rows only if the
 * snapshot is cut just after that write's commit.
 */
const dropMissingTable: MakeWrite = ({ n }) => (
  { sql: `DROP TABLE IF EXISTS ${SCHEMA}.missing${n}`, changes: {} }
);

/** Each history has its own class, whose cuts it can hold. It names no key, because only the archive's is allowed. */
function specOf({ database, places }: History, verify = "Check"): object {
  const physical = { volumeSnapshotClassName: database.namespace, verify };
  return { storageProvider: places.archive.storageProvider, executor: { physical } };
}

async function takeSnapshot(history: History, chance: Chance): Promise<void> {
  const { database } = history;
  const name = nameFor(history, "snapshot");
  const object = backup(database, name, specOf(history, chance.pick({ Check: 1, Start: 2 })));
  await history.waitForEventRecord();
  await setSnapshotClass(database.namespace, { cutDelaySeconds: Infinity });
  const from = Date.now();
  await apply({
    ...object,
    metadata: { ...object.metadata, labels: { [SCHEDULE_LABEL]: SCHEDULE } },
  });
  const committed = await writeBeforeCut(history, name, chance);
  const release = setSnapshotClass(database.namespace, {});
  await Promise.all([release, chance.is(0.7) && writeUntilCut(history, name, chance)]);
  const ended = await waitUntilEnded(database, ["mysqlbackups", name], STEP_TIMEOUT_MS);
  if (ended.status !== "True") {
    const failure = `${name} has failed: ${ended.reason}: ${ended.message}`;
    // This storage loses no commit, so the recovery of the copy has lost it.
    throw failure.includes("lacks the transactions")
      ? new WrongData([failure])
      : new Error(failure);
  }
  const { gtidExecuted, outcome, volumeSnapshot } = (await getBackup(database, name)).status ?? {};
  if (!new GtidSet(gtidExecuted).contains(committed)) {
    throw new WrongData([`${name} has ${gtidExecuted}, but ${committed} preceded its cut`]);
  }
  const found = (await listVolumeSnapshots(history))
    .find(({ metadata }) => metadata.name === volumeSnapshot?.name);
  if (!outcome || !volumeSnapshot?.takenAt || !found?.metadata.uid) {
    throw new Error(`${name} is complete, but has no location, time or VolumeSnapshot`);
  }
  history.snapshots.push({
    name,
    location: outcome.location,
    from,
    to: Date.parse(volumeSnapshot.takenAt),
    volumeSnapshot: { name: volumeSnapshot.name, uid: found.metadata.uid },
    isLost: false,
  });
  history.note(`  ${name} was cut by ${volumeSnapshot.takenAt}`);
  await closeArchivedLog(history);
}

async function write(history: History, what: string, make: MakeWrite, chance: Chance) {
  const error = await history.client.write(what, make, chance);
  if (error !== undefined) throw new Error(`a healthy Cluster refused the write: ${error}`);
}

/**
 * The first Job rotates the member's binary log, so this write follows it. Returns what the member
 * has committed by then.
 */
async function writeBeforeCut(history: History, name: string, chance: Chance): Promise<GtidSet> {
  const { database } = history;
  let donor = "";
  await waitFor(`the VolumeSnapshot of ${name}`, STEP_TIMEOUT_MS, async () => {
    const { conditions, volumeSnapshot } = (await getBackup(database, name)).status ?? {};
    const found = (await listVolumeSnapshots(history))
      .find(({ metadata }) => metadata.name === volumeSnapshot?.name);
    donor = found?.spec.source.persistentVolumeClaimName?.replace(/^data-/, "") ?? "";
    return donor !== "" || String(findCondition(conditions, "Complete")?.message);
  });
  await write(history, "drop a missing table", dropMissingTable, chance);
  const read = async (pod: string): Promise<GtidSet> =>
    new GtidSet(String(await sql(database, pod, "SELECT REPLACE(@@gtid_executed, '\\n', '')")));
  const committed = await read(await primaryOf(database));
  await waitFor(
    `${donor} to apply the write`,
    STEP_TIMEOUT_MS,
    async () => (await read(donor)).contains(committed) || "it has not yet",
  );
  return committed;
}

/** Writes without a pause, so that the snapshot has commits that only the binary log decides. */
async function writeUntilCut(history: History, name: string, chance: Chance): Promise<void> {
  let isWriting = true;
  const writeAll = async (): Promise<void> => {
    while (isWriting) await write(history, BURST, WRITES[chance.pick(BURST_WEIGHTS)], chance);
  };
  const cut = waitFor(`the cut of ${name}`, STEP_TIMEOUT_MS, async () => {
    const { conditions, volumeSnapshot } = (await getBackup(history.database, name)).status ?? {};
    const hasFailed = findCondition(conditions, "Failed")?.status === "True";
    return hasFailed || volumeSnapshot?.takenAt !== undefined ||
      String(findCondition(conditions, "Complete")?.message);
  });
  await Promise.all([writeAll(), cut.finally(() => void (isWriting = false))]);
}

/** Retention can prune only a closed log, and only if a later one is closed too. */
async function closeArchivedLog(history: History): Promise<void> {
  await sql(history.database, await primaryOf(history.database), "FLUSH BINARY LOGS");
  await history.waitForArchive();
}

async function listVolumeSnapshots({ database }: History): Promise<VolumeSnapshot[]> {
  const path = `/apis/${SNAPSHOT_API_GROUP}/v1/namespaces/${database.namespace}/volumesnapshots`;
  return (await read<{ items: VolumeSnapshot[] }>(path)).items;
}

/** A new Cluster must refuse the Backup at once, also before that shows as damaged. */
async function deleteSnapshot(history: History, chance: Chance): Promise<void> {
  const { database: { namespace }, snapshots } = history;
  const lost = chance.of(snapshots);
  if (lost === undefined) throw new Error("no snapshot is stored");
  await kubectl(["-n", namespace, "delete", "volumesnapshot", lost.volumeSnapshot.name]);
  history.snapshots = snapshots.map((one) => one === lost ? { ...one, isLost: true } : one);
  const { outcome } = await restoreIntoNewCluster(history, { backup: lost }, { name: "refused" });
  if (!("refusal" in outcome)) throw new WrongData([`${lost.name} is deleted, but was restored`]);
  history.note(`  ${lost.name} is refused: ${outcome.refusal}`);
  if (!outcome.refusal.includes(`${lost.volumeSnapshot.name} is deleted`)) {
    throw new Error(`the refusal does not name the deleted snapshot: ${outcome.refusal}`);
  }
  // Retention keeps a Backup that a starting Cluster names.
  await kubectl(["-n", namespace, "delete", "mysqlcluster", "refused"]);
}

/** Waits until the Backups of the deleted snapshots show as damaged, and no others. */
export async function waitForDamage({ database, snapshots }: History): Promise<void> {
  for (const { isLost, name } of snapshots) {
    await waitFor(`${name} to be ${isLost ? "damaged" : "intact"}`, DAMAGE_TIMEOUT_MS, async () => {
      const complete = findCondition(
        (await getBackup(database, name)).status?.conditions,
        "Complete",
      );
      return (complete?.reason === "Damaged") === isLost ||
        `${complete?.reason}: ${complete?.message}`;
    });
  }
}

/** With `keepLast: 1`, everything before the newest intact snapshot expires. */
async function expireSnapshots(history: History): Promise<void> {
  const { snapshots: before } = history;
  await waitForDamage(history);
  await closeArchivedLog(history);
  const unneeded = before.slice(0, before.findLastIndex(({ isLost }) => !isLost));
  const stored = await expireBackups<StoredSnapshot>(history, {
    schedule: SCHEDULE,
    template: specOf(history),
    keepLast: 1,
    before,
    unneeded,
  });
  const needed = before.filter((one) => !one.isLost && !unneeded.includes(one));
  if (needed.some((one) => !stored.includes(one))) {
    throw new WrongData(["retention has removed the newest intact snapshot"]);
  }
  history.snapshots = stored;
  const wanted = stored.filter(({ isLost }) => !isLost).map((one) => one.volumeSnapshot.name);
  await waitFor(`only the VolumeSnapshots ${wanted}`, STEP_TIMEOUT_MS, async () => {
    const names = (await listVolumeSnapshots(history)).map(({ metadata }) => metadata.name);
    return names.toSorted().join() === wanted.toSorted().join() || `there are ${names}`;
  });
}
