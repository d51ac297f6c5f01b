// The runbook of deploy/docs/tls.md that replaces a Cluster's CA, while verifying clients connect.

import t from "tap";
import { addressesOf, credentialsOf, readSecret } from "../applications.ts";
import { manifest, waitUntilRight } from "../database.ts";
import { apply } from "../kubectl.ts";
import { scriptOf } from "../manual.ts";
import { askOnce } from "../mysql.ts";
import { restrictedNamespace } from "../namespace.ts";
import { lives } from "../versions.ts";
import { waitFor } from "../wait.ts";
import { openTerminal } from "./manual-terminal.ts";

const TIMEOUT_MS = 1_800_000;
const ALIAS = "db.example.com";
t.setTimeout(TIMEOUT_MS);

t.test("no connection fails while the CA is replaced", { timeout: TIMEOUT_MS }, async (t) => {
  const main = { namespace: await restrictedNamespace(t, "manual-ca"), name: "main" };
  const type = await openTerminal(t, main.namespace);
  const follow = (section: string): Promise<string> => type(scriptOf(section));
  const readCa = async () =>
    (await readSecret(main, "shop-connection")).values["certificates"] ?? "";

  await apply(manifest(main, { certificateNames: [ALIAS] }));
  await waitUntilRight(main, 3, 300_000);
  await follow("deploy/docs/connect.md#create-a-user");
  const [oldCa, containers, addresses, login] = await Promise.all([
    readCa(),
    lives(main),
    addressesOf(main),
    credentialsOf(main, "shop"),
  ]);
  const logIn = (address: string, ca: string) =>
    askOnce({ address, ...login, verify: { ca, host: ALIAS } }, "DO 1");
  const countAccepted = async (ca: string) =>
    (await Promise.allSettled(addresses.map((one) => logIn(one, ca)))).filter(({ status }) =>
      status === "fulfilled"
    ).length;

  // Like an application, the clients read their Secret only when the runbook restarts them.
  let [ca, logins, isDone] = [oldCa, 0, false];
  const failures: string[] = [];
  const clients = addresses.map(async (address) => {
    for (; !isDone; logins++) {
      await logIn(address, ca).catch((error) => failures.push(String(error)));
    }
  });
  try {
    await follow("deploy/docs/tls.md#replace-the-ca");
    ca = await readCa();
    await follow("deploy/docs/tls.md#switch-the-servers");
    t.equal(await countAccepted(oldCa), 0, "every member has switched");
    await follow("deploy/docs/tls.md#replace-the-ca");
    t.equal(await countAccepted(oldCa), 3, "the way back");
    await follow("deploy/docs/tls.md#switch-the-servers");
    await follow("deploy/docs/tls.md#withdraw-the-unused-ca");
  } finally {
    isDone = true;
    await Promise.all(clients);
  }
  t.strictSame(failures, [], `${logins} logins`);
  const newCa = await readCa();
  t.equal(oldCa + newCa, ca, "only the new CA is left");
  t.equal(await countAccepted(newCa), 3);

  await type("kubectl delete secret main-operator-ca");
  await type("kubectl wait secret/main-operator-ca --for=create --timeout=30s");
  await waitFor("a third CA", 30_000, async () => await readCa() !== newCa || "the second");
  t.equal(await countAccepted(await readCa()), 3, "the Secret stays usable after the CA is lost");
  t.ok((await credentialsOf(main, "shop")).password === login.password, "the password has stayed");
  t.strictSame(await lives(main), containers, "no container has restarted");
});
