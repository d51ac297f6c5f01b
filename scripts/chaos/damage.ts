// Damages a page of a table that only this fault uses.

import { damageLeafPage } from "../../test/damage-page.ts";
import { type Database, primaryOf, sql } from "../../test/e2e/database.ts";
import { hostPathOf } from "../../test/e2e/disk.ts";
import { killServer } from "../../test/e2e/faults.ts";
import { waitFor } from "../../test/e2e/wait.ts";

const TABLE = "chaos_pages.t";
const LAST_CLONE =
  "SELECT MAX(end_time) FROM performance_schema.clone_status WHERE state = 'Completed'";
const HEAL_MS = 400_000;

/** Must run well before the fault, or mysqld repairs the page from its doublewrite files. */
export async function createTableToDamage(database: Database): Promise<void> {
  const primary = await primaryOf(database);
  await sql(database, primary, "CREATE DATABASE chaos_pages");
  await sql(database, primary, `CREATE TABLE ${TABLE} (id INT PRIMARY KEY, n INT)`);
  await sql(database, primary, `INSERT INTO ${TABLE} VALUES (1, 0)`);
}

/** The returned function waits until a clone has replaced the member's data, and reads the page. */
export async function damagePage(database: Database, pod: string): Promise<() => Promise<void>> {
  await sql(database, pod, `FLUSH LOCAL TABLES ${TABLE} FOR EXPORT`);
  await sql(database, pod, "UNLOCK TABLES");
  const [before] = await sql(database, pod, LAST_CLONE);
  await damageLeafPage(await hostPathOf(database, pod, "chaos_pages/t.ibd"));
  // A restart empties the buffer pool, which still has the good page.
  await killServer(database, pod);
  return async () => {
    // The check that follows a crash finds the page. Each read of it would interrupt the clone.
    await waitFor(`${pod} is cloned`, HEAL_MS, async () => {
      const [last] = await sql(database, pod, LAST_CLONE);
      return last !== before && last !== "NULL" || "it is not";
    });
    await sql(database, pod, `SELECT SUM(n) FROM ${TABLE}`);
  };
}
