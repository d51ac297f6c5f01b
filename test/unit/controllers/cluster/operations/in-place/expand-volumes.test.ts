// Which volume claims are expanded, and when.

import t from "tap";
import type { PersistentVolumeClaim } from "../../../../../../src/api/kinds.ts";
import { planCluster } from "../../../../../../src/controllers/cluster/plan.ts";
import { describeUpdateInProgress } from "../../../../../../src/controllers/cluster/status/progress.ts";
import { aCluster, aSnapshot, bootstrapped, liveObjects, OPTIONS } from "../../builders.ts";

const volume = (storage: string) => ({
  volumeClaimTemplate: {
    metadata: { name: "data" },
    spec: { resources: { requests: { storage } } },
  },
});

const claim = (ordinal: number, storage: string): PersistentVolumeClaim => ({
  apiVersion: "v1",
  kind: "PersistentVolumeClaim",
  metadata: { name: `data-main-${ordinal}`, namespace: "db" },
  spec: { resources: { requests: { storage } } },
});

/** Three members were created with 1Gi each; `sizes` are the claims' current requests. */
function patchesOf(wanted: string, sizes: string[], phase = "Bound") {
  const plan = planCluster(
    aSnapshot({
      cluster: aCluster(volume(wanted), bootstrapped()),
      live: liveObjects(aCluster(volume("1Gi"), bootstrapped())),
      claims: sizes.map((size, ordinal) => ({ ...claim(ordinal, size), status: { phase } })),
    }),
    OPTIONS,
  );
  t.strictSame(plan.effective?.refusals, []);
  return plan.actions.map(({ object, reason }) => `${object.metadata.name}: ${reason}`);
}

t.test("claims grow to the size of the spec, each once", async (t) => {
  t.strictSame(patchesOf("1Gi", []), []);
  t.strictSame(patchesOf("1024Mi", ["1Gi", "1Gi", "1Gi"]), []);
  t.strictSame(patchesOf("2Gi", ["2Gi", "1Gi", "2048Mi"]), [
    "data-main-0: it does not record the size in the spec",
    "data-main-1: storage 1Gi → 2Gi",
    "data-main-2: it does not record the size in the spec",
  ]);
  t.strictSame(
    patchesOf("1Gi", ["2Gi", "2Gi", "2Gi"]),
    [],
    "the spec is reverted to the original size",
  );
  t.strictSame(patchesOf("2Gi", ["1Gi"], "Pending"), [], "not before the claim is bound");
});

t.test("removing a label from volumeClaimTemplate is refused, and other changes still apply", async (t) => {
  const labelled = (labels: Record<string, string>) => {
    const { volumeClaimTemplate: { spec } } = volume("1Gi");
    return { volumeClaimTemplate: { metadata: { name: "data", labels }, spec } };
  };
  const { actions, effective } = planCluster(
    aSnapshot({
      cluster: aCluster({ ...labelled({}), members: 5 }, bootstrapped()),
      live: liveObjects(aCluster(labelled({ team: "a" }), bootstrapped())),
    }),
    OPTIONS,
  );
  t.match(effective?.refusals, [/volumeClaimTemplate.*team/]);
  const { object } = actions.at(-1) ?? {};
  t.match(object, { spec: { volumeClaimTemplates: [{ metadata: { labels: { team: "a" } } }] } });
});

t.test("a volume that has not grown is reported with the claim's conditions", async (t) => {
  const planFor = (storage: string, types: readonly string[]) => {
    const conditions = types.map((type) => ({ type, status: "True", message: "quota exceeded" }));
    const status = { phase: "Bound", capacity: { storage }, conditions };
    return planCluster(
      aSnapshot({
        cluster: aCluster(volume("2Gi"), bootstrapped()),
        live: liveObjects(aCluster(volume("1Gi"), bootstrapped())),
        claims: [{ ...claim(0, "2Gi"), status }],
      }),
      OPTIONS,
    );
  };
  const rows = [
    {
      types: [],
      message: /^Volume claim data-main-0 has 1Gi of the requested 2Gi: the storage driver/,
    },
    { types: ["Resizing", "ControllerResizeError"], message: /ControllerResizeError: quota/ },
    { types: ["FileSystemResizePending"], message: /rollout restart statefulset main$/ },
  ];
  for (const { message, types } of rows) {
    t.match(planFor("1Gi", types).waits, [{ reason: "VolumeExpansionPending", message }]);
  }
  t.equal(planFor("3Gi", []).waits, undefined);
});

t.test("an expansion is in progress from the reconcile that requests it", async (t) => {
  const snapshot = aSnapshot({
    cluster: aCluster(volume("2Gi"), bootstrapped()),
    live: liveObjects(aCluster(volume("1Gi"), bootstrapped())),
    claims: [claim(0, "1Gi")],
  });
  t.equal(
    describeUpdateInProgress(snapshot, planCluster(snapshot, OPTIONS)),
    "A change of the volumes is being requested",
  );
});
