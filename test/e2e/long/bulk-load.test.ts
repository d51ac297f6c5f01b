// A new Cluster with a memory limit of 1 GiB takes a bulk load of small rows, and no server is
// killed. BULK_LOAD_ROWS is the number of rows, twenty million by default.

import { existsSync } from "node:fs";
import process from "node:process";
import t from "tap";
import { type Database, manifest, primaryOf, secondariesOf, sql } from "../database.ts";
import { everyPod, untilApplied } from "../day-two.ts";
import { apply } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import { serverPids, unreclaimableMib } from "../processes.ts";
import { makePrimary } from "../shared-cluster.ts";
import { waitFor } from "../wait.ts";

const BATCH = 10_000;
const BATCHES = Math.ceil(Number(process.env["BULK_LOAD_ROWS"] ?? 20_000_000) / BATCH);
const LIMIT_MS = 900_000;

const namespace = await restrictedNamespace(t, "bulk-load");
const database: Database = { namespace, name: "main" };
await apply(manifest(database, {
  members: 3,
  resources: { server: { limits: { memory: "1Gi" } } },
  volumeClaimTemplate: { spec: { resources: { requests: { storage: "8Gi" } } } },
}));
await untilApplied(database, LIMIT_MS);

const pids = await serverPids(database);
let primary = await primaryOf(database);
let peakMib = 0;

/** Runs a statement on the primary, and then samples every server's memory. */
async function write(statement: string): Promise<void> {
  await sql(database, primary, statement);
  for (const [pod, pid] of pids) {
    if (!existsSync(`/proc/${pid}`)) throw new Error(`mysqld of ${pod} was killed`);
    peakMib = Math.max(peakMib, unreclaimableMib(pid));
  }
}

const allHave = (expression: string, value: string | number): Promise<void> => {
  const look = async (pod: string) => (await sql(database, pod, `SELECT ${expression}`))[0];
  return waitFor(
    `${expression} is ${value}`,
    LIMIT_MS,
    everyPod(database, look, String(value)),
    2000,
  );
};

await t.test(`${BATCHES * BATCH} rows load, with a switchover in the middle`, async (t) => {
  t.equal(pids.size, 3);
  await write("CREATE DATABASE bulk");
  await write("CREATE TABLE bulk.numbers (n INT PRIMARY KEY)");
  await write(
    `INSERT INTO bulk.numbers VALUES ${Array.from({ length: BATCH }, (_, n) => `(${n})`)}`,
  );
  await write("CREATE TABLE bulk.t (id BIGINT PRIMARY KEY, code BIGINT NOT NULL UNIQUE)");
  const start = Date.now();
  for (let batch = 0; batch < BATCHES; batch++) {
    if (batch === Math.floor(BATCHES / 2)) {
      // A switchover is postponed while its target lags.
      await allHave("MAX(id) + 1 FROM bulk.t", batch * BATCH);
      [primary = ""] = await secondariesOf(database);
      await makePrimary(database, primary);
    }
    const id = `n + ${batch * BATCH}`;
    await write(`INSERT INTO bulk.t SELECT ${id}, ${id} FROM bulk.numbers`);
  }
  await allHave("COUNT(*) FROM bulk.t", BATCHES * BATCH);
  t.comment(`${Math.round((Date.now() - start) / 1000)} s, at most ${Math.round(peakMib)} MiB`);
  t.strictSame(await serverPids(database), pids, "no mysqld was killed");
});

await t.test("the largest allowed transaction fits, and a larger one is refused", async (t) => {
  const insertMebibytes = (count: number) =>
    write(
      `INSERT INTO bulk.wide SELECT NULL, REPEAT('x', 1 << 20) FROM bulk.numbers LIMIT ${count}`,
    );
  await write("CREATE TABLE bulk.wide (id SERIAL, text LONGBLOB)");
  await insertMebibytes(41);
  await t.rejects(insertMebibytes(100), /before_commit/);
  await allHave("COUNT(*) FROM bulk.wide", 41);
  t.strictSame(await serverPids(database), pids, "no mysqld was killed");
  await allHave("@@tmpdir", "/var/lib/mysql/tmp");
});
