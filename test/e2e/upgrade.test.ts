// A Cluster of the last release, with a User and an archive, is upgraded by the manual and downgraded
// under load. The agents are replaced, no mysqld restarts, and the release's backup restores.
// Clusters with Pods of the release before it are left alone, and their status's remedies work.

import t, { type Test } from "tap";
import {
  credentialsOf,
  databaseManifest,
  grant,
  untilEveryMember,
  untilReason,
  userManifest,
} from "./applications.ts";
import {
  backup,
  getClusterStatus,
  s3ForPods,
  secret,
  secretsOf,
  storage,
  waitUntilComplete,
} from "./backups.ts";
import {
  condition,
  type Database,
  everyoneIsOnline,
  getCluster,
  getPods,
  manifest,
  primaryOf,
  secondariesOf,
  sql,
  waitUntilRight,
} from "./database.ts";
import { deletionSwitchesOver, drainIsRefused } from "./drain.ts";
import { deletePod, killServer } from "./faults.ts";
import { apply, kubectl } from "./kubectl.ts";
import { restrictedNamespace } from "./namespace.ts";
import { untilHeld } from "./older-release.ts";
import { FOLLOWING, waitForCopy, waitForReplica } from "./replica/standby.ts";
import { runPlugin } from "./run-plugin.ts";
import { FULL_IMAGE, newCheckout, tagImages } from "./upgrade-steps.ts";
import { haveAgentsOf, install, lives, releasedVersion, TODAY, type Version } from "./versions.ts";
import { waitFor } from "./wait.ts";
import { countOf, everyRowIsEverywhere, type Report, startWriter } from "./writer.ts";
import { CLUSTER_LABEL, POD_SPEC_HASH_ANNOTATION } from "../../src/api/labels.ts";

const RELEASE = "0.6.0";

async function podSpecHashOf({ name, namespace }: Database): Promise<string | undefined> {
  const set = JSON.parse(
    await kubectl(["-n", namespace, "get", "statefulset", name, "-o", "json"]),
  );
  return set.spec.template.metadata.annotations[POD_SPEC_HASH_ANNOTATION];
}

/** Restores the release's backup, and replays the logs that both versions have archived. */
async function restoreCopy(t: Test, database: Database, written: Report): Promise<Database> {
  const time = new Date().toISOString();
  await waitFor("the archived rows", 300_000, async () => {
    const { latest = "" } = (await getClusterStatus(database)).recoveryWindow ?? {};
    return Date.parse(latest) > Date.parse(time) || `the window ends at ${latest}`;
  });
  const copy = { ...database, name: "copy" };
  const initFrom = { backup: { name: "earlier" }, until: { time } };
  // The manual's installation has the public image as its default.
  const repository = "localhost/mysql-server";
  await apply(manifest(copy, { members: 1, repository, initFrom, volumeClaimTemplate: undefined }));
  await waitUntilRight(copy, 1, 600_000);
  await everyRowIsEverywhere(t, copy, written);
  return copy;
}

/** A standby without generated certificates, whose source has no caBundle. */
async function startUnverifiedStandby(source: Database): Promise<Database> {
  const standby = { ...source, name: "reports" };
  const primary = await primaryOf(source);
  await sql(source, primary, "CREATE USER replicator IDENTIFIED BY 'replicator'");
  const privileges =
    "REPLICATION SLAVE, REPLICATION CLIENT, BACKUP_ADMIN, SELECT, SHOW VIEW, TRIGGER, EVENT";
  await sql(source, primary, `GRANT ${privileges} ON *.* TO replicator`);
  await apply(
    secret(source.namespace, "login", { username: "replicator", password: "replicator" }),
    manifest(standby, {
      members: 1,
      baseServerId: 3000,
      repository: "localhost/mysql-server",
      generateCertificates: false,
      initFrom: { source: {} },
      replica: {
        enabled: true,
        source: { host: "main-primary", credentialsSecret: { name: "login" } },
      },
    }),
  );
  await waitForCopy(standby, 1);
  return standby;
}

