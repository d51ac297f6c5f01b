// An installation of release 0.3.0 is upgraded with the commands of deploy/docs/upgrade.md, and then
// moved to the minimal image. Its image has the tag 0.1.0, as its own manual prescribed.

import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t, { type Test } from "tap";
import { OPERATOR_VERSION } from "../../src/commands/config.ts";
import { condition, type Database, getCluster, manifest, waitUntilRight } from "./database.ts";
import { kubeconfig } from "./kubeconfig.ts";
import { apply, cluster, kubectl, kubectlArgv, ROOT } from "./kubectl.ts";
import { scriptOf, shell } from "./manual.ts";
import { restrictedNamespace } from "./namespace.ts";
import { waitForOperatorRollout } from "./operator.ts";
import { haveAgentsOf, install, lives, releasedVersion, TODAY } from "./versions.ts";
import { waitFor } from "./wait.ts";

const FULL_IMAGE = `localhost/mysql-operator:${OPERATOR_VERSION}`;
const MINIMAL_IMAGE = `localhost/mysql-operator-minimal:${OPERATOR_VERSION}`;
const OPERATOR = ["-n", "mysql-operator"];

t.test("an upgrade from 0.3.0 by the manual", async (t) => {
  const released = await releasedVersion("0.3.0");
  t.equal(released.image, "localhost/mysql-operator:0.1.0");
  t.teardown(() => install(TODAY));
  await install(released);
  await kubectl(["delete", "clusterrolebinding,clusterrole", "mysql-operator-everywhere"]);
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
  await haveAgentsOf({ overlay: "deploy", image: FULL_IMAGE }, database);
  await versionWarning(database, /^$/);
  const selector = "--field-selector=reason=AgentVersionDiffers";
  const events = ["get", "events", selector, "-o", "jsonpath={.items[*].message}"];
  t.match(await kubectl(["-n", database.namespace, ...events]), /version 0\.3\.0 or older/);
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
  await versionWarning(database, /image localhost\/mysql-operator:0\.1\.0 has version 0\.3\.0/);
  t.strictSame(await lives(database, "mysql"), before, "a wrong agents' image restarts no mysqld");
});

/** Copies deploy/, and returns a function that runs a section of upgrade.md in that copy. */
async function newCheckout(t: Test, { namespace }: Database) {
  const cwd = mkdtempSync(join(tmpdir(), "upgrade-single-image-"));
  t.teardown(() => rmSync(cwd, { recursive: true, force: true }));
  cpSync(join(ROOT, "deploy"), join(cwd, "deploy"), { recursive: true });
  const env = { KUBECONFIG: join(cwd, "kubeconfig") };
  const define = `kubectl() { "${kubectlArgv()[0]}" "$@"; }\n`;
  await shell(
    `${define}kubectl --kubeconfig "${kubeconfig()}" config view --flatten >kubeconfig
    kubectl config set-context --current --namespace ${namespace}`,
    { cwd, env },
  );
  return (anchor: string): Promise<string> => {
    const script = scriptOf(`deploy/docs/upgrade.md#${anchor}`).replaceAll("REGISTRY", "localhost");
    return shell(define + script, { cwd, env });
  };
}

/** Gives this checkout's images their release tags on every node, in place of a push. */
async function tagImages(): Promise<void> {
  const nodes = await kubectl(["get", "nodes", "-o", "jsonpath={.items[*].metadata.name}"]);
  for (const node of nodes.split(" ")) {
    const tag = ["on", node, "ctr", "-n", "k8s.io", "images", "tag", "--force"];
    await cluster([...tag, TODAY.image, FULL_IMAGE]);
    await cluster([...tag, TODAY.operatorImage ?? "", MINIMAL_IMAGE]);
  }
}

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
