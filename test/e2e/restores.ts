// Restores that are refused and corrected, and what becomes of the data that was there before.

import type { Test } from "tap";
import type { S3Server } from "../../fixtures/objectstore/s3-server.ts";
import type { Backup } from "../../src/api/backup/backup.ts";
import { findCondition } from "../../src/api/conditions.ts";
import { safety } from "../safety.ts";
import {
  changeStored,
  getBackup,
  getClusterStatus,
  getRestore,
  restore,
  waitUntilComplete,
  waitUntilEnded,
} from "./backups.ts";
import {
  condition,
  type Database,
  getCluster,
  getPods,
  manifest,
  sql,
  waitUntilRight,
} from "./database.ts";
import { apply, kubectl } from "./kubectl.ts";
import { waitFor } from "./wait.ts";

const KEPT = "SELECT id FROM shop.kept";

/** Leaves a Cluster of one member that was restored from `backup`, with one row in shop.kept. */
export async function correctsAndKeeps(t: Test, database: Database, backup: string): Promise<void> {
  const { name, namespace } = database;
  const from = (until?: object) =>
    manifest(database, { members: 1, initFrom: { backup: { name: backup }, until } });
  await t.rejects(apply(from({ time: "2026-02-30T10:00:00Z" })), { message: /does not exist/ });
  await apply(from({ time: "2099-01-01T00:00:00Z" }));
  await waitFor("the refusal of a future time", 180_000, async () => {
    const { message = "", reason } = condition(await getCluster(database), "Ready") ?? {};
    return reason === "RestoreFailed" && message.includes("2099") || message;
  });
  await apply(from());
  await waitUntilRight(database, 1, 240_000);
  const { gtidExecuted } = (await getBackup(database, backup)).status ?? {};
  const { restoredTo } = await getClusterStatus(database);
  t.ok(restoredTo?.time, "the corrected Cluster reports the time that it reached");
  t.equal(restoredTo?.gtidExecuted, gtidExecuted, safety("and the backup's GTID set"));
  await t.rejects(apply(from({ latest: true })), { message: /initFrom cannot change/ });

  await sql(database, `${name}-0`, "CREATE TABLE shop.kept (id INT PRIMARY KEY)");
  await sql(database, `${name}-0`, "INSERT INTO shop.kept VALUES (1)");
  await kubectl(["-n", namespace, "delete", "mysqlcluster", name]);
  await waitFor("the member to stop", 120_000, async () => {
    return (await getPods(database)).length === 0 || "it runs";
  });
  await apply(from());
  await waitUntilRight(database, 1, 240_000);
  t.strictSame(
    await sql(database, `${name}-0`, KEPT),
    ["1"],
    safety("applied again, it has its data"),
  );
  await t.resolves(apply(manifest(database, { members: 1 })), "initFrom can be removed");
}

/** Renames a file in the manifest of `backup`, which only a server that starts on it notices. */
export async function keepsDataOfFailedRestore(
  t: Test,
  database: Database,
  { backup, server }: { readonly backup: Backup; readonly server: S3Server },
): Promise<void> {
  changeStored(
    server,
    `${backup.status?.outcome?.location}/manifest.json`,
    (data) => Buffer.from(data.toString().replace('"mysql.ibd"', '"mysql.old"')),
  );
  await apply(
    restore(database, "broken", { backup: { name: backup.metadata.name }, previousData: "Delete" }),
  );
  const ended = await waitUntilEnded(database, ["mysqlrestores", "broken"], 240_000);
  t.equal(ended.reason, "JobFailed", safety("a backup on which no server starts is not restored"));
  t.match(ended.message, /MY-\d+ .*keeps the data of its members/);
  await waitUntilRight(database, 1, 240_000);
  const rows = await sql(database, `${database.name}-0`, KEPT);
  t.strictSame(rows, ["1"], safety("the member has the data that it had"));
  await kubectl(["-n", database.namespace, "delete", "mysqlcluster", database.name]);
}

/** Of a Cluster of two members after `undoes`, whose backup has one row in shop.undo. */
export async function deletesPreviousData(t: Test, database: Database): Promise<void> {
  const { name, namespace } = database;
  await apply(restore(database, "replace", { backup: { name: "daily" }, previousData: "Delete" }));
  await waitUntilComplete(database, ["mysqlrestores", "replace"], 300_000);
  await kubectl(["-n", namespace, "delete", "job", "replace-load"]);
  await waitUntilRight(database, 2, 180_000);
  const { metadata, status } = await getRestore(database, "replace");
  const { gtidExecuted } = (await getBackup(database, "daily")).status ?? {};
  t.equal(
    status?.restoredTo?.gtidExecuted,
    gtidExecuted,
    safety("it reached the backup's GTID set"),
  );
  t.strictSame((await getClusterStatus(database)).restoredTo, status?.restoredTo);
  t.match(
    findCondition(status?.conditions, "Complete")?.message,
    `restored to ${status?.restoredTo?.time}`,
  );
  for (const pod of [`${name}-0`, `${name}-1`]) {
    const rows = await sql(database, pod, "SELECT id FROM shop.undo");
    t.strictSame(rows, ["1"], safety(`${pod} has exactly the backup's rows`));
    const files = await kubectl([
      "-n",
      namespace,
      "exec",
      pod,
      "-c",
      "mysql",
      "--",
      "ls",
      "/var/lib/mysql",
    ]);
    t.notMatch(
      files,
      `data.before-${metadata.uid?.slice(0, 8)}`,
      `${pod} has deleted its previous data`,
    );
  }
}
