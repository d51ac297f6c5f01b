// Which Clusters start with event_scheduler off, and where that is recorded.

import t from "tap";
import { parseAgentSettings } from "../../../../../src/agent/settings.ts";
import type { ClusterStatus } from "../../../../../src/api/cluster/cluster.ts";
import type { ConfigMap, PersistentVolumeClaim } from "../../../../../src/api/kinds.ts";
import { HOLDS_EVENTS_ANNOTATION, INIT_FROM_ANNOTATION } from "../../../../../src/api/labels.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import { deriveClusterStatus } from "../../../../../src/controllers/cluster/status/status.ts";
import { type InstanceConfig, renderMyCnf } from "../../../../../src/mysql/config/my-cnf.ts";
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
  readonly spec?: object;
  readonly status?: ClusterStatus;
  readonly annotations?: Record<string, string>;
  readonly isRunning?: boolean;
};

function reconcile({ annotations, isRunning, spec, status }: Given) {
  const cluster = aCluster({ ...DATA_VOLUME, ...spec }, status);
  const claim = { metadata: { name: "data-main-0", annotations }, status: { phase: "Bound" } };
  const dataClaims = annotations ? [claim as PersistentVolumeClaim] : [];
  const live = isRunning ? liveObjects(aCluster(DATA_VOLUME)) : [];
  const snapshot = aSnapshot({ cluster, live, dataClaims });
  const plan = planCluster(snapshot, OPTIONS);
  return { plan, status: deriveClusterStatus({ snapshot, plan, now: NOW }) };
}

const name = { name: "original" };
const COPY = { initFrom: { backup: name } };
const location = {
  storageProvider: {
    s3: { endpoint: "minio:9000", region: "r", bucket: "b", credentialsSecret: name },
  },
  path: "a/b",
};
const replica = { enabled: true, source: { host: "db", credentialsSecret: name } };
const RESTORED = { [INIT_FROM_ANNOTATION]: "hash" };
const HELD = { ...RESTORED, [HOLDS_EVENTS_ANNOTATION]: "true" };
const RUNNING = { status: bootstrapped(), isRunning: true };

const ROWS: Record<string, readonly [Given, boolean]> = {
  "an empty Cluster": [{}, false],
  "a copy of a Backup": [{ spec: COPY }, true],
  "a copy from a location": [{ spec: { initFrom: { location } } }, true],
  "a copy from an archive": [
    { spec: { initFrom: { cluster: name, until: { latest: true } } } },
    true,
  ],
  "a clone": [{ spec: { initFrom: { clone: name } } }, true],
  "a migration": [{ spec: { initFrom: { source: {} }, replica } }, false],
  "a standby from a Backup": [{ spec: { ...COPY, replica } }, false],
  "a copy before its first status": [{ spec: COPY, annotations: HELD, isRunning: true }, true],
  "a copy without initFrom": [{ ...RUNNING, status: bootstrapped({ holdsEvents: true }) }, true],
  "a copy that is recreated on its volumes": [{ annotations: HELD }, true],
  "a running copy of release 0.6.0": [{ ...RUNNING, spec: COPY, annotations: RESTORED }, false],
  "the same, recreated on its volumes": [{ spec: COPY, annotations: RESTORED }, false],
};

t.test("only a new copy holds its events", async (t) => {
  for (const [title, [given, expected]] of Object.entries(ROWS)) {
    const { plan, status } = reconcile(given);
    t.equal(plan.effective?.context.holdsEvents, expected, title);
    if (given.isRunning) t.equal(status.holdsEvents === true, expected, `${title}: the status`);
  }
});

t.test("a new claim gets the record", async (t) => {
  const { plan } = reconcile({
    ...RUNNING,
    status: bootstrapped({ holdsEvents: true }),
    annotations: {},
  });
  t.match(plan.actions.find(({ object }) => object.metadata.name === "data-main-0"), {
    body: { metadata: { annotations: { [HOLDS_EVENTS_ANNOTATION]: "true" } } },
  });
});

t.test("mysqld starts with the scheduler off, unless the user sets it", async (t) => {
  const { actions } = reconcile({ annotations: HELD }).plan;
  const map = actions.find(({ object }) => object.metadata.name === "main-config")?.object;
  const { holdsEvents } = parseAgentSettings((map as ConfigMap).data?.["cluster.json"] ?? "");
  const place = { series: "9.7", holdsEvents } as InstanceConfig;
  const lines = (user: object) => renderMyCnf({ ...user, place }).text.match(/event_scheduler.*/g);
  t.strictSame(lines({}), ["event_scheduler = OFF"]);
  t.strictSame(lines({ mysqld: { event_scheduler: "ON" } }), ["event_scheduler = ON"]);
  t.strictSame(lines({ userText: "[mysqld]\nevent-scheduler=ON" }), ["event_scheduler = ON"]);
});
