// A namespace with every kind and with finished, failed and running work, and what must hold after
// Velero has restored it. A retained PersistentVolume takes the place of a snapshot.

import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import type { Test } from "tap";
import type { S3Server } from "../../fixtures/objectstore/s3-server.ts";
import type { Backup } from "../../src/api/backup/backup.ts";
import { findCondition } from "../../src/api/conditions.ts";
import { ALLOWED_CLIENT_LABEL, PASSWORD_FOR_LABEL } from "../../src/api/labels.ts";
import type { KubeObject } from "../../src/kube/object.ts";
import { safety } from "../safety.ts";
import { read } from "./api.ts";
import {
  addressesOf,
  type Credentials,
  credentialsOf,
  databaseManifest,
  getObject,
  grant,
  untilReason,
  userManifest,
} from "./applications.ts";
import {
  backup,
  changeStored,
  getBackup,
  getRestore,
  often,
  restore,
  secret,
  secretsOf,
  storage,
  waitUntilComplete,
  waitUntilEnded,
} from "./backups.ts";
import {
  condition,
  type Database,
  getCluster,
  manifest,
  rootPassword,
  sql,
  waitUntilRight,
} from "./database.ts";
import { apply, kubectl } from "./kubectl.ts";
import { askOnce, connect } from "./mysql.ts";
import { backUpNamespace, restoreNamespace } from "./velero.ts";
import { waitFor } from "./wait.ts";
import { everyRowIsEverywhere, type Report, startWriter } from "./writer.ts";

export type Scene = {
  readonly database: Database;
  readonly server: S3Server;
  readonly logins: readonly Credentials[];
  /** By the name of each complete Backup, where its data is. */
  readonly locations: ReadonlyMap<string, string | undefined>;
  /** What the writers have acknowledged so far. */
  readonly written: Report[];
};

export const SEEDS = (process.env["RESTORE_SEEDS"] ?? "1 2 3 4 5").split(" ").map(Number);
const LIMIT_MS = 240_000;
const RESTORES = ["finished", "failed", "running"];
const OWN_PASSWORD = "a password that the user chose";
/** Row 1 is from the init SQL. Row 2 is newer than every Backup, so any Restore would remove it. */
const ORDERS = "SELECT id FROM shop.orders ORDER BY id";
const INIT_SQL = "CREATE TABLE IF NOT EXISTS orders (n SERIAL PRIMARY KEY, id INT);\n" +
  "INSERT INTO orders (id) VALUES (1);";

/** Backup tools restore these before any workload, and the manual requires it. */
const FIRST = ["persistentvolumeclaims", "secrets"];
const SHUFFLED = [
  ...["clusters", "backups", "backupschedules", "restores", "databases", "users"].map((kind) =>
    `mysql${kind}.mysql.oracle.com`
  ),
  ...["pods", "jobs.batch", "statefulsets.apps", "configmaps", "services"],
];
/** The API server refuses a Pod whose ServiceAccount is missing. */
const BEFORE_PODS = "serviceaccounts";
const RESOURCES_PER_STEP = 3;

const query = (database: Database, statement: string): Promise<string[]> =>
  sql(database, `${database.name}-0`, statement);

export const listBackups = async (database: Database): Promise<Backup[]> =>
  (await getObject<{ items: Backup[] }>(database, "mysqlbackups")).items;

