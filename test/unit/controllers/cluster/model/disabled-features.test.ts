// What the operator plans and reports for a Cluster that asks for a feature that is off.

import t from "tap";
import { explainCondition } from "../../../../../src/api/cluster/explain.ts";
import type { Cluster } from "../../../../../src/api/cluster/cluster.ts";
import { type Feature, FEATURE_NAMES } from "../../../../../src/api/features.ts";
import type { PersistentVolumeClaim, StatefulSet } from "../../../../../src/api/kinds.ts";
import {
  ACKNOWLEDGE_BACKUPS_OFF_ANNOTATION,
  DIFFERING_ANNOTATION,
  INIT_FROM_ANNOTATION,
  RESTORE_ANNOTATION,
  TIE_ANNOTATION,
  VERIFY_ANNOTATION,
  VERIFY_KEEP_ANNOTATION,
} from "../../../../../src/api/labels.ts";
import { findCondition } from "../../../../../src/api/conditions.ts";
import { formatTime } from "../../../../../src/base/clock.ts";
import { hashOfInitFrom } from "../../../../../src/controllers/cluster/model/claims.ts";
import { describeUnservedRequests } from "../../../../../src/controllers/cluster/model/disabled-features.ts";
import type { ClusterSnapshot } from "../../../../../src/controllers/cluster/model/snapshot.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import { deriveClusterStatus } from "../../../../../src/controllers/cluster/status/status.ts";
import {
  aCluster,
  anOnlinePod,
  aSnapshot,
  bootstrapped,
  DATA_VOLUME,
  liveObjects,
  NOW,
  OPTIONS,
} from "../builders.ts";
import { eventsBetween, healthy, statusOf, verdict } from "../status/builders.ts";

const storageProvider = { s3: { bucket: "backups" } };
const replica = { enabled: true, source: { host: "old", credentialsSecret: { name: "login" } } };
const [other, until] = [{ name: "other" }, { latest: true }];

type Changes = { spec?: object; status?: object; annotations?: Record<string, string> };
const RESTORE = { annotations: { [RESTORE_ANNOTATION]: "back" } };
const RECLONE = { status: { reclone: { plan: "abc", generation: 2, state: "Running" } } };

function existing({ annotations = {}, spec, status }: Changes): Cluster {
  const cluster = aCluster({ ...DATA_VOLUME, ...spec }, bootstrapped(status));
  return { ...cluster, metadata: { ...cluster.metadata, annotations } };
}

function fresh(spec: object, claimAnnotation = "other"): ClusterSnapshot {
  const claim = { metadata: { name: "data-main-0", annotations: { [claimAnnotation]: "{}" } } };
  return aSnapshot({
    cluster: aCluster({ ...DATA_VOLUME, ...spec }),
    dataClaims: [claim as PersistentVolumeClaim],
  });
}

/** A Cluster whose claim is older, and records its `initFrom` unless `changes` says otherwise. */
function recreated(spec: object, changes = {}): ClusterSnapshot {
  const { cluster, parsed } = fresh(spec);
  if (!parsed.ok) throw new Error("invalid spec");
  cluster.metadata.creationTimestamp = formatTime(NOW);
  const metadata = {
    name: `${parsed.spec.volumeClaimTemplate?.metadata.name}-main-0`,
    creationTimestamp: formatTime(NOW - 1000),
    annotations: { [INIT_FROM_ANNOTATION]: hashOfInitFrom(parsed.spec) },
    ...changes,
  };
  return aSnapshot({ cluster, dataClaims: [{ metadata } as unknown as PersistentVolumeClaim] });
}

function running(changes: Changes, report = {}): ClusterSnapshot {
  const live = liveObjects(existing({ spec: changes.spec ?? {} }));
  const pods = [0, 1, 2].map((ordinal) => anOnlinePod(ordinal, 3, report));
  const { metadata, spec } = (live.at(-1) as StatefulSet).spec.template;
  for (const pod of pods) {
    pod.metadata.annotations = { ...metadata?.annotations, ...pod.metadata.annotations };
    pod.spec = spec;
  }
  return aSnapshot({ cluster: existing(changes), live, pods });
}

function stopped(changes: Changes): ClusterSnapshot {
  const live = liveObjects(healthy);
  (live.at(-1) as StatefulSet).spec.replicas = 0;
  return aSnapshot({ cluster: existing(changes), live });
}

const compared = (more: object, annotations = {}): ClusterSnapshot =>
  running({ annotations, status: { verification: { state: "Equal", differing: [], ...more } } });

const without = (disabled: readonly Feature[]): Set<Feature> =>
  new Set(FEATURE_NAMES.filter((feature) => !disabled.includes(feature)));

