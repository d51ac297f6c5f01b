// Which Clusters get innodb_native_foreign_keys by default, and where the choice is recorded.

import t from "tap";
import type { ClusterStatus } from "../../../../../src/api/cluster/cluster.ts";
import type { PersistentVolumeClaim } from "../../../../../src/api/kinds.ts";
import {
  NATIVE_FOREIGN_KEYS_ANNOTATION,
  selectorLabels,
  UNVERIFIED_SOURCE_ANNOTATION,
} from "../../../../../src/api/labels.ts";
import { changedSettingNames } from "../../../../../src/agent/tasks/settings/pending.ts";
import { formatTime } from "../../../../../src/base/clock.ts";
import { renderMyCnfWithoutUserSettings } from "../../../../../src/mysql/config/my-cnf.ts";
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

type Given = {
  readonly version?: string;
  readonly status?: ClusterStatus;
  /** What the existing objects were rendered from. */
  readonly rendered?: readonly [version: string, nativeForeignKeys: boolean];
  readonly claims?: readonly PersistentVolumeClaim[];
  /** For each member, whether it reports that no application reads its log. */
  readonly permits?: readonly boolean[];
};

const [EARLIER, CREATED] = ["2025-01-01T00:00:00Z", "2026-01-01T00:00:00Z"];
const record = (value: boolean) => ({
  annotations: { [NATIVE_FOREIGN_KEYS_ANNOTATION]: `${value}`, [UNVERIFIED_SOURCE_ANNOTATION]: "" },
});
const claim = (metadata: object = {}, phase = "Bound") => ({
  kind: "PersistentVolumeClaim",
  metadata: {
    name: "data-main-0",
    creationTimestamp: EARLIER,
    labels: selectorLabels("main"),
    ...metadata,
  },
  status: { phase },
} as PersistentVolumeClaim);

function reconcile({ claims = [], permits, rendered, status, version = "9.7.4" }: Given) {
  const cluster = aCluster({ ...DATA_VOLUME, version, members: permits?.length ?? 3 }, status);
  cluster.metadata.creationTimestamp = CREATED;
  const live = rendered
    ? liveObjects(
      aCluster(
        { ...DATA_VOLUME, version: rendered[0] },
        { nativeForeignKeys: rendered[1], requiresTls: false },
      ),
    )
    : [];
  const pods = (permits ?? [])
    .map((mayUseNativeKeys, at, all) => anOnlinePod(at, all.length, { mayUseNativeKeys }));
  const snapshot = aSnapshot({ cluster, live, pods, dataClaims: claims });
  const plan = planCluster(snapshot, OPTIONS);
  return { plan, status: deriveClusterStatus({ snapshot, plan, now: NOW }) };
}

const OLD: Given = { status: bootstrapped({ version: "9.7.4" }), rendered: ["9.7.4", false] };
const OLD_8_4: Given = { version: "8.4.2", status: bootstrapped(), rendered: ["8.4.2", false] };
const ROWS: Record<string, readonly [Given, boolean]> = {
  "a new Cluster": [{}, true],
  "a crash before the first status": [{ rendered: ["9.7.4", true] }, true],
  "a claim that initFrom has made": [{ claims: [claim({ creationTimestamp: CREATED })] }, true],
  "a claim that the user has prepared": [{ claims: [claim({ labels: {} })] }, true],
  "a claim that was never bound": [{ claims: [claim({}, "Pending")] }, true],
  "a claim that is being deleted": [{
    claims: [claim({ ...record(false), deletionTimestamp: CREATED })],
  }, true],
  "an earlier release's 9.7": [OLD, false],
  "the same without its objects": [{ status: bootstrapped() }, false],
  "the same without its status": [{ rendered: ["9.7.4", false] }, false],
  "the same with a refused downgrade": [{ ...OLD, version: "8.4.2" }, false],
  "an earlier release's 8.4": [OLD_8_4, true],
  "the same, upgraded with the operator": [{ ...OLD_8_4, version: "9.7.4" }, true],
  "the same after a failed preflight check": [{
    ...OLD,
    status: bootstrapped({ version: "8.4.2" }),
  }, true],
  "a recorded ON without any object": [{ status: bootstrapped({ nativeForeignKeys: true }) }, true],
  "a recorded OFF while a restore has reset the group": [
    { status: { nativeForeignKeys: false } },
    false,
  ],
  "an operator that was rolled back and upgraded again": [
    { ...OLD, claims: [claim(record(true))] },
    true,
  ],
  "recreated on claims with ON": [{ claims: [claim(), claim(record(true))] }, true],
  "recreated on claims with OFF": [{ claims: [claim({ ...record(false), labels: {} })] }, false],
  "recreated on an earlier release's claims": [{ claims: [claim()] }, false],
  "the same with 8.4": [{ claims: [claim()], version: "8.4.2" }, true],
};

t.test("the default", async (t) => {
  for (const [name, [given, expected]] of Object.entries(ROWS)) {
    t.equal(reconcile(given).plan.effective?.context.nativeForeignKeys, expected, name);
  }
});

t.test("an operator upgrade only records the choice", async (t) => {
  for (const [given, value] of [[OLD, false], [OLD_8_4, true]] as const) {
    const { plan, status } = reconcile({
      ...given,
      claims: [claim(), claim(record(value)), claim({}, "Pending")],
    });
    t.strictSame(plan.actions.map(({ body }) => body), [{ metadata: record(value) }]);
    t.equal(status.nativeForeignKeys, value);
  }
});

t.test("the status has no choice before the StatefulSet exists", async (t) => {
  t.equal(reconcile({ claims: [claim()] }).status.nativeForeignKeys, undefined);
});

t.test("OFF becomes ON after an equal comparison, unless the log may be read", async (t) => {
  const equal = { state: "Equal", differing: [], completedAt: formatTime(NOW - 60_000) };
  const all = [true, true, true];
  const rows: [string, readonly boolean[], object | undefined, boolean][] = [
    ["a requested comparison", all, equal, true],
    ["the weekly one", all, { ...equal, scope: "all" }, true],
    ["the weekly one of a standby", all, { ...equal, scope: "members" }, true],
    ["a single member has nothing to compare", [true], undefined, true],
    ["no comparison, as without the feature", all, undefined, false],
    ["one of some tables", all, { ...equal, scope: "cascades" }, false],
    ["an old one", all, { ...equal, completedAt: EARLIER }, false],
    ["an undecided one", all, { ...equal, state: "Undecided" }, false],
    ["a reader, or an agent that does not tell", [true, false, true], equal, false],
    ["a single member with a reader", [false], undefined, false],
  ];
  for (const [name, permits, verification, expected] of rows) {
    const instances = permits.map((_, ordinal) =>
      ({ name: `main-${ordinal}`, ordinal, state: "Online" }) as const
    );
    const stored = { ...OLD.status, nativeForeignKeys: false, instances, verification };
    const { status } = reconcile({ ...OLD, permits, status: stored as ClusterStatus });
    t.equal(status.nativeForeignKeys, expected, name);
  }
});

t.test("the changed default asks for no restart", async (t) => {
  const [before, after] = [false, true].map((nativeForeignKeys) => {
    const text = renderMyCnfWithoutUserSettings({ text: "", ignored: [], nativeForeignKeys });
    return { text, own: text };
  });
  t.match(after?.text, /innodb_native_foreign_keys/);
  t.strictSame(changedSettingNames(before!, after!), []);
});
