// With one feature, the operator starts and creates a Cluster under that feature's permissions alone.

import t from "tap";
import { FEATURE_NAMES, FEATURES } from "../../src/api/features.ts";
import { rulesFor } from "../unit/deploy/rbac-rules.ts";
import { apply, World } from "./operator-world.ts";

t.setTimeout(600_000);
const RBAC = "rbac.authorization.k8s.io";
const world = await World.start(t, { controllers: false, rights: [] });
const selections = FEATURE_NAMES.map((name) => (
  { namespace: name, features: [...FEATURES[name].requires, name] }
));

for (const { features, namespace } of selections) {
  await world.namespace(namespace);
  const common = { apiVersion: `${RBAC}/v1`, metadata: { name: "operator", namespace } };
  const role = { ...common, kind: "Role", rules: rulesFor(features) };
  const binding = {
    ...common,
    kind: "RoleBinding",
    roleRef: { apiGroup: RBAC, kind: "Role", name: "operator" },
    subjects: [{ kind: "ServiceAccount", name: "mysql-operator", namespace: "mysql-operator" }],
  };
  for (const object of [role, binding]) await apply(world.client, object);
}

for (const { features, namespace } of selections) {
  t.test(`--features=${features} logs no forbidden request`, async (t) => {
    const operator = world.operator(t, [
      `--features=${features}`,
      `--watch-namespaces=${namespace}`,
    ]);
    await world.create(namespace, { members: 1 });
    await world.untilCondition(namespace, "Ready", "False Creating");
    await operator.stop();
    t.strictSame(operator.lines.filter((line) => /forbidden/i.test(JSON.stringify(line))), []);
  });
}
