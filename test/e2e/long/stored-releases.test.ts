// The objects, volumes and backups of each release before 0.6.0 open with today's operator, after
// the remedy in the Cluster's status. RELEASES selects some, separated by spaces.

import process from "node:process";
import t from "tap";
import { safety } from "../../safety.ts";
import { backup, waitUntilComplete } from "../backups.ts";
import { type Database, getPods, manifest, primaryOf, sql, waitUntilRight } from "../database.ts";
import { apply, kubectl } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import { restartOnVolumes } from "../older-release.ts";
import { createSharedClaim } from "../shared-volume.ts";
import { haveAgentsOf, TODAY, withVersion } from "../versions.ts";
import { waitFor } from "../wait.ts";

const TIMEOUT_MS = 300_000;
const RELEASES = (process.env["RELEASES"] ?? "0.1.0 0.2.0 0.3.0 0.4.0 0.5.0").split(" ");
const WRITES = [
  "CREATE DATABASE app",
  "CREATE TABLE app.t (id INT PRIMARY KEY)",
  "INSERT INTO app.t VALUES (1), (2)",
  "CREATE USER app IDENTIFIED BY 'secret'",
  "GRANT SELECT ON app.* TO app",
];
const CONTENT = "SELECT GROUP_CONCAT(id ORDER BY id), HEX(authentication_string), Select_priv " +
  "FROM app.t, (SELECT authentication_string FROM mysql.user WHERE user = 'app') login, " +
  "mysql.db WHERE db.user = 'app' GROUP BY 2, 3";

async function readMembers(database: Database): Promise<string[]> {
  const pods = await getPods(database);
  return (await Promise.all(pods.map(({ metadata }) => sql(database, metadata.name, CONTENT))))
    .flat();
}

for (const release of RELEASES) {
  // The first release has no backups.
  const isFirst = release === "0.1.0";
  const skip = isFirst && process.env["REAL_MYSQLSH"] !== undefined &&
    "a real MySQL Shell rejects the option file of that release";
  t.test(`the data of ${release} opens with every row and account`, { skip }, async (t) => {
    const namespace = await restrictedNamespace(t, `stored-${release.replaceAll(".", "-")}`);
    const database = { namespace, name: "old" };
    const members = isFirst ? 3 : 1;
    const [content = ""] = await withVersion(release, async () => {
      await apply(manifest(database, { members }));
      await waitUntilRight(database, members, TIMEOUT_MS);
      const primary = await primaryOf(database);
      for (const statement of WRITES) await sql(database, primary, statement);
      if (!isFirst) {
        await createSharedClaim(t, namespace, "backups");
        const storageProvider = { persistentVolumeClaim: { claimName: "backups" } };
        await apply(backup(database, "first", { storageProvider }));
        await waitUntilComplete(database, ["mysqlbackups", "first"], TIMEOUT_MS);
      }
      return await sql(database, primary, CONTENT);
    });
    t.match(content, /^1,2\t\w+\tY$/);

    await restartOnVolumes(database);
    await haveAgentsOf(TODAY, database);
    await waitUntilRight(database, members, TIMEOUT_MS);
    const expected = Array(members).fill(content);
    t.strictSame(await readMembers(database), expected, safety("every member has them"));
    await waitFor("a bounded message cache and small log files", 30_000, async () => {
      const sizes = "SELECT @@group_replication_message_cache_size >> 20, @@max_binlog_size >> 20";
      const [row = ""] = await sql(database, "old-0", sizes);
      return /^128\t1[4-6]$/.test(row) || row;
    });

    if (!isFirst) {
      const copy = { namespace, name: "copy" };
      await apply(manifest(copy, { members, initFrom: { backup: { name: "first" } } }));
      await waitUntilRight(copy, members, TIMEOUT_MS);
      t.strictSame(await readMembers(copy), expected, safety("and so has its backup"));
    }
    // The next release's operator must not find a Cluster of today's.
    await kubectl(["-n", namespace, "delete", "mysqlclusters", "--all"]);
  });
}
