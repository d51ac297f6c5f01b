// Observes a Cluster that follows a source: its reported state, and its data compared with the source's.

import type { Test } from "tap";
import type { ReplicaReport } from "../../../src/api/agent/replica.ts";
import { safety } from "../../safety.ts";
import { getClusterStatus } from "../backups.ts";
import { condition, type Database, getCluster, getPods, isRight, sql } from "../database.ts";
import { patchSpec } from "../kubectl.ts";
import { serviceAddress } from "../outside-writer.ts";
import { waitFor } from "../wait.ts";
import type { Report, Writer } from "../writer.ts";

export const REPLICA_TIMEOUT_MS = 120_000;
export const COPY_TIMEOUT_MS = 480_000;
export const GTIDS_SQL = "SELECT REPLACE(@@gtid_executed, '\\n', '')";
export const FOLLOWING = { role: "Standby", state: "Following" } as const;
export const ACTIVE = { role: "Active", state: "Active" } as const;

/** spec.replica of a site whose Secret "peer" has the shared password. */
export function peerSpec(host: string, enabled: boolean): object {
  return {
    enabled,
    peer: true,
    source: { host, credentialsSecret: { name: "peer" }, insecureSkipTLSVerify: true },
  };
}

/** The address of a new Cluster's primary Service. */
export async function waitForServiceAddress(database: Database): Promise<string> {
  let address = "";
  await waitFor(`the Service of ${database.name}`, REPLICA_TIMEOUT_MS, async () => {
    address = await serviceAddress(database, "primary");
    return true;
  });
  return address;
}

export function setFollowing(database: Database, enabled: boolean): Promise<void> {
  return patchSpec(database, { replica: { enabled } });
}

/** Waits until status.replica has the given values. */
export function waitForReplica(database: Database, wanted: Partial<ReplicaReport>): Promise<void> {
  const fact = `${database.namespace}/${database.name} to report ${JSON.stringify(wanted)}`;
  return waitFor(fact, REPLICA_TIMEOUT_MS, async () => {
    const { replica } = await getClusterStatus(database);
    const keys = Object.keys(wanted) as (keyof ReplicaReport)[];
    return keys.every((key) => replica?.[key] === wanted[key]) || JSON.stringify(replica ?? null);
  });
}

/** Waits until a Cluster with initFrom is healthy. @throws at once if the copy fails */
export async function waitForCopy(database: Database, members: number): Promise<void> {
  let failure: string | undefined;
  await waitFor(`the copy into ${database.name}`, COPY_TIMEOUT_MS, async () => {
    const ready = condition(await getCluster(database), "Ready");
    if (ready?.reason === "RestoreFailed") failure = ready.message;
    return failure !== undefined || await isRight(database, members);
  }, 1000);
  if (failure !== undefined) throw new Error(`the copy into ${database.name} failed: ${failure}`);
}

/** Waits until every member has applied these transactions. It needs no operator. */
export function waitForGtids(database: Database, gtids: string): Promise<void> {
  return waitFor(`${database.name} to catch up`, REPLICA_TIMEOUT_MS, async () => {
    const missing = await onEveryMember(
      database,
      `SELECT GTID_SUBTRACT('${gtids}', @@gtid_executed)`,
    );
    return missing.every(([set]) => set === "") || `missing: ${missing.join("; ")}`;
  });
}

/** The query's rows on each member. */
export async function onEveryMember(database: Database, query: string): Promise<string[][]> {
  const pods = await getPods(database);
  if (pods.length === 0) throw new Error(`${database.name} has no Pods`);
  return await Promise.all(pods.map(({ metadata }) => sql(database, metadata.name, query)));
}

/** Asserts that the query comes to return these rows on every member. */
export async function everyMemberHas(
  t: Test,
  database: Database,
  { query, rows, title }: { query: string; rows: readonly string[]; title: string },
): Promise<void> {
  const problem = await waitFor(title, 60_000, async () => {
    const other = (await onEveryMember(database, query)).find((seen) => `${seen}` !== `${rows}`);
    return other === undefined || `${other}, not ${rows}`;
  }).catch(String);
  t.equal(problem, undefined, safety(title));
}

/** Waits until the host has accepted, or refused as read-only, several more of the checker's writes. */
export async function waitForWrites(
  writer: Writer,
  host: string,
  outcome: keyof Report["byHost"][string],
  count = 5,
): Promise<void> {
  const read = async (): Promise<number> => (await writer.report()).byHost[host]?.[outcome] ?? 0;
  const before = await read();
  await waitFor(`${count} writes ${outcome} by ${host}`, REPLICA_TIMEOUT_MS, async () => {
    const seen = await read() - before;
    return seen >= count || `${seen}`;
  }, 100);
}
