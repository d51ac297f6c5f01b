// bench.sh failover: kills the primary's mysqld under load. Measures the write outage, and how long
// after the election the role labels and the Service point to the new primary. A plain crash
// alternates with crashes in which clients block the secondaries or, with --lost-dns, in which
// the members lose DNS queries.

import {
  type Database,
  getPods,
  primaryOf,
  rootPassword,
  secondariesOf,
  sql,
  waitUntilRight,
} from "../../test/e2e/database.ts";
import { clearCrashHistory, killServer } from "../../test/e2e/faults.ts";
import { connect } from "../../test/e2e/mysql.ts";
import { loseDnsQueries } from "../../test/e2e/network-faults.ts";
import { waitFor } from "../../test/e2e/wait.ts";
import { type Figure, ratio } from "./figures.ts";
import { publishedAt } from "./roles-right.ts";
import { electedAt, RolesSeen } from "./roles-seen.ts";
import { bench, MEMBERS, readFlags, readRuns } from "./stage.ts";

type Blocking = {
  readonly name: string;
  readonly secondaries: number;
  /** What a client runs on each of these secondaries. */
  readonly locks: readonly string[];
  /** The primary's statement that their appliers then wait in. */
  readonly write: string;
  readonly pauses: number[];
};

type DnsLoss = { readonly percent: number };

const LIMIT_MS = 120_000;
const BLOCKINGS: readonly Blocking[] = [{
  name: "a read lock on one secondary",
  secondaries: 1,
  locks: ["LOCK TABLES blocked.items READ"],
  write: "INSERT INTO blocked.items VALUES (NULL)",
  pauses: [],
}, {
  name: "idle readers on both, and ALTER TABLE",
  secondaries: 2,
  locks: ["SET autocommit = 0", "SELECT * FROM blocked.items"],
  write: "ALTER TABLE blocked.items FORCE",
  pauses: [],
}];
const flags = readFlags("before", "lost-dns");
const dnsLosses = flags["lost-dns"]?.split(",").map(parseDnsLoss) ?? [];
/** Up to 0.4.0, a blocked failover never ends, so a comparison has no blocking clients. */
const blockings = flags["before"] === undefined && dnsLosses.length === 0 ? BLOCKINGS : [];
const CASES = [undefined, ...blockings, ...dnsLosses];
/** With equal weights, the group elects the member with the lowest UUID. */
const ELECTION_ORDER_SQL = `SELECT SUBSTRING_INDEX(MEMBER_HOST, '.', 1)
  FROM performance_schema.replication_group_members
  WHERE MEMBER_ROLE = 'SECONDARY' ORDER BY MEMBER_ID`;
const BLOCKED_SQL = `SELECT 1 FROM performance_schema.metadata_locks
  WHERE OBJECT_SCHEMA = 'blocked' AND LOCK_STATUS = 'PENDING'`;

function parseDnsLoss(text: string): DnsLoss {
  const percent = Number(text);
  if (Number.isInteger(percent) && percent >= 1 && percent <= 100) return { percent };
  throw new Error("--lost-dns must list percentages from 1 to 100, such as 50,100");
}

/** The queries are lost until the crashed member is back, or at most for LIMIT_MS. */
async function crashWithoutDns(database: Database, primary: string, loss: DnsLoss): Promise<void> {
  const undo = await loseDnsQueries(database, loss.percent);
  try {
    await killServer(database, primary);
    // A Cluster that needs DNS heals after the undo, and its write outage misses the target.
    await waitUntilRight(database, MEMBERS, LIMIT_MS).catch((error: Error) => {
      process.stdout.write(`with ${loss.percent} % of the DNS queries lost: ${error.message}\n`);
    });
  } finally {
    await undo();
  }
}

