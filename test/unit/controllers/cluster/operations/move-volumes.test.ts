// Which volumes must move, and what the operator does with the claims meanwhile.

import t from "tap";
import { verdict } from "../status/builders.ts";
import type { ClusterStatus } from "../../../../../src/api/cluster/cluster.ts";
import type { PersistentVolumeClaim, StatefulSet } from "../../../../../src/api/kinds.ts";
import { SPEC_SIZE_ANNOTATION } from "../../../../../src/api/labels.ts";
import { pendingVolumeMove } from "../../../../../src/controllers/cluster/operations/move-volumes.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import { deriveClusterStatus } from "../../../../../src/controllers/cluster/status/status.ts";
import { temporaryDataVolume } from "../../../../../src/controllers/jobs/job-pod.ts";
import { aCluster, aSnapshot, bootstrapped, liveObjects, NOW, OPTIONS } from "../builders.ts";

/** A volume is written as "SIZE CLASS RECORDED_SIZE". A class of "-" is absent. */
function specOf(volume: string) {
  const [storage = "", name = "-"] = volume.split(" ");
  return { resources: { requests: { storage } }, ...(name !== "-" && { storageClassName: name }) };
}

type Stage = {
  readonly spec: string;
  /** The StatefulSet's claim template. Without one, there is no StatefulSet. */
  readonly template?: string;
  readonly claims: readonly string[];
  readonly status?: ClusterStatus;
  readonly mysqld?: Record<string, string>;
};

function reconcile({ claims, mysqld = {}, spec, status, template }: Stage) {
  const clusterWith = (volume: string, status?: ClusterStatus) =>
    aCluster({
      volumeClaimTemplate: { spec: specOf(volume) },
      volumeAutoExpansion: { maxSize: "99Gi" },
      mysqld,
    }, bootstrapped(status));
  const live = liveObjects(clusterWith(template ?? spec));
  const snapshot = aSnapshot({
    cluster: clusterWith(spec, status),
    live: template ? live : live.slice(0, -1),
    claims: claims.map((volume, ordinal): PersistentVolumeClaim => {
      const [storage = "", , recorded] = volume.split(" ");
      const annotations: Record<string, string> = recorded
        ? { [SPEC_SIZE_ANNOTATION]: recorded }
        : {};
      return {
        ...{ apiVersion: "v1", kind: "PersistentVolumeClaim" },
        metadata: { name: `data-main-${ordinal}`, annotations },
        spec: specOf(volume),
        status: { phase: "Bound", capacity: { storage } },
      };
    }),
  });
  const plan = planCluster(snapshot, OPTIONS);
  const next = deriveClusterStatus({ snapshot, plan, now: NOW });
  const message = next.warnings?.find(({ reason }) => reason === "VolumeMovePending")?.message;
  const pod = (live.at(-1) as StatefulSet).spec.template;
  const job = temporaryDataVolume(pod, clusterWith(spec, next))[0]?.ephemeral?.volumeClaimTemplate
    ?.spec;
  t.strictSame(plan.effective?.refusals, []);
  return {
    applied: verdict(next, "Applied"),
    moves: message && (message.match(/(?<=data-main-)\d/g)?.join("") ?? "StatefulSet"),
    writes: plan.actions.map(({ object, reason }) => `${object.metadata.name}: ${reason}`).join(),
    job: `${job?.resources?.requests?.["storage"]} ${job?.storageClassName ?? "-"}`,
  };
}

