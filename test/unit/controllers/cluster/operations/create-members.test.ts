// A Cluster without volumes keeps its objects until its move, and keeps its members during it.

import t from "tap";
import { explainCondition } from "../../../../../src/api/cluster/explain.ts";
import type {
  PersistentVolumeClaim,
  PodDisruptionBudget,
  StatefulSet,
} from "../../../../../src/api/kinds.ts";
import { findCondition } from "../../../../../src/api/conditions.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import { deriveClusterStatus } from "../../../../../src/controllers/cluster/status/status.ts";
import {
  aCluster,
  anOnlinePod,
  aPod,
  aSnapshot,
  bootstrapped,
  DATA_VOLUME,
  liveObjects,
  liveObjectsWithoutVolumes,
  NOW,
  onEmptyDir,
  OPTIONS,
} from "../builders.ts";

function reconcile(options: Parameters<typeof aSnapshot>[0]) {
  const snapshot = aSnapshot(options);
  const plan = planCluster(snapshot, OPTIONS);
  const status = deriveClusterStatus({ snapshot, plan, now: NOW });
  const { conditions, warnings = [] } = status;
  return {
    writes: plan.actions.map(({ object, type }) =>
      `${type} ${object.kind} ${object.metadata.name}`
    ),
    warning: warnings.find(({ reason }) => reason === "EphemeralStorage")?.message,
    applied: {
      ...findCondition(conditions, "Applied"),
      message: explainCondition(status, "Applied"),
    },
  };
}

const podsOf = (members: number) =>
  Array.from({ length: members }, (_, ordinal) => onEmptyDir(anOnlinePod(ordinal, members)));

for (const [members, maxUnavailable] of [[1, 0], [2, 0], [3, 1]] as const) {
  t.test(`${members} members without volumes`, async (t) => {
    const cluster = aCluster({ members }, bootstrapped());
    const [live, pods] = [liveObjectsWithoutVolumes(cluster), podsOf(members)];
    const { spec } = live.find(({ kind }) => kind === "PodDisruptionBudget") as PodDisruptionBudget;
    t.strictSame(
      [spec?.maxUnavailable, spec?.unhealthyPodEvictionPolicy],
      [maxUnavailable, undefined],
    );
    t.equal((live.at(-1) as StatefulSet).spec.volumeClaimTemplates, undefined);
    const before = reconcile({ cluster, live, pods });
    t.match(before, {
      warning: /Add spec.volumeClaimTemplate, and run/,
      applied: { status: "True" },
    });
    const added = reconcile({
      cluster: aCluster({ members, ...DATA_VOLUME }, bootstrapped()),
      live,
      pods,
    });
    const writes = [...before.writes, ...added.writes].filter((one) =>
      !one.startsWith("patch Pod")
    );
    t.strictSame(writes, [], "adding the field changes no object");
    t.match(added.applied, { reason: "VolumeMovePending", message: /main-0 has no volume/ });
  });
}

t.test("the operator creates only the Pods that follow one without a volume", async (t) => {
  const cluster = aCluster(DATA_VOLUME, bootstrapped());
  const live = liveObjects(cluster);
  const creations = (pods: ReturnType<typeof podsOf>) =>
    reconcile({ cluster, live, pods }).writes.filter((write) => write.startsWith("create"));
  t.strictSame(creations(podsOf(3)), []);
  t.strictSame(creations(podsOf(3).slice(1)), []);
  t.strictSame(creations([anOnlinePod(0)]), []);
  t.strictSame(creations(podsOf(2)), [
    "create PersistentVolumeClaim data-main-2",
    "create Pod main-2",
  ]);
  t.strictSame(creations([...podsOf(2), aPod(2)]), ["create PersistentVolumeClaim data-main-2"]);
});

t.test("the status names a missing default StorageClass", async (t) => {
  const cluster = aCluster({ members: 1 });
  const conditions = [{ type: "PodScheduled", status: "False", reason: "Unschedulable" }];
  const applied = (spec: PersistentVolumeClaim["spec"]) => {
    const claim = { metadata: { name: "data-main-0" }, spec, status: { phase: "Pending" } };
    const claims = [claim as PersistentVolumeClaim];
    const pods = [aPod(0, { conditions })];
    return reconcile({ cluster, live: liveObjects(cluster), pods, claims }).applied?.message;
  };
  t.match(applied({}), /no default StorageClass\. Mark one as the default, or name one/);
  t.notMatch(applied({ storageClassName: "standard" }), /StorageClass/);
});
