// A namespace of a test's own that enforces the restricted Pod Security Standard: made before it,
// removed after it, and described in the test's output when something in it went wrong.

import type { Test } from "tap";
import { CLUSTER_LABEL } from "../../src/api/labels.ts";
import { read } from "./api.ts";
import { findLeakedSecrets } from "./secrets.ts";
import { kubectl, kubectlArgv, run } from "./kubectl.ts";
import { operatorLogs } from "./operator.ts";
import { waitFor } from "./wait.ts";

const RESTRICTED = "pod-security.kubernetes.io/enforce=restricted";

/** Makes a namespace whose Pods may be started at once. */
export async function makeNamespace(name: string): Promise<void> {
  // That of an earlier try may still be on its way out.
  await waitFor(`a new namespace ${name}`, 180_000, async () => {
    await kubectl(["create", "namespace", name]);
    return true;
  });
  await kubectl(["label", "namespace", name, RESTRICTED]);
  await waitForServiceAccount(name);
}

/** The API server refuses Pods in a new namespace until its default ServiceAccount exists. */
export async function waitForServiceAccount(name: string): Promise<void> {
  await waitFor(`the default ServiceAccount of ${name}`, 20_000, async () => {
    await read(`/api/v1/namespaces/${name}/serviceaccounts/default`);
    return true;
  });
}

/** Makes `name` and hands it out; the test's end looks for leaked secrets in it and deletes it. */
export async function restrictedNamespace(t: Test, name: string): Promise<string> {
  await makeNamespace(name);
  t.teardown(async () => {
    if (!t.passing()) t.comment(await describeNamespace(name));
    const leaked = await findLeakedSecrets(name);
    // No later test needs the name, so the deletion may finish in the background.
    await kubectl(["delete", "namespace", name, "--wait=false"]);
    // Assertions are over by now: an error here is what fails the test.
    if (leaked.length > 0) throw new Error(`secrets of ${name} show in: ${leaked.join("; ")}`);
  });
  return name;
}

/** What an engineer would look at first. */
export async function describeNamespace(name: string): Promise<string> {
  const looks: string[][] = [
    ["get", "mysqlclusters,pods,services,pvc,endpointslices", "-o", "wide"],
    ["get", "mysqlclusters", "-o", "yaml"],
    ["get", "events", "--sort-by=.lastTimestamp"],
    ["logs", "-l", CLUSTER_LABEL, "-c", "agent", "--tail=60", "--prefix"],
    ["logs", "-l", CLUSTER_LABEL, "-c", "mysql", "--tail=40", "--prefix"],
  ];
  const parts: string[] = [];
  for (const look of looks) {
    const result = await run([...kubectlArgv(), "-n", name, ...look]);
    parts.push(`$ kubectl ${look.join(" ")}\n${result.stdout}${result.stderr}`);
  }
  parts.push(await operatorLogs(60));
  return parts.join("\n");
}