const MOVING = { volumeSize: "4Gi", warnings: [{ reason: "VolumeMovePending", message: "" }] };
const rows: Record<string, [Stage, moves: string | undefined, job: string, writes?: string]> = {
  "another class": [
    { spec: "2Gi b", template: "2Gi a", claims: ["2Gi a", "2Gi a"] },
    "01",
    "2Gi a",
  ],
  "a smaller size": [{ spec: "1Gi", template: "2Gi", claims: ["2Gi a", "2Gi a"] }, "01", "2Gi -"],
  "the default class gets its name": [
    { spec: "2Gi a", template: "2Gi", claims: ["2Gi a"] },
    "StatefulSet",
    "2Gi a",
  ],
  "a claim has grown by itself": [
    { spec: "2Gi", template: "2Gi", claims: ["4Gi a"] },
    undefined,
    "4Gi -",
  ],
  "it has grown beyond a raised spec": [
    { spec: "3Gi", template: "2Gi", claims: ["4Gi a"] },
    undefined,
    "4Gi -",
  ],
  "an expansion is taken back": [
    { spec: "3Gi", template: "2Gi", claims: ["4Gi a 4Gi"] },
    "0",
    "4Gi -",
  ],
  "a refused expansion is taken back": [
    { spec: "2Gi", template: "2Gi", claims: ["2Gi a"] },
    undefined,
    "2Gi -",
  ],
  "the old class need not expand": [
    { spec: "4Gi b", template: "2Gi a", claims: ["2Gi a"] },
    "0",
    "4Gi a",
  ],
  "the StatefulSet is being recreated": [
    { spec: "1Gi", claims: ["2Gi a 2Gi"] },
    "0",
    "2Gi -",
    "main: missing",
  ],
  "a new volume does not grow to the old size": [
    { spec: "1Gi b", template: "1Gi b", claims: ["4Gi a 2Gi", "1Gi b"], status: MOVING },
    "0",
    "4Gi b",
  ],
  "the new size is raised halfway": [
    { spec: "2Gi b", template: "1Gi b", claims: ["4Gi a 4Gi", "1Gi b"], status: MOVING },
    "0",
    "4Gi b",
    "data-main-1: storage 1Gi → 2Gi",
  ],
  "the old size ends with the move": [
    { spec: "1Gi b", template: "1Gi b", claims: ["1Gi b", "1Gi b"], status: MOVING },
    undefined,
    "1Gi b",
  ],
  "a decrease is reverted halfway": [
    { spec: "2Gi", template: "1Gi", claims: ["2Gi a 2Gi", "1Gi a"], status: MOVING },
    undefined,
    "2Gi -",
    "data-main-1: storage 1Gi → 2Gi",
  ],
  "a class is reverted halfway": [
    { spec: "2Gi a", template: "2Gi b", claims: ["2Gi a", "2Gi b"] },
    "1",
    "2Gi a",
  ],
};

for (const [name, [stage, moves, job, writes = ""]] of Object.entries(rows)) {
  t.test(name, async (t) => {
    const { applied: _applied, ...result } = reconcile(stage);
    t.strictSame(result, { moves, writes, job });
  });
}

t.test("an ignored setting does not hide the move, for which the plugin waits", async (t) => {
  const stage = { spec: "1Gi new", template: "1Gi old", claims: ["1Gi old"] };
  t.equal(
    reconcile({ ...stage, mysqld: { slave_skip_errors: "1062" } }).applied,
    "False VolumeMovePending",
  );
});

t.test("a volume that is replaced by hand needs no move", async (t) => {
  const deletionTimestamp = "2027-01-01T00:00:00Z";
  const cluster = aCluster({ volumeClaimTemplate: { spec: specOf("2Gi a") } }, bootstrapped());
  const countWarnings = (volume: string, podMetadata: object): number => {
    const claim = { metadata: { name: "data-main-0", deletionTimestamp }, spec: specOf(volume) };
    const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "data-main-0" } }];
    const pod = { metadata: { name: "main-0", ...podMetadata }, spec: { containers: [], volumes } };
    const objects = { claims: [claim as never], pods: [pod as never] };
    return pendingVolumeMove(aSnapshot({ cluster, live: liveObjects(cluster), ...objects })).length;
  };
  t.equal(countWarnings("2Gi a", { deletionTimestamp }), 0);
  t.equal(countWarnings("2Gi a", {}), 1, "its Pod stays");
  t.equal(countWarnings("2Gi b", { deletionTimestamp }), 1, "it is part of a move");
});
