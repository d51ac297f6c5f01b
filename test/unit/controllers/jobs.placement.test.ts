// What the Pods of Jobs share with the members, and what an injected container does to a Job.

import t from "tap";
import type { Cluster } from "../../../src/api/cluster/cluster.ts";
import type { StatefulSet } from "../../../src/api/kinds.ts";
import { renderSingleContainerJob } from "../../../src/controllers/jobs/plain-job.ts";
import { renderRestoreJob } from "../../../src/controllers/jobs/restore-job.ts";
import { jobMetadata, jobOutcome } from "../../../src/controllers/jobs/storage-job.ts";
import { aCluster, DATA_VOLUME, liveObjects } from "./cluster/builders.ts";
import { aJob, aTry } from "./job-builders.ts";

const REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution";
const zone = { key: "zone", operator: "In", values: ["a"] };
const nodeAffinity = { [REQUIRED]: { nodeSelectorTerms: [{ matchExpressions: [zone] }] } };
const near = (app: string) => ({ labelSelector: { matchLabels: { app } }, topologyKey: "zone" });
const storage = { storageProvider: { persistentVolumeClaim: { claimName: "backups" } } };
const SAFE_TO_EVICT = "cluster-autoscaler.kubernetes.io/safe-to-evict";
const PROTECTION = { "karpenter.sh/do-not-disrupt": "true", [SAFE_TO_EVICT]: "false" };

function jobsFor(spec: Cluster["spec"] & object) {
  const cluster = aCluster({ ...DATA_VOLUME, ...spec });
  const { template } = (liveObjects(cluster).at(-1) as StatefulSet).spec;
  const metadata = jobMetadata("job", cluster, "main");
  const target = { clusterName: "main", template, volume: "data", claimName: "data-main-0" };
  return {
    plain:
      renderSingleContainerJob(metadata, template, { name: "a", args: [], storage }).spec.template,
    restore: renderRestoreJob(metadata, target, { ...storage, path: "p" }).spec.template,
  };
}

t.test("a Job has the members' node affinity, and a restore Job also their Pod affinity", async (t) => {
  const podAntiAffinity = { [REQUIRED]: [near("noisy")] };
  const podAffinity = { [REQUIRED]: [near("shop"), near("db")] };
  const { plain, restore } = jobsFor({
    affinity: { nodeAffinity, podAffinity, podAntiAffinity },
    podMetadata: { labels: { app: "db" } },
  });
  t.strictSame(plain.spec?.affinity, { nodeAffinity });
  t.strictSame(restore.spec?.affinity, {
    nodeAffinity,
    podAntiAffinity,
    podAffinity: { [REQUIRED]: [near("shop")] },
  });
});

t.test("a Job's Pod has spec.podMetadata, and nothing selects it as a member", async (t) => {
  const annotations = { "linkerd.io/inject": "disabled" };
  const { plain, restore } = jobsFor({
    affinity: { podAntiAffinity: { [REQUIRED]: [near("db")] } },
    podMetadata: { annotations, labels: { app: "db", "sidecar.istio.io/inject": "false" } },
  });
  const labels = { "sidecar.istio.io/inject": "false", "mysql.oracle.com/client-of": "main" };
  for (const { metadata, spec } of [plain, restore]) {
    t.strictSame(metadata, { labels, annotations: { ...PROTECTION, ...annotations } });
    t.equal(spec?.readinessGates?.length, 1, "it is never an endpoint of a user's Service");
  }
  t.equal(jobsFor({}).plain.spec?.readinessGates, undefined);
});

t.test("a Job that an injected container keeps running is reported", async (t) => {
  const pod = aTry("backup", 1, [0, "done"]);
  const containerStatuses = [pod, aTry("istio-proxy", 1)]
    .flatMap(({ status }) => status?.containerStatuses ?? []);
  const lingering = { ...pod, status: { phase: "Running", containerStatuses } };
  t.match(jobOutcome(aJob("job"), [lingering], "backup"), {
    state: "running",
    obstacle: /istio-proxy keeps its Pod from ending.*spec\.podMetadata/,
  });
});

t.test("autoscalers leave a Job's Pod alone, unless spec.podMetadata says otherwise", async (t) => {
  t.strictSame(jobsFor({}).plain.metadata?.annotations, PROTECTION);
  const annotations = { [SAFE_TO_EVICT]: "true" };
  t.strictSame(
    jobsFor({ podMetadata: { annotations } }).restore.metadata?.annotations,
    { ...PROTECTION, ...annotations },
  );
});

t.test("a Job whose Pod does not stop on a lost node is reported", async (t) => {
  const rows: [reason: string, phase: string, isReported: boolean][] = [
    ["DeletionByTaintManager", "Running", true],
    ["DeletionByTaintManager", "Failed", false],
    ["EvictionByEvictionAPI", "Running", false],
  ];
  for (const [reason, phase, isReported] of rows) {
    const conditions = [{ type: "DisruptionTarget", status: "True", reason }];
    const spec = { containers: [], nodeName: "n1" };
    const pod = { ...aTry("backup", 1), spec, status: { phase, conditions } };
    const outcome = JSON.stringify(jobOutcome(aJob("job"), [pod], "backup"));
    t.equal(/not stopped on node n1.*out-of-service/.test(outcome), isReported, reason + phase);
  }
});
