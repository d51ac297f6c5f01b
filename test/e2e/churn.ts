// Writes that change much and store little, as on a queue or a session table: 10 MB of rows that do not compress are
// rewritten again and again.

import type { Test } from "tap";
import { type Database, getPods, type Spec, sql } from "./database.ts";
import { kubectlJson } from "./kubectl.ts";

/** The README's volume, and the smallest usual memory limit. */
export const SMALL: Spec = {
  volumeClaimTemplate: { spec: { resources: { requests: { storage: "2Gi" } } } },
  resources: { server: { limits: { memory: "1Gi" }, requests: { memory: "1Gi" } } },
};
export const SHARE_BYTES = 512 * 2 ** 20;
export const CHECKSUM = "SELECT SUM(revision), SUM(CRC32(payload)) FROM churn.sessions";

const ROWS = 20;
const MEGABYTES_PER_CALL = 50;

const SETUP = [
  "CREATE DATABASE churn",
  "CREATE TABLE churn.sessions (id INT PRIMARY KEY, revision INT, payload MEDIUMBLOB)",
  `CREATE PROCEDURE churn.fill() BEGIN
    DECLARE random MEDIUMBLOB DEFAULT '';
    WHILE LENGTH(random) < 500000 DO SET random = CONCAT(random, RANDOM_BYTES(1000)); END WHILE;
    INSERT INTO churn.sessions SELECT COUNT(*), 0, random FROM churn.sessions;
  END`,
  // The binary log has each row before and after its change: 1 MB for each update.
  `CREATE PROCEDURE churn.rewrite(updates INT) REPEAT
    UPDATE churn.sessions SET revision = revision + 1 WHERE id = updates MOD ${ROWS};
    SET updates = updates - 1;
  UNTIL updates = 0 END REPEAT`,
  ...Array.from({ length: ROWS }, () => "CALL churn.fill()"),
];

export async function prepareChurn(database: Database, primary: string): Promise<void> {
  for (const statement of SETUP) await sql(database, primary, statement);
}

/** Returns the most that the binary logs took meanwhile. */
export async function churn(database: Database, pod: string, megabytes: number): Promise<number> {
  let most = 0;
  for (let done = 0; done < megabytes; done += MEGABYTES_PER_CALL) {
    await sql(database, pod, `CALL churn.rewrite(${MEGABYTES_PER_CALL})`);
    most = Math.max(most, await logBytes(database, pod));
  }
  return most;
}

export async function logBytes(database: Database, pod: string): Promise<number> {
  const logs = await sql(database, pod, "SHOW BINARY LOGS");
  return logs.reduce((sum, row) => sum + Number(row.split("\t")[1]), 0);
}

/** The reasons and messages of the namespace's Events. */
export async function eventsOf({ namespace }: Database): Promise<string> {
  type Events = { items: { reason: string; message: string }[] };
  const { items } = await kubectlJson<Events>(["-n", namespace, "get", "events"]);
  return items.map(({ message, reason }) => `${reason}: ${message}`).join("\n");
}

export async function nothingWasKilledOrFull(t: Test, database: Database): Promise<void> {
  const restarts = (await getPods(database)).flatMap(({ status }) => status.containerStatuses ?? [])
    .filter(({ restartCount }) => restartCount > 0);
  t.strictSame(restarts, [], "no container was restarted");
  t.notMatch(await eventsOf(database), /DiskFull|OutOfMemory|RestartObstacle|InstanceRestarted/);
}