t.test(`an upgrade from ${RELEASE}, and the way back`, async (t) => {
  const released = await releasedVersion(RELEASE);
  t.match(released, {
    image: `localhost/mysql-operator:${RELEASE}`,
    operatorImage: `localhost/mysql-operator-minimal:${RELEASE}`,
  });
  t.teardown(() => install(TODAY));
  await install(released);
  const database = { namespace: await restrictedNamespace(t, "upgrade"), name: "main" };
  const storageProvider = storage(await s3ForPods(t), "keys");
  await apply(
    ...secretsOf(database.namespace),
    manifest(database, { archive: { storageProvider } }),
    databaseManifest(database, "shop"),
    userManifest(database, "shop", grant("shop", "Owner")),
  );
  await waitUntilRight(database, 3, 300_000);
  await untilReason(database, "mysqlusers/shop");
  const login = await credentialsOf(database, "shop");
  const writer = await startWriter(t, database, { hosts: ["main-primary"], clients: 2 });
  await apply(backup(database, "earlier", { storageProvider }));
  await waitUntilComplete(database, ["mysqlbackups", "earlier"], 300_000);
  const standby = await startUnverifiedStandby(database);
  const before = await lives(database, "mysql");
  const hash = await podSpecHashOf(database);
  t.type(hash, "string");

  const runsOn = async (version: Version): Promise<void> => {
    await haveAgentsOf(version, database);
    await waitUntilRight(database, 3);
    // Guarantee: operator-upgrade
    t.strictSame(await lives(database, "mysql"), before, `${version.image} restarted no mysqld`);
    t.equal(await podSpecHashOf(database), hash, "and no rolling restart is due");
    await untilReason(database, "mysqlusers/shop");
    await t.resolves(
      untilEveryMember(database, login, "SHOW DATABASES", /shop/),
      "the User logs in",
    );
  };
  const follow = await newCheckout(t, database);
  await tagImages();
  await follow("deploy/docs/upgrade.md#upgrade");
  await follow("deploy/docs/upgrade.md#upgrade-with-kustomize");
  await follow("deploy/docs/upgrade.md#check-the-upgrade");
  await runsOn({ overlay: "deploy/install", image: FULL_IMAGE });
  const cat = ["exec", "main-0", "-c", "mysql", "--", "cat", "/run/mysql-operator/members-ca.crt"];
  t.match(await kubectl(["-n", database.namespace, ...cat]), /CERTIFICATE/, "the agents verify");
  // A single member keeps its agent until its Pod is recreated.
  await deletePod(standby, "reports-0");
  await haveAgentsOf({ image: FULL_IMAGE }, standby);
  await waitUntilRight(standby, 1);
  await t.resolves(waitForReplica(standby, FOLLOWING), "a standby without caBundle continues");
  await kubectl(["-n", standby.namespace, "delete", "mysqlcluster", standby.name]);
  const restored = await writer.report();
  const copy = await restoreCopy(t, database, restored);
  // Guarantee: drain-endpoint
  await drainIsRefused(t, database);

  // The copy has the defaults that the release lacks: volumes, required TLS and held events.
  await follow("deploy/docs/upgrade.md#prepare-the-clusters", copy.name);
  await install(released);
  await runsOn(released);
  await deletePod(copy, "copy-0");
  await haveAgentsOf(released, copy);
  await waitUntilRight(copy, 1, 300_000);
  await everyRowIsEverywhere(t, copy, restored);
  const settings = "SELECT @@require_secure_transport, @@event_scheduler";
  t.strictSame(await sql(copy, "copy-0", settings), ["1\tOFF"], "the copy keeps its defaults");
  await kubectl(["-n", copy.namespace, "delete", "mysqlcluster", copy.name]);

  await install(TODAY);
  await runsOn(TODAY);
  await deletionSwitchesOver(t, database, writer);
  await waitUntilRight(database, 3);
  await everyRowIsEverywhere(t, database, await writer.stop());
});

