// Operations that copy the running Cluster into a second one, compare that with the ledger, and delete
// it. Like those of daily-use.ts, they leave the generator's model as it is.

import type { Chance } from "../../model/random.ts";
import { secret } from "../backups.ts";
import { type Database, manifest, type Spec } from "../database.ts";
import { apply, kubectl, patchSpec } from "../kubectl.ts";
import { drawPassword } from "../replica/plain-source.ts";
import {
  ACTIVE,
  FOLLOWING,
  peerSpec,
  setFollowing,
  waitForCopy,
  waitForGtids,
  waitForReplica,
} from "../replica/standby.ts";
import { waitFor } from "../wait.ts";
import { Client } from "./client.ts";
import { connectToPrimary, type History } from "./history.ts";
import { type Contents, diffContents, Ledger } from "./ledger.ts";
import type { Operation } from "./operations.ts";
import { summarize, WrongData } from "./verdict.ts";
import { WRITES } from "./writes.ts";

export const COPIES = {
  "clone": { weight: () => 1, seconds: 30, run: cloneCluster },
  "site switchover and back": { weight: () => 1, seconds: 50, run: switchSitesAndBack },
} satisfies Record<string, Operation>;

/** Accounts do not replicate between sites, so none of these changes one. */
const PEER_WRITES = ["create table", "insert", "update", "add column", "delete"] as const;
/** Above the numbers that the history's own client uses. */
const FIRST_PEER_WRITE = 500_000;
/** A new primary enables its events within 15 s. */
const COMPARE_TIMEOUT_MS = 60_000;

/** The clone must equal the ledger at some time during the copy. */
async function cloneCluster(history: History): Promise<void> {
  const { database, ledger } = history;
  await history.waitForEventRecord();
  const shortest = ledger.entries.length;
  const clone = await createCopy(history, "clone", {
    initFrom: { clone: { name: database.name } },
  });
  const longest = ledger.entries.length;
  await expectContents(clone, (found) => ledger.compare(found, { shortest, longest }));
  await deleteCopy(clone);
}

async function switchSitesAndBack(history: History, chance: Chance): Promise<void> {
  const { client, database, ledger } = history;
  await history.waitForEventRecord();
  await apply(secret(database.namespace, "peer", { password: drawPassword() }));
  await patchSpec(database, { replica: peerSpec("peer-primary", false) });
  await waitForReplica(database, { role: "Active" });
  const peer = await createCopy(history, "peer", {
    baseServerId: 2000,
    initFrom: { source: {} },
    replica: peerSpec(`${database.name}-primary`, true),
  });
  await waitForReplica(peer, FOLLOWING);
  history.note("  the peer follows");
  // The load pauses, because its account is an administrator, whom read_only does not stop.
  await client.exclusively(async () => {
    await switchSites(database, peer, chance);
    await expectContents(peer, (found) => diffContents(ledger.contents, found));
    history.note("  the peer is active");
    await writeAtPeer(history, peer, chance);
    await switchSites(peer, database, chance);
  });
  await patchSpec(database, { replica: null });
  await deleteCopy(peer);
}

async function switchSites(from: Database, to: Database, chance: Chance): Promise<void> {
  for (const site of chance.shuffled([from, to])) await setFollowing(site, site === from);
  await waitForReplica(to, ACTIVE);
  await waitForReplica(from, FOLLOWING);
}

/** For restores of the history's Cluster, such a write has settled only when that Cluster has it. */
async function writeAtPeer(history: History, peer: Database, chance: Chance): Promise<void> {
  const { database, ledger } = history;
  const atPeer = new Ledger();
  const client = new Client(atPeer, () => connectToPrimary(peer));
  const from = Date.now();
  try {
    for (const [index, what] of PEER_WRITES.entries()) {
      const write = WRITES[what]({
        contents: ledger.contents,
        n: FIRST_PEER_WRITE + index,
        chance,
      });
      const error = await client.write(what, () => write);
      const entry = atPeer.entries[index];
      if (entry?.gtid === undefined) throw new Error(`the active peer refused "${what}": ${error}`);
      await waitForGtids(database, entry.gtid);
      ledger.record({ ...entry, settledAt: Date.now() + 1 });
    }
  } finally {
    client.close();
  }
  history.outages.push({ from, to: Date.now() });
}

async function createCopy(history: History, name: string, spec: Spec): Promise<Database> {
  const copy = { namespace: history.database.namespace, name };
  await apply(manifest(copy, { members: 1, ...spec }));
  await waitForCopy(copy, 1);
  return copy;
}

async function deleteCopy({ name, namespace }: Database): Promise<void> {
  await kubectl(["-n", namespace, "delete", "mysqlcluster", name, "--wait=false"]);
}

/** Only the status of events may take time to become right. @throws WrongData */
async function expectContents(
  copy: Database,
  compare: (found: Contents) => string[],
): Promise<void> {
  const client = new Client(new Ledger(), () => connectToPrimary(copy));
  let differences: string[] = [];
  await waitFor(`the events of ${copy.name}`, COMPARE_TIMEOUT_MS, async () => {
    differences = compare(await client.read());
    const isPending = differences.length > 0 &&
      differences.every((line) => line.startsWith("event "));
    return !isPending || differences.join("; ");
  }, 1000).finally(() => client.close());
  const problems = summarize(`the ${copy.name} differs from the ledger`, differences);
  if (problems.length > 0) throw new WrongData(problems);
}
