// Reasons for which a member cannot start. The Cluster's condition quotes the cause, whether it
// comes from mysqld, the kubelet, the scheduler or admission.

import t, { type Test } from "tap";
import { condition, getCluster, manifest, type Spec } from "./database.ts";
import { apply, kubectl } from "./kubectl.ts";
import { restrictedNamespace } from "./namespace.ts";
import { waitFor } from "./wait.ts";

/** All of them come at once, on one machine. */
const LIMIT_MS = 120_000;

type Case = readonly [name: string, spec: Spec, message: RegExp];

const request = (resource: string, amount: string): Spec => ({
  resources: { server: { requests: { [resource]: amount } } },
});
const volume = (more: object): Spec => ({
  volumeClaimTemplate: {
    metadata: { name: "data" },
    spec: { resources: { requests: { storage: "1Gi" } }, ...more },
  },
});
const NOWHERE = { matchExpressions: [{ key: "nowhere", operator: "Exists" }] };

const CASES: readonly Case[] = [
  // images
  ["image", { repository: "localhost/no-such-server" }, /no-such-server/],
  ["version", { version: "9.7.99" }, /mysql(-server)?:9\.7\.99/],
  // what mysqld refuses
  ["unknown", { mysqld: { no_such_variable: 1 } }, /unknown variable 'no_such_variable/],
  ["removed", { mysqld: { expire_logs_days: 7 } }, /unknown variable 'expire_logs_days/],
  ["value", { mysqld: { binlog_row_image: "SOME" } }, /binlog_row_image/],
  ["page", { mysqld: { innodb_page_size: 5000 } }, /page.?size/i],
  ["zone", { mysqld: { default_time_zone: "Nowhere/City" } }, /time zone.*Nowhere/i],
  ["folder", { mysqld: { innodb_data_home_dir: "/no/such/folder" } }, /folder|directory/i],
  ["collation", { mysqld: { collation_server: "no_such_ci" } }, /no_such_ci/],
  ["plugin", { mysqld: { plugin_load_add: "nothing.so", nothing_at_all: 1 } }, /nothing/],
  ["memory", {
    resources: { server: { limits: { memory: "128Mi" }, requests: { memory: "128Mi" } } },
  }, /exceeded its memory limit/],
  // the my.cnf
  ["no-group", { config: { name: "no-group" } }, /ConfigMap reasons\/no-group, line 1: .*no group/],
  ["colon", { config: { name: "colon" } }, /line 2: port : 3306 is not a valid setting/],
  // what the spec names
  ["no-config", { config: { name: "missing" } }, /ConfigMap reasons\/missing.* does not exist/],
  ["no-key", { config: { name: "empty" } }, /ConfigMap reasons\/empty.* has no key my\.cnf/],
  [
    "no-password",
    { rootPasswordSecret: { name: "missing" } },
    /Secret reasons\/missing.* does not exist/,
  ],
  ["no-tls", { sslSecret: { name: "missing" } }, /Secret reasons\/missing.* does not exist/],
  // what the scheduler says
  ["cpu", request("cpu", "900"), /Insufficient cpu/],
  ["much-memory", request("memory", "9Ti"), /Insufficient memory/],
  ["selector", { nodeSelector: { nowhere: "1" } }, /didn't match Pod's node affinity\/selector/],
  [
    "affinity",
    {
      affinity: {
        nodeAffinity: {
          requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [NOWHERE] },
        },
      },
    },
    /didn't match Pod's node affinity/,
  ],
  [
    "spread",
    {
      topologySpreadConstraints: [{
        maxSkew: 1,
        topologyKey: "nowhere",
        whenUnsatisfiable: "DoNotSchedule",
      }],
    },
    /topology spread constraints/,
  ],
  // volumes
  ["class", volume({ storageClassName: "no-such-class" }), /no-such-class/],
  ["volume", volume({ volumeName: "no-such-volume" }), /no-such-volume|unbound/],
  // what only Events of others say
  ["priority", { priorityClassName: "no-such-priority" }, /no-such-priority/],
  ["profile", {
    securityContext: { seccompProfile: { type: "Localhost", localhostProfile: "none.json" } },
  }, /none\.json|seccomp/],
  ["root", { securityContext: { sysctls: [{ name: "kernel.msgmax", value: "1" }] } }, /sysctl/],
];

t.test("the Ready condition quotes why a member does not start", async (t) => {
  const namespace = await restrictedNamespace(t, "reasons");
  const file = (name: string, data: object) => ({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name, namespace },
    data,
  });
  await apply(
    file("no-group", { "my.cnf": "max_connections=500\n" }),
    file("colon", { "my.cnf": "[mysqld]\nport : 3306\n" }),
    file("empty", {}),
  );
  await tell(t, namespace, CASES);
});