/** The versions of everything that the operator would write for the namespace's Clusters. */
function ownedObjects({ namespace }: Database): Promise<string> {
  const kinds = "configmaps,secrets,roles,rolebindings,serviceaccounts,services";
  const versions = "jsonpath={.items[*].metadata.resourceVersion}";
  const generations = "jsonpath={.items[*].metadata.generation}";
  return Promise.all([
    kubectl(["-n", namespace, "get", kinds, "-l", CLUSTER_LABEL, "-o", versions]),
    kubectl(["-n", namespace, "get", "statefulsets,poddisruptionbudgets", "-o", generations]),
  ]).then(String);
}

/** The remedy for a Cluster with fewer than three members and no volumes. */
async function exportsAndImports(t: Test, bare: Database): Promise<void> {
  const message = await untilHeld(bare, /kubectl mysql export bare FILE/);
  t.match(message, "Do not delete a Pod");
  const file = `${t.testdir()}/bare.sql`;
  t.match(await runPlugin(bare.namespace, ["export", bare.name, file]), { status: 0 });
  const successor = { ...bare, name: "successor" };
  await apply(manifest(successor, { members: 1 }));
  await waitUntilRight(successor, 1, 300_000);
  t.match(await runPlugin(bare.namespace, ["import", successor.name, file]), { status: 0 });
  t.strictSame(await sql(successor, "successor-0", "SELECT id FROM app.t"), ["7"]);
  await kubectl(["-n", bare.namespace, "delete", "mysqlcluster", bare.name, successor.name]);
}

t.test("Clusters with Pods of 0.5.0 are left alone until their remedy", async (t) => {
  const database = { namespace: await restrictedNamespace(t, "upgrade-older"), name: "main" };
  const bare = { ...database, name: "bare" };
  t.teardown(() => install(TODAY));
  await install(await releasedVersion("0.5.0"));
  await apply(manifest(database), manifest(bare, { members: 1, volumeClaimTemplate: undefined }));
  await waitUntilRight(database, 3, 300_000);
  await waitUntilRight(bare, 1, 300_000);
  await sql(bare, "bare-0", "CREATE DATABASE app");
  await sql(bare, "bare-0", "CREATE TABLE app.t (id INT PRIMARY KEY)");
  await sql(bare, "bare-0", "INSERT INTO app.t VALUES (7)");
  const writer = await startWriter(t, database, { hosts: ["main-primary"], clients: 2 });
  const before = [await ownedObjects(database), await lives(database)];

  await install(TODAY);
  await untilHeld(database, /install 0\.6\.0 first/);
  await untilHeld(bare, /export/);
  t.strictSame([await ownedObjects(database), await lives(database)], before, "nothing is changed");
  const failed = await primaryOf(database);
  await killServer(database, failed);
  await waitFor("another primary", 120_000, async () => {
    const { primary = failed } = await getClusterStatus(database);
    return primary !== failed || primary;
  });
  const rows = countOf(await writer.report());
  await untilAllAreOnline(database);
  await waitFor("more rows", 60_000, async () => countOf(await writer.report()) > rows || "none");
  t.equal(condition(await getCluster(database), "Available")?.status, "True", "writes continue");
  await exportsAndImports(t, bare);

  // This user installs 0.6.0 first, as the status says, but skips the rolling restart.
  const released = await releasedVersion(RELEASE);
  await install(released);
  await haveAgentsOf(released, database);
  await waitUntilRight(database, 3);
  await install(TODAY);
  await untilHeld(database, /created main-0, main-1, main-2, .* Delete these Pods/);
  for (const pod of [...await secondariesOf(database), await primaryOf(database)]) {
    await deletePod(database, pod);
    await untilAllAreOnline(database);
  }
  await haveAgentsOf(TODAY, database);
  await waitUntilRight(database, 3);
  await everyRowIsEverywhere(t, database, await writer.stop());
});

/** A held Cluster is never Ready. */
function untilAllAreOnline(database: Database): Promise<void> {
  return waitFor("three ONLINE members", 300_000, async () => {
    const { onlineMembers } = await getClusterStatus(database);
    if (onlineMembers !== 3) return `${onlineMembers} in the status`;
    return await everyoneIsOnline(database, await getPods(database), 3);
  });
}
