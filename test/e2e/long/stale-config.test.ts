// The preflight check on a node whose kubelet has a stale ConfigMap. An outage of the API server
// causes that by chance. An immutable ConfigMap causes it every time, because the kubelet stops
// watching it.

import t from "tap";
import { condition, getCluster, manifest, sql, uids, waitUntilRight } from "../database.ts";
import { apply, kubectl, patchSpec } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import { waitFor } from "../wait.ts";

const namespace = await restrictedNamespace(t, "stale-config");
const main = { namespace, name: "main" };
const run = (...args: string[]) => kubectl(["-n", namespace, ...args]);
const configMap = (name: string, setting: string) => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name, namespace },
  immutable: true,
  data: { "my.cnf": `[mysqld]\n${setting}\n` },
});

await t.test("no member restarts for a configuration that was not validated", async (t) => {
  const nodeSelector = { "kubernetes.io/hostname": "node2" };
  await apply(
    configMap("first", "back_log=77"),
    manifest(main, { members: 1, nodeSelector, config: { name: "first" } }),
  );
  await waitUntilRight(main, 1);
  const before = await uids(main);
  await run("delete", "configmap", "first");
  await apply(configMap("first", "no_such_variable=1"));
  await run("rollout", "restart", "statefulset/main");
  const attempts = new Set<string>();
  await waitFor("a second preflight Pod that waits", 90_000, async () => {
    const { message = "" } = condition(await getCluster(main), "Progressing") ?? {};
    if (!message.includes("needs the current ConfigMaps on node node2")) return message;
    attempts.add(await run("get", "pod/main-trial", "-o", "jsonpath={.metadata.uid}"));
    return attempts.size > 1 || message;
  });
  t.strictSame(await uids(main), before);
});

await t.test("a ConfigMap with a new name is rolled out", async (t) => {
  await apply(configMap("second", "back_log=78"));
  await patchSpec(main, { config: { name: "second" } });
  await waitFor("the new value", 120_000, async () => {
    const [value = ""] = await sql(main, "main-0", "SELECT @@back_log");
    return value === "78" || value;
  });
  await t.resolves(waitUntilRight(main, 1));
});
