import t from "tap";
import { clusterNameIssues, parseClusterSpec } from "../../../../src/api/cluster/cluster.ts";
import { describeIssues } from "../../../../src/api/parse-spec.ts";
import { badNames, badSpecs, specSchema } from "./invalid-specs.ts";
import { fullSpec, standbySpec } from "./full-spec.ts";

t.test("parseClusterSpec() fills in the defaults of an empty spec", async (t) => {
  for (const [name, spec] of Object.entries({ empty: {}, absent: undefined, null: null })) {
    const result = parseClusterSpec(spec);
    t.strictSame(result, {
      ok: true,
      spec: {
        version: "9.7.4",
        members: 3,
        baseServerId: 1000,
        services: { primary: { type: "ClusterIP" }, replicas: { type: "ClusterIP" } },
        recovery: { completeOutage: "Automatic", diverged: "Report" },
        groupReplication: {
          expelTimeoutSeconds: 0,
          unreachableMajorityTimeoutSeconds: 10,
          consistency: "BEFORE_ON_PRIMARY_FAILOVER",
          autoRejoinTries: 0,
        },
        deletionPolicy: "Retain",
        paused: false,
        stopped: false,
        multiPrimary: false,
        imagePullSecrets: [],
        volumeClaimTemplate: {
          metadata: { name: "data" },
          spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "10Gi" } } },
        },
      },
    }, name);
  }
});

t.test("parseClusterSpec() accepts a spec with every field", async (t) => {
  t.strictSame(parseClusterSpec(fullSpec), { ok: true, spec: fullSpec });
  t.strictSame(parseClusterSpec(standbySpec), { ok: true, spec: standbySpec });
  const fields = Object.keys(specSchema.properties ?? {});
  const missing = fields.filter((field) => !(field in standbySpec));
  t.strictSame(missing, ["imagePullSecret", "multiMaster"], "the full spec is full");
});

t.test("parseClusterSpec() accepts the original operator's field names", async (t) => {
  const result = parseClusterSpec({ multiMaster: true, imagePullSecret: [{ name: "a" }] });
  t.match(result, { ok: true, spec: { multiPrimary: true, imagePullSecrets: [{ name: "a" }] } });
  t.notOk("spec" in result && "multiMaster" in result.spec);
});

t.test("parseClusterSpec() treats null as absent, also in nested fields", async (t) => {
  t.match(parseClusterSpec({ members: null, affinity: null, resources: { server: null } }), {
    ok: true,
    spec: { members: 3, resources: { server: undefined } },
  });
});

t.test("parseClusterSpec() refuses every row of the table and names the path", async (t) => {
  t.ok(badSpecs.length > 300, `${badSpecs.length} rows`);
  const names = badSpecs.map(({ name }) => name);
  t.strictSame(names.filter((name, index) => names.indexOf(name) !== index), [], "no row twice");
  for (const { name, onlyApiServer, spec, path } of badSpecs) {
    const result = parseClusterSpec(spec);
    if (onlyApiServer) {
      t.ok(result.ok, `${name}: a stored Cluster keeps running`);
      continue;
    }
    const paths = result.ok ? [] : result.issues.map((issue) => issue.path);
    t.ok(paths.includes(path), name, { paths, spec });
    if (!result.ok) t.ok(result.issues.every((issue) => issue.message && issue.remedy), name);
  }
});

t.test("parseClusterSpec() names all problems at once, each with a remedy", async (t) => {
  const result = parseClusterSpec({ version: "8.0.12", members: 10 });
  if (result.ok) {
    t.fail("was accepted");
    return;
  }
  t.equal(
    describeIssues(result.issues),
    "spec.version: this version of MySQL is not supported; use MySQL 8.0 (8.0.34 or later), 8.4 or 9.7. " +
      "spec.members: Too big: expected number to be <=9; " +
      "see kubectl explain mysqlcluster.spec.members",
  );
});

t.test("clusterNameIssues() refuses names that make a derived object's name invalid", async (t) => {
  for (const { name, why } of badNames) {
    t.match(clusterNameIssues(name), [{ path: "metadata.name", remedy: /.+/ }], why);
  }
  for (const name of ["a", "main", "a".repeat(52), "a-1"]) {
    t.strictSame(clusterNameIssues(name), []);
  }
});

t.test("parseClusterSpec() survives any JSON", async (t) => {
  let seed = 1;
  const random = (limit: number): number => {
    seed = seed * 48271 % 2147483647;
    return seed % limit;
  };
  const keys = [
    ...Object.keys(specSchema.properties ?? {}),
    "name",
    "spec",
    "metadata",
    "requests",
  ];
  const any = (depth: number): unknown => {
    const kind = random(depth > 0 ? 8 : 6);
    if (kind < 6) return [null, true, random(1000) - 500, "", "9.7.4", 1e300][kind];
    const size = random(5);
    if (kind === 6) return Array.from({ length: size }, () => any(depth - 1));
    const entries = Array.from({ length: size }, () => [keys[random(keys.length)], any(depth - 1)]);
    return Object.fromEntries(entries);
  };
  for (let round = 0; round < 3000; round++) parseClusterSpec(any(4));
  t.pass("no exception");
});

t.test("parseClusterSpec() accepts every toleration operator of Kubernetes", async (t) => {
  for (const operator of ["Exists", "Equal", "Lt", "Gt"]) {
    const tolerations = [{ key: "speed", operator, ...(operator !== "Exists" && { value: "5" }) }];
    t.ok(parseClusterSpec({ tolerations }).ok, operator);
  }
});