/** Creates the Cluster and its applications, and lets Backups and Restores finish or fail. */
export async function populate(t: Test, database: Database, server: S3Server): Promise<Scene> {
  const { name, namespace } = database;
  const storageProvider = storage(server, "keys");
  const own = secret(namespace, "own-password", { password: OWN_PASSWORD });
  await apply(
    ...secretsOf(namespace),
    { ...own, metadata: { ...own.metadata, labels: { [PASSWORD_FOR_LABEL]: name } } },
    {
      ...{ apiVersion: "v1", kind: "ConfigMap", metadata: { name: "schema", namespace } },
      data: { "init.sql": INIT_SQL },
    },
    manifest(database, { members: 1, archive: { storageProvider } }),
    databaseManifest(database, "shop", { deletionPolicy: "Delete" }),
    userManifest(database, "shop", {
      ...grant("shop", "Owner"),
      deletionPolicy: "Delete",
      initSql: { configMap: "schema" },
    }),
    userManifest(database, "own", {
      ...grant("shop", "ReadOnly"),
      passwordSecret: { name: "own-password" },
    }),
  );
  await waitUntilRight(database, 1, LIMIT_MS);
  for (const user of ["shop", "own"]) await untilReason(database, `mysqlusers/${user}`);
  const executor = { mysqldump: { databases: [{ name: "shop" }] } };
  await apply(
    backup(database, "earlier", { storageProvider }),
    backup(database, "dump", { storageProvider, executor }),
  );
  for (const one of ["earlier", "dump"]) {
    await waitUntilComplete(database, ["mysqlbackups", one], LIMIT_MS);
  }
  await apply(restore(database, "finished", { backup: { name: "earlier" } }));
  await waitUntilComplete(database, ["mysqlrestores", "finished"], LIMIT_MS);
  await waitUntilRight(database, 1, LIMIT_MS);
  const { spec, ...schedule } = often(database, { storageProvider, retention: { keepLast: 1 } });
  await apply({ ...schedule, spec: { ...spec, schedule: "@every 24h", drill: "never" } });
  await failRestore(t, database, server);
  await waitFor("the schedule's Backup", LIMIT_MS, async () => {
    const complete = (await listBackups(database)).filter(({ status }) => status?.outcome);
    return complete.length >= 3 || `${complete.length} Backups are complete`;
  });
  await query(database, "INSERT INTO shop.orders (id) VALUES (2)");
  const backups = (await listBackups(database)).filter(({ status }) => status?.outcome);
  return {
    database,
    server,
    logins: [
      { user: "root", password: await rootPassword(database) },
      await credentialsOf(database, "shop"),
      { user: "own", password: OWN_PASSWORD },
    ],
    locations: new Map(backups.map((one) => [one.metadata.name, one.status?.outcome?.location])),
    written: [],
  };
}

/** The dump is damaged only for this Restore, so its Job would succeed if it ran again. */
async function failRestore(t: Test, database: Database, server: S3Server): Promise<void> {
  const key = (await getBackup(database, "dump")).status?.outcome?.location ?? "";
  const intact = readFileSync(join(server.folder, "backups", key));
  changeStored(server, key, ({ length }) => Buffer.alloc(length));
  await apply(restore(database, "failed", { backup: { name: "dump" } }));
  const { reason } = await waitUntilEnded(database, ["mysqlrestores", "failed"], LIMIT_MS);
  t.equal(reason, "JobFailed", "a Restore has failed in its Job");
  changeStored(server, key, () => intact);
}

/** Velero backs the namespace up while a writer runs and a Restore's Job waits for a table lock. */
export async function backUpWhileBusy(t: Test, scene: Scene): Promise<void> {
  const { database } = scene;
  const inNamespace = ["-n", database.namespace];
  const writer = await startWriter(t, database, { hosts: ["main-primary"], clients: 1 });
  // A restored writer would write its ids again, and so hide a loss.
  const exclusion = "velero.io/exclude-from-backup=true";
  await kubectl([...inNamespace, "label", "pod", "main-writer-0", exclusion]);
  const [address = ""] = await addressesOf(database);
  const holder = await connect({ address, password: await rootPassword(database) }, () => {});
  await holder.query("BEGIN");
  await holder.query(ORDERS);
  await apply(restore(database, "running", { backup: { name: "dump" } }));
  const waiting = "SELECT id FROM performance_schema.processlist WHERE state LIKE '%metadata lock'";
  await waitFor("the load to wait", LIMIT_MS, async () => {
    return (await query(database, waiting)).length > 0 ||
      JSON.stringify((await getRestore(database, "running")).status);
  });
  await backUpNamespace(database.namespace);
  await kubectl([...inNamespace, "delete", "mysqlrestore", "running", "--cascade=foreground"], {
    limitMs: LIMIT_MS,
  });
  await waitFor("the load to end", 60_000, async () => {
    return (await query(database, waiting)).length === 0 || "it waits";
  });
  holder.destroy();
  scene.written.push(await writer.stop());
  t.strictSame(await query(database, ORDERS), ["1", "2"], "the load has changed nothing");
}

/** Deletes the namespace, and keeps its volume for the claim of the same name. */
async function loseNamespace(t: Test, { name, namespace }: Database): Promise<void> {
  type Claim = { spec: { volumeName: string } };
  const claims = `/api/v1/namespaces/${namespace}/persistentvolumeclaims`;
  const { volumeName } = (await read<Claim>(`${claims}/data-${name}-0`)).spec;
  const patchVolume = (spec: object): Promise<string> =>
    kubectl(["patch", "pv", volumeName, "--type=merge", "-p", JSON.stringify({ spec })]);
  await patchVolume({ persistentVolumeReclaimPolicy: "Retain" });
  // Without its Cluster, a Database with deletionPolicy Delete drops nothing.
  await kubectl(["-n", namespace, "delete", "mysqlcluster", name]);
  // The stopped writer ignores SIGTERM.
  await kubectl([
    "-n",
    namespace,
    "delete",
    "pods",
    "-l",
    ALLOWED_CLIENT_LABEL,
    "--grace-period=1",
  ]);
  await kubectl(["delete", "namespace", namespace], { limitMs: LIMIT_MS });
  await patchVolume({ claimRef: { uid: null, resourceVersion: null } });
  t.teardown(() => patchVolume({ persistentVolumeReclaimPolicy: "Delete" }));
}