t.test("the Ready condition quotes the quota, limit or policy that forbids a member's Pod", async (t) => {
  const [quota, limits, policy] = [
    await restrictedNamespace(t, "reasons-quota"),
    await restrictedNamespace(t, "reasons-limits"),
    await restrictedNamespace(t, "reasons-policy"),
  ];
  await forbidPods(t, policy);
  await apply({
    apiVersion: "v1",
    kind: "ResourceQuota",
    metadata: { name: "none", namespace: quota },
    spec: { hard: { pods: "0" } },
  }, {
    apiVersion: "v1",
    kind: "LimitRange",
    metadata: { name: "small", namespace: limits },
    spec: { limits: [{ type: "Container", max: { memory: "300Mi" } }] },
  });
  await Promise.all([
    tell(t, quota, [["main", {}, /exceeded quota: none/]]),
    tell(t, limits, [["main", {}, /must be less than or equal to memory limit of 300Mi/]]),
    tell(t, policy, [["main", {}, /no databases here/]]),
  ]);
});

/** By an admission policy; returns when it is in force. */
async function forbidPods(t: Test, namespace: string): Promise<void> {
  const group = { apiVersion: "admissionregistration.k8s.io/v1", metadata: { name: namespace } };
  const labels = { "kubernetes.io/metadata.name": namespace };
  const pods = {
    apiGroups: [""],
    apiVersions: ["v1"],
    operations: ["CREATE"],
    resources: ["pods"],
  };
  const kinds = ["ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding"];
  t.teardown(() => Promise.all(kinds.map((kind) => kubectl(["delete", kind, namespace]))));
  await apply({
    ...group,
    kind: kinds[0],
    spec: {
      matchConstraints: { namespaceSelector: { matchLabels: labels }, resourceRules: [pods] },
      validations: [{ expression: "false", message: "no databases here" }],
    },
  }, {
    ...group,
    kind: kinds[1],
    spec: { policyName: namespace, validationActions: ["Deny"] },
  });
  const container = {
    name: "probe",
    image: "none",
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
  };
  const seccompProfile = { type: "RuntimeDefault" };
  const input = JSON.stringify({
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: "probe", namespace },
    spec: { securityContext: { runAsNonRoot: true, seccompProfile }, containers: [container] },
  });
  await waitFor("the policy", 60_000, async () => {
    const seen = await kubectl(["create", "--dry-run=server", "-f", "-"], { input }).catch(String);
    return seen.includes("no databases here") || seen;
  });
}

async function tell(t: Test, namespace: string, cases: readonly Case[]): Promise<void> {
  await apply(
    ...cases.map(([name, spec]) => manifest({ namespace, name }, { members: 1, ...spec })),
  );
  await Promise.all(cases.map(async ([name, , message]) => {
    await waitFor(`the cause of ${name}`, LIMIT_MS, async () => {
      const ready = condition(await getCluster({ namespace, name }), "Ready");
      return ready?.status === "False" && message.test(ready.message) ||
        `${ready?.reason}: ${ready?.message}`;
    }).then(() => t.pass(`${name}: ${message}`), (error: unknown) => t.fail(String(error)));
    await kubectl(["-n", namespace, "delete", "mysqlcluster", name, "--wait=false"]);
  }));
}
