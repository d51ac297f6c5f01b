// The recovery window and the Archiving condition, in the status and its Events.

import t from "tap";
import { deriveArchivingCondition } from "../../../../../src/controllers/cluster/status/archiving.ts";
import type { Cluster, ClusterStatus } from "../../../../../src/api/cluster/cluster.ts";
import { findCondition } from "../../../../../src/api/conditions.ts";
import type { InstanceReport } from "../../../../../src/api/agent/instance-report.ts";
import type { Pod } from "../../../../../src/api/kinds.ts";
import { eventsForStatusChange } from "../../../../../src/controllers/cluster/status/events.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import {
  deriveClusterStatus,
  differsFromStoredStatus,
} from "../../../../../src/controllers/cluster/status/status.ts";
import {
  aCluster,
  anOnlinePod,
  aPod,
  aSnapshot,
  bootstrapped,
  DATA_VOLUME,
  liveObjects,
  NO_PENDING_CHANGES,
  NOW,
  OPTIONS,
} from "../builders.ts";

const SPEC = { ...DATA_VOLUME, archive: { storageProvider: { s3: { bucket: "b" } } } };
const WINDOW = { epoch: "g-0", earliest: "2026-01-01T03:00:00Z", latest: "2026-01-02T03:03:00Z" };
const NEWER = { ...WINDOW, latest: "2026-01-02T03:04:00Z" };
const NO_BACKUP = { epoch: "g-0", latest: NEWER.latest };

const group = (primary: Partial<InstanceReport>, other: Partial<InstanceReport> = {}): Pod[] => [
  anOnlinePod(0, 3, primary),
  anOnlinePod(1, 3, other),
  anOnlinePod(2),
];

function reconcile(cluster: Cluster, pods: readonly Pod[]) {
  const snapshot = aSnapshot({ cluster, live: liveObjects(cluster), pods });
  const plan = planCluster(snapshot, OPTIONS);
  const after = deriveClusterStatus({ snapshot, plan, now: NOW });
  const change = {
    before: cluster.status,
    after,
    verdict: plan.verdict,
    performed: { done: [] },
    pending: NO_PENDING_CHANGES,
  };
  const [archiving, degraded] = (["Archiving", "Degraded"] as const)
    .map((type) => findCondition(after.conditions, type))
    .map((one) => `${one?.status} ${one?.reason}`);
  const events = eventsForStatusChange(change).map(({ reason }) => reason)
    .filter((reason) => /Archiv|NoBackup/.test(reason));
  const next = { ...cluster, status: { ...cluster.status, ...after } };
  return { after, archiving, degraded, events, next };
}

const known = (spec: object = SPEC, status: ClusterStatus = {}): Cluster =>
  aCluster(spec, bootstrapped({ recoveryWindow: WINDOW, ...status }));
const fresh = aCluster(SPEC, bootstrapped());
const restart = { at: "", serverUuid: "", gtids: "", without: [] };
const replanned = known(SPEC, {
  recovery: { plan: "", instance: "", at: "", restarts: [restart] },
});

t.test("the recovery window and the Archiving condition follow the primary's report", async (t) => {
  const old = { ...WINDOW, latest: "2026-01-02T02:50:00Z" };
  const hourly = { ...SPEC, archive: { ...SPEC.archive, intervalSeconds: 3600 } };
  const rows: [string, Cluster, Pod[], string, object | undefined][] = [
    ["the primary reports", known(), group({ archived: NEWER }), "True Archived", NEWER],
    ["an older agent reports no window", fresh, group({}), "Unknown ArchiveUnconfirmed", undefined],
    ["an older agent fails", fresh, group({ archive: "503" }), "False ArchiveLate", undefined],
    [
      "an older agent lacks a backup",
      fresh,
      group({ lacksBackup: true }),
      "False NoBackup",
      undefined,
    ],
    [
      "a restarted agent has not reported",
      known(),
      group({}),
      "Unknown ArchiveUnconfirmed",
      WINDOW,
    ],
    ["a restarted agent fails", known(), group({ archive: "503" }), "False ArchiveLate", WINDOW],
    [
      "the archive has a gap",
      known(),
      group({ archived: NO_BACKUP, lacksBackup: true }),
      "False NoBackup",
      NO_BACKUP,
    ],
    [
      "the first backup is not confirmed",
      fresh,
      group({ archived: NO_BACKUP }),
      "Unknown ArchiveUnconfirmed",
      NO_BACKUP,
    ],
    [
      "checkpoints stopped without an error",
      fresh,
      group({ archived: old }),
      "False ArchiveLate",
      old,
    ],
    [
      "a long interval does not count as lag",
      known(hourly),
      group({ archived: old }),
      "True Archived",
      old,
    ],
    [
      "a former primary's report is ignored",
      known(),
      group({ archived: NEWER }, { archive: "503", lacksBackup: true }),
      "True Archived",
      NEWER,
    ],
    [
      "the primary's Pod is not ready",
      known(),
      [aPod(0, { report: { role: "primary", archived: NEWER } })],
      "Unknown NoPrimary",
      WINDOW,
    ],
    ["stopped", known({ ...SPEC, stopped: true }), [], "False Stopped", WINDOW],
    [
      "an invalid spec",
      known({ ...SPEC, members: 99 }),
      group({}),
      "Unknown ArchiveUnconfirmed",
      WINDOW,
    ],
    ["a new epoch", replanned, group({ archived: NEWER }), "Unknown ArchiveUnconfirmed", undefined],
    [
      "a Restore has ended the group",
      known(SPEC, { bootstrap: {} }),
      [],
      "False NoGroup",
      undefined,
    ],
    ["switched off", known(DATA_VOLUME), group({ archived: NEWER }), "False NoArchive", undefined],
  ];
  for (const [name, cluster, pods, condition, window] of rows) {
    const { after, archiving } = reconcile(cluster, pods);
    t.strictSame([archiving, after.recoveryWindow], [condition, window], name);
  }
});