/** Each step is a restore of its own, so the operator acts on what has arrived so far. */
function stepsFor(seed: number): string[][] {
  const rank = (name: string): string => createHash("sha256").update(seed + name).digest("hex");
  const order = SHUFFLED.toSorted((a, b) => rank(a) < rank(b) ? -1 : 1);
  const steps = Object.values(
    Object.groupBy(order, (_, index) => Math.floor(index / RESOURCES_PER_STEP)),
  ) as string[][];
  return steps.map((step, index) => [
    ...index === 0 ? FIRST : [],
    ...step.includes("pods") ? [BEFORE_PODS] : [],
    ...step,
  ]);
}

export async function comesBack(t: Test, scene: Scene, seed: number): Promise<void> {
  const { database, written } = scene;
  const { namespace } = database;
  await loseNamespace(t, database);
  const steps = stepsFor(seed);
  t.comment(steps.map((step) => step.join(", ")).join("\n"));
  for (const includedResources of steps) await restoreNamespace(namespace, { includedResources });
  await restoreNamespace(namespace, { excludedResources: steps.flat() });

  await waitUntilRight(database, 1, LIMIT_MS);
  const options = { hosts: ["main-primary"], clients: 1, number: written.length };
  const writer = await startWriter(t, database, options);
  await repeatsNothing(t, scene);
  for (const object of ["mysqldatabases/shop", "mysqlusers/shop", "mysqlusers/own"]) {
    await untilReason(database, object);
  }
  await waitFor("the archive", LIMIT_MS, async () => {
    const archiving = condition(await getCluster(database), "Archiving");
    return archiving?.status === "True" || JSON.stringify(archiving);
  });
  const [address = ""] = await addressesOf(database);
  for (const login of scene.logins) {
    const rows = await askOnce({ address, ...login }, ORDERS).catch(String);
    t.strictSame(
      rows,
      ["1", "2"],
      safety(`${login.user} has its password, and sees each row once`),
    );
  }
  t.strictSame(await credentialsOf(database, "shop"), scene.logins[1], "the Secret has it too");
  const last = await writer.stop();
  written.push(last);
  const acknowledged = written.flatMap((report) => report.acknowledged);
  await everyRowIsEverywhere(t, database, { ...last, acknowledged });
}

/** Waits until the recreated Backups, Restores and Jobs have ended. */
export async function repeatsNothing(t: Test, { database, locations }: Scene): Promise<void> {
  for (const name of RESTORES) {
    const { reason } = await waitUntilEnded(database, ["mysqlrestores", name], LIMIT_MS);
    t.equal(reason, "Refused", safety(`the Restore ${name} does not begin again`));
  }
  for (const [name, location] of locations) {
    await waitUntilEnded(database, ["mysqlbackups", name], LIMIT_MS);
    const { status } = await getBackup(database, name);
    const { message } = findCondition(status?.conditions, "Complete") ?? {};
    t.equal(status?.outcome?.location, location, `the Backup ${name} names its data: ${message}`);
  }
  await waitFor("the recreated Jobs' Pods to end", LIMIT_MS, async () => {
    type Pod = KubeObject & { spec: { schedulingGates?: object[] }; status: { phase: string } };
    const selector = encodeURIComponent("job-name in (finished-load,failed-load,running-load)");
    const pods = `/api/v1/namespaces/${database.namespace}/pods?labelSelector=${selector}`;
    const active = (await read<{ items: Pod[] }>(pods)).items.filter(({ spec, status }) =>
      status.phase !== "Failed" && status.phase !== "Succeeded" && !spec.schedulingGates?.length
    );
    return active.length === 0 || active.map(({ metadata }) => metadata.name).join();
  });
}

/** A new Cluster from the recreated Backup `earlier` has that Backup's row. */
export async function restoresEarlierBackup(t: Test, { namespace }: Database): Promise<void> {
  const copy = { namespace, name: "from-earlier" };
  await apply(manifest(copy, { members: 1, initFrom: { backup: { name: "earlier" } } }));
  await waitUntilRight(copy, 1, LIMIT_MS);
  t.strictSame(await query(copy, ORDERS), ["1"], safety("an earlier Backup restores"));
}
