// The operator's RBAC rules (deploy/everywhere/rbac.yaml) grant exactly what it uses and what it
// delegates to agents. Each is explained in deploy/docs/security.md, and none has a wildcard.

import t from "tap";
import { parse } from "yaml";
import { parseClusterSpec } from "../../../src/api/cluster/cluster.ts";
import {
  backups,
  backupSchedules,
  clusters,
  databases,
  restores,
  users,
} from "../../../src/api/group.ts";
import type { Role } from "../../../src/api/kinds.ts";
import { WATCHED_OWNED_KINDS } from "../../../src/controllers/cluster/model/owned-objects.ts";
import { renderSupportingObjects } from "../../../src/controllers/cluster/render/objects.ts";
import { fullSpec, standbySpec } from "../api/cluster/full-spec.ts";
import { quoted, read, rowsOf } from "../docs/markdown.ts";
import { objectsOf, rightsOf, type Rule, rulesOf } from "./rbac-rules.ts";

const rules = rulesOf("deploy/everywhere/rbac.yaml");

const rule = (group: string, resource: string, ...verbs: string[]): Rule => (
  { apiGroups: [group], resources: [resource], verbs }
);

const own: Rule[] = [
  rule(clusters.group, clusters.plural, "list", "watch", "patch"), // its finalizer
  rule(clusters.group, `${clusters.plural}/status`, "patch"),
  rule(clusters.group, `${clusters.plural}/finalizers`, "update"), // blockOwnerDeletion
  ...WATCHED_OWNED_KINDS.map(({ group, plural }) =>
    rule(group, plural, "get", "list", "watch", "create", "patch")
  ),
  rule("networking.k8s.io", "networkpolicies", "delete"), // when ipAllowlist is removed
  rule("monitoring.coreos.com", "servicemonitors", "get", "create", "patch", "delete"),
  rule("", "pods", "list", "watch", "create"), // create: a preflight check
  rule("", "pods/eviction", "create"),
  rule("", "pods/log", "get"),
  rule("", "pods/resize", "patch"),
  rule("", "persistentvolumeclaims", "get", "create", "patch"), // create: for a backup; patch: their owner
  rule(backups.group, backups.plural, "get", "list", "watch", "create", "delete"),
  rule(backups.group, backupSchedules.plural, "list", "watch"),
  rule(backups.group, `${backupSchedules.plural}/status`, "patch"),
  rule(backups.group, `${backupSchedules.plural}/finalizers`, "update"),
  rule(backups.group, restores.plural, "get", "list", "watch"),
  rule(backups.group, `${restores.plural}/status`, "patch"),
  rule(backups.group, `${restores.plural}/finalizers`, "update"),
  rule(backups.group, `${backups.plural}/status`, "patch"),
  rule(backups.group, `${backups.plural}/finalizers`, "update"),
  rule(users.group, users.plural, "get", "list", "watch", "patch"), // patch: the finalizer
  rule(users.group, databases.plural, "list", "watch", "patch"),
  rule(users.group, `${users.plural}/status`, "patch"),
  rule(users.group, `${databases.plural}/status`, "patch"),
  rule("batch", "jobs", "get", "list", "watch", "create", "patch"), // patch: its deadline
  rule("", "secrets", "get", "create", "patch"),
  rule("", "nodes", "get"), // a Role cannot grant it: limited to namespaces the operator does without
  rule("", "events", "list", "create"),
  rule("coordination.k8s.io", "leases", "get", "create", "update"), // leader election
];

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

t.test("the operator has the permissions that it uses or grants to agents, and no others", async (t) => {
  const needed = rightsOf([...own, ...agentRules()]);
  const granted = rightsOf(rules);
  t.strictSame([...needed].filter((right) => !granted.has(right)), [], "nothing is missing");
  t.strictSame([...granted].filter((right) => !needed.has(right)), [], "nothing is superfluous");
});

t.test("the permissions have no wildcard, delete only three kinds, and cannot list Secrets", async (t) => {
  const never = ["delete", "deletecollection", "escalate", "bind", "impersonate"];
  for (const right of rightsOf(rules)) {
    t.notOk(right.includes("*"), right);
    const isOurs = [
      `${backups.group}/${backups.plural}`,
      "networking.k8s.io/networkpolicies",
      "monitoring.coreos.com/servicemonitors",
    ].some((resource) => right === `${resource} delete`);
    t.notOk(never.includes(right.split(" ")[1] ?? "") && !isOurs, right);
  }
  const secrets = [...rightsOf(rules)].filter((right) => right.startsWith("/secrets"));
  t.strictSame(secrets, ["/secrets get", "/secrets create", "/secrets patch"]);
});

t.test("deploy/docs/security.md explains every permission", async (t) => {
  const lines = (resources: string[], verbs: string[]): string[] => (
    resources.map((resource) => `${resource}: ${verbs.join(", ")}`)
  );
  const granted = rules.flatMap(({ resources = [], verbs }) => lines(resources, verbs));
  const explained = rowsOf(read("deploy/docs/security.md"), "Operator permissions")
    .flatMap(([resources, verbs = ""]) => lines(quoted(resources), verbs.split(", ")));
  t.strictSame(explained.sort(), granted.sort());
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
