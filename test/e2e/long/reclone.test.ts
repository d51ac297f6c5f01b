// A former active site diverges as a standby, and one approval repairs it. Its peer is a second
// Cluster in the same namespace.

import t from "tap";
import { PASSWORD_FOR_LABEL } from "../../../src/api/labels.ts";
import { caSecretName } from "../../../src/api/names.ts";
import { safety } from "../../safety.ts";
import { credentialsOf, grant, readSecret, untilReason, userManifest } from "../applications.ts";
import { getClusterStatus, secret } from "../backups.ts";
import { type Database, manifest, primaryOf, sql, waitUntilRight } from "../database.ts";
import { apply, kubectl } from "../kubectl.ts";
import { askOnce } from "../mysql.ts";
import { restrictedNamespace } from "../namespace.ts";
import { drawPassword } from "../replica/plain-source.ts";
import {
  ACTIVE,
  COPY_TIMEOUT_MS,
  everyMemberHas,
  FOLLOWING,
  peerSpec,
  setFollowing,
  waitForCopy,
  waitForReplica,
  waitForServiceAddress,
} from "../replica/standby.ts";
import { runPlugin } from "../run-plugin.ts";
import { waitFor } from "../wait.ts";

const MEMBERS = 2;
const TIMEOUT_MS = 2_400_000;
const ROWS = "SELECT id FROM shop.items ORDER BY id";

const onPrimary = async (site: Database, statement: string): Promise<string[]> =>
  sql(site, await primaryOf(site), statement);

async function switchSites(from: Database, to: Database): Promise<void> {
  await setFollowing(to, false);
  await setFollowing(from, true);
  await waitForReplica(to, ACTIVE);
  await waitForReplica(from, FOLLOWING);
}

/** Approves the offered plan, and resolves to it once it has ended in `state`. */
async function reclone(site: Database, state: string) {
  await waitFor("the plan", COPY_TIMEOUT_MS, async () => {
    const { plans, replica } = await getClusterStatus(site);
    return plans?.[0]?.action === "RecloneStandby" || JSON.stringify(replica);
  }, 1000);
  const { cost, hash = "" } = (await getClusterStatus(site)).plans?.[0] ?? {};
  const { status, stdout } = await runPlugin(site.namespace, [
    "plan",
    "approve",
    site.name,
    hash,
    "-y",
  ]);
  if (status !== 0) throw new Error(stdout);
  await waitFor("the reclone's end", COPY_TIMEOUT_MS, async () => {
    const { reclone } = await getClusterStatus(site);
    return reclone?.plan === hash && reclone.state !== "Running" || JSON.stringify(reclone);
  }, 1000);
  const { reclone } = await getClusterStatus(site);
  if (reclone?.state !== state) throw new Error(`the reclone ended as ${JSON.stringify(reclone)}`);
  await waitUntilRight(site, MEMBERS, COPY_TIMEOUT_MS);
  return { cost, hash, message: reclone.message };
}

t.setTimeout(TIMEOUT_MS);
t.test("one approval repairs a diverged standby", { timeout: TIMEOUT_MS }, async (t) => {
  const namespace = await restrictedNamespace(t, "reclone");
  const [east, west] = [{ namespace, name: "east" }, { namespace, name: "west" }];
  await apply(
    secret(namespace, "peer", { password: drawPassword() }),
    manifest(east, { members: MEMBERS, replica: peerSpec("west-primary", false) }),
  );
  await waitUntilRight(east, MEMBERS, COPY_TIMEOUT_MS);
  await onPrimary(east, "CREATE DATABASE shop");
  await onPrimary(east, "CREATE TABLE shop.items (id INT PRIMARY KEY)");
  await onPrimary(east, "INSERT INTO shop.items VALUES (1)");
  const copy = { baseServerId: 2000, initFrom: { source: {} } };
  await apply(manifest(west, { members: 1, ...copy, replica: peerSpec("east-primary", true) }));
  await waitForCopy(west, 1);
  await waitForReplica(east, ACTIVE);
  await apply(userManifest(east, "reader", grant("shop", "ReadOnly")));
  await untilReason(east, "mysqlusers/reader");
  // The cut-over needs the account at both sites, so the copy brings east the account of west's User.
  const passwordSecret = { name: "reader-connection" };
  const label = `${PASSWORD_FOR_LABEL}=west`;
  await kubectl(["-n", namespace, "label", "secret", passwordSecret.name, label]);
  const reader = { name: "reader", passwordSecret, ...grant("shop", "ReadOnly") };
  await apply(userManifest(west, "west-reader", reader));
  await untilReason(west, "mysqlusers/west-reader");
  await switchSites(east, west);

  const identity = async () => ({
    address: await waitForServiceAddress(east),
    authority: await readSecret(east, caSecretName(east.name)),
    root: await readSecret(east, "east-root-password"),
    reader: await credentialsOf(east, "reader"),
  });
  const before = await identity();
  await onPrimary(east, "INSERT INTO shop.items VALUES (666)");
  await waitForReplica(east, { state: "ReplicaDiverged" });
  await onPrimary(west, "INSERT INTO shop.items VALUES (2)");
  const { errant = "none" } = (await getClusterStatus(east)).replica ?? {};

  await onPrimary(west, "CREATE TABLE shop.legacy (n INT NOT NULL) ENGINE = CSV");
  const refused = await reclone(east, "Failed");
  t.match(refused.message, /the source cannot be copied.*CSV/);
  const title = "after an obstacle, the standby has its previous data";
  await everyMemberHas(t, east, { query: ROWS, rows: ["1", "666"], title });

  await onPrimary(west, "DROP TABLE shop.legacy");
  const { cost, hash } = await reclone(east, "Copied");
  t.match(cost, errant, "the plan named the discarded transaction");
  await waitForReplica(east, FOLLOWING);
  await waitForReplica(west, ACTIVE);
  await onPrimary(west, "INSERT INTO shop.items VALUES (3)");
  await everyMemberHas(t, east, { query: ROWS, rows: ["1", "2", "3"], title: "it follows again" });
  t.strictSame(await onPrimary(east, "SELECT @@read_only"), ["1"], safety("it is still read-only"));
  t.ok(JSON.stringify(await identity()) === JSON.stringify(before), "it keeps its CA and logins");
  await waitFor("the User's login", 120_000, async () => {
    return `${await askOnce({ address: before.address, ...before.reader }, ROWS)}` === "1,2,3" ||
      "other rows";
  }, 1000);
  for (const pod of ["east-0", "east-1"]) {
    const folder = `/var/lib/mysql/data.before-${hash.slice(0, 8)}/shop`;
    const files = await kubectl(["-n", namespace, "exec", pod, "-c", "mysql", "--", "ls", folder]);
    t.match(files, "items.ibd", `${pod} keeps its previous data`);
  }

  await switchSites(west, east);
  await onPrimary(east, "INSERT INTO shop.items VALUES (4)");
  const rows = ["1", "2", "3", "4"];
  await everyMemberHas(t, west, { query: ROWS, rows, title: "the peer follows the new group" });
});
