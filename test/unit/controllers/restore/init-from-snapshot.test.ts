// A new Cluster whose first claim is created from a snapshot, and whose others from the seed.

import t from "tap";
import type { Backup } from "../../../../src/api/backup/backup.ts";
import type { VolumeSnapshot } from "../../../../src/api/backup/volume-snapshot.ts";
import type { PersistentVolumeClaim, StatefulSet } from "../../../../src/api/kinds.ts";
import { SEEDING_ANNOTATION } from "../../../../src/api/labels.ts";
import { hashOfInitFrom } from "../../../../src/controllers/cluster/model/claims.ts";
import type { ClusterPlan } from "../../../../src/controllers/cluster/operations/cluster-plan.ts";
import { planCluster } from "../../../../src/controllers/cluster/plan.ts";
import { archiveSourceOf } from "../../../../src/controllers/jobs/restore-job.ts";
import { listCandidates } from "../../../../src/controllers/restore/init-from-snapshot.ts";
import { awaitsSeed } from "../../../../src/controllers/restore/seeding.ts";
import { safety } from "../../../safety.ts";
import {
  aCluster,
  aSnapshot,
  DATA_VOLUME,
  liveObjects,
  NOW,
  OPTIONS,
} from "../cluster/builders.ts";

const storageProvider = { persistentVolumeClaim: { claimName: "backups" } };
const source = aCluster({ ...DATA_VOLUME, archive: { storageProvider } });
const initFrom = { backup: { name: "hourly" } };
const restoredTo = { time: "2026-01-01T00:00:00Z" };
const ago = (seconds: number): string => new Date(NOW - seconds * 1000).toISOString();

const aBackup = (name = "snap", more = {}) => ({
  metadata: { name: "hourly", namespace: "db" },
  spec: {
    cluster: { name: "main" },
    storageProvider,
    executor: { physical: { volumeSnapshotClassName: "fast" } },
  },
  status: {
    outcome: { location: `${archiveSourceOf(source)?.path}/backups/x-1` },
    volumeSnapshot: { name, takenAt: ago(60), size: "1Mi", storageClassName: "ssd", ...more },
  },
} as unknown as Backup);

type ClaimOptions = { age?: number; phase?: string; annotations?: object };

const aClaim = (
  ordinal: number,
  origin?: string,
  { age = 10, phase = "Bound", ...more }: ClaimOptions = {},
) => ({
  kind: "PersistentVolumeClaim",
  metadata: { name: `data-main-${ordinal}`, creationTimestamp: ago(age), ...more },
  spec: {
    ...DATA_VOLUME.volumeClaimTemplate.spec,
    storageClassName: "ssd",
    ...(origin && { dataSource: { kind: "VolumeSnapshot", name: origin } }),
  },
  status: { phase },
} as unknown as PersistentVolumeClaim);

function aCopy(status?: object, seedingSeconds?: number) {
  const cluster = aCluster({ ...DATA_VOLUME, initFrom }, status);
  cluster.metadata.creationTimestamp = ago(9_000);
  if (seedingSeconds) cluster.metadata.annotations = { [SEEDING_ANNOTATION]: ago(seedingSeconds) };
  return cluster;
}

const SEED = `main-seed-${aCopy().metadata.uid?.slice(0, 8)}`;
const aSeed = (status?: object) => ({
  kind: "VolumeSnapshot",
  metadata: { name: SEED, labels: { "mysql.oracle.com/snapshot-of": "main" } },
  status,
} as unknown as VolumeSnapshot);

/** The writes to claims, Jobs, snapshots, the StatefulSet and the seeding's annotation. */
function writesOf({ actions }: ClusterPlan): string {
  return actions.flatMap(({ body, object, type }) => {
    const { kind, metadata, spec } = object as PersistentVolumeClaim & StatefulSet;
    const { annotations = {} } = (body?.metadata ?? {}) as Partial<typeof metadata>;
    if (SEEDING_ANNOTATION in annotations) return annotations[SEEDING_ANNOTATION] ? "begin" : "end";
    if (kind === "StatefulSet") return `replicas ${spec.replicas}`;
    if (!/^(Pers|Job|Volume)/.test(kind) || type === "patch") return [];
    return `${type} ${metadata.name}${spec?.dataSource ? ` from ${spec.dataSource.name}` : ""}`;
  }).join(", ");
}

function beforeMembers(facts = {}, cluster = aCopy(), more = {}) {
  const backup = aBackup();
  const objects = { backup, snapshotBackup: backup, isSnapshotReady: true };
  const restore = { pods: [], claims: [], missing: [], ...objects, ...facts };
  return planCluster(aSnapshot({ cluster, restore, ...more }), OPTIONS);
}

