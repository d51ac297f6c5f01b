// A new Cluster that copies a running server: its Job, its refusals, and what its status shows.

import t from "tap";
import type { ClusterStatus } from "../../../../src/api/cluster/cluster.ts";
import type { Job } from "../../../../src/api/kinds.ts";
import { ALLOWED_CLIENT_LABEL } from "../../../../src/api/labels.ts";
import { parseCommandLine } from "../../../../src/commands/config.ts";
import type { InitFromBackupObjects } from "../../../../src/controllers/cluster/model/snapshot.ts";
import { planCluster } from "../../../../src/controllers/cluster/plan.ts";
import { aJob, aTry } from "../job-builders.ts";
import { aCluster, aSnapshot, DATA_VOLUME, OPTIONS } from "../cluster/builders.ts";

type Pass = { readonly said: string; readonly job: Job | undefined; readonly evicted: string[] };

function pass(
  spec: object,
  facts: Partial<InitFromBackupObjects> = {},
  status?: ClusterStatus,
): Pass {
  const cluster = aCluster({ ...DATA_VOLUME, ...spec }, status);
  const restore = { pods: [], claims: [], missing: [], ...facts };
  const { actions, verdict } = planCluster(aSnapshot({ cluster, restore }), OPTIONS);
  const job = actions.find(({ object, type }) => type === "create" && object.kind === "Job")
    ?.object as Job | undefined;
  const evicted = actions.filter(({ type }) => type === "evict").map(({ object }) =>
    object.metadata.name
  );
  return {
    job,
    evicted,
    said: verdict.state === "waiting" ? `${verdict.reason}: ${verdict.message}` : "",
  };
}

const replica = { enabled: true, source: { host: "old", credentialsSecret: { name: "login" } } };
const SOURCE = { initFrom: { source: {} }, replica };
const CLONE = { initFrom: { clone: { name: "other" } } };
const until = { latest: true };

t.test("no Job starts without a usable source", async (t) => {
  const cases: [Pass, RegExp][] = [
    [pass({ initFrom: { source: {} } }), /^RestoreFailed.*Set spec.replica$/],
    [pass({ replica, initFrom: { source: {}, until } }), /^RestoreFailed.*Remove until/],
    [pass({ initFrom: { ...CLONE.initFrom, until } }), /^RestoreFailed.*Remove until/],
    [pass({ initFrom: { clone: { name: "main" } } }), /^RestoreFailed.*is this Cluster/],
    [pass(CLONE), /^ReferenceMissing: Cluster db\/other/],
    [pass(CLONE, { sourceCluster: aCluster({}) }), /^Restoring.*has no primary/],
    [pass(SOURCE, { missing: ["no Secret"] }), /^ReferenceMissing: no Secret/],
  ];
  for (const [{ job, said }, expected] of cases) {
    t.match(said, expected);
    t.equal(job, undefined);
  }
});

function mountedKeys({ job }: Pass): string[] | undefined {
  const volume = job?.spec.template.spec?.volumes?.find(({ name }) => name.endsWith("-source"));
  return volume?.projected?.sources
    ?.flatMap(({ secret }) => secret?.items?.map(({ key }) => `${secret.name}/${key}`) ?? []);
}

t.test("the copy Job mounts only the Secret keys that its login needs", async (t) => {
  const sourceCluster = aCluster({ sslSecret: { name: "tls" } }, { primary: "other-0" });
  const clone = pass(CLONE, { sourceCluster });
  t.strictSame(mountedKeys(clone), ["other-root-password/password", "tls/ca.crt"]);
  const withOwnCa = aCluster({}, { primary: "other-0", caSecret: "written-by-an-agent" });
  t.equal(mountedKeys(pass(CLONE, { sourceCluster: withOwnCa }))?.[1], "other-operator-ca/ca.crt");
  t.equal(clone.job?.spec.template.metadata?.labels?.[ALLOWED_CLIENT_LABEL], "other");
  t.strictSame(mountedKeys(pass(SOURCE)), ["login/username", "login/password"]);
  t.strictSame(mountedKeys(pass({ ...SOURCE, replica: { ...replica, peer: true } })), [
    "login/password",
  ]);
});

