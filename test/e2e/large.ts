// Makes a small Cluster behave like a large and busy one: its clones and disks are throttled, its
// logs are purged, and a scheduled event changes rows every second.

import { type InstanceReport, parseInstanceReport } from "../../src/api/agent/instance-report.ts";
import { AGENT_REPORT_ANNOTATION } from "../../src/api/labels.ts";
import { type Database, getPods, manifest, primaryOf, sql } from "./database.ts";
import { untilApplied } from "./day-two.ts";
import { apply, kubectl } from "./kubectl.ts";
import { cgroupFolder, limitDisks, serverPids } from "./processes.ts";
import { ADMITS_SYSBENCH } from "./sysbench.ts";
import { waitFor } from "./wait.ts";

export const STEP_TIMEOUT_MS = 600_000;
/** What a clone copies besides the tables. */
const SYSTEM_FILES_MIB = 50;
const ROWS_PER_MIB = 1_000;

type LargeOptions = {
  readonly members: number;
  readonly cloneSeconds: number;
  /** The speed of a clone. */
  readonly mibPerSecond?: number;
};

/** Creates a Cluster with a memory limit of 1 GiB, whose clones take at least `cloneSeconds`. */
export async function createLargeCluster(
  database: Database,
  { cloneSeconds, members, mibPerSecond = 1 }: LargeOptions,
): Promise<void> {
  await apply(manifest(database, {
    members,
    mysqld: { ...ADMITS_SYSBENCH.mysqld, loose_clone_max_data_bandwidth: String(mibPerSecond) },
    resources: { server: { limits: { memory: "1Gi" } } },
    volumeClaimTemplate: { spec: { resources: { requests: { storage: "8Gi" } } } },
  }));
  await untilApplied(database, STEP_TIMEOUT_MS);
  const primary = await primaryOf(database);
  await sql(database, primary, "CREATE DATABASE large");
  await sql(database, primary, "CREATE TABLE large.t (id INT PRIMARY KEY, pad VARBINARY(1000))");
  for (let mib = 0; mib < Math.max(2, cloneSeconds * mibPerSecond - SYSTEM_FILES_MIB); mib++) {
    await sql(
      database,
      primary,
      `INSERT INTO large.t WITH RECURSIVE n (i) AS
         (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${ROWS_PER_MIB})
       SELECT ${mib * ROWS_PER_MIB} + i, RANDOM_BYTES(1000) FROM n`,
    );
  }
}

/** From now on, the primary logs about `mibPerSecond` of row changes. At most 4. */
export async function changeRowsSteadily(database: Database, mibPerSecond: number): Promise<void> {
  const primary = await primaryOf(database);
  await sql(database, primary, "DROP EVENT IF EXISTS large.steady");
  if (mibPerSecond === 0) return;
  // A changed row is logged twice.
  const lastId = mibPerSecond * ROWS_PER_MIB / 2;
  await sql(
    database,
    primary,
    `CREATE EVENT large.steady ON SCHEDULE EVERY 1 SECOND
       DO UPDATE large.t SET pad = RANDOM_BYTES(1000) WHERE id <= ${lastId}`,
  );
}

/** Purges the members' binary logs, so that the next empty server needs a clone. */
export async function purgeLogs(database: Database): Promise<void> {
  for (const { metadata: { name } } of await getPods(database)) {
    await sql(database, name, "FLUSH BINARY LOGS");
    await waitFor(`the purge on ${name}`, STEP_TIMEOUT_MS, async () => {
      await sql(database, name, "PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 SECOND");
      const [purged] = await sql(database, name, "SELECT @@gtid_purged LIKE '%:1-%'");
      return purged === "1" || "the first log is in use";
    });
  }
}

/** Lets the running clone of `pod` finish at full speed. */
export async function unthrottle(database: Database, pod: string): Promise<void> {
  await sql(database, pod, "SET GLOBAL clone_max_data_bandwidth = 0");
}

/** Limits the disk operations of a member's container. Under cgroup v2, it does nothing. */
export async function slowDownDisk(database: Database, pod: string, iops: number): Promise<void> {
  const pid = (await serverPids(database)).get(pod);
  if (pid === undefined) throw new Error(`${pod} runs no mysqld`);
  if (cgroupFolder(pid, "blkio") !== undefined) limitDisks([pid], iops);
}

export async function reportOf(
  database: Database,
  pod: string,
): Promise<InstanceReport | undefined> {
  const found = (await getPods(database)).find(({ metadata }) => metadata.name === pod);
  return parseInstanceReport(found?.metadata.annotations?.[AGENT_REPORT_ANNOTATION]);
}

/** Waits until the agent of `pod` reports an action or a progress that matches. */
export function untilDoing(database: Database, pod: string, what: RegExp): Promise<void> {
  return waitFor(`${pod} at ${what}`, STEP_TIMEOUT_MS, async () => {
    const { action, progress, state, waiting } = await reportOf(database, pod) ?? {};
    const doing = `${state} ${action?.type} ${progress}`;
    return what.test(doing) || `${doing} ${waiting?.message}`;
  }, 200);
}

/** The actions that the current agent of `pod` has begun. */
export async function actionsOf({ namespace }: Database, pod: string): Promise<string[]> {
  const log = await kubectl(["-n", namespace, "logs", pod, "-c", "agent"]);
  return log.split("\n").filter((line) => line.includes("instance action begins"))
    .map((line) => String(JSON.parse(line).action));
}

/** Deletes the claim and the Pod of a member, which leaves the group in order. */
export async function replaceVolume({ namespace }: Database, pod: string): Promise<void> {
  await kubectl(["-n", namespace, "delete", "--wait=false", `pvc/data-${pod}`]);
  await kubectl(["-n", namespace, "delete", `pod/${pod}`], { limitMs: STEP_TIMEOUT_MS });
}
