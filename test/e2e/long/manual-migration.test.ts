// The commands of deploy/docs/migrate.md, which here move a plain MySQL 8.4 to the default series.

import t from "tap";
import { primaryOf, sql, waitUntilRight } from "../database.ts";
import { scriptOf } from "../manual.ts";
import { restrictedNamespace } from "../namespace.ts";
import { SOURCE_POD, SOURCE_USER, startPlainSource } from "../replica/plain-source.ts";
import { COPY_TIMEOUT_MS } from "../replica/standby.ts";
import { openTerminal } from "./manual-terminal.ts";

const TIMEOUT_MS = 1_800_000;
/** The reader's mysql client asks for a password, so the one in the source's Pod replaces it. */
const PRELUDE = `SOURCE_HOST=source-primary
kubectl exec ${SOURCE_POD} -- cat /data/mysql/ca.pem > source-ca.pem
mysql() { kubectl exec -i ${SOURCE_POD} -- mysql --no-defaults --socket=/tmp/socket -u root; }`;

t.setTimeout(TIMEOUT_MS);
t.test("migrate without downtime", { timeout: TIMEOUT_MS }, async (t) => {
  const namespace = await restrictedNamespace(t, "manual-migration");
  const type = await openTerminal(t, namespace);
  const follow = (section: string): Promise<string> => type(`${PRELUDE}\n${scriptOf(section)}`);

  const source = await startPlainSource(namespace, "Dump");
  await sql(source, SOURCE_POD, `DROP USER ${SOURCE_USER}`); // the manual creates it
  await sql(source, SOURCE_POD, "CREATE DATABASE shop");
  await sql(source, SOURCE_POD, "CREATE TABLE shop.t (id INT PRIMARY KEY) SELECT 1 id");
  await follow("deploy/docs/migrate.md#prepare-the-source");
  t.match(
    await follow("deploy/docs/migrate.md#copy-and-follow"),
    /Role: +Standby\nSource: +source-primary:3306\nState: +Following/,
  );

  const moved = { namespace, name: "moved" };
  const query = async (statement: string) => sql(moved, await primaryOf(moved), statement);
  await query("INSERT INTO shop.t VALUES (9)");
  t.match(await follow("deploy/docs/migrate.md#reclone-the-standby"), /State: +ReplicaDiverged/);
  await waitUntilRight(moved, 3, COPY_TIMEOUT_MS);
  t.match(await follow("deploy/docs/migrate.md#compare-with-the-source"), /^Equal: /m);

  t.match(
    await follow("deploy/docs/migrate.md#request-the-cut-over"),
    /Cut-over: +The source still takes writes[^:]*To\s+take\s+writes\s+anyway/,
  );
  await sql(source, SOURCE_POD, "INSERT INTO shop.t VALUES (2)");
  t.match(await follow("deploy/docs/migrate.md#lock-the-source"), /Role: +Active/);
  const rows = await query("SELECT id, @@read_only FROM shop.t");
  t.strictSame(rows, ["1\t0", "2\t0"], "the Cluster has both rows, and is writable");

  await follow("deploy/docs/migrate.md#finish-the-migration");
  const left = await query("SELECT COUNT(*), @@read_only FROM mysql.user WHERE user = 'mover'");
  t.strictSame(left, ["0\t0"], "the copied account is dropped, and the Cluster stays writable");

  t.match(await follow("deploy/docs/migrate.md#return-to-the-source"), /^@@read_only\n0$/m);
  t.notMatch(await type("kubectl get pvc"), /data-moved/);
});