t.test("the command-line parser accepts the copy Job's arguments", async (t) => {
  const args = pass(SOURCE).job?.spec.template.spec?.containers[0]?.args ?? [];
  const env = { MYSQL_CLUSTER_NAME: "main", POD_NAMESPACE: "db", POD_UID: "1" };
  t.hasStrict(parseCommandLine({ args, env, readFile: () => undefined }), {
    type: "copy",
    config: { request: { from: { method: "Auto" }, replica: { source: { port: 3306 } } } },
  });
});

t.test("the status shows the current Job's report", async (t) => {
  const said = (end: "running" | "failed", report: object): string => {
    const pod = aTry("restore", 1, end === "failed" ? [3, "see the log"] : undefined);
    pod.metadata.uid = "pod";
    const empty = { podUid: "pod", copiedBytes: 0, totalBytes: 0, obstacles: [], warnings: [] };
    const facts = { job: aJob("main-restore", end), pods: [pod] };
    return pass(SOURCE, facts, { initialCopy: { ...empty, ...report } }).said;
  };
  t.equal(said("running", {}), "Restoring: Job main-restore is checking old");
  t.match(said("running", { method: "Dump", copiedBytes: 47, totalBytes: 100 }), /by dump: 40%$/);
  const obstacles = ["A.", "B."];
  t.match(said("failed", { obstacles }), "delete Job main-restore to check again: (1) A. (2) B.");
  t.match(said("failed", { obstacles, podUid: "earlier" }), "has failed: see the log");
});

t.test("a corrected source starts a new Job, and a requested cut-over does not", async (t) => {
  const job = { ...pass(SOURCE).job, status: aJob("", "failed").status } as Job;
  const next = (change: object): string | undefined =>
    pass({ ...SOURCE, replica: { ...replica, ...change } }, { job }).job?.metadata.name;
  t.equal(next({ source: { ...replica.source, host: "older" } }), "main-restore-2");
  t.equal(next({ enabled: false }), undefined);
  const server = { env: [{ name: "TZ", value: "Europe/Berlin" }] };
  const withZone = pass({ ...SOURCE, server }, { job }).job;
  t.equal(withZone?.metadata.name, "main-restore-2", "so does the remedy for another time zone");
});

t.test("a running copy is ended when its source is corrected", async (t) => {
  const job = pass(SOURCE).job;
  const pods = [aTry("restore", 1, [1, "not a DNS name"]), aTry("restore", 2)];
  const corrected = { ...replica, source: { ...replica.source, host: "older" } };
  const outdated = pass({ ...SOURCE, replica: corrected }, { job, pods });
  t.hasStrict(outdated, { job: undefined }, "no two Jobs write to the volume");
  t.strictSame(outdated.evicted, ["try-2"]);
  t.match(outdated.said, /earlier spec. It is being stopped/);
  t.strictSame(pass(SOURCE, { job, pods }).evicted, [], "a current Job keeps retrying");
});

t.test("a member with differing data is not cloned", async (t) => {
  const withDiffering = (...names: string[]) => {
    const instances = [0, 1].map((n) => ({ name: `other-${n}`, ordinal: n, state: "Online" }));
    const differing = names.map((name) => ({ name, since: "2026-01-02T00:00:00Z" }));
    const status = {
      primary: "other-0",
      instances,
      verification: { state: "Different", differing },
    };
    return pass(CLONE, { sourceCluster: aCluster({}, status as never) });
  };
  const env = withDiffering("other-1").job?.spec.template.spec?.containers[0]?.env;
  t.strictSame(env?.at(-1), { name: "MYSQL_UNFIT_MEMBERS", value: "other-1" });
  t.match(withDiffering("other-0", "other-1"), { said: /^Restoring: No ONLINE/, job: undefined });
});
