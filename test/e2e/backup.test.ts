// A Cluster under write load is backed up to S3, and archives its binary logs. A new Cluster in
// another namespace, with its own passwords, is restored to the moment before an accidental DELETE.
// A Backup reports unusable storage within a minute.

import t, { type Test } from "tap";
import { CHECKSUMS, EVERY_KIND, WHAT_IS_THERE } from "../../fixtures/mysqld/every-kind.ts";
import { ACCESS_KEY, type S3Server } from "../../fixtures/objectstore/s3-server.ts";
import type { Backup } from "../../src/api/backup/backup.ts";
import { findCondition, isConditionTrue } from "../../src/api/conditions.ts";
import { safety } from "../safety.ts";
import { read } from "./api.ts";
import {
  backup,
  getBackup,
  getClusterStatus,
  s3ForPods,
  secret,
  secretsOf,
  storage,
  storedIn,
  waitUntilComplete,
} from "./backups.ts";
import {
  condition,
  type Database,
  getCluster,
  getPods,
  manifest,
  primaryOf,
  sql,
  waitUntilRight,
} from "./database.ts";
import { apply, kubectl, patchSpec } from "./kubectl.ts";
import { killAgent } from "./faults.ts";
import { restrictedNamespace } from "./namespace.ts";
import { enforcePolicies } from "./network-policies.ts";
import { killOperator, leader } from "./operator.ts";
import { correctsAndKeeps, deletesPreviousData, keepsDataOfFailedRestore } from "./restores.ts";
import { isComplete, lastScheduled, scheduled } from "./scheduled-backups.ts";
import { findLeakedSecrets } from "./secrets.ts";
import { undoes } from "./in-place-recovery.ts";
import { saysWhatIsWrong } from "./unusable-backups.ts";
import { expectWithin, waitFor } from "./wait.ts";
import { everyRowIsEverywhere, missingRows, startWriter } from "./writer.ts";

const MEMBERS = 2;

