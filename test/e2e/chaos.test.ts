// A Cluster heals without its operator and loses no row. Injects some of the faults of
// scripts/chaos.sh once each under the write checker and the careless clients, and then powers off
// all nodes. Other files cover the remaining faults, and `./scripts/test.sh long` injects all of them
// with the operator.

import t, { type Test } from "tap";
import { compareMembers } from "../../scripts/chaos/inspect.ts";
import type { Kind } from "../../scripts/chaos/schedule.ts";
import { renderOptionFile } from "../../src/mysql/accounts/accounts.ts";
import { safety } from "../safety.ts";
import { LOGIN } from "./careless/kinds.ts";
import { startCarelessClients } from "./careless/on-kubernetes.ts";
import { CHAOS_SEED, eachOnce, finishCarelessClients } from "./client-guarantees.ts";
import {
  type Database,
  primaryOf,
  rootPassword,
  secondariesOf,
  sql,
  waitUntilRight,
} from "./database.ts";
import { powerCycle } from "./faults.ts";
import { healedByItself, wholeAt } from "./healing.ts";
import { kubectl } from "./kubectl.ts";
import { operatorIs } from "./operator.ts";
import { startWriterOutside } from "./outside-writer.ts";
import { standingCluster } from "./shared-cluster.ts";
import { lives } from "./versions.ts";
import { waitFor } from "./wait.ts";
import { countOf, everyRowIsEverywhere } from "./writer.ts";

const ALL_SERVERS: Kind = "all mysqld at once";
const KINDS: readonly Kind[] = [
  ALL_SERVERS,
  "delete Pod with its volume",
  "freeze mysqld (SIGSTOP)",
  "cut off from another node, one way",
  "lost DNS queries and a crash of the primary",
  "packet loss",
  "wrong MTU",
];
/** The target for recovery from a complete outage. It usually takes half a minute. */
const BACK_MS = 90_000;

// Guarantee: self-healing
t.test("a Cluster heals without the operator", async (t) => {
  const database = await standingCluster(t);

  // MySQL Shell starts no group again in which a table has no primary key: this one gets an invisible one.
  const primary = await primaryOf(database);
  await sql(database, primary, "CREATE DATABASE IF NOT EXISTS notes");
  await sql(database, primary, "CREATE TABLE notes.log (text TEXT) SELECT 'kept' text");

  const clients = await startCarelessClients(t, database, CHAOS_SEED);
  await operatorIs(false);
  t.teardown(() => operatorIs(true));
  const outcomes = await eachOnce(t, database, { clients, healed: healedByItself, kinds: KINDS });
  const killed = outcomes.find(({ round }) => round[0]?.kind === ALL_SERVERS);
  // The other members then catch up with the writers, for as long as the machine's CPU dictates.
  const outageMs = killed?.outageMs ?? Infinity;
  // Guarantee: outage-recovery
  t.ok(outageMs <= BACK_MS, `all servers killed: writes resumed after ${seconds(outageMs)} s`);
  // Guarantee: outage-recovery
  await t.test("the Cluster recovers after all nodes lose power", (t) => allNodesOff(t, database));
  await finishCarelessClients(t, clients);

  const before = await lives(database);
  await operatorIs(true);
  await waitUntilRight(database, 3);
  t.strictSame(await lives(database), before, "the operator's return restarted nothing");
  t.strictSame(
    await sql(database, await primaryOf(database), "TABLE notes.log"),
    ["kept"],
    safety("the row written before the faults is there"),
  );
  t.match(await compareMembers(database), /^Equal:/, safety("the members have equal data"));
  await sql(database, await primaryOf(database), `DROP USER ${LOGIN.user}`);
  await sql(database, await primaryOf(database), "DROP DATABASE notes");
  await readsThroughReplicas(t, database);
});

async function allNodesOff(t: Test, database: Database): Promise<void> {
  const writer = await startWriterOutside(t, database, { clients: 2, number: 2 });
  await powerCycle("node1", "node2", "node3");
  const start = Date.now();
  // Ends the writer after the first row: a member that comes back catches up with what is written meanwhile, and how
  // fast it does is the machine's business.
  const before = countOf(await writer.report());
  await waitFor("a row acknowledged after the fault", 150_000, async () => {
    const now = countOf(await writer.report());
    return now > before || `${now} rows, as many as before`;
  });
  const report = await writer.stop();
  const back = await wholeAt(database, 3, { healed: healedByItself, limitMs: BACK_MS });
  const took = `all nodes off and on: healthy again ${
    seconds(back - start)
  } s after they were Ready`;
  t.ok(back - start <= BACK_MS, took);
  await everyRowIsEverywhere(t, database, report);
}

/** Reads through NAME-replicas reach secondaries only. */
async function readsThroughReplicas(t: Test, database: Database): Promise<void> {
  const secondaries = await secondariesOf(database);
  const exec = ["-n", database.namespace, "exec", "-i", "main-0", "-c", "mysql", "--", "mysql"];
  const login = ["--defaults-file=/dev/stdin", "-hmain-replicas"];
  const input = renderOptionFile({ user: "root", password: await rootPassword(database) });
  const read = [...exec, ...login, "-Ne", "SELECT @@report_host, COUNT(*) FROM app.written"];
  const rows: string[] = [];
  for (let count = 0; count < 8; count++) {
    rows.push(...(await kubectl(read, { input })).trim().split("\n"));
  }
  t.equal(rows.length, 8);
  const seen = [...new Set(rows.map((row) => row.split(".")[0] ?? ""))];
  t.ok(seen.every((pod) => secondaries.includes(pod)), `reads were answered by ${seen.join(", ")}`);
}

function seconds(ms: number): string {
  return (ms / 1000).toFixed(1);
}
