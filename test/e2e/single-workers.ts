// Waits for the rejoins and comparisons that a cascading foreign key causes, so that they add no
// fault to a test's own.

import { parseInstanceReport } from "../../src/api/agent/instance-report.ts";
import { noticesOf, verificationOf } from "../../src/api/cluster/verification.ts";
import { AGENT_REPORT_ANNOTATION } from "../../src/api/labels.ts";
import { getClusterStatus } from "./backups.ts";
import { type Database, getPods, primaryOf, sql, waitUntilRight } from "./database.ts";
import { waitFor } from "./wait.ts";

const REJOINS_MS = 300_000;

/** Another member may be the primary afterwards. */
export async function untilSingleWorkers(database: Database): Promise<void> {
  const pods = await getPods(database);
  // A lone member would otherwise rejoin after a scale-up. Its agent starts the group again.
  if (pods.length === 1) await sql(database, await primaryOf(database), "STOP GROUP_REPLICATION");
  await waitFor("every member has one applier worker", REJOINS_MS, async () => {
    const appliers = (await getPods(database)).map(({ metadata }) =>
      parseInstanceReport(metadata.annotations?.[AGENT_REPORT_ANNOTATION])?.applier
    );
    return appliers.every((applier) => applier === "single") || appliers.join();
  });
  await waitUntilRight(database, pods.length);
  if (pods.length === 1) return;
  await waitFor("the last comparison has found them equal", REJOINS_MS, async () => {
    const status = await getClusterStatus(database);
    const isEqual = noticesOf(status).comparedCascades === "all" &&
      verificationOf(status)?.state === "Equal";
    return isEqual || JSON.stringify(status.verification);
  });
}
