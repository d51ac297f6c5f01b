// Each alert of deploy/monitoring fires for its fault in a real Cluster, and resolves with it.

import t from "tap";
import { often, s3ForPods, secretsOf, storage } from "../backups.ts";
import { manifest, primaryOf, secondariesOf, sql, waitUntilRight } from "../database.ts";
import { signalServer } from "../faults.ts";
import { apply, patchSpec } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import { operatorIs } from "../operator.ts";
import { Prometheus } from "../prometheus.ts";

const MEMBERS = 3;
const MINUTE = 60_000;
/** Of what is too old after so many days. */
const OLD = { MySQLBackupOld: 3, MySQLBackupNotVerified: 16 };

t.test("alerts fire for their faults", async (t) => {
  const server = await s3ForPods(t);
  const database = { namespace: await restrictedNamespace(t, "alerts"), name: "main" };
  const storageProvider = storage(server, "keys");
  await apply(
    ...secretsOf(database.namespace),
    manifest(database, { members: MEMBERS, archive: { storageProvider, intervalSeconds: 2 } }),
  );
  await waitUntilRight(database, MEMBERS, 4 * MINUTE);
  const prometheus = new Prometheus(t, OLD);
  await prometheus.waitFor(["MySQLNoUsableBackup"], MINUTE);
  await apply(often(database, { storageProvider }));
  await prometheus.waitFor(Object.keys(OLD), 6 * MINUTE, true);
  t.pass(
    "only the age alerts fire on a healthy Cluster, days after its last backup and restore test",
  );
  await apply(often(database, { storageProvider, suspend: true }));

  const primary = await primaryOf(database);
  await sql(database, primary, "CREATE DATABASE keyless");
  await sql(database, primary, "CREATE TABLE keyless.t (id INT PRIMARY KEY)");
  await sql(database, primary, "SET sql_generate_invisible_primary_key = OFF");
  await sql(database, primary, "ALTER TABLE keyless.t DROP PRIMARY KEY");
  await prometheus.waitFor(["MySQLClusterWarning"], 3 * MINUTE);
  await sql(database, primary, "DROP DATABASE keyless");
  const [late = "", stuck = ""] = await secondariesOf(database);
  await server.destroy();
  await sql(database, late, "SET @mysql_operator_dump = 1"); // the agent lets a dump block
  await sql(database, late, "FLUSH TABLES WITH READ LOCK");
  await sql(database, primary, "CREATE DATABASE waits");
  await signalServer(database, stuck, "STOP");
  const faults = [`MySQLMemberLags ${late}`, `MySQLAgentStuck ${stuck}`, "MySQLArchiveLate"];
  await prometheus.waitFor([...faults, "MySQLClusterNotReady"], 4 * MINUTE);
  t.notMatch(await prometheus.firing(), /NotAvailable/, "the others take writes");
  await signalServer(database, primary, "STOP");
  await prometheus.waitFor(["MySQLClusterNotAvailable"], MINUTE);

  await Promise.all([primary, stuck].map((pod) => signalServer(database, pod, "CONT")));
  await sql(database, late, "UNLOCK TABLES").catch(() => {}); // its connection may be gone, and the lock with it
  await patchSpec(database, { archive: null });
  await waitUntilRight(database, MEMBERS, 5 * MINUTE);
  await prometheus.waitFor(Object.keys(OLD), 2 * MINUTE, true);
  t.pass("each alert resolves when its fault ends");

  t.teardown(() => operatorIs(true));
  await operatorIs(false);
  await prometheus.waitFor(["MySQLOperatorMissing"], MINUTE);
});
