// A schedule makes backups, replays the archive in a drill and removes old backups. Every wait is
// for a fact that stays true, so it does not matter whether a backup takes longer than its interval.

import type { Test } from "tap";
import type { S3Server } from "../../fixtures/objectstore/s3-server.ts";
import type { Backup } from "../../src/api/backup/backup.ts";
import type { BackupSchedule } from "../../src/api/backup/backup-schedule.ts";
import { findCondition, isConditionTrue } from "../../src/api/conditions.ts";
import { read } from "./api.ts";
import { getClusterStatus, often, storage } from "./backups.ts";
import type { Database } from "./database.ts";
import { apply, kubectl } from "./kubectl.ts";
import { waitFor } from "./wait.ts";

export const isComplete = ({ status }: Backup): boolean =>
  isConditionTrue(status?.conditions, "Complete");

/** The existing Backups of the schedule, oldest first. */
async function ofSchedule({ namespace }: Database): Promise<Backup[]> {
  const path = `/apis/mysql.oracle.com/v1alpha1/namespaces/${namespace}/mysqlbackups`;
  const { items } = await read<{ items: Backup[] }>(path);
  return items.filter(({ metadata }) => metadata.name.startsWith("often-"))
    .toSorted((a, b) => a.metadata.name < b.metadata.name ? -1 : 1);
}

export async function scheduled(t: Test, database: Database, server: S3Server): Promise<void> {
  const storageProvider = storage(server, "keys");
  const schedule = (suspend: boolean) =>
    apply(often(database, { storageProvider, retention: { keepLast: 1 }, suspend }));
  await schedule(false);
  let first = "";
  await waitFor("the first backup", 20_000, async () => {
    first = (await ofSchedule(database))[0]?.metadata.name ?? "";
    return first !== "" || "nothing yet";
  });
  const verified = await waitForDrill(database);
  t.match(verified, /replayed.* \d{4}-\d\d-\d\dT/, "the drill replayed the archive");
  await waitFor("a second backup", 120_000, async () => {
    return (await ofSchedule(database)).some(({ metadata }) => metadata.name > first) || "none yet";
  });
  await schedule(true);
  await waitFor("retention to remove the first backup", 240_000, async () => {
    const made = await ofSchedule(database);
    const names = made.map(({ metadata }) => metadata.name);
    return !names.includes(first) && made.some(isComplete) || names.join(", ");
  });
  await showsWindow(t, database);
}

/** Waits until a restore test of the schedule has passed, and returns its result. */
export async function waitForDrill(database: Database): Promise<string> {
  const objects = `/apis/mysql.oracle.com/v1alpha1/namespaces/${database.namespace}`;
  let verified = "";
  await waitFor("a drill", 420_000, async () => {
    const { status } = await read<BackupSchedule>(`${objects}/mysqlbackupschedules/often`);
    const seen = findCondition(status?.conditions, "Verified");
    verified = `${seen?.reason}: ${seen?.message}`;
    return seen?.status === "True" || verified;
  });
  return verified;
}

async function showsWindow(t: Test, database: Database): Promise<void> {
  await waitFor("a recovery window", 120_000, async () => {
    const { recoveryWindow } = await getClusterStatus(database);
    const { earliest, latest = "" } = recoveryWindow ?? {};
    return earliest !== undefined && earliest <= latest || JSON.stringify(recoveryWindow ?? null);
  });
  const wide = await kubectl([
    "-n",
    database.namespace,
    "get",
    "mysqlcluster",
    database.name,
    "-o",
    "wide",
  ]);
  t.equal(wide.match(/\d{4}-\d\d-\d\dT[\d:.]+Z/g)?.length, 2, "both ends are in the wide columns", {
    wide,
  });
}

/** The suspended schedule's newest backup, which retention never removes. */
export async function lastScheduled(database: Database): Promise<Backup> {
  let last: Backup | undefined;
  await waitFor("the schedule's last backup", 180_000, async () => {
    last = (await ofSchedule(database)).at(-1);
    return last !== undefined && isComplete(last) || "it is not complete";
  });
  return last as Backup;
}