t.test("a Job runs only on a claim that was created from its snapshot", async (t) => {
  const lost = { isSnapshotReady: false };
  const rows: [string, object, string, RegExp][] = [
    ["no claim", {}, "create data-main-0 from snap, create main-restore", /VolumeSnapshot snap/],
    ["its own claim", { claims: [aClaim(0, "snap")] }, "create main-restore", /is restoring/],
    ["a retained claim", { claims: [aClaim(0)] }, "", /was not created from VolumeSnapshot snap/],
    ["another snapshot's claim", { claims: [aClaim(0, "old")] }, "", /was not created from/],
    [
      "a copy, but the spec names an upload",
      { claims: [aClaim(0, "snap")], snapshotBackup: undefined },
      "",
      /is a copy of VolumeSnapshot snap, which spec.initFrom does not use/,
    ],
    ["a small volume", { snapshotBackup: aBackup("snap", { size: "9Ti" }) }, "", /at least 9Ti/],
    ["a deleted snapshot", lost, "", /is deleted or no longer ready. Name another/],
    [
      "deleted after the copy",
      { ...lost, claims: [aClaim(0, "snap")] },
      "create main-restore",
      /./,
    ],
    [
      "deleted before the copy",
      { ...lost, claims: [aClaim(0, "snap", { phase: "Pending" })] },
      "",
      /Delete the Cluster and its volume claim data-main-0/,
    ],
  ];
  for (const [name, facts, writes, message] of rows) {
    const plan = beforeMembers(facts);
    t.equal(writesOf(plan), writes, safety(name));
    t.match(plan.verdict, { message }, `${name}: the message`);
  }
});

t.test("initFrom.cluster proposes a snapshot that fits, and keeps that of its claim", async (t) => {
  const all = [
    aBackup("old", { takenAt: ago(600) }),
    aBackup("large", { size: "9Ti" }),
    aBackup("new", { takenAt: ago(120), storageClassName: "hdd" }),
  ];
  const names = (claims: PersistentVolumeClaim[], storageClassName?: string) => {
    const volumeClaimTemplate = {
      metadata: { name: "data" },
      spec: { ...DATA_VOLUME.volumeClaimTemplate.spec, storageClassName },
    };
    const spec = { volumeClaimTemplate, initFrom: { cluster: {}, until: { latest: true } } };
    return listCandidates(
      { claims, cluster: aCopy(), sourceCluster: source, spec: spec as never },
      all,
    )
      .candidates.map(({ status }) => status?.volumeSnapshot?.name).join();
  };
  t.strictSame([names([]), names([], "ssd")], ["new,old", "old"]);
  t.strictSame([names([aClaim(0, "old")]), names([aClaim(0)])], ["old", ""]);
});

t.test("no member starts until the seed is cut or given up", async (t) => {
  const annotations = { "mysql.oracle.com/init-from": hashOfInitFrom({ initFrom } as never) };
  const at = (seconds: number, seed?: VolumeSnapshot, status: object = { restoredTo }) => {
    const seeding = seconds &&
      { seeding: { seed, claims: [], lacksClaims: true }, startsOnlyFirstMember: true };
    const claims = [aClaim(0, "snap", { annotations })];
    return writesOf(beforeMembers({ claims }, aCopy(status, seconds), seeding));
  };
  t.equal(at(0), "begin");
  t.equal(at(0, undefined, {}), "replicas 3", safety("a volume that a server has used is no seed"));
  t.equal(at(1), `create ${SEED}`);
  t.equal(at(5, aSeed()), "");
  t.equal(at(5, aSeed({ creationTime: ago(1) })), "replicas 1");
  t.equal(at(61, aSeed()), `delete ${SEED}`, safety("a late cut is not used"));
  t.equal(at(61), "replicas 1");
});

t.test("the other claims come from the seed while it is ready in time", async (t) => {
  const first = aClaim(0, "snap");
  const ready = aSeed({ readyToUse: true, restoreSize: "10Gi" });
  type Facts = {
    claims?: PersistentVolumeClaim[];
    replicas?: number;
    seconds?: number;
    seed?: VolumeSnapshot;
  };
  const both = (more?: ClaimOptions) => [first, aClaim(1, SEED, more), aClaim(2, SEED)];
  const step = ({ claims = [first], replicas = 1, seconds = 30, seed }: Facts) => {
    const cluster = aCopy({ restoredTo, bootstrap: { at: ago(1) } }, seconds);
    const objects = liveObjects(cluster);
    (objects.find(({ kind }) => kind === "StatefulSet") as StatefulSet).spec.replicas = replicas;
    const seeding = { seed, claims, lacksClaims: claims.length < 3 };
    const base = aSnapshot({ cluster, live: objects, seeding });
    return planCluster({ ...base, startsOnlyFirstMember: awaitsSeed(base, seeding) }, OPTIONS);
  };
  const writes = (facts: Facts) => writesOf(step(facts)).replace(/replicas 1(, )?/, "");
  t.equal(writes({ seed: aSeed({}) }), "");
  t.equal(
    writes({ seed: ready }),
    `create data-main-1 from ${SEED}, create data-main-2 from ${SEED}`,
  );
  t.equal(writes({ seed: ready, claims: both({ phase: "Pending" }) }), "replicas 3");
  t.equal(writes({ seed: ready, claims: both(), replicas: 3 }), `delete ${SEED}`);
  t.equal(writes({ claims: both(), replicas: 3 }), "end");
  t.equal(writes({ seed: ready, seconds: 201 }), `replicas 3, delete ${SEED}`, "they clone");
  t.equal(
    writes({ seed: ready, replicas: 3 }),
    `delete ${SEED}`,
    safety("a claim that is deleted later does not come from the seed"),
  );
  const stuck = step({ seed: ready, replicas: 3, claims: both({ phase: "Pending", age: 121 }) });
  t.match(stuck.waits?.[0]?.message, /data-main-1 .* delete the claim and its Pod/);
});
