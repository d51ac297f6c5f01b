// Renews certificates shortly before they expire, as cert-manager does, and rotates the passwords
// of root and the agents, under write load. Then replaces a generated CA in the other ways.

import t from "tap";
import { backup, s3ForPods, secretsOf, storage, waitUntilComplete } from "./backups.ts";
import { DAY_MS, openAuthority, servedBy } from "./certificate-authority.ts";
import {
  type Database,
  getPods,
  manifest,
  primaryOf,
  rootPassword,
  sql,
  uids,
  waitUntilRight,
} from "./database.ts";
import { deletePod } from "./faults.ts";
import { apply, kubectl, patchSpec } from "./kubectl.ts";
import { restrictedNamespace } from "./namespace.ts";
import { runPlugin } from "./run-plugin.ts";
import { waitFor } from "./wait.ts";
import { everyRowIsEverywhere, startWriter } from "./writer.ts";

/** Long enough for Kubernetes to bring it, and the next one, to every Pod. */
const SOON_MS = 90_000;

// Guarantee: online-rotation
t.test("certificates and passwords rotate without a restart", async (t) => {
  const database: Database = {
    namespace: await restrictedNamespace(t, "certificates"),
    name: "main",
  };
  const issue = openAuthority(t, database);
  const served = (pod: string, password?: string) => servedBy(database, pod, password);

  const servedByAll = async (certificate: string, password?: string) => {
    const began = Date.now();
    for (const { metadata: { name } } of await getPods(database)) {
      await waitFor(`the renewed certificate from ${name}`, 120_000, async () => {
        const end = await served(name, password);
        return end === certificate || String(end);
      });
    }
    t.pass(`served by all after ${Math.round((Date.now() - began) / 1000)} s`);
  };

  const first = await issue("first", Date.now() + DAY_MS);
  await apply(manifest(database, { sslSecret: { name: "tls" } }));
  await waitUntilRight(database, 3, 240_000);
  t.equal(await served("main-0"), first);
  const writer = await startWriter(t, database, { hosts: ["main-primary"], clients: 2 });
  const before = await rootPassword(database);
  const stringData = { password: 'another "password"' };
  const patch = ["-p", JSON.stringify({ stringData })];
  for (const name of ["main-root-password", "main-agent"]) {
    await kubectl(["-n", database.namespace, "patch", "secret", name, ...patch]);
  }
  const changed = Date.now();
  const secondEnds = changed + SOON_MS;
  await servedByAll(await issue("second", secondEnds), before);
  const third = await issue("third", Date.now() + DAY_MS);
  await servedByAll(third, before);
  await waitFor("the new password of root", 120_000, async () => {
    return await served("main-0").then(() => true, String);
  });
  t.pass(`root has another password after ${Math.round((Date.now() - changed) / 1000)} s`);
  t.equal(await served("main-0", before), third, "the previous password still works");
  const both = "SELECT User_attributes->'$.additional_password' IS NOT NULL FROM mysql.user " +
    "WHERE User = 'mysqlagent'";
  await waitFor("the agents' new password", 120_000, async () => {
    const rows = await Promise.all(
      ["main-0", "main-1", "main-2"].map((pod) => sql(database, pod, both)),
    );
    return rows.flat().join() === "1,1,1" || rows.flat().join();
  });
  await waitFor(
    "the expiry of the second certificate",
    SOON_MS,
    async () => Date.now() > secondEnds || "not yet",
  );
  const { failed, lastError } = await writer.report();
  t.equal(failed, 0, "no write failed", { lastError });
  const primary = await primaryOf(database);
  await deletePod(database, primary === "main-2" ? "main-1" : "main-2");
  await waitUntilRight(database, 3, 240_000);
  await everyRowIsEverywhere(t, database, await writer.stop());
});

t.test("a generated CA is verified, deleted, and replaced by sslSecret", async (t) => {
  const database = { namespace: await restrictedNamespace(t, "generated-ca"), name: "main" };
  const { namespace } = database;
  const storageProvider = storage(await s3ForPods(t), "keys");
  const untilVerifying = () =>
    waitFor("a CA in each agent's bundle", 240_000, async () => {
      const counts = await Promise.all(["main-0", "main-1"].map(async (pod) => {
        const cat = ["exec", pod, "-c", "mysql", "--", "cat", "/run/mysql-operator/members-ca.crt"];
        return (await kubectl(["-n", namespace, ...cat])).split("BEGIN").length - 1;
      }));
      return counts.every((one) => one > 0) || counts.join();
    });
  await apply(...secretsOf(namespace), manifest(database, { members: 2 }));
  await waitUntilRight(database, 2, 240_000);
  await untilVerifying();
  const writer = await startWriter(t, database, { hosts: ["main-primary"], clients: 1 });

  // The Cluster's controller creates the new CA at its next reconcile, which the deletion causes.
  await kubectl(["-n", namespace, "delete", "secret", "main-operator-ca"]);
  await deletePod(database, await primaryOf(database));
  await waitUntilRight(database, 2, 300_000);
  await apply(backup(database, "verified", { storageProvider }));
  await waitUntilComplete(database, ["mysqlbackups", "verified"], 300_000);
  const connect = await runPlugin(namespace, ["connect", "main"], { input: "DO 1" });
  t.match(connect, { status: 0 });
  const verify = await runPlugin(namespace, ["verify", "main"], { limitMs: 300_000 });
  t.match(verify, { status: 0 }, "Jobs and the plugin verify the new CA");

  const before = await uids(database);
  await openAuthority(t, database)("given", Date.now() + DAY_MS);
  await patchSpec(database, { sslSecret: { name: "tls" } });
  await waitFor("the rolling restart", 400_000, async () => {
    const now = await uids(database);
    return [...before].every(([pod, uid]) => (now.get(pod) ?? uid) !== uid) || "an old Pod runs";
  });
  await waitUntilRight(database, 2, 240_000);
  await untilVerifying();
  await everyRowIsEverywhere(t, database, await writer.stop());
});
