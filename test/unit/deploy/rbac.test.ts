// The operator's RBAC rules cover what it watches and what it delegates to agents, and none has a
// wildcard. e2e/rbac shows that each permission is needed.

import { globSync } from "node:fs";
import { resolve } from "node:path";
import t from "tap";
import { parse } from "yaml";
import { parseClusterSpec } from "../../../src/api/cluster/cluster.ts";
import { backups } from "../../../src/api/group.ts";
import type { Role } from "../../../src/api/kinds.ts";
import { WATCHED_OWNED_KINDS } from "../../../src/controllers/cluster/model/owned-objects.ts";
import { renderSupportingObjects } from "../../../src/controllers/cluster/render/objects.ts";
import { fullSpec, standbySpec } from "../api/cluster/full-spec.ts";
import { read } from "../docs/markdown.ts";
import { objectsOf, rightsOf, type Rule, rulesFor, rulesOf } from "./rbac-rules.ts";

const rules = rulesOf("deploy/everywhere/rbac.yaml");

/** The agents' rules for a Cluster with every field, once with one primary and once with many. */
function agentRules(): Rule[] {
  return [standbySpec, fullSpec].flatMap((input) => {
    const parsed = parseClusterSpec(input);
    if (!parsed.ok) throw new Error("the full spec is not valid");
    const metadata = { name: "main", namespace: "db", uid: "u" };
    const cluster = { apiVersion: "mysql.oracle.com/v1alpha1", kind: "Cluster", metadata };
    const settings = {
      serverRepository: "r",
      agentImage: "a",
      imagePullPolicy: "IfNotPresent",
      clusterDomain: "cluster.local",
      operatorVersion: "1",
    };
    const { spec } = parsed;
    return renderSupportingObjects({ cluster, spec, settings, members: 3, serverImage: "r:1" })
      .flatMap((object) => object.kind === "Role" ? (object as Role).rules : []);
  });
}

t.test("the core can apply a Cluster's objects, and grant the agents their permissions", async (t) => {
  const verbs = ["get", "list", "watch", "create", "patch"];
  const own = WATCHED_OWNED_KINDS.map(({ group, plural }) => (
    { apiGroups: [group], resources: [plural], verbs }
  ));
  const granted = rightsOf(rulesFor([]));
  t.strictSame([...rightsOf([...own, ...agentRules()])].filter((right) => !granted.has(right)), []);
});

t.test("the core has no permission on Jobs, logs or the optional kinds", async (t) => {
  const optional = /^batch\/|\/log |^mysql\.oracle\.com\/(?!mysqlclusters)/;
  t.strictSame([...rightsOf(rulesFor([]))].filter((right) => optional.test(right)), []);
});

t.test("the permissions have no wildcard, delete only four kinds, and cannot list Secrets", async (t) => {
  const never = ["delete", "deletecollection", "escalate", "bind", "impersonate"];
  for (const right of rightsOf(rules)) {
    t.notOk(right.includes("*"), right);
    const isOurs = [
      `${backups.group}/${backups.plural}`,
      "networking.k8s.io/networkpolicies",
      "monitoring.coreos.com/servicemonitors",
      "snapshot.storage.k8s.io/volumesnapshots",
    ].some((resource) => right === `${resource} delete`);
    t.notOk(never.includes(right.split(" ")[1] ?? "") && !isOurs, right);
  }
  const secrets = [...rightsOf(rules)].filter((right) => right.startsWith("/secrets"));
  t.strictSame(secrets, ["/secrets get", "/secrets create", "/secrets patch"]);
});

t.test("no patch addresses a rule by its position", async (t) => {
  const cwd = resolve(import.meta.dirname, "../../..");
  for (const file of globSync("deploy/**/kustomization.yaml", { cwd })) {
    t.notMatch(read(file), /\/rules\/\d/, file);
  }
});

t.test("a namespaced installation grants the same permissions with Roles alone", async (t) => {
  const watched = rightsOf(rulesOf("deploy/namespaced/watched/role.yaml"));
  const namespaced = [...rightsOf(rules)].filter((right) => right !== "/nodes get");
  t.strictSame([...watched].sort(), namespaced.sort());
  t.strictSame(
    [...rightsOf(rulesOf("deploy/namespaced/leader.yaml"))].sort(),
    [
      "/pods get",
      ...["create", "get", "update"].map((verb) => `coordination.k8s.io/leases ${verb}`),
    ],
    "in its own namespace only its own Pod, and what leader election needs",
  );
  for (const file of ["watched/role.yaml", "leader.yaml"]) {
    const [role, binding] = objectsOf(`deploy/namespaced/${file}`);
    t.strictSame([role?.kind, binding?.kind], ["Role", "RoleBinding"], file);
    t.match(binding?.roleRef, { kind: "Role", name: role?.metadata.name });
    const subject = { kind: "ServiceAccount", name: "mysql-operator", namespace: "mysql-operator" };
    t.strictSame(binding?.subjects, [subject]);
  }
});

t.test("deploy/namespaced binds no ClusterRole to the operator", async (t) => {
  const text = read("deploy/namespaced/kustomization.yaml");
  const resources = parse(text) as { resources: string[] };
  t.strictSame(resources.resources, ["../operator", "leader.yaml", "databases"]);
  const kustomization = parse(read("deploy/operator/kustomization.yaml")) as {
    resources: string[];
  };
  const files = kustomization.resources.filter((name) => name.endsWith(".yaml"));
  const bindings = files.flatMap((file) => objectsOf(`deploy/operator/${file}`))
    .filter(({ kind }) => kind.endsWith("RoleBinding"));
  t.strictSame(bindings, []);
});

t.test("deploy/read-nodes adds only what a namespaced installation lacks", async (t) => {
  t.strictSame([...rightsOf(rulesOf("deploy/read-nodes/role.yaml"))], ["/nodes get"]);
});
