// The commands of deploy/docs/connect.md that replace a Cluster's CA, and put the old one back.

import t from "tap";
import { manifest, waitUntilRight } from "../database.ts";
import { apply } from "../kubectl.ts";
import { scriptOf } from "../manual.ts";
import { restrictedNamespace } from "../namespace.ts";
import { waitForOperatorRollout } from "../operator.ts";
import { lives } from "../versions.ts";
import { openTerminal } from "./manual-terminal.ts";

const TIMEOUT_MS = 1_800_000;
const VERIFIED_LOGIN = /^shop@%$/m;

t.setTimeout(TIMEOUT_MS);
t.test("replace the CA, and return to the old one", { timeout: TIMEOUT_MS }, async (t) => {
  const main = { namespace: await restrictedNamespace(t, "manual-ca"), name: "main" };
  const type = await openTerminal(t, main.namespace);
  const follow = (section: string): Promise<string> =>
    type(scriptOf(section).replace("OPERATOR_NAMESPACE", "mysql-operator"));
  const clientCa = (): Promise<string> =>
    type("kubectl get secret shop-connection -o jsonpath='{.data.certificates}'");

  await apply(manifest(main, { members: 1 }));
  await waitUntilRight(main, 1, 300_000);
  await follow("deploy/docs/connect.md#create-a-user");
  const [oldCa, containers] = [await clientCa(), await lives(main)];

  await follow("deploy/docs/connect.md#replace-the-ca");
  await waitForOperatorRollout();
  t.match(await follow("deploy/docs/connect.md#give-clients-the-ca"), VERIFIED_LOGIN);
  t.not(await clientCa(), oldCa, "the client has verified the server with a new CA");

  await follow("deploy/docs/connect.md#return-to-the-old-ca");
  t.match(await follow("deploy/docs/connect.md#give-clients-the-ca"), VERIFIED_LOGIN);
  t.equal(await clientCa(), oldCa, "the client has verified the server with the old CA");
  t.strictSame(await lives(main), containers, "no container has restarted");
});