// Guarantee: restore-new-cluster
t.test("a new Cluster is restored from another Cluster's backup and archive", async (t) => {
  const server = await s3ForPods(t);
  const database = { namespace: await restrictedNamespace(t, "backup"), name: "main" };
  const restored = { namespace: await restrictedNamespace(t, "restored"), name: "again" };
  const wrong = secret(database.namespace, "wrong", { accessKey: ACCESS_KEY, secretKey: "x" });
  await apply(...[database, restored].flatMap(({ namespace }) => secretsOf(namespace)), wrong);
  const archive = {
    storageProvider: storage(server, "keys"),
    encryptionKeySecret: { name: "encryption" },
    intervalSeconds: 2,
  };
  await enforcePolicies(t);
  const mysqld = { replica_parallel_workers: "1" }; // or a cascade would cause a switchover
  await apply(
    manifest(database, { members: MEMBERS, mysqld, archive, ipAllowlist: ["10.200.0.0/24"] }),
  );
  await waitUntilRight(database, MEMBERS, 240_000);
  const primary = await primaryOf(database);
  for (const statement of EVERY_KIND) await sql(database, primary, statement);
  const writer = await startWriter(t, database, { hosts: ["main-primary"], clients: 2 });

  const began = Date.now();
  await apply(
    backup(database, "nightly", {
      storageProvider: storage(server, "keys"),
      encryptionKeySecret: { name: "encryption" },
    }),
    backup(database, "wrong-keys", { storageProvider: storage(server, "wrong") }),
    backup(database, "no-bucket", { storageProvider: storage(server, "keys", "missing") }),
  );
  for (
    const [name, cause] of [["wrong-keys", "SignatureDoesNotMatch"], ["no-bucket", "NoSuchBucket"]]
  ) {
    await expectWithin(`the cause in ${name}`, 60_000, async () => {
      const { status } = await getBackup(database, name ?? "");
      const { message = "" } = findCondition(status?.conditions, "Complete") ?? {};
      return message.includes(cause ?? "") || message;
    });
    t.pass(`${name}: ${cause} is reported after ${Math.round((Date.now() - began) / 1000)} s`);
  }
  await kubectl(["-n", database.namespace, "delete", "mysqlbackup", "wrong-keys", "no-bucket"]);
  const leading = await leader();
  await Promise.all([
    leading && killOperator(leading),
    ...["main-0", "main-1"].map((pod) => killAgent(database, pod)),
  ]);
  await waitUntilComplete(database, ["mysqlbackups", "nightly"], 300_000);
  const { status } = await getBackup(database, "nightly");
  t.pass(`complete after ${Math.round((Date.now() - began) / 1000)} s: ${status?.size}`);
  t.equal(isConditionTrue(status?.conditions, "Running"), false);

  const before = await writer.report();
  const until = Math.ceil(Date.now() / 1000) * 1000;
  const looks = { CHECKSUMS, WHAT_IS_THERE };
  const seen = new Map<string, string[]>();
  for (const [name, query] of Object.entries(looks)) {
    seen.set(name, await sql(database, primary, query));
  }
  await waitFor("the next second", 5_000, async () => Date.now() > until + 100 || "not yet");
  await sql(database, primary, "DELETE FROM shop.people"); // the mistake to undo
  await waitFor("a recovery window that includes the target", 180_000, async () => {
    const { latest = "" } = (await getClusterStatus(database)).recoveryWindow ?? {};
    return Date.parse(latest) >= until || `it ends at ${latest}`;
  });
  await apply(manifest(restored, {
    ...{ members: MEMBERS, archive },
    initFrom: {
      until: { time: new Date(until).toISOString() },
      location: {
        storageProvider: storage(server, "keys"),
        path: status?.outcome?.location,
        encryptionKeySecret: { name: "encryption" },
      },
    },
  }));
  await waitFor("a group on the backup", 300_000, async () => {
    const object = await getCluster(restored);
    return condition(object, "Available")?.status === "True" ||
      condition(object, "Ready")?.message || "";
  });
  await waitUntilRight(restored, MEMBERS, 240_000);
  for (const pod of ["again-0", "again-1"]) {
    const same = await sql(
      restored,
      pod,
      `SELECT GTID_SUBSET('${status?.gtidExecuted}', @@gtid_executed)`,
    );
    t.strictSame(same, ["1"], safety(`${pod} has every transaction of the backup`));
    t.strictSame(
      await missingRows(restored, pod, before),
      [],
      safety(`${pod} has every row from before the mistake`),
    );
    for (const [name, query] of Object.entries(looks)) {
      t.strictSame(
        await sql(restored, pod, query),
        seen.get(name),
        safety(`${name} is the same as before the mistake`),
      );
    }
  }
  const { restoredTo } = await getClusterStatus(restored);
  t.equal(Date.parse(restoredTo?.time ?? ""), until, "the status gives the time that was reached");
  const reached = restoredTo?.gtidExecuted;
  const isBetween =
    `SELECT GTID_SUBSET('${status?.gtidExecuted}', '${reached}') AND GTID_SUBSET('${reached}', @@gtid_executed)`;
  t.strictSame(
    await sql(restored, "again-0", isBetween),
    ["1"],
    safety("the status gives the GTID set that was reached"),
  );
  await onlyListedConnect(t, restored, database);
  const events = "SELECT EVENT_NAME, STATUS FROM information_schema.EVENTS ORDER BY 1";
  t.match(
    await sql(restored, "again-0", events),
    ["nightly\tENABLED", /^resting\t.*DISABLED$/],
    safety("events keep their status"),
  );
  t.strictSame(
    await sql(restored, "again-0", "SELECT @@event_scheduler"),
    ["OFF"],
    safety("the copy runs no event"),
  );
  await everyRowIsEverywhere(t, database, await writer.stop());
  // Each on a Cluster of its own, so they run side by side.
  const small = { namespace: database.namespace, name: "small" };
  const beside = (title: string, test: (t: Test) => Promise<void>) =>
    t.test(title, { buffered: true }, test);
  t.jobs = 3;
  await Promise.all([
    beside(
      "a schedule tests its backups by restoring them, and prunes old ones",
      (t) => scheduled(t, database, server),
    ),
    // Guarantee: restore-in-place
    beside(
      "in-place point-in-time recovery undoes an accidental write",
      (t) => undoes(t, restored, server),
    ),
    beside(
      "a wrong initFrom can be corrected, and the volumes are reused",
      (t) => correctsAndKeeps(t, small, "nightly"),
    ),
  ]);
  const last = await lastScheduled(database);
  t.equal(last.spec?.encryptionKeySecret?.name, "encryption", "it has the archive's key");
  await Promise.all([
    beside(
      "the original operator's manifests dump and restore a database",
      (t) => dumped(t, database, server),
    ),
    beside(
      "previousData: Delete replaces the data of every member",
      (t) => deletesPreviousData(t, restored),
    ),
    beside(
      "the previous data stays if no server starts on the backup",
      async (t) => {
        // Outside the archive's storage, a backup gets no key, so the test can edit its manifest.
        const storageProvider = { s3: { ...storage(server, "keys").s3, prefix: "clear" } };
        await apply(backup(database, "clear", { storageProvider }));
        await waitUntilComplete(database, ["mysqlbackups", "clear"], 300_000);
        const clear = await getBackup(database, "clear");
        await keepsDataOfFailedRestore(t, small, { backup: clear, server });
      },
    ),
  ]);
  await t.test("the storage holds no secret, and no plaintext of encrypted data", async (t) => {
    t.strictSame(await findLeakedSecrets(database.namespace, storedIn(server)), []);
    const encrypted = [...storedIn(server)].filter(({ where }) =>
      where.includes(`${status?.outcome?.location}/`) || where.includes("/logs/")
    );
    const isReadable = ({ text }: { text: string }) => /innodb_table_stats|people\.ibd/.test(text);
    t.ok(encrypted.length > 10);
    t.strictSame(encrypted.filter(isReadable).map(({ where }) => where), []);
  });
  await t.test("an unrestorable backup is reported within a minute", async (t) => {
    await saysWhatIsWrong(t, server, {
      encrypted: status?.outcome?.location ?? "",
      readable: last.status?.outcome?.location ?? "",
    });
  });
  await t.test("removing ipAllowlist admits all clients", async () => {
    await patchSpec(database, { ipAllowlist: null });
    await waitFor("an answer to a client that was not in the allowlist", 60_000, async () => {
      const heard = await connectTo(database, restored);
      return HEARD.test(heard) || heard;
    });
  });
});

