// Which Clusters require TLS by default, and where the choice is recorded.

import t from "tap";
import type { ClusterStatus } from "../../../../../src/api/cluster/cluster.ts";
import type { PersistentVolumeClaim } from "../../../../../src/api/kinds.ts";
import {
  NATIVE_FOREIGN_KEYS_ANNOTATION,
  REQUIRES_TLS_ANNOTATION,
  selectorLabels,
  UNVERIFIED_SOURCE_ANNOTATION,
} from "../../../../../src/api/labels.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import { deriveClusterStatus } from "../../../../../src/controllers/cluster/status/status.ts";
import {
  aCluster,
  aSnapshot,
  bootstrapped,
  DATA_VOLUME,
  liveObjects,
  NOW,
  OPTIONS,
} from "../builders.ts";

type Given = {
  readonly status?: ClusterStatus;
  /** What the existing objects were rendered with. */
  readonly rendered?: boolean;
  readonly spec?: object;
  readonly claims?: readonly PersistentVolumeClaim[];
};

const [EARLIER, CREATED] = ["2025-01-01T00:00:00Z", "2026-01-01T00:00:00Z"];
const OLD_RECORD = { [NATIVE_FOREIGN_KEYS_ANNOTATION]: "true" };
const NEW_RECORD = { ...OLD_RECORD, [REQUIRES_TLS_ANNOTATION]: "true" };
const claim = (annotations = {}, creationTimestamp = EARLIER, phase = "Bound") => ({
  kind: "PersistentVolumeClaim",
  metadata: { name: "data-main-0", creationTimestamp, labels: selectorLabels("main"), annotations },
  status: { phase },
} as PersistentVolumeClaim);

function reconcile({ claims = [], rendered, spec, status }: Given) {
  const cluster = aCluster({ ...DATA_VOLUME, ...spec }, status);
  cluster.metadata.creationTimestamp = CREATED;
  const live = rendered === undefined
    ? []
    : liveObjects(aCluster(DATA_VOLUME, { requiresTls: rendered }));
  const snapshot = aSnapshot({ cluster, live, dataClaims: claims });
  const plan = planCluster(snapshot, OPTIONS);
  return { plan, status: deriveClusterStatus({ snapshot, plan, now: NOW }) };
}

const OLD: Given = { status: bootstrapped({ nativeForeignKeys: true }), rendered: false };
const ROWS: Record<string, readonly [Given, boolean]> = {
  "a new Cluster": [{}, true],
  "a crash before the first status": [{ rendered: true }, true],
  "a claim that initFrom has made": [{ claims: [claim({}, CREATED)] }, true],
  "a Cluster of 0.6.0": [OLD, false],
  "the same without its objects": [{ status: bootstrapped() }, false],
  "the same without its status": [{ rendered: false }, false],
  "the same while a restore has reset the group": [{ status: { requiresTls: false } }, false],
  "recreated on claims of 0.6.0": [{ claims: [claim(OLD_RECORD)] }, false],
  "restored with such claims, still unbound": [
    { claims: [claim(OLD_RECORD, CREATED, "Pending")] },
    false,
  ],
  "recreated on claims without any record": [{ claims: [claim()] }, false],
  "recreated on a new Cluster's claims": [{ claims: [claim(), claim(NEW_RECORD)] }, true],
};

t.test("the default", async (t) => {
  for (const [name, [given, expected]] of Object.entries(ROWS)) {
    t.equal(reconcile(given).plan.effective?.context.requiresTls, expected, name);
  }
});

t.test("an operator upgrade changes only the status and the claims' records", async (t) => {
  const { plan, status } = reconcile({ ...OLD, claims: [claim(OLD_RECORD)] });
  const annotations = { ...OLD_RECORD, [UNVERIFIED_SOURCE_ANNOTATION]: "" };
  t.strictSame(plan.actions.map(({ body }) => body), [{ metadata: { annotations } }]);
  t.equal(status.requiresTls, false);
});

t.test("a new Cluster's status and claims record the choice", async (t) => {
  const { plan, status } = reconcile({ rendered: true, claims: [claim({}, CREATED)] });
  t.strictSame(plan.actions.map(({ body }) => body), [{ metadata: { annotations: NEW_RECORD } }]);
  t.equal(status.requiresTls, true);
});

t.test("only the source that data of 0.6.0 had needs no caBundle", async (t) => {
  const following = (more = {}) => ({
    replica: { enabled: true, source: { host: "a", credentialsSecret: { name: "a" }, ...more } },
  });
  const spec = following();
  const recorded = claim({ ...OLD_RECORD, [UNVERIFIED_SOURCE_ANNOTATION]: "b:3306" });
  const upgraded = bootstrapped({ requiresTls: false, unverifiedSource: "" });
  const rows: [string, Given, string | undefined][] = [
    ["a new standby", { spec }, undefined],
    ["a standby of 0.6.0", { ...OLD, spec }, "a:3306"],
    ["one with a CA", { ...OLD, spec: following({ caBundle: "-----BEGIN CERTIFICATE-----" }) }, ""],
    ["a source that is added later", { status: upgraded, spec }, ""],
    ["recreated on claims of 0.6.0", { claims: [claim(OLD_RECORD)], spec }, "a:3306"],
    ["recreated with another source", { claims: [recorded], spec }, "b:3306"],
  ];
  for (const [name, given, expected] of rows) {
    t.equal(reconcile(given).plan.effective?.context.unverifiedSource, expected, name);
  }
  t.equal(reconcile({ ...OLD, spec }).status.unverifiedSource, "a:3306");
});
