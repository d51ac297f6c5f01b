// A my.cnf keeps mysqld from starting, first in a new Cluster and then in one with data. Correcting
// it is enough: the operator replaces the Pod.

import t from "tap";
import { safety } from "../safety.ts";
import { condition, type Database, getCluster, manifest, sql, waitUntilRight } from "./database.ts";
import { WITH_MY_CNF, writeMyCnf } from "./day-two.ts";
import { apply, kubectl } from "./kubectl.ts";
import { restrictedNamespace } from "./namespace.ts";
import { waitFor } from "./wait.ts";

// Guarantee: corrected-config
t.test("a corrected my.cnf reaches a Pod that never started", async (t) => {
  const namespace = await restrictedNamespace(t, "corrected");
  const database: Database = { namespace, name: "main" };
  const configure = (lines: string) => writeMyCnf(database, lines);
  const untilStuck = () =>
    waitFor("a condition that says what crashes", 120_000, async () => {
      const ready = condition(await getCluster(database), "Ready");
      return ready?.status === "False" && /container \w+ (exited|is waiting)/.test(ready.message) ||
        `${ready?.status} ${ready?.reason}: ${ready?.message}`;
    });

  await configure("expire-logs-days=7"); // gone since 8.4
  await apply(manifest(database, { members: 1, ...WITH_MY_CNF }));
  await untilStuck();
  await configure("default_time_zone='Europe/Berlin' # a flag\nbinlog_expire_logs_seconds=604800");
  await waitUntilRight(database, 1, 180_000);
  const zone =
    "SELECT @@global.time_zone, CONVERT_TZ('2026-07-01 12:00:00', 'UTC', 'Europe/Berlin')";
  t.strictSame(await sql(database, "main-0", zone), ["Europe/Berlin\t2026-07-01 14:00:00"]);

  await sql(database, "main-0", "CREATE USER kept");
  // This passes validation, so the member does not fall back to its previous settings.
  await configure("default_storage_engine=NoSuchEngine");
  await kubectl(["-n", namespace, "delete", "pod", "main-0"]);
  await untilStuck();
  await configure("binlog_expire_logs_seconds=604800");
  await waitUntilRight(database, 1, 180_000);
  t.strictSame(
    await sql(database, "main-0", "SELECT user FROM mysql.user WHERE user = 'kept'"),
    ["kept"],
    safety("the data is kept"),
  );
  const events = await kubectl([
    ...["-n", namespace, "get", "events", "--field-selector=reason=PodReplaced", "-o", "name"],
  ]);
  t.equal(events.trim().split("\n").length, 2, "each replacement has an Event");
});