const neededBy = (snapshot: ClusterSnapshot): Feature[] =>
  FEATURE_NAMES.filter((feature) =>
    describeUnservedRequests({ ...snapshot, features: without([feature]) }).length > 0
  );

function reconcile(given: ClusterSnapshot, disabled: readonly Feature[]) {
  const snapshot = { ...given, features: without(disabled) };
  const plan = planCluster(snapshot, { ...OPTIONS, featureSteps: [] });
  const written = plan.actions.map(({ object }) => object.kind);
  return { written, status: deriveClusterStatus({ snapshot, plan, now: NOW }) };
}

const WAITING: [string, ClusterSnapshot, Feature][] = [
  ["initFrom.backup", fresh({ initFrom: { backup: other } }), "backups"],
  [
    "initFrom.location",
    fresh({ initFrom: { location: { storageProvider, path: "x" } } }),
    "backups",
  ],
  ["initFrom.until", fresh({ initFrom: { backup: other, until } }), "archive"],
  ["initFrom.cluster", fresh({ initFrom: { cluster: other, until } }), "archive"],
  ["initFrom.clone", fresh({ initFrom: { clone: other } }), "standby"],
  ["initFrom.source", fresh({ replica, initFrom: { source: { method: "Dump" } } }), "standby"],
  ["a recreated standby", recreated({ replica, initFrom: { source: {} } }), "standby"],
  ["a new standby", fresh({ replica }), "standby"],
  ["a volume that differs", fresh({}, DIFFERING_ANNOTATION), "verify"],
  ["a volume with a tie", fresh({}, TIE_ANNOTATION), "verify"],
  ["a Restore that has stopped the members", stopped(RESTORE), "backups"],
  ["a Restore without a StatefulSet", aSnapshot({ cluster: existing(RESTORE) }), "backups"],
  ["a reclone that has stopped the members", stopped(RECLONE), "standby"],
];

for (const [title, snapshot, feature] of WAITING) {
  t.test(`without ${feature}, no member starts for ${title}`, async (t) => {
    t.strictSame(neededBy(snapshot), [feature]);
    const { status, written } = reconcile(snapshot, [feature]);
    t.notOk(written.includes("StatefulSet"));
    t.equal(verdict(status, "Ready"), "False FeatureDisabled");
    t.equal(verdict(status, "Stalled"), "True FeatureDisabled");
    t.match(eventsBetween({ conditions: [] }, status).join(), "Warning FeatureDisabled");
  });
}

t.test("healing under an invalid spec starts no member during a Restore", async (t) => {
  const invalid = { spec: { members: -1 }, status: { lastValidSpec: statusOf([]).lastValidSpec } };
  t.strictSame(reconcile(stopped(invalid), ["backups"]).written, ["StatefulSet"]);
  t.strictSame(reconcile(stopped({ ...invalid, ...RESTORE }), ["backups"]).written, []);
});

t.test("members that a Restore or reclone has not stopped yet keep running", async (t) => {
  for (const changes of [RESTORE, RECLONE]) {
    const { status, written } = reconcile(running(changes), FEATURE_NAMES);
    t.strictSame(written, []);
    t.equal(verdict(status, "Ready"), "True AllMembersOnline");
    t.equal(verdict(status, "Applied"), "False FeatureDisabled");
  }
});

const SERVING: [string, ClusterSnapshot, Feature[]][] = [
  ["a plain spec", running({}), []],
  ["a finished initFrom", running({ spec: { initFrom: { backup: other } } }), []],
  ["an answered request", compared({ request: "1" }, { [VERIFY_ANNOTATION]: "1" }), []],
  ["spec.archive", running({ spec: { archive: { storageProvider } } }), ["archive"]],
  ["spec.replica", running({ spec: { replica } }), ["standby"]],
  ["Users", { ...running({}), hasApplications: true }, ["applications"]],
  ["spec.verifySchedule", running({ spec: { verifySchedule: "0 3 * * *" } }), ["verify"]],
  ["a new request", compared({ request: "1" }, { [VERIFY_ANNOTATION]: "2" }), ["verify"]],
  ["a choice", compared({}, { [VERIFY_KEEP_ANNOTATION]: "main-0" }), ["verify"]],
  ["a running comparison", compared({ state: "Running" }), ["verify"]],
  ["a known difference", compared({ differing: [{ name: "main-1", since: "" }] }), ["verify"]],
];