t.test("other problems do not hide an archive failure, and Degraded keeps its reasons", async (t) => {
  const cases = [["ArchiveLate", { archive: "503" }], ["NoBackup", { lacksBackup: true }]] as const;
  for (const [reason, report] of cases) {
    const expected = { archiving: `False ${reason}`, events: [reason] };
    const alone = reconcile(known(), group(report));
    t.match(alone, { ...expected, degraded: `False ${reason}` });
    t.equal(alone.events.length, 1, "one Event for both conditions");
    const down = group(report, { state: "Offline" });
    t.match(reconcile(known(), down), { ...expected, degraded: "True MemberDown" });
    const obstacle = group({ ...report, obstacles: ["a table"] });
    t.match(reconcile(known(), obstacle), { ...expected, degraded: "False RestartObstacle" });
  }
});

t.test("an archive failure stays reported through an agent restart, until the next checkpoint", async (t) => {
  const steps: [Pod[], string, string[]][] = [
    [group({ archived: WINDOW }), "True Archived", ["Archived"]],
    [group({ archived: NEWER }), "True Archived", []],
    [group({ archived: NEWER, archive: "503" }), "False ArchiveLate", ["ArchiveLate"]],
    [[], "False ArchiveLate", []],
    [group({}), "False ArchiveLate", []],
    [group({ archive: "503" }), "False ArchiveLate", []],
    [group({ archived: NEWER }), "True Archived", ["Archived"]],
  ];
  let cluster = fresh;
  for (const [pods, condition, expected] of steps) {
    const { archiving, events, next } = reconcile(cluster, pods);
    t.strictSame([archiving, events], [condition, expected]);
    cluster = next;
  }
});

t.test("status.restoredTo is not sent, and causes no status write", async (t) => {
  const pods = group({ archived: NEWER });
  const { next } = reconcile(known(SPEC, { restoredTo: { time: WINDOW.earliest } }), pods);
  const { after } = reconcile(next, pods);
  t.notOk("restoredTo" in after);
  t.notOk(differsFromStoredStatus(next, after));
});

t.test("NoBackup names the cause of the archive's gap", async (t) => {
  const gap = { at: WINDOW.latest, cause: "transaction u:7 imports a tablespace file" };
  const report = { archived: { ...NO_BACKUP, gap }, lacksBackup: true };
  const { message } = deriveArchivingCondition({
    ...{ cluster: known(), stopping: undefined, now: Date.parse(NO_BACKUP.latest) },
    primaries: [{ report } as never],
  });
  t.match(
    message,
    /Create an uploaded physical Backup.* a time before the gap\. The newest gap: transaction u:7 imports/,
  );
});

t.test("ArchiveUnconfirmed names the ordinary cause", async (t) => {
  const rows: [object, RegExp][] = [
    [{}, /after its first checkpoint, which follows a start, a Restore .* If this persists/],
    [{ archived: NO_BACKUP }, /^The backup is newer than .* with the next checkpoint$/],
  ];
  for (const [report, message] of rows) {
    const condition = deriveArchivingCondition({
      ...{ cluster: known(), stopping: undefined, now: Date.parse(NO_BACKUP.latest) },
      primaries: [{ name: "main-0", report } as never],
    });
    t.match(condition, { status: "Unknown", reason: "ArchiveUnconfirmed", message });
  }
});
