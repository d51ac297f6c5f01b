// The last release is upgraded to a single image with the commands of deploy/docs/upgrade.md, and
// then moved to the minimal image.

import t from "tap";
import { condition, type Database, getCluster, manifest, waitUntilRight } from "./database.ts";
import { apply, kubectl } from "./kubectl.ts";
import { restrictedNamespace } from "./namespace.ts";
import { waitForOperatorRollout } from "./operator.ts";
import { FULL_IMAGE, MINIMAL_IMAGE, newCheckout, tagImages } from "./upgrade-steps.ts";
import { haveAgentsOf, install, lives, releasedVersion, TODAY } from "./versions.ts";
import { waitFor } from "./wait.ts";

const OPERATOR = ["-n", "mysql-operator"];

t.test("an upgrade from 0.6.0 by the manual", async (t) => {
  const released = await releasedVersion("0.6.0");
  t.teardown(() => install(TODAY));
  await install(released);
  const database = {
    namespace: await restrictedNamespace(t, "upgrade-single-image"),
    name: "main",
  };
  await apply(manifest(database));
  await waitUntilRight(database, 3, 300_000);
  const before = await lives(database, "mysql");
  const follow = await newCheckout(t, database);
  await tagImages();

  await follow("upgrade-an-installation-made-from-deploy");
  await follow("check-the-upgrade");
  await haveAgentsOf({ image: FULL_IMAGE }, database);
  await versionWarning(database, /^$/);
  const selector = "--field-selector=reason=AgentVersionDiffers";
  const events = ["get", "events", selector, "-o", "jsonpath={.items[*].message}"];
  t.match(await kubectl(["-n", database.namespace, ...events]), /agents of version 0\.6\.0/);
  await waitUntilRight(database, 3);
  t.strictSame(await lives(database, "mysql"), before, "no mysqld restarted");

  const upgraded = await lives(database);
  t.match(await follow("move-to-the-minimal-image"), MINIMAL_IMAGE);
  await waitUntilRight(database, 3);
  t.strictSame(await lives(database), upgraded, "the minimal image restarts no member's container");

  await setAgentImage(MINIMAL_IMAGE);
  await waitFor("a new replica that refuses its own image for the agents", 120_000, async () => {
    const path = "jsonpath={..containerStatuses[*].lastState.terminated.exitCode}";
    if (await kubectl([...OPERATOR, "get", "pods", "-o", path]) === "") return "no replica exited";
    const logs = await kubectl([
      ...OPERATOR,
      "logs",
      "-l",
      "app.kubernetes.io/name=mysql-operator",
    ]);
    return logs.includes("is the operator's minimal image, which cannot run agents") || logs;
  });
  await kubectl([...OPERATOR, "rollout", "undo", "deployment/mysql-operator"]);
  await waitForOperatorRollout();
  t.strictSame(await lives(database), upgraded, "no member got the minimal image");

  await setAgentImage(`${FULL_IMAGE}-unpushed`);
  await waitFor("a status that names the image that cannot be pulled", 180_000, async () => {
    const { message = "" } = condition(await getCluster(database), "Ready") ?? {};
    return message.includes("-unpushed") || message;
  });
  await setAgentImage(FULL_IMAGE);
  await waitUntilRight(database, 3);
  t.strictSame(await lives(database, "mysql"), before, "the corrected image restarts no mysqld");

  await setAgentImage(released.image);
  await versionWarning(database, /image localhost\/mysql-operator:0\.6\.0 has version 0\.6\.0/);
  t.strictSame(await lives(database, "mysql"), before, "a wrong agents' image restarts no mysqld");
});

/** Changes the annotation from which deploy/minimal takes OPERATOR_IMAGE. */
async function setAgentImage(image: string): Promise<void> {
  const metadata = { annotations: { "mysql.oracle.com/agent-image": image } };
  const patch = JSON.stringify({ spec: { template: { metadata } } });
  await kubectl([...OPERATOR, "patch", "deployment/mysql-operator", "-p", patch]);
}

/** Waits until the message of the warning AgentVersionDiffers matches. It is empty if absent. */
function versionWarning({ name, namespace }: Database, expected: RegExp): Promise<void> {
  const path = 'jsonpath={.status.warnings[?(@.reason=="AgentVersionDiffers")].message}';
  return waitFor(`the version warning ${expected}`, 180_000, async () => {
    const message = await kubectl(["-n", namespace, "get", "mysqlcluster", name, "-o", path]);
    return expected.test(message) || message || "no warning";
  });
}
