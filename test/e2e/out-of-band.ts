// Changes that an administrator makes to a member by SQL, without the operator.

import { type Database, primaryOf, rootPassword, sql } from "./database.ts";
import { kubectl } from "./kubectl.ts";
import { waitFor } from "./wait.ts";

async function runOnMember(database: Database, pod: string, script: string): Promise<void> {
  const login = `[client]\nuser=root\npassword=${await rootPassword(database)}\n`;
  const client = ["mysql", "--defaults-file=/dev/stdin", "-h127.0.0.1", "-e", script];
  const exec = ["-n", database.namespace, "exec", "-i", pod, "-c", "mysql", "--", ...client];
  // Its agent brings the member back within a second, which makes it read-only again.
  await waitFor(`written to ${pod} by hand`, 60_000, async () => {
    await kubectl(exec, { input: login });
    return true;
  });
}

/** Changes a secondary that stays in the group, without a log entry. */
export function writeUnlogged(database: Database, pod: string, statement: string): Promise<void> {
  const lift = "SET sql_log_bin = 0; SET GLOBAL super_read_only = OFF";
  return runOnMember(database, pod, `${lift}; ${statement}; SET GLOBAL super_read_only = ON`);
}

/** Takes a secondary out of the group and writes to it; returns the transactions that only it has. */
export async function writeByHand(
  database: Database,
  pod: string,
  statement: string,
): Promise<string> {
  const script = `STOP GROUP_REPLICATION; SET GLOBAL super_read_only = OFF; ${statement}`;
  await runOnMember(database, pod, script);
  const [groups = ""] = await sql(database, await primaryOf(database), "SELECT @@gtid_executed");
  const own = `SELECT GTID_SUBTRACT(@@gtid_executed, '${groups.replaceAll("\\n", "")}')`;
  return (await sql(database, pod, own))[0] ?? "";
}
