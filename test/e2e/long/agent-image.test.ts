// A wrong image for the agents is reported, and neither it nor its correction restarts a mysqld.

import t from "tap";
import { condition, type Database, getCluster, manifest, waitUntilRight } from "../database.ts";
import { apply, kubectl } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import { OPERATOR_NAMESPACE, waitForOperatorRollout } from "../operator.ts";
import { install, lives, releasedVersion, TODAY } from "../versions.ts";
import { waitFor } from "../wait.ts";

const OPERATOR = ["-n", OPERATOR_NAMESPACE];

t.test("wrong images for the agents", async (t) => {
  const released = await releasedVersion("0.6.0");
  t.teardown(() => install(TODAY));
  const database = { namespace: await restrictedNamespace(t, "agent-image"), name: "main" };
  await apply(manifest(database));
  await waitUntilRight(database, 3, 300_000);
  const before = await lives(database, "mysql");
  const containers = await lives(database);

  await setAgentImage(TODAY.operatorImage ?? "");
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
  t.strictSame(await lives(database), containers, "no member got the minimal image");

  await setAgentImage(`${TODAY.image}-unpushed`);
  await waitFor("a status that names the image that cannot be pulled", 180_000, async () => {
    const { message = "" } = condition(await getCluster(database), "Ready") ?? {};
    return message.includes("-unpushed") || message;
  });
  await setAgentImage(TODAY.image);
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
