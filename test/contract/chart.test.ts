// Helm installs what `kubectl apply -k deploy` applies, its values reach where they belong, and a release holds both.

import { cpSync, globSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import t, { type Test } from "tap";
import { parse, parseAllDocuments } from "yaml";
import { startApiServer } from "../../fixtures/apiserver/real-apiserver.ts";
import packageJson from "../../package.json" with { type: "json" };
import { FEATURE_NAMES, FEATURES } from "../../src/api/features.ts";
import { rightsOf, rulesFor } from "../unit/deploy/rbac-rules.ts";
import {
  CHART,
  earlierRelease,
  helm,
  installVariant,
  kubectl,
  makeRelease,
  REGISTRY,
  RELEASED_IMAGE,
  RELEASED_MINIMAL_IMAGE,
  ROOT,
  temporaryFolder,
  text,
} from "./release.ts";

t.setTimeout(600_000);
const release = makeRelease(t);

// deno-lint-ignore no-explicit-any
type Objects = Record<string, any>;

function objectsOf(yaml: string): Objects {
  const objects = parseAllDocuments(yaml).map((document) => document.toJS());
  return Object.fromEntries(
    objects.map((object) => [`${object.kind}/${object.metadata.name}`, object]),
  );
}

function chart(namespace: string, values: readonly string[] = [], source = "deploy"): Objects {
  const set = values.flatMap((value) => ["--set", value]);
  return objectsOf(
    text(helm, "template", "any", source, "--include-crds", "-n", namespace, ...set),
  );
}

/** Helm makes the namespace itself, and needs no guard because it deletes only what it has installed. */
function forHelm(yaml: string): Objects {
  const kept = Object.entries(objectsOf(yaml))
    .filter(([name]) => !/^Namespace\/|\/mysql-operator-guard$/.test(name));
  // Of these kinds kustomize does not know that they are in no namespace.
  for (const [name, object] of kept) {
    if (name.startsWith("Validating")) delete object.metadata.namespace;
  }
  return Object.fromEntries(kept);
}

// Guarantee: chart-parity
t.test("the chart is what kustomize makes", (t) => {
  const variants = [
    ["deploy", "mysql-operator", []],
    ["deploy/namespaced", "mysql-operator", ["watchNamespaces={databases}"]],
    ["deploy/openshift", "mysql-operator", ["openshift=true"]],
    ["deploy/without-backups", "mysql-cluster-operator", ["backups.enabled=false"]],
  ] as const;
  for (const [folder, namespace, values] of variants) {
    t.strictSame(chart(namespace, values), forHelm(text(kubectl, "kustomize", folder)), folder);
  }
  const { appVersion, version } = parse(text(helm, "show", "chart", "deploy"));
  t.strictSame([appVersion, version], [packageJson.version, packageJson.version]);
  t.end();
});

const ofKinds = (objects: Objects, kinds: RegExp): Objects =>
  Object.fromEntries(Object.entries(objects).filter(([, { kind }]) => kinds.test(kind)));

/** The rules for VolumeSnapshots are the only ones that 0.6.0 lacks. */
function withoutSnapshotRules(objects: Objects): Objects {
  const copy = structuredClone(objects);
  for (const role of Object.values(copy).filter(({ rules }) => rules)) {
    role.rules = role.rules.filter((rule: { resources: string[] }) =>
      rule.resources.join() !== "volumesnapshots"
    );
  }
  return copy;
}

t.test("every released entry point has the roles and bindings of 0.6.0", (t) => {
  const released = earlierRelease(t, "0.6.0");
  const compare = (name: string, render: (root: string) => Objects) => {
    const expected = ofKinds(render(released), /Role/);
    t.not(Object.keys(expected).length, 0);
    t.strictSame(withoutSnapshotRules(ofKinds(render(ROOT), /Role/)), expected, name);
  };
  const kustomize = (folder: string) => objectsOf(text(kubectl, "kustomize", folder));
  const variants = ["namespaced", "openshift", "without-backups"];
  for (const folder of ["", "install", ...variants]) {
    compare(`deploy/${folder}`, (root) => kustomize(join(root, "deploy", folder)));
  }
  for (const variant of [...variants, "namespaced, ../read-nodes"]) {
    compare(
      `deploy/install with ${variant}`,
      (root) => kustomize(installVariant(t, variant, root)),
    );
  }
  const namespaced = ["watchNamespaces={databases}", "readNodes=true", "openshift=true"];
  for (const values of [[], ["backups.enabled=false"], namespaced]) {
    compare(`the chart with [${values}]`, (root) => chart("any", values, join(root, "deploy")));
  }
  t.end();
});

t.test("the chart's core is the core installation of a release", (t) => {
  const core = objectsOf(readFileSync(join(release, "operator-core.yaml"), "utf8"));
  const values = ["features=core", "watchNamespaces={databases}", "readNodes=true"];
  const fromChart = chart("mysql-cluster-operator", values, join(release, CHART));
  t.strictSame(ofKinds(core, /Role$|Deployment/), ofKinds(fromChart, /Role$|Deployment/));
  t.strictSame(Object.keys(ofKinds(core, /ClusterRoleBinding|CustomResourceDefinition/)), [
    "CustomResourceDefinition/mysqlclusters.mysql.oracle.com",
    "ClusterRoleBinding/mysql-cluster-operator-nodes",
  ]);
  const rules = ["Role/mysql-operator", "ClusterRole/mysql-operator-nodes"].flatMap((name) =>
    core[name].rules
  );
  t.strictSame([...rightsOf(rules)].sort(), [...rightsOf(rulesFor([]))].sort());
  t.end();
});

t.test("the value features sets the flag, and grants only those features' permissions", (t) => {
  for (const feature of FEATURE_NAMES) {
    const selected = [...FEATURES[feature].requires, feature];
    const objects = chart("any", [`features={${selected}}`]);
    const rules = ["everywhere", "secrets"]
      .flatMap((name) => objects[`ClusterRole/mysql-operator-${name}`].rules);
    t.strictSame([...rightsOf(rules)].sort(), [...rightsOf(rulesFor(selected))].sort(), feature);
    const hasPolicy = "ValidatingAdmissionPolicyBinding/mysql-operator-own-snapshots" in objects;
    t.equal(hasPolicy, selected.includes("backups"), "the policy comes with the permission");
    const [{ args }] = objects["Deployment/mysql-operator"].spec.template.spec.containers;
    t.strictSame(args.slice(2), ["--restrict-job-access", `--features=${selected}`]);
  }
  t.strictSame(
    chart("any", ["features=verify\\, standby"]),
    chart("any", ["features={verify,standby}"]),
    "a string is the same as a list",
  );
  const refused = [
    ["features=backup", /there is no feature "backup"/],
    ["features={core,verify}", /there is no feature "core"/],
    ["features=archive", /archive requires backups/],
    ["features=", /schema.*features/s],
    ["args={--features=core}", /set the value features/],
  ] as const;
  for (const [value, message] of refused) t.throws(() => chart("any", [value]), { message }, value);
  t.end();
});

t.test("the role for reading Nodes is bound to the operator in both installations", (t) => {
  const folder = temporaryFolder(t);
  cpSync(join(ROOT, "deploy"), folder, { recursive: true });
  const file = join(folder, "install/kustomization.yaml");
  const variant = "resources: [../namespaced, ../read-nodes]";
  writeFileSync(file, readFileSync(file, "utf8").replace(/^resources: .*/m, variant));
  const namespace = "mysql-cluster-operator";
  const installations = [
    objectsOf(text(kubectl, "kustomize", dirname(file))),
    chart(namespace, ["watchNamespaces={databases}", "readNodes=true"]),
  ];
  for (const objects of installations) {
    const bindings = Object.values(objects).filter(({ kind }) => kind === "ClusterRoleBinding");
    t.strictSame(bindings.map(({ subjects }) => subjects), [
      [{ kind: "ServiceAccount", name: "mysql-operator", namespace }],
    ]);
    t.strictSame(objects[`ClusterRole/${bindings[0].roleRef.name}`].rules, [
      { apiGroups: [""], resources: ["nodes"], verbs: ["get"] },
    ]);
  }
  t.end();
});

/** The operator's image, and the agents' image as the operator's Pod resolves it. */
function imagesOf(objects: Objects): [string, string] {
  const { metadata, spec } = objects["Deployment/mysql-operator"].spec.template;
  const [{ image, env }] = spec.containers;
  const { value, valueFrom } = env.find(({ name }: Objects) => name === "OPERATOR_IMAGE");
  const annotation = /^metadata\.annotations\['(.*)'\]$/.exec(valueFrom?.fieldRef.fieldPath)?.[1];
  return [image, annotation === undefined ? value || image : metadata.annotations[annotation]];
}

t.test("an overlay's images reach the operator and the agents", (t) => {
  const images = [
    { name: "mysql-operator", newName: "own/agents", newTag: "1" },
    { name: "mysql-operator-minimal", newName: "own/operator", newTag: "2" },
  ];
  const render = (base: string, ...components: string[]) => {
    const folder = temporaryFolder(t);
    const locate = (path: string) => relative(folder, join(ROOT, path));
    const overlay = { resources: [locate(base)], components: components.map(locate), images };
    writeFileSync(join(folder, "kustomization.yaml"), JSON.stringify(overlay));
    return imagesOf(objectsOf(text(kubectl, "kustomize", folder)));
  };
  const both = ["own/operator:2", "own/agents:1"];
  t.strictSame(render("deploy/install"), both);
  t.strictSame(render("deploy/core"), both);
  for (const base of ["", "/namespaced", "/openshift", "/without-backups"]) {
    t.strictSame(render(`deploy${base}`), ["own/agents:1", "own/agents:1"], `deploy${base}`);
    t.strictSame(render(`deploy${base}`, "deploy/minimal"), both, `deploy${base}, minimal`);
  }
  t.end();
});

t.test("the chart pulls the minimal image only if a value asks for it", (t) => {
  const archive = join(release, CHART);
  const local = `mysql-operator:${packageJson.version}`;
  const cases = [
    ["deploy", [], [local, local]],
    ["deploy", ["image=own:1"], ["own:1", "own:1"]],
    ["deploy", ["image=own:1", "operatorImage=small:1"], ["small:1", "own:1"]],
    ["deploy", [`registry=${REGISTRY}`], [RELEASED_MINIMAL_IMAGE, RELEASED_IMAGE]],
    [archive, [], [RELEASED_MINIMAL_IMAGE, RELEASED_IMAGE]],
    [archive, ["operatorImage=small:1"], ["small:1", RELEASED_IMAGE]],
    [archive, [`image=${RELEASED_IMAGE}`], [RELEASED_IMAGE, RELEASED_IMAGE]],
  ] as const;
  for (const [source, values, expected] of cases) {
    t.strictSame(imagesOf(chart("any", values, source)), expected, `${source} ${values}`);
  }
  t.end();
});

t.test("a release holds the same objects, with the registry's images", (t) => {
  const file = (name: string) => forHelm(readFileSync(join(release, name), "utf8"));
  const archive = join(release, CHART);
  const oneImage = [`image=${RELEASED_IMAGE}`];
  const wanted = chart("mysql-operator", oneImage);
  t.strictSame(file("install.yaml"), wanted);
  t.strictSame(chart("mysql-operator", oneImage, archive), wanted);
  const without = chart("mysql-cluster-operator", [...oneImage, "backups.enabled=false"], archive);
  t.strictSame(file("install-without-backups.yaml"), without);
  for (const objects of [without, file("operator-without-backups.yaml")]) {
    t.notMatch(JSON.stringify(objects), /"mysqlbackups["/.]/, "neither the CRD nor a permission");
  }
  const deployment = "Deployment/mysql-operator";
  for (const name of ["operator.yaml", "operator-without-backups.yaml"]) {
    const expected = chart("mysql-cluster-operator", [], archive)[deployment];
    t.strictSame(file(name)[deployment], expected, name);
  }
  const crd = "CustomResourceDefinition/mysqlbackups.mysql.oracle.com";
  t.strictSame(file("backup-crd.yaml"), { [crd]: wanted[crd] });
  t.equal(file("operator.yaml")[crd], undefined);
  for (const registry of ["https://registry.example", "registry.example/team:1", "a|b", ""]) {
    t.throws(() => text("scripts/release.sh", registry), /it must be HOST/, `"${registry}"`);
  }
  t.end();
});