for (const [title, snapshot, features] of SERVING) {
  t.test(`the core leaves a running Cluster with ${title} as it is`, async (t) => {
    t.strictSame(neededBy(snapshot), features);
    const { status: before } = reconcile(snapshot, []);
    const { status, written } = reconcile(snapshot, FEATURE_NAMES);
    t.strictSame(written, []);
    t.strictSame([before.disabledFeatures, status.disabledFeatures], [undefined, FEATURE_NAMES]);
    for (const type of ["Ready", "Available", "Degraded", "Stalled", "Archiving"]) {
      t.equal(verdict(status, type), verdict(before, type), type);
    }
    t.equal(verdict(status, "Applied"), features[0] ? "False FeatureDisabled" : "True AsExpected");
    t.equal(eventsBetween(before, status).length, features.length);
    t.strictSame(eventsBetween(status, status), []);
  });
}

t.test("a recreated Cluster starts only on a claim that records its initFrom", async (t) => {
  const cases: [string, object, { starts: boolean; advises: boolean }][] = [
    ["recorded", {}, { starts: true, advises: false }],
    ["no record", { annotations: {} }, { starts: false, advises: true }],
    [
      "other data",
      { annotations: { [INIT_FROM_ANNOTATION]: "x" } },
      { starts: false, advises: true },
    ],
    ["not the first claim", { name: "data-main-1" }, { starts: false, advises: true }],
    ["terminating", { deletionTimestamp: formatTime(NOW) }, { starts: false, advises: false }],
    [
      "being filled",
      { annotations: {}, creationTimestamp: formatTime(NOW) },
      { starts: false, advises: false },
    ],
  ];
  for (const initFrom of [{ backup: other }, { cluster: other, until }, { clone: other }]) {
    for (const [title, claim, expected] of cases) {
      const { status, written } = reconcile(recreated({ initFrom }, claim), FEATURE_NAMES);
      const advises = findCondition(status.conditions, "Ready")?.message.includes(
        "remove spec.initFrom",
      );
      t.strictSame({ starts: written.includes("StatefulSet"), advises }, expected, title);
    }
  }
});

t.test("turning backups off is reported until it is acknowledged", async (t) => {
  const next = (status: object, disabled: Feature[], acknowledged = "") => {
    const annotations = { [ACKNOWLEDGE_BACKUPS_OFF_ANNOTATION]: acknowledged };
    return reconcile(running({ status, annotations }), disabled).status;
  };
  const on = next({}, []);
  const off = next(on, ["backups"]);
  t.equal(verdict(off, "Ready"), "True AllMembersOnline");
  t.match(explainCondition(off, "Applied"), `backups-off=${formatTime(NOW)}`);
  t.match(eventsBetween(on, off), ["Warning FeatureDisabled: No more backups are taken"]);
  const earlier = { ...off, backupsTurnedOffAt: formatTime(NOW - 5000) };
  const cases: [string, string][] = [
    ["", "False FeatureDisabled"],
    ["true", "False FeatureDisabled"],
    [formatTime(NOW - 6000), "False FeatureDisabled"],
    [formatTime(NOW - 5000), "True AsExpected"],
    [formatTime(NOW), "True AsExpected"],
  ];
  for (const [value, expected] of cases) {
    t.equal(verdict(next(earlier, ["backups"], value), "Applied"), expected, value);
  }
  t.strictSame(next(off, []), on, "the feature is on again");
  t.equal(
    verdict(next(next({}, ["backups"]), ["backups"]), "Applied"),
    "True AsExpected",
    "never on",
  );
});

t.test("AccountsOrphaned says when no User can adopt an account", async (t) => {
  const snapshot = running({}, { findings: [{ reason: "AccountsOrphaned", message: "Adopt" }] });
  const message = (feature: Feature) =>
    reconcile(snapshot, [feature]).status.warnings?.find(({ reason }) =>
      reason === "AccountsOrphaned"
    )?.message;
  t.match(message("applications"), /Adopt\. A User cannot adopt.*add applications to/);
  t.match(message("verify"), /Adopt$/);
});

t.test("Archiving names the features that a recovery needs", async (t) => {
  const spec = { archive: { storageProvider } };
  const archived = { epoch: "g-0", earliest: formatTime(NOW), latest: formatTime(NOW) };
  const cases: [ClusterSnapshot, RegExp][] = [
    [running({}), /is not set.*add backups and archive/],
    [
      running({ spec }, { lacksBackup: true }),
      /add backups and archive.*Then create an uploaded physical/,
    ],
    [running({ spec }, { archived }), /cannot be restored.*add backups and archive/],
  ];
  for (const [snapshot, expected] of cases) {
    const message = (disabled: readonly Feature[]) =>
      findCondition(reconcile(snapshot, disabled).status.conditions, "Archiving")?.message;
    t.match(message(FEATURE_NAMES), expected);
    t.notMatch(message(["verify"]), /feature/);
  }
});
