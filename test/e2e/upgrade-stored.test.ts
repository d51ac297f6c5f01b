// The Cluster objects and volumes of the first releases open with today's operator. No Pod of such a
// release runs beside it: a StatefulSet without Pods is only stored data.

import process from "node:process";
import t from "tap";
import { safety } from "../safety.ts";
import { getPods, manifest, primaryOf, sql, waitUntilRight } from "./database.ts";
import { apply, kubectl, patchSpec } from "./kubectl.ts";
import { restrictedNamespace } from "./namespace.ts";
import { hasTakenOver, TODAY, withVersion } from "./versions.ts";
import { waitFor } from "./wait.ts";

const TIMEOUT_MS = 300_000;
/** A real MySQL Shell rejects the option file of 0.1.0. */
const RELEASE = process.env["REAL_MYSQLSH"] ? "0.2.0" : "0.1.0";
const WRITES = [
  "CREATE DATABASE app",
  "CREATE TABLE app.t (id INT PRIMARY KEY)",
  "INSERT INTO app.t VALUES (1), (2)",
];

t.test(`the volumes of ${RELEASE} open with every row`, async (t) => {
  const database = { namespace: await restrictedNamespace(t, "upgrade-stored"), name: "old" };
  await withVersion(RELEASE, async () => {
    await apply(manifest(database));
    await waitUntilRight(database, 3, TIMEOUT_MS);
    for (const statement of WRITES) await sql(database, await primaryOf(database), statement);
    await patchSpec(database, { paused: true });
    const paused = "--for=jsonpath={.status.observedGeneration}=2";
    await kubectl(["-n", database.namespace, "wait", "mysqlcluster/old", paused]);
    await kubectl(["-n", database.namespace, "scale", "statefulset/old", "--replicas=0"]);
    await waitFor("no Pods", TIMEOUT_MS, async () => !(await getPods(database)).length || "some");
  });
  await patchSpec(database, { paused: false });
  await hasTakenOver(TODAY, database);
  await waitUntilRight(database, 3, TIMEOUT_MS);
  for (const pod of ["old-0", "old-1", "old-2"]) {
    const rows = await sql(database, pod, "SELECT id FROM app.t ORDER BY id");
    t.strictSame(rows, ["1", "2"], safety(`${pod} has every row`));
    await waitFor(`a bounded message cache and small log files on ${pod}`, 30_000, async () => {
      const sizes = "SELECT @@group_replication_message_cache_size >> 20, @@max_binlog_size >> 20";
      const [row = ""] = await sql(database, pod, sizes);
      return /^128\t1[4-6]$/.test(row) || row;
    });
  }
});
