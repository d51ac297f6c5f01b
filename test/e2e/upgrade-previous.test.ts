// A Cluster of the last release, with a User and an archive, is upgraded by the manual and downgraded
// under load. The agents are replaced, no mysqld restarts, and the release's backup restores.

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
import { type Database, manifest, primaryOf, sql, waitUntilRight } from "./database.ts";
import { deletionSwitchesOver, drainIsRefused } from "./drain.ts";
import { deletePod } from "./faults.ts";
import { apply, kubectl } from "./kubectl.ts";
import { restrictedNamespace } from "./namespace.ts";
import { FOLLOWING, waitForCopy, waitForReplica } from "./replica/standby.ts";
import { FULL_IMAGE, newCheckout, tagImages } from "./upgrade-steps.ts";
import { haveAgentsOf, install, lives, releasedVersion, TODAY, type Version } from "./versions.ts";
import { waitFor } from "./wait.ts";
import { everyRowIsEverywhere, type Report, startWriter } from "./writer.ts";
import { POD_SPEC_HASH_ANNOTATION } from "../../src/api/labels.ts";

const RELEASE = "0.6.0";

async function podSpecHashOf({ name, namespace }: Database): Promise<string | undefined> {
  const set = JSON.parse(
    await kubectl(["-n", namespace, "get", "statefulset", name, "-o", "json"]),
  );
  return set.spec.template.metadata.annotations[POD_SPEC_HASH_ANNOTATION];
}

/** Restores the release's backup, and replays the logs that both versions have archived. */
async function restoresEveryRow(t: Test, database: Database, written: Report): Promise<void> {
  const time = new Date().toISOString();
  await waitFor("the archived rows", 300_000, async () => {
    const { latest = "" } = (await getClusterStatus(database)).recoveryWindow ?? {};
    return Date.parse(latest) > Date.parse(time) || `the window ends at ${latest}`;
  });
  const copy = { ...database, name: "copy" };
  const initFrom = { backup: { name: "earlier" }, until: { time } };
  // The manual's installation has the public image as its default.
  await apply(manifest(copy, { members: 1, repository: "localhost/mysql-server", initFrom }));
  await waitUntilRight(copy, 1, 600_000);
  await everyRowIsEverywhere(t, copy, written);
  await kubectl(["-n", copy.namespace, "delete", "mysqlcluster", copy.name]);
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
  const database = { namespace: await restrictedNamespace(t, "upgrade-previous"), name: "main" };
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
  for (
    const section of ["upgrade", "upgrade-an-installation-made-from-deploy", "check-the-upgrade"]
  ) await follow(section);
  await runsOn({ overlay: "deploy", image: FULL_IMAGE });
  const cat = ["exec", "main-0", "-c", "mysql", "--", "cat", "/run/mysql-operator/members-ca.crt"];
  t.match(await kubectl(["-n", database.namespace, ...cat]), /CERTIFICATE/, "the agents verify");
  // A single member keeps its agent until its Pod is recreated.
  await deletePod(standby, "reports-0");
  await haveAgentsOf({ image: FULL_IMAGE }, standby);
  await waitUntilRight(standby, 1);
  await t.resolves(waitForReplica(standby, FOLLOWING), "a standby without caBundle continues");
  await kubectl(["-n", standby.namespace, "delete", "mysqlcluster", standby.name]);
  await restoresEveryRow(t, database, await writer.report());
  // Guarantee: drain-endpoint
  await drainIsRefused(t, database);
  await install(released);
  await runsOn(released);
  await install(TODAY);
  await runsOn(TODAY);
  await deletionSwitchesOver(t, database, writer);
  await waitUntilRight(database, 3);
  await everyRowIsEverywhere(t, database, await writer.stop());
});
