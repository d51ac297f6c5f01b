// An ALTER TABLE waits for dumps on both secondaries while the operator is deleted. New connections
// to main-readable are never refused, and read data that is at most 15 s older than the limit.

import t from "tap";
import { manifest, primaryOf, secondariesOf, sql, waitUntilRight } from "./database.ts";
import { apply, kubectl } from "./kubectl.ts";
import { restrictedNamespace } from "./namespace.ts";
import { operatorIs } from "./operator.ts";
import { waitFor } from "./wait.ts";

const LIMIT_MS = 300_000;
const timeout = 4 * LIMIT_MS;
t.setTimeout(timeout);

const MAX_AGE_MS = 60_000 + 15_000;
const SETUP = [
  "CREATE DATABASE app",
  "CREATE USER reader",
  "GRANT SELECT ON app.* TO reader",
  "CREATE TABLE app.beats (at BIGINT PRIMARY KEY)",
  "CREATE TABLE app.items (id INT PRIMARY KEY)",
];
const READ = "SELECT @@super_read_only, COUNT(*) FROM app.beats";

t.test("reads stay fresh and available during a long ALTER TABLE", { timeout }, async (t) => {
  const database = { namespace: await restrictedNamespace(t, "lag"), name: "main" };
  await apply(manifest(database, { members: 3 }));
  await waitUntilRight(database, 3, LIMIT_MS);
  const [primary, secondaries] = [await primaryOf(database), await secondariesOf(database)];
  for (const statement of SETUP) await sql(database, primary, statement);

  const read = async (service: string): Promise<{ isSecondary: boolean; rows: number }> => {
    const exec = ["-n", database.namespace, "exec", primary, "--container=mysql", "--"];
    const login = ["--no-defaults", `--host=${service}`, "--user=reader", "--connect-timeout=10"];
    const output = await kubectl([...exec, "mysql", ...login, "-NBe", READ]);
    const [readOnly, rows] = output.trim().split("\t");
    return { isSecondary: readOnly === "1", rows: Number(rows) };
  };
  const beats: number[] = [];
  const errors: string[] = [];
  let worstAgeMs = 0;
  /** Writes a row, and notes the age of the oldest row that a new connection misses. */
  const probe = async (): Promise<boolean> => {
    await sql(database, primary, `INSERT app.beats VALUES (${Date.now()})`);
    const now = Date.now();
    beats.push(now);
    const { isSecondary, rows } = await read("main-readable").catch((error: unknown) => {
      errors.push(String(error));
      throw error;
    });
    worstAgeMs = Math.max(worstAgeMs, now - (beats[rows] ?? now));
    return isSecondary;
  };

  await operatorIs(false);
  try {
    // sql() keeps one connection to each member, so the transactions stay open.
    for (const pod of secondaries) {
      await waitFor(`a dump on ${pod}`, LIMIT_MS, async () => {
        await sql(database, pod, "SET @mysql_operator_dump = 1");
        await sql(database, pod, "BEGIN");
        await sql(database, pod, "SELECT * FROM app.items");
        return true;
      });
    }
    await sql(database, primary, "ALTER TABLE app.items ADD price INT");
    const end = Date.now() + MAX_AGE_MS + 10_000;
    await waitFor(
      "the primary serves the reads",
      LIMIT_MS,
      async () => !await probe() && Date.now() > end || "not yet",
      300,
    );
    await t.rejects(read("main-replicas"), /ERROR 2003/, "main-replicas has no member");

    for (const pod of secondaries) await sql(database, pod, "COMMIT");
    let streak = 0;
    await waitFor("the secondaries serve the reads again", LIMIT_MS, async () => {
      streak = await probe() ? streak + 1 : 0;
      return streak >= 20 || "the primary answers";
    }, 300);
  } finally {
    await operatorIs(true);
  }
  t.strictSame(errors, [], `none of ${beats.length} connections is refused`);
  t.ok(worstAgeMs <= MAX_AGE_MS, `the oldest data was ${worstAgeMs} ms old`);
});