/** Returns once the appliers wait. The result disconnects the clients. */
async function block(database: Database, primary: string, how: Blocking): Promise<() => void> {
  const untilRow = (pod: string, query: string): Promise<unknown> =>
    waitFor(
      `${pod}: ${query}`,
      LIMIT_MS,
      async () => (await sql(database, pod, query)).length > 0 || "no row",
    );
  await sql(database, primary, "CREATE DATABASE IF NOT EXISTS blocked");
  await sql(database, primary, "CREATE TABLE IF NOT EXISTS blocked.items (id SERIAL PRIMARY KEY)");
  const names = (await sql(database, primary, ELECTION_ORDER_SQL)).slice(0, how.secondaries);
  const pods = (await getPods(database)).filter(({ metadata }) => names.includes(metadata.name));
  const password = await rootPassword(database);
  const clients = await Promise.all(pods.map(async ({ metadata, status }) => {
    await untilRow(metadata.name, "SELECT COUNT(*) FROM blocked.items");
    const client = await connect({ address: status.podIP ?? "", password }, () => {});
    for (const lock of how.locks) await client.query({ sql: lock, timeout: LIMIT_MS });
    return client;
  }));
  await sql(database, primary, how.write);
  for (const name of names) await untilRow(name, BLOCKED_SQL);
  return () => clients.forEach((client) => client.destroy());
}

async function untilOneIsWritable(database: Database, pods: readonly string[]): Promise<void> {
  await waitFor("a new primary is writable", LIMIT_MS, async () => {
    const values = await Promise.all(
      pods.map((pod) => sql(database, pod, "SELECT @@super_read_only")),
    );
    return values.flat().includes("0") || "both are read-only";
  });
}

await bench("failover", readRuns(6, flags) * CASES.length, () => {
  const elected: number[] = [];
  const published: number[] = [];
  const written: number[] = [];
  const withoutDns = new Map<DnsLoss, number[]>(dnsLosses.map((loss) => [loss, []]));
  return {
    play: async ({ database }, run) => {
      const variant = CASES[(run - 1) % CASES.length];
      const before = await primaryOf(database);
      await clearCrashHistory(database, before);
      if (variant !== undefined && "percent" in variant) {
        await crashWithoutDns(database, before, variant);
        return async ({ gapS }) => void withoutDns.get(variant)?.push(gapS);
      }
      if (variant !== undefined) {
        const secondaries = await secondariesOf(database);
        const disconnect = await block(database, before, variant);
        await killServer(database, before);
        await untilOneIsWritable(database, secondaries).finally(disconnect);
        return async ({ gapS }) => void variant.pauses.push(gapS);
      }
      const seen = new RolesSeen(database);
      const killed = await killServer(database, before);
      return async ({ gapS }) => {
        await seen.end();
        const now = await primaryOf(database);
        if (now === before) throw new Error(`${before} is still the primary`);
        const at = await electedAt(database, now);
        const right = publishedAt(seen.changes, now, at);
        if (right === undefined) {
          throw new Error("the labels and the Service never pointed to the new primary");
        }
        elected.push((at - killed) / 1000);
        published.push((right - at) / 1000);
        written.push(gapS);
      };
    },
    figures: () => [
      { what: "SIGKILL → new primary elected", of: "median", values: elected },
      { what: "elected → labels and Service updated", of: "median", values: published, most: 0.5 },
      { what: "SIGKILL → first acknowledged row", of: "median", values: written },
      ratio("write outage / election time", { values: written, others: elected, most: 1.1 }),
      ...blockings.flatMap(({ name, pauses: values }): Figure[] => [
        { what: `write outage with ${name}`, of: "median", values },
        ratio("that outage / the plain crash's", { values, others: written, most: 1.3 }),
      ]),
      ...[...withoutDns].flatMap(([{ percent }, values]): Figure[] => [
        { what: `write outage with ${percent} % of the DNS queries lost`, of: "median", values },
        ratio("that outage / the plain crash's", { values, others: written, most: 1.1 }),
      ]),
    ],
  };
}, { before: flags["before"] });
