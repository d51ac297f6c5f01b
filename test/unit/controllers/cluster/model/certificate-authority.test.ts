// Which Clusters get a certificate authority. An operator upgrade must not give one to any Cluster.

import t from "tap";
import type { Cluster } from "../../../../../src/api/cluster/cluster.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import { aCluster, aSnapshot, bootstrapped, liveObjects, OPTIONS } from "../builders.ts";

type Spec = Cluster["spec"] & object;
const WITHOUT = { generateCertificates: false };

t.test("a new Cluster gets a CA, and an existing one only if its spec asks for it", async (t) => {
  const rows: [string, Spec, Spec | undefined, Cluster["status"], boolean][] = [
    ["new", {}, undefined, undefined, true],
    ["new, declined", WITHOUT, undefined, undefined, false],
    ["new, with sslSecret", { sslSecret: { name: "tls" } }, undefined, undefined, false],
    ["running with one", {}, { generateCertificates: true }, bootstrapped(), true],
    ["running without one", {}, WITHOUT, bootstrapped(), false],
    ["being created without one", {}, WITHOUT, undefined, false],
    ["asked", { generateCertificates: true }, WITHOUT, bootstrapped(), true],
    ["its StatefulSet is lost", {}, undefined, bootstrapped(), false],
    [
      "its StatefulSet is lost, and it had one",
      {},
      undefined,
      bootstrapped({ caSecret: "main-operator-ca" }),
      true,
    ],
  ];
  for (const [name, spec, before, status, expected] of rows) {
    const live = before === undefined ? [] : liveObjects(aCluster(before, status));
    const { effective } = planCluster(
      aSnapshot({ cluster: aCluster(spec, status), live }),
      OPTIONS,
    );
    const { containers = [], initContainers = [] } = effective?.statefulSet.spec.template.spec ??
      {};
    const mounting = [...initContainers, ...containers]
      .filter(({ volumeMounts }) => volumeMounts?.some((one) => one.name === "operator-ca"));
    t.strictSame(mounting.map((one) => one.name), expected ? ["config", "agent"] : [], name);
  }
});
