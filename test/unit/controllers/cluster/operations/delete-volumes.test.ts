// What happens to the volumes when a Cluster is deleted. Retain always keeps them.

import t from "tap";
import type { Cluster } from "../../../../../src/api/cluster/cluster.ts";
import type { PersistentVolumeClaim, StatefulSet } from "../../../../../src/api/kinds.ts";
import { DELETE_VOLUMES_FINALIZER } from "../../../../../src/controllers/cluster/operations/delete-volumes.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import { aCluster, aSnapshot, DATA_VOLUME, liveObjects, OPTIONS } from "../builders.ts";

type Row = {
  name: string;
  spec: Cluster["spec"] & object;
  metadata?: Partial<Cluster["metadata"]>;
  /** The live StatefulSet's retention policy; earlier versions let it own the claims. */
  whenDeleted?: "Delete";
  claims?: PersistentVolumeClaim[];
  /** `KIND NAME: PATCH`. */
  patches: string[];
};

const claim = (name: string, owners: string[] = []): PersistentVolumeClaim => ({
  apiVersion: "v1",
  kind: "PersistentVolumeClaim",
  metadata: {
    name,
    ownerReferences: owners.map((uid) => ({ apiVersion: "v1", kind: "Cluster", name: "x", uid })),
  },
  spec: {},
});

const leaving = { deletionTimestamp: "2026-01-01T00:00:00Z" };
const held = { finalizers: ["of.others/one", DELETE_VOLUMES_FINALIZER] };
const finalizers = (...names: string[]) =>
  `Cluster main: ${JSON.stringify({ metadata: { finalizers: names } })}`;
const retain =
  'StatefulSet main: {"spec":{"persistentVolumeClaimRetentionPolicy":{"whenDeleted":"Retain"}}}';

const rows: Row[] = [
  { name: "a Cluster that keeps its volumes needs no finalizer", spec: DATA_VOLUME, patches: [] },
  {
    name: "deletionPolicy Delete adds the finalizer and keeps other finalizers",
    spec: { ...DATA_VOLUME, deletionPolicy: "Delete" },
    metadata: { finalizers: ["of.others/one"] },
    patches: [finalizers("of.others/one", DELETE_VOLUMES_FINALIZER)],
  },
  {
    name: "the finalizer is added only once",
    spec: { ...DATA_VOLUME, deletionPolicy: "Delete" },
    metadata: held,
    patches: [],
  },
  {
    name: "a change to Retain removes the finalizer",
    spec: { ...DATA_VOLUME, deletionPolicy: "Retain" },
    metadata: held,
    patches: [finalizers("of.others/one")],
  },
  {
    name: "an earlier version's StatefulSet is changed to retain the claims, even while paused",
    spec: { ...DATA_VOLUME, deletionPolicy: "Delete", paused: true },
    whenDeleted: "Delete",
    patches: [retain, finalizers(DELETE_VOLUMES_FINALIZER)],
  },
  {
    name:
      "an earlier version's StatefulSet is changed to retain the claims, even with an invalid spec",
    spec: { ...DATA_VOLUME, members: 99 },
    whenDeleted: "Delete",
    patches: [retain],
  },
  {
    name: "a Cluster deleted just after a change from Delete to Retain keeps its volumes",
    spec: { ...DATA_VOLUME, deletionPolicy: "Retain" },
    metadata: { ...held, ...leaving },
    claims: [claim("data-main-0")],
    patches: [finalizers("of.others/one")],
  },
  {
    name: "a Cluster deleted with Delete takes ownership of its claims, then drops the finalizer",
    spec: { ...DATA_VOLUME, deletionPolicy: "Delete" },
    metadata: { ...held, ...leaving },
    claims: [
      claim("data-main-0"),
      claim("data-main-1", ["uid-of-main"]),
      claim("data-main-2", ["u"]),
    ],
    patches: [
      "data-main-0: uid-of-main",
      "data-main-2: u,uid-of-main",
      finalizers("of.others/one"),
    ],
  },
  {
    name: "a Cluster deleted with --cascade=orphan keeps its volumes",
    spec: { ...DATA_VOLUME, deletionPolicy: "Delete" },
    metadata: { finalizers: ["orphan", DELETE_VOLUMES_FINALIZER], ...leaving },
    claims: [claim("data-main-0")],
    patches: [finalizers("orphan")],
  },
  {
    name: "a Cluster deleted with an invalid spec keeps its volumes",
    spec: { ...DATA_VOLUME, deletionPolicy: "Delete", members: 99 },
    metadata: { ...held, ...leaving },
    claims: [claim("data-main-0")],
    patches: [finalizers("of.others/one")],
  },
];

for (const { name, spec, metadata, whenDeleted, claims, patches } of rows) {
  t.test(name, async (t) => {
    const made = aCluster(spec);
    const cluster = { ...made, metadata: { ...made.metadata, ...metadata } };
    const live = liveObjects(aCluster({ ...spec, members: 3, paused: false })).map((object) => {
      if (object.kind !== "StatefulSet" || whenDeleted === undefined) return object;
      const { spec, ...rest } = object as StatefulSet;
      return { ...rest, spec: { ...spec, persistentVolumeClaimRetentionPolicy: { whenDeleted } } };
    });
    const { actions } = planCluster(aSnapshot({ cluster, live, claims: claims ?? [] }), OPTIONS);
    const found = actions.filter(({ type }) => type === "patch").map(({ object, body }) => {
      const owners = (body?.metadata as { ownerReferences?: { uid: string }[] })?.ownerReferences;
      const what = owners === undefined
        ? `${object.kind} ${object.metadata.name}: ${JSON.stringify(body)}`
        : `${object.metadata.name}: ${owners.map(({ uid }) => uid)}`;
      return what;
    });
    t.strictSame(found, patches);
  });
}
