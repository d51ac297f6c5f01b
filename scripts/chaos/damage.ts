// Damages a page of a table that only this fault uses.

import { damageLeafPage } from "../../test/damage-page.ts";
import { type Database, primaryOf, sql } from "../../test/e2e/database.ts";
import { hostPathOf } from "../../test/e2e/disk.ts";
import { killServer } from "../../test/e2e/faults.ts";
import { waitFor } from "../../test/e2e/wait.ts";

const TABLE = "chaos_pages.t";
const LAST_CLONE = "SELECT MAX(end_time) FROM performance_schema.clone_status";
const HEAL_MS = 400_000;

/** Creates the table, and waits until this member has written it to its disk. */
async function prepareTable(database: Database, pod: string): Promise<void> {
  const primary = await primaryOf(database);
  await sql(database, primary, "CREATE DATABASE IF NOT EXISTS chaos_pages");
  await sql(database, primary, `CREATE TABLE IF NOT EXISTS ${TABLE} (id INT PRIMARY KEY, n INT)`);
  await sql(database, primary, `INSERT IGNORE INTO ${TABLE} VALUES (1, 0)`);
  await waitFor(`${TABLE} on ${pod}`, 60_000, async () => {
    const [rows] = await sql(database, pod, `SELECT COUNT(*) FROM ${TABLE}`);
    return rows === "1" || "it has no row yet";
  });
  await sql(database, pod, `FLUSH LOCAL TABLES ${TABLE} FOR EXPORT`);
  await sql(database, pod, "UNLOCK TABLES");
}

/** The returned function reads the page, and waits until a clone has replaced the member's data. */
export async function damagePage(database: Database, pod: string): Promise<() => Promise<void>> {
  await prepareTable(database, pod);
  const [before] = await sql(database, pod, LAST_CLONE);
  await damageLeafPage(await hostPathOf(database, pod, "chaos_pages/t.ibd"));
  // A restart empties the buffer pool, which still has the good page.
  await killServer(database, pod);
  return () =>
    waitFor(`a clone of the damaged ${pod}`, HEAL_MS, async () => {
      const [last] = await sql(database, pod, LAST_CLONE);
      await sql(database, pod, `SELECT SUM(n) FROM ${TABLE}`);
      return last !== before || "it was not cloned";
    });
}