t.test("kubectl renders every kustomization", (t) => {
  const files = globSync("deploy/**/kustomization.yaml", { cwd: ROOT })
    .filter((file) => parse(readFileSync(join(ROOT, file), "utf8")).kind !== "Component");
  const rendered = new Map(
    files.map(dirname).map((folder) => [folder, objectsOf(text(kubectl, "kustomize", folder))]),
  );
  for (const [folder, objects] of rendered) t.ok(Object.keys(objects).length > 0, folder);
  const { spec } = rendered.get("deploy/openshift")?.["Deployment/mysql-operator"];
  t.equal(spec.template.spec.securityContext.runAsUser, undefined, "OpenShift assigns the user ID");
  t.end();
});

t.test("values reach the Deployment", (t) => {
  const values = ["image=registry/op:1", "replicas=3", "args={--log-level=debug}"];
  const objects = chart("databases", [...values, "priorityClassName=high"]);
  const { spec } = objects["Deployment/mysql-operator"];
  t.match(spec, {
    replicas: 3,
    template: {
      spec: {
        priorityClassName: "high",
        containers: [{
          image: "registry/op:1",
          args: ["operator", "--leader-elect", "--log-level=debug"],
        }],
      },
    },
  });
  t.notMatch(JSON.stringify(objects), /"namespace":"mysql-operator"/);
  t.end();
});

