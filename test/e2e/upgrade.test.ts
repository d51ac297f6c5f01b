// The released operator takes over a Cluster of this version, and this version one of the released operator, under load:
// no server restarts, and they heal, also with agents of both versions side by side. This version replaces the agents.
// Then /drain refuses other callers, and a Pod that 0.2.0 made still switches over when it is deleted.

import process from "node:process";
import t, { type Test } from "tap";
import { hasShortPause } from "./client-guarantees.ts";
import {
  type Database,
  getCluster,
  manifest,
  primaryOf,
  secondariesOf,
  sql,
  waitUntilRight,
} from "./database.ts";
import { deletionSwitchesOver, drainIsRefused } from "./drain.ts";
import { deletePod, killServer } from "./faults.ts";
import { rightAsBefore } from "./healing.ts";
import { apply, patchSpec } from "./kubectl.ts";
import { restrictedNamespace } from "./namespace.ts";
import { makePrimary, standingCluster } from "./shared-cluster.ts";
import {
  agents,
  hasTakenOver,
  haveAgentsOf,
  install,
  lives,
  podsMadeBy,
  releasedVersion,
  TODAY,
  type Version,
} from "./versions.ts";
import { waitFor } from "./wait.ts";
import { everyRowIsEverywhere, startWriter } from "./writer.ts";

t.test("an upgrade and the way back", async (t) => {
  const made = await standingCluster(t);
  const previous = await releasedVersion("0.2.0");
  t.teardown(() => install(TODAY));
  const old: Database = { namespace: await restrictedNamespace(t, "upgrade"), name: "old" };
  let replaced: string | undefined;
  if (process.env["REAL_MYSQLSH"]) {
    t.comment("left out: 0.1.0, whose option file a real MySQL Shell rejects");
    await install(previous);
    await apply(manifest(old));
  } else replaced = await backToFirstRelease(t, made, old);

  await waitUntilRight(old, 3);
  const writer = await startWriter(t, old, { hosts: ["old-primary"], clients: 2 });
  const before = await lives(old, "mysql");
  // Paused, so that its agents go straight to this version.
  await patchSpec(old, { paused: true });
  await install(previous);
  await hasTakenOver(previous, made);
  const remade = (await secondariesOf(made)).find((pod) => pod !== replaced) ?? "";
  await deletePod(made, remade);

  await writer.lap();
  await install(TODAY);
  await patchSpec(old, { paused: false });
  for (const database of [old, made]) {
    await haveAgentsOf(TODAY, database);
    await waitUntilRight(database, 3);
  }
  // Guarantee: operator-upgrade
  t.strictSame(await lives(old, "mysql"), before, "no server was restarted");
  for (const pod of ["old-0", "old-1", "old-2"]) {
    await waitFor(`a bounded message cache and small log files on ${pod}`, 30_000, async () => {
      const sizes = "SELECT @@group_replication_message_cache_size >> 20, @@max_binlog_size >> 20";
      const [row = ""] = await sql(old, pod, sizes);
      return /^128\t1[4-6]$/.test(row) || row;
    });
  }
  hasShortPause(t, "the upgrade", await writer.lap());

  t.strictSame(await podsMadeBy(previous, made), [remade], "a Pod of 0.2.0 has today's agent");
  const madeWriter = await startWriter(t, made, { hosts: ["main-primary"], clients: 2 });
  if (await primaryOf(made) !== remade) await makePrimary(made, remade);
  // Guarantee: drain-endpoint
  await drainIsRefused(t, made);
  await deletionSwitchesOver(t, made, madeWriter);

  const primary = await primaryOf(old); // heals while the deleted Pod comes back
  await heal(t, old, `SIGKILL of ${primary}'s mysqld`, () => killServer(old, primary));
  await everyRowIsEverywhere(t, old, await writer.stop());
  await waitUntilRight(made, 3);
  await everyRowIsEverywhere(t, made, await madeWriter.stop());
});

/** 0.1.0 takes `made` over and creates `old`. Returns the Pod of `made` that it recreated. */
async function backToFirstRelease(t: Test, made: Database, old: Database): Promise<string> {
  const released = await releasedVersion("0.1.0");
  await takeOver(t, released, made);
  await apply(manifest(old)); // comes up while the other one heals
  const [replaced = ""] = await secondariesOf(made);
  await heal(t, made, `deletion of ${replaced}`, () => deletePod(made, replaced));
  const three = { "main-0": TODAY.image, "main-1": TODAY.image, "main-2": TODAY.image };
  t.strictSame(
    await agents(made),
    { ...three, [replaced]: released.image },
    "both versions' agents",
  );
  const last = await primaryOf(made);
  await heal(t, made, `SIGKILL of ${last}'s mysqld`, () => killServer(made, last));
  return replaced;
}

/** Installs a version and asserts that it knows the Cluster as it is, and that nothing restarted. */
async function takeOver(t: Test, version: Version, database: Database): Promise<void> {
  const start = Date.now();
  const look = async () => ({
    lives: await lives(database),
    conditions: await conditions(database),
    instances: (await getCluster(database)).status?.instances?.map(({ name, role, state }) =>
      `${name} ${state} ${role}`
    ),
  });
  const before = await look();
  await install(version);
  await hasTakenOver(version, database);
  await waitUntilRight(database, 3);
  const seconds = ((Date.now() - start) / 1000).toFixed(1);
  t.strictSame(await look(), before, `${version.image} took over within ${seconds} s, as it was`);
}

/** What the conditions say that every version has. */
async function conditions(database: Database): Promise<Record<string, string>> {
  const found = (await getCluster(database)).status?.conditions ?? [];
  const types = ["Ready", "Available", "Progressing", "Degraded"];
  return Object.fromEntries(
    found.filter(({ type }) => types.includes(type)).map(({ type, status }) => [type, status]),
  );
}

async function heal(
  t: Test,
  database: Database,
  fault: string,
  make: () => Promise<unknown>,
): Promise<void> {
  const start = Date.now();
  await make();
  await rightAsBefore(database, 3, { healed: waitUntilRight, limitMs: 120_000 });
  t.pass(`${fault}: whole again, and for 8 s, after ${((Date.now() - start) / 1000).toFixed(1)} s`);
}