/**
 * Any error from the server. Its number for an unknown user depends on the name and the release.
 */
const HEARD = /ERROR 1\d\d\d/;

/** This whole test runs with an ipAllowlist, which excludes the Pods of other Clusters. */
async function onlyListedConnect(t: Test, from: Database, to: Database): Promise<void> {
  // A busy server can miss the client's short connect timeout.
  await waitFor("an answer from the server without a list", 60_000, async () => {
    const heard = await connectTo(from, from);
    return HEARD.test(heard) || heard;
  });
  t.pass("a Cluster without ipAllowlist admits the client");
  t.match(await connectTo(to, from), /ERROR 200[23]/, "a Cluster with ipAllowlist blocks it");
}

/** The error that a client in a Pod of `from` gets. */
async function connectTo(to: Database, from: Database): Promise<string> {
  const [pod] = await getPods(to);
  const login = ["--connect-timeout=3", "--user=nobody", `--host=${pod?.status.podIP}`];
  const mysql = ["exec", `${from.name}-0`, "--container=mysql", "--", "mysql", ...login];
  return await kubectl(["-n", from.namespace, ...mysql]).catch(String);
}

async function dumped(t: Test, database: Database, server: S3Server): Promise<void> {
  const { name, namespace } = database;
  const primary = await primaryOf(database);
  await sql(database, primary, "CREATE DATABASE test");
  await sql(database, primary, "CREATE TABLE test.t (id INT PRIMARY KEY)");
  await sql(database, primary, "INSERT INTO test.t VALUES (1), (2)");
  const spec = (endpoint: string) => `
      executor:
        mysqldump:
          databases:
            - name: test
      storageProvider:
        s3:
          endpoint: ${endpoint}
          region: us-ashburn-1
          bucket: backups
          forcePathStyle: true
          credentialsSecret:
            name: keys
      cluster:
        name: ${name}`;
  const manifests = `
apiVersion: "mysql.oracle.com/v1alpha1"
kind: Backup
metadata:
  name: snapshot
  namespace: ${namespace}
  labels:
    v1alpha1.mysql.oracle.com/version: 0.2.0
spec:
${spec(server.endpoint).replaceAll("\n      ", "\n  ")}
---
apiVersion: "mysql.oracle.com/v1alpha1"
kind: BackupSchedule
metadata:
  name: dumps
  namespace: ${namespace}
spec:
  schedule: '*/30 * * * *'
  backupTemplate:${spec(server.endpoint).replaceAll("\n      ", "\n    ")}
`;
  await kubectl(["apply", "-f", "-"], { input: manifests });
  const objects = `/apis/mysql.oracle.com/v1alpha1/namespaces/${namespace}`;
  await waitFor("both dumps", 120_000, async () => {
    const { items } = await read<{ items: Backup[] }>(`${objects}/mysqlbackups`);
    const dumps = items.filter(({ spec }) => spec?.executor?.mysqldump !== undefined);
    const done = dumps.filter(isComplete);
    return done.length === 2 || JSON.stringify(dumps.map(({ status }) => status?.conditions));
  });
  const { status } = await getBackup(database, "snapshot");
  t.match(status?.outcome?.location, /^main-snapshot\.backup-[\da-f]{8}\.\d{14}\.sql\.enc$/);
  await kubectl(["-n", namespace, "delete", "mysqlbackupschedule", "dumps"]);

  await sql(database, primary, "DROP DATABASE test");
  await apply({
    apiVersion: "mysql.oracle.com/v1alpha1",
    kind: "Restore",
    metadata: { name: "undo", namespace },
    spec: { cluster: { name }, backup: { name: "snapshot" } },
  });
  await waitUntilComplete(database, ["mysqlrestores", "undo"], 120_000);
  for (const pod of ["main-0", "main-1"]) {
    await waitFor(`the rows on ${pod}`, 20_000, async () => {
      const rows = await sql(database, pod, "SELECT id FROM test.t").catch(String);
      return String(rows) === "1,2" || String(rows);
    });
  }
  t.pass("every member has the rows again");
}
