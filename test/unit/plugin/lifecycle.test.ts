// When `kubectl mysql restart`, `stop` and `start` refuse, wait and succeed.

import t from "tap";
import { AGENT_REPORT_ANNOTATION } from "../../../src/api/labels.ts";
import { KubectlError } from "../../../src/plugin/kubectl.ts";
import { deriveProgress, findRefusal } from "../../../src/plugin/lifecycle-progress.ts";
import { runLifecycleAction } from "../../../src/plugin/lifecycle.ts";
import { skippingClock } from "../verify/builders.ts";

function aCluster(spec = {}, status = {}): never {
  const conditions = [{ type: "Available", status: "True" }];
  return {
    metadata: { namespace: "db", name: "main", generation: 2 },
    spec: { volumeClaimTemplate: {}, ...spec },
    status: { observedGeneration: 2, members: 1, onlineMembers: 1, conditions, ...status },
  } as never;
}

function aPod(uid: string, state = "Online", metadata = {}): never {
  const report = {
    observedAt: "2026-01-02T03:04:05Z",
    state,
    quorum: true,
    members: [],
    hasData: true,
    mysqldRestarts: 0,
  };
  const annotations = { [AGENT_REPORT_ANNOTATION]: JSON.stringify(report) };
  return { metadata: { name: "main-0", uid, annotations, ...metadata } } as never;
}

const STOPPED = aCluster({ stopped: true }, { stopped: "noon" });
const STALLED = aCluster(
  {},
  {
    conditions: [
      { type: "Ready", status: "False" },
      { type: "Stalled", status: "True", reason: "Diverged" },
    ],
  },
);

t.test("success needs both a current status and the Pods", async (t) => {
  const rows = [
    ["restart", aCluster(), [aPod("old")], "waiting"],
    ["restart", aCluster(), [aPod("new", "Recovering")], "waiting"],
    ["restart", aCluster(), [aPod("new")], "done"],
    ["restart", STALLED, [aPod("old")], "failed"],
    ["start", aCluster({}, { observedGeneration: 1 }), [aPod("old")], "waiting"],
    ["start", aCluster({}, { conditions: [] }), [aPod("old")], "waiting"],
    ["start", aCluster(), [aPod("old", "Online", { deletionTimestamp: "noon" })], "waiting"],
    ["start", aCluster(), [aPod("old")], "done"],
    ["stop", STOPPED, [aPod("old")], "waiting"],
    ["stop", STOPPED, [], "done"],
    ["stop", aCluster(), [], "failed"],
  ] as const;
  for (const [at, [action, cluster, pods, expected]] of rows.entries()) {
    t.equal(deriveProgress(action, { cluster, pods }, [aPod("old")]).state, expected, `row ${at}`);
  }
});

t.test("what the operator would not carry out is refused", async (t) => {
  t.match(findRefusal("start", aCluster({ paused: true })), "spec.paused");
  t.match(findRefusal("restart", STOPPED), "kubectl mysql start main");
  t.match(findRefusal("restart", STALLED), "Diverged");
  const warnings = [{ reason: "EphemeralStorage", message: "A member loses its data" }];
  const ephemeral = aCluster({}, { members: 3, warnings });
  t.equal(findRefusal("stop", aCluster({ volumeClaimTemplate: undefined })), undefined);
  t.match(findRefusal("stop", ephemeral), "loses its data");
  t.equal(findRefusal("restart", ephemeral), undefined);
});

t.test("stop writes only if confirmed, outlasts an API error, and times out", async (t) => {
  let writes = 0;
  const stop = (answer: boolean, ...reads: unknown[]): Promise<string> => {
    const get = (kind: string): unknown => {
      if (kind === "pods") return { items: [] };
      const next = reads.length > 1 ? reads.shift() : reads[0];
      if (next instanceof Error) throw next;
      return next;
    };
    const kubectl = { get, run: () => writes++ } as never;
    const io = { kubectl, clock: skippingClock(), confirm: async () => answer, progress() {} };
    return runLifecycleAction(io, { action: "stop", name: "main", timeout: "10s" });
  };
  await t.rejects(stop(false, aCluster()), /db\/main was not stopped/);
  await t.rejects(stop(true, aCluster(), aCluster({ paused: true })), /spec.paused is set/);
  t.equal(writes, 0);
  t.match(
    await stop(true, aCluster(), aCluster(), aCluster(), new KubectlError("away"), STOPPED),
    /^db\/main stopped/,
  );
  await t.rejects(stop(true, aCluster({ stopped: true })), /has not finished within 10s/);
});