t.test("one replica does not block a drain", (t) => {
  const { spec } = chart("any", ["replicas=1"])["PodDisruptionBudget/mysql-operator"];
  t.strictSame([spec.maxUnavailable, spec.minAvailable], [1, undefined]);
  t.end();
});

t.test("a value that the chart would ignore is refused by name", (t) => {
  const refused = [
    ["replicaCount=1", /replicaCount/],
    ["image.tag=1", /image/],
    ["resources.limit.cpu=1", /limit/],
    ["imagePullSecrets={pull}", /imagePullSecrets/],
  ] as const;
  for (const [value, named] of refused) {
    const message = new RegExp(`schema.*${named.source}`, "s");
    t.throws(() => chart("any", [value]), { message }, value);
  }
  const accepted = [
    "global.anything=1",
    "enabled=true",
    "replicas=0",
    "resources=null",
    "nodeSelector=null",
    "imagePullSecrets[0].name=pull",
    "tolerations[0].operator=Exists",
  ];
  t.match(chart("any", accepted)["Deployment/mysql-operator"].spec, {
    replicas: 0,
    template: { spec: { imagePullSecrets: [{ name: "pull" }] } },
  });
  t.end();
});

t.test("the release installs with Helm, again with other values, and with kubectl", async (t) => {
  const { kubeconfig } = await startApiServer(t);
  const run = (program: string, ...args: string[]) =>
    text(program, "--kubeconfig", kubeconfig, ...args);
  const where = ["mysql-operator", join(release, CHART), "-n", "mysql-operator"];
  t.match(run(helm, "install", ...where, "--create-namespace"), /STATUS: deployed/);
  t.match(run(helm, "upgrade", ...where, "--set", "replicas=3"), /REVISION: 2/);
  run(helm, "uninstall", "mysql-operator", "-n", "mysql-operator");
  const left = run(kubectl, "get", "crd", "-o", "name");
  t.equal(left.trim().split("\n").length, 6, "no Cluster is lost with the chart");

  const file = ["-f", join(release, "install.yaml")];
  run(kubectl, "apply", ...file);
  t.match(run(kubectl, "get", "deployments", "-n", "mysql-operator", "-o", "wide"), RELEASED_IMAGE);
  const deleted = run(kubectl, "delete", "--wait=false", ...file);
  t.match(
    deleted,
    /"mysqlbackups.mysql.oracle.com" deleted/,
    "the guard allows deleting our own CRD",
  );
});

async function startHelmCluster(t: Test) {
  const { kubeconfig } = await startApiServer(t, { controllers: false });
  const run = (program: string, ...args: string[]) =>
    text(program, "--kubeconfig", kubeconfig, "-n", "mysql-operator", ...args);
  const images = () => imagesOf(objectsOf(run(kubectl, "get", "deploy/mysql-operator", "-oyaml")));
  return { images, run };
}

t.test("Helm upgrades release 0.6.0 to both new images, and rolls back", async (t) => {
  const { images, run } = await startHelmCluster(t);
  const previous = join(earlierRelease(t, "0.6.0"), "deploy");
  run(helm, "install", "ours", previous, "--create-namespace", "--set", `registry=${REGISTRY}`);
  run(helm, "upgrade", "ours", "deploy", "--reset-then-reuse-values");
  t.strictSame(images(), [RELEASED_MINIMAL_IMAGE, RELEASED_IMAGE]);
  run(helm, "rollback", "ours", "1");
  t.strictSame(images(), [
    `${REGISTRY}/mysql-operator-minimal:0.6.0`,
    `${REGISTRY}/mysql-operator:0.6.0`,
  ]);
});
