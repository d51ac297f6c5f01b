// Connects the careless clients to a Cluster on Kubernetes.

import { ROLE_LABEL } from "../../../src/api/labels.ts";
import { type Database, getPods, primaryOf, sql } from "../database.ts";
import { connect } from "../mysql.ts";
import { untilSingleWorkers } from "../single-workers.ts";
import { CarelessClients, type Member } from "./clients.ts";
import { LOGIN, SETUP } from "./kinds.ts";

/** The clients share a list of Pods for this long, because a read can cost a kubectl process. */
const CACHE_MS = 2000;

/** The Cluster must be healthy, and the operator must run. The clients stop at the teardown. */
export async function startCarelessClients(
  t: { teardown(end: () => Promise<unknown>): void },
  database: Database,
  seed: number,
): Promise<CarelessClients> {
  const primary = await primaryOf(database);
  for (const statement of SETUP) await sql(database, primary, statement);
  await untilSingleWorkers(database);
  let cache: { at: number; members: Promise<Member[]> } | undefined;
  const clients = new CarelessClients(seed, () => {
    if (cache === undefined || Date.now() - cache.at > CACHE_MS) {
      cache = { at: Date.now(), members: readMembers(database) };
    }
    return cache.members;
  });
  t.teardown(() => clients.stop());
  clients.start();
  return clients;
}

async function readMembers(database: Database): Promise<Member[]> {
  return (await getPods(database)).map(({ metadata: { labels, name }, status: { podIP } }) => ({
    name,
    role: labels?.[ROLE_LABEL],
    connect: async () => {
      if (podIP === undefined) throw new Error(`${name} has no address`);
      return await connect({ ...LOGIN, address: podIP }, () => {});
    },
  }));
}
