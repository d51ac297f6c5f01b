// Point-in-time recovery in place, after two switchovers since the backup. The writes after the
// target stay readable in the previous data.

import type { Test } from "tap";
import type { S3Server } from "../../fixtures/objectstore/s3-server.ts";
import { SET_PRIMARY_ANNOTATION } from "../../src/api/labels.ts";
import { safety } from "../safety.ts";
import { backup, storage, waitUntilComplete } from "./backups.ts";
import { type Database, getCluster, sql, waitUntilRight } from "./database.ts";
import { apply, kubectl } from "./kubectl.ts";
import { waitFor } from "./wait.ts";

const ROWS = "SELECT id FROM shop.undo ORDER BY id";
/** As the documentation has it. */
const LOOK = `
  old=$(ls -dt /var/lib/mysql/data.before-* | head -1) &&
  mysqld --no-defaults --persisted-globals-load=OFF --datadir="$old" --skip-grant-tables --skip-networking \
    --mysqlx=OFF --secure-file-priv=NULL --socket=/tmp/old.sock --pid-file=/tmp/old.pid --log-error=/tmp/old.log --daemonize &&
  mysql --socket=/tmp/old.sock -N -e "${ROWS}; SHUTDOWN"`;

export async function undoes(t: Test, database: Database, server: S3Server): Promise<void> {
  const { name, namespace } = database;
  const insert = (id: number) => sql(database, primary, `INSERT INTO shop.undo VALUES (${id})`);
  let primary = (await getCluster(database)).status?.primary ?? "";
  await sql(database, primary, "CREATE TABLE shop.undo (id INT PRIMARY KEY)");
  await insert(1);
  await apply(backup(database, "daily", {
    storageProvider: storage(server, "keys"),
    encryptionKeySecret: { name: "encryption" },
  }));
  await waitUntilComplete(database, ["mysqlbackups", "daily"], 240_000);
  for (const id of [2, 3]) {
    await insert(id);
    const next = primary === `${name}-0` ? `${name}-1` : `${name}-0`;
    const wish = `mysql.oracle.com/set-primary=${next}`;
    await kubectl(["-n", namespace, "annotate", "mysqlcluster", name, wish]);
    await waitFor(`${next} as a writable primary, and the request removed`, 60_000, async () => {
      const { metadata, status } = await getCluster(database);
      if (status?.primary !== next) return `it is ${status?.primary}`;
      const { annotations = {} } = metadata as { annotations?: object };
      if (SET_PRIMARY_ANNOTATION in annotations) return "the request is still there";
      // The status names a new primary while its server is still read-only.
      const [readOnly] = await sql(database, next, "SELECT @@super_read_only");
      return readOnly === "0" || `super_read_only is ${readOnly}`;
    });
    primary = next;
  }
  await insert(4);
  const until = Math.ceil(Date.now() / 1000) * 1000;
  await waitFor("the next second", 5_000, async () => Date.now() > until + 100 || "not yet");
  await sql(database, primary, "DELETE FROM shop.undo");
  await insert(5);
  await apply({
    apiVersion: "mysql.oracle.com/v1alpha1",
    kind: "Restore",
    metadata: { name: "undo", namespace },
    spec: {
      ...{ cluster: { name }, backup: { name: "daily" } },
      until: { time: new Date(until).toISOString() },
    },
  });
  const began = Date.now();
  await waitUntilComplete(database, ["mysqlrestores", "undo"], 300_000);
  t.pass(`it takes writes again after ${Math.round((Date.now() - began) / 1000)} s`);
  await waitUntilRight(database, 2, 180_000);
  for (const pod of [`${name}-0`, `${name}-1`]) {
    t.strictSame(
      await sql(database, pod, ROWS),
      ["1", "2", "3", "4"],
      safety(`${pod} has what was before`),
    );
    const exec = ["-n", namespace, "exec", pod, "-c", "mysql", "--", "sh", "-c", LOOK];
    t.strictSame(
      (await kubectl(exec)).trim(),
      "5",
      safety(`${pod} keeps what was written after it`),
    );
  }
}
