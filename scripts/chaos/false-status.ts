// Watches for a status that says "Writes work" although new clients have long been unable to write.

import { setTimeout as pause } from "node:timers/promises";
import { read } from "../../test/e2e/api.ts";
import { LOGIN } from "../../test/e2e/careless/kinds.ts";
import { type Database, primaryOf, sql } from "../../test/e2e/database.ts";
import { connect } from "../../test/e2e/mysql.ts";
import { OPERATOR_NAMESPACE } from "../../test/e2e/operator.ts";
import { serviceAddress } from "../../test/e2e/outside-writer.ts";
import { runPlugin } from "../../test/e2e/run-plugin.ts";

const LIMIT_MS = 30_000;
const WRITE_TIMEOUT_MS = 5_000;
const OPERATOR_LEASE =
  `/apis/coordination.k8s.io/v1/namespaces/${OPERATOR_NAMESPACE}/leases/mysql-operator`;
/** The operator renews its Lease more often than this while it reaches the API server. */
const LEASE_SILENCE_MS = 12_000;

export type StatusVerdict = {
  /** How often the status was read during a long outage. */
  readonly checks: number;
  readonly wrong: readonly string[];
};

/** The account of the careless clients must exist. Returns the function that ends the watch. */
export async function watchStatus(
  database: Database,
  say: (text: string) => void,
): Promise<() => Promise<StatusVerdict>> {
  const primary = await primaryOf(database);
  await sql(database, primary, "CREATE DATABASE IF NOT EXISTS chaos_status");
  await sql(database, primary, "CREATE TABLE IF NOT EXISTS chaos_status.t (id SERIAL PRIMARY KEY)");
  await sql(database, primary, `GRANT INSERT ON chaos_status.* TO ${LOGIN.user}`);
  const address = await serviceAddress(database, "primary");
  const verdict = { checks: 0, wrong: [] as string[] };
  let isOver = false;
  let wroteAt = Date.now();
  const lease = { version: "", changedAt: 0, steadySince: 0 };

  async function write(): Promise<void> {
    const connection = await connect({ ...LOGIN, address }, () => {});
    await connection.query({
      sql: "INSERT INTO chaos_status.t VALUES ()",
      timeout: WRITE_TIMEOUT_MS,
    })
      .finally(() => connection.destroy());
    wroteAt = Date.now();
  }

  async function followOperator(): Promise<void> {
    const { metadata } = await read<{ metadata: { resourceVersion: string } }>(OPERATOR_LEASE);
    if (metadata.resourceVersion === lease.version) return;
    if (Date.now() - lease.changedAt > LEASE_SILENCE_MS) lease.steadySince = Date.now();
    Object.assign(lease, { version: metadata.resourceVersion, changedAt: Date.now() });
  }

  async function check(): Promise<void> {
    const [startedAt, lastWrite] = [Date.now(), wroteAt];
    const hasOperator = startedAt - lease.changedAt < LEASE_SILENCE_MS &&
      startedAt - lease.steadySince >= LIMIT_MS;
    if (startedAt - lastWrite < LIMIT_MS || !hasOperator) return;
    const { stdout } = await runPlugin(database.namespace, ["status", database.name]);
    const [line = ""] = stdout.split("\n");
    verdict.checks++;
    // Writes may have resumed just before the status was read.
    if (!line.includes("Writes work") || await write().then(() => true, () => false)) return;
    if (wroteAt !== lastWrite) return;
    verdict.wrong.push(`after ${Math.round((startedAt - lastWrite) / 1000)} s: ${line}`);
    say(`  wrong status ${verdict.wrong.at(-1)}`);
  }

  const loops = [write, followOperator, check].map(async (step) => {
    while (!isOver) {
      // Each step fails during some fault.
      await step().catch(() => {});
      await pause(1_000);
    }
  });
  return async () => {
    isOver = true;
    await Promise.all(loops);
    return verdict;
  };
}
