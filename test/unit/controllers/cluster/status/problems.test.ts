// Findings, warnings and progress in the status of a Cluster, and their Events.

import t from "tap";
import { explainCondition } from "../../../../../src/api/cluster/explain.ts";
import { formatTime } from "../../../../../src/base/clock.ts";
import { SERVER_IMAGE_ANNOTATION } from "../../../../../src/api/labels.ts";
import { findCondition } from "../../../../../src/api/conditions.ts";
import { CONDITION_IMPACT_BY_REASON } from "../../../../../src/api/agent/findings.ts";
import type { Pod } from "../../../../../src/api/kinds.ts";
import { POD_SPEC_HASH_ANNOTATION } from "../../../../../src/api/labels.ts";
import { eventsForStatusChange } from "../../../../../src/controllers/cluster/status/events.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import {
  deriveClusterStatus,
  type OperatorOwnedStatus,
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
import { eventsBetween, healthy, statusOf, verdict } from "./builders.ts";

const online = [0, 1, 2].map((ordinal) => anOnlinePod(ordinal));
const reporting = (...reasons: string[]): Pod[] =>
  online.with(
    1,
    anOnlinePod(1, 3, { findings: reasons.map((reason) => ({ reason, message: `of ${reason}` })) }),
  );

t.test("every finding shows in its condition, in status.warnings and in one Event", async (t) => {
  for (const [reason, effect] of Object.entries(CONDITION_IMPACT_BY_REASON)) {
    const status = statusOf(reporting(reason));
    const expected = {
      unready: [`False ${reason}`, `True ${reason}`, "True AsExpected"],
      degraded: ["True AllMembersOnline", `True ${reason}`, "True AsExpected"],
      unapplied: ["True AllMembersOnline", "False AsExpected", `False ${reason}`],
      warning: ["True AllMembersOnline", `False ${reason}`, "True AsExpected"],
    }[effect];
    t.strictSame(["Ready", "Degraded", "Applied"].map((type) => verdict(status, type)), expected);
    t.equal(verdict(status, "Available"), "True PrimaryOnline");
    const named = ["ErrantTransactions", "MemberLagging", "PagesDamaged"].includes(reason) &&
      { members: ["main-1"] };
    t.strictSame(status.warnings, [{
      reason,
      message: `main-1: of ${reason}`,
      ...named,
      since: formatTime(NOW),
    }]);
    const events = eventsBetween(statusOf(online), status);
    t.strictSame(events, [`Warning ${reason}: main-1: of ${reason}`]);
    t.strictSame(eventsBetween(status, status), [], "not repeated");
  }
});

t.test("no warning hides another", async (t) => {
  const findings = [
    { reason: "BinaryLogsRetained", message: "logs are kept" },
    { reason: "ActionFailing", message: "set-primary fails" },
    { reason: "OfANewerAgent", message: "unknown" },
  ];
  const pods = [
    anOnlinePod(0, 2, { obstacles: ["a table without a key"], findings }),
    anOnlinePod(1, 2, { findings: findings.slice(0, 1) }),
  ];
  const status = statusOf(pods, aCluster({ members: 2 }, bootstrapped()));
  t.strictSame(status.warnings?.map(({ reason }) => reason), [
    "ActionFailing",
    "RestartObstacle",
    "BinaryLogsRetained",
    "EvenMembers",
  ]);
  t.equal(verdict(status, "Degraded"), "True ActionFailing");
  t.match(
    findCondition(status.conditions, "Degraded")?.message,
    "ActionFailing, RestartObstacle, BinaryLogsRetained, EvenMembers",
  );
  t.match(
    status.warnings?.map(({ message }) => message).join(". "),
    /^main-0: set-primary fails\. .*without a key\. main-0, main-1: logs are kept\. 2 members/,
  );
});

t.test("a lost member outranks a finding, a new member is not lost, and a dead agent's findings are ignored", async (t) => {
  const failing = statusOf(reporting("ActionFailing"));
  const known = aCluster(DATA_VOLUME, bootstrapped(failing));
  const lost = statusOf(reporting("ActionFailing").slice(0, 2), known);
  t.equal(verdict(lost, "Degraded"), "True MemberDown");
  t.match(
    findCondition(lost.conditions, "Degraded")?.message,
    /^main-2 is Down; see status.instances. See status.warnings for ActionFailing$/,
  );
  t.match(eventsBetween(failing, lost), [
    /^Warning Degraded: main-2 is Down.*its Pod does not exist/,
  ]);
  const larger = aCluster({ ...DATA_VOLUME, members: 5 }, bootstrapped(failing));
  const growing = statusOf(reporting("ActionFailing"), larger);
  t.equal(verdict(growing, "Progressing"), "True Joining", "a new member is not a lost one");
  const findings = [{ reason: "SchemasDiffer", message: "old" }];
  const dead = aPod(1, { report: { findings }, agent: { state: { waiting: {} } } });
  t.equal(statusOf(online.with(1, dead)).warnings, undefined, "a dead agent's findings are stale");
});

t.test("an agent's findings count while its server refuses queries, unless it has stopped", async (t) => {
  const findings = [{ reason: "SwitchoverBlocked", message: "waits" }];
  const report = { state: "Unknown", findings } as const;
  t.match(statusOf(online.with(1, aPod(1, { report }))).warnings, [{ message: "main-1: waits" }]);
  const dead = aPod(1, { report, agent: { state: { waiting: {} } } });
  t.equal(statusOf(online.with(1, dead)).warnings, undefined);
});

t.test("SchemasDiffer stays until a primary has found all members equal", async (t) => {
  const { warnings } = statusOf(reporting("SchemasDiffer"));
  const known = (spec = {}) => aCluster({ ...DATA_VOLUME, ...spec }, bootstrapped({ warnings }));
  t.strictSame(
    statusOf(online.slice(0, 1), known()).warnings,
    warnings,
    "the member that reported it is down",
  );
  t.equal(verdict(statusOf(online, known()), "Ready"), "False SchemasDiffer", "not compared yet");
  t.strictSame(statusOf([], known({ stopped: true })).warnings, warnings, "stopped");
  t.strictSame(statusOf(reporting("SchemasDiffer"), known()).warnings, warnings, "listed once");
  const equal = online.with(0, anOnlinePod(0, 3, { schemasEqual: true }));
  t.equal(statusOf(equal, known()).warnings, undefined);
});

t.test("GeneratedColumnsUnsafe stays until a primary has checked the columns", async (t) => {
  const { warnings } = statusOf(reporting("GeneratedColumnsUnsafe"));
  t.match(warnings, [{ reason: "GeneratedColumnsUnsafe" }]);
  const known = aCluster(DATA_VOLUME, bootstrapped({ warnings }));
  t.strictSame(statusOf(online, known).warnings, warnings, "a new primary has not checked yet");
  const safe = online.with(0, anOnlinePod(0, 3, { generatedColumnsSafe: true }));
  t.equal(statusOf(safe, known).warnings, undefined);
});

t.test("damaged metadata keeps its reason and remedy while a member is down", async (t) => {
  const waiting = { reason: "ForeignData", message: "not this Cluster's", since: "" } as const;
  const findings = [{ reason: "MetadataDamaged", message: "rebuild it" }];
  const status = statusOf([0, 1].map((ordinal) => anOnlinePod(ordinal, 2, { waiting, findings })));
  t.equal(verdict(status, "Stalled"), "True MetadataDamaged");
  t.match(explainCondition(status, "Ready"), /main-2 is Down.*: rebuild it$/);
});

t.test("a container that ran out of memory is named for an hour", async (t) => {
  const killed = (minutesAgo: number, reason = "OOMKilled") => {
    const finishedAt = new Date(NOW - minutesAgo * 60_000).toISOString();
    const pod = structuredClone(anOnlinePod(1));
    Object.assign(pod.status?.containerStatuses?.[0] ?? {}, {
      started: true,
      lastState: { terminated: { reason, exitCode: 137, finishedAt } },
    });
    return statusOf(online.with(1, pod)).warnings;
  };
  t.match(killed(59), [{
    reason: "OutOfMemory",
    message: /^main-1: container mysql .*Raise spec\.resources\.server\.limits\.memory$/,
  }]);
  t.equal(killed(61), undefined);
  t.equal(killed(1, "Error"), undefined);
});

t.test("a single-primary Cluster names one primary during a switchover", async (t) => {
  const both = (observedAt: string) =>
    online.with(1, anOnlinePod(1, 3, { role: "primary", observedAt }));
  t.equal(statusOf(both("2026-01-01T12:00:01Z")).primary, "main-1");
  const known = aCluster(DATA_VOLUME, bootstrapped({ primary: "main-0" }));
  t.equal(statusOf(both("2026-01-01T12:00:00Z"), known).primary, "main-1", "in the same second");
  const multi = aCluster({ ...DATA_VOLUME, multiPrimary: true }, bootstrapped());
  t.equal(statusOf(both("2026-01-01T12:00:01Z"), multi).primary, "main-0,main-1");
});

t.test("Reconciling and Stalled distinguish changes that are in progress, done and refused", async (t) => {
  const changed = (spec: object) => aCluster({ ...DATA_VOLUME, ...spec }, bootstrapped());
  const tuned = changed({ mysqld: { max_connections: 500 } });
  const pending = [0, 1, 2].map((ordinal) => {
    const pod = anOnlinePod(ordinal);
    const annotations = { ...pod.metadata.annotations, [POD_SPEC_HASH_ANNOTATION]: "earlier" };
    return { ...pod, metadata: { ...pod.metadata, annotations } };
  });
  const outage = {
    state: "Offline" as const,
    waiting: { reason: "CompleteOutage" as const, message: "approve it", since: "" },
    plan: { action: "RestartGroup" as const, hash: "h", seed: "main-0", members: [] },
  };
  const absent = { ...outage.plan, members: [{ name: "main-1", fate: "Absent" as const }] };
  const rows: [string, OperatorOwnedStatus, string, string][] = [
    ["done", statusOf(online), "False Stable", "False AsExpected"],
    ["new", statusOf([], aCluster(DATA_VOLUME)), "True Creating", "False AsExpected"],
    ["first seen", statusOf(online, tuned, healthy), "True Updating", "False AsExpected"],
    ["tested", statusOf(pending, tuned), "True Updating", "False AsExpected"],
    [
      "overridden",
      statusOf(reporting("SettingOverridden")),
      "False SettingOverridden",
      "True SettingOverridden",
    ],
    [
      "a plan waits",
      statusOf([aPod(0, { report: outage })]),
      "False CompleteOutage",
      "True CompleteOutage",
    ],
    [
      "a member may return",
      statusOf([aPod(0, { report: { ...outage, plan: absent } })]),
      "False CompleteOutage",
      "False AsExpected",
    ],
    ["stopped", statusOf([], changed({ stopped: true })), "False Stopped", "False AsExpected"],
    [
      "a downgrade",
      statusOf(online, changed({ version: "8.4" }), healthy),
      "False ChangeRefused",
      "True ChangeRefused",
    ],
    [
      "an invalid spec",
      statusOf(online, changed({ members: 10 }), healthy),
      "False InvalidSpec",
      "True InvalidSpec",
    ],
  ];
  for (const [name, status, reconciling, stalled] of rows) {
    const seen = [verdict(status, "Reconciling"), verdict(status, "Stalled")];
    t.strictSame(seen, [reconciling, stalled], name);
  }
  t.equal(verdict(statusOf(pending, tuned), "Progressing"), "True Updating");
});

t.test("a member that is cut off from a running group is no complete outage", async (t) => {
  const report = {
    state: "Offline" as const,
    waiting: { reason: "CompleteOutage" as const, message: "power off main-0", since: "" },
    plan: { action: "RestartGroup" as const, hash: "h", seed: "main-2", members: [] },
  };
  const status = statusOf([...online.slice(0, 2), aPod(2, { report })]);
  t.equal(verdict(status, "Ready"), "False MembersNotOnline");
  t.equal(verdict(status, "Degraded"), "True MemberDown");
  t.equal(status.plans, undefined);
  t.match(status.instances?.[2]?.message, /^WaitingForPeers: main-0 reports a running group/);
});

t.test("an apply that only repeats what admission has changed is no update", async (t) => {
  const live = JSON.parse(JSON.stringify(liveObjects(healthy)).replaceAll('"20m"', '"50m"'));
  const snapshot = aSnapshot({ cluster: healthy, live, pods: online });
  const plan = planCluster(snapshot, OPTIONS);
  t.match(plan.actions, [{ type: "apply", object: { kind: "StatefulSet" } }]);
  t.equal(
    verdict(deriveClusterStatus({ snapshot, plan, now: NOW }), "Reconciling"),
    "False Stable",
  );
});

t.test("the operator's own waits show in a condition and an Event", async (t) => {
  const snapshot = aSnapshot({ cluster: healthy, live: liveObjects(healthy), pods: online });
  const steady = planCluster(snapshot, OPTIONS);
  for (const reason of ["ResizePending", "VolumeExpansionPending", "SidecarNotReady"] as const) {
    const plan = { ...steady, waits: [{ reason, message: "why" }] };
    const status = deriveClusterStatus({ snapshot, plan, now: NOW });
    t.equal(verdict(status, "Applied"), `False ${reason}`);
    t.strictSame(eventsBetween(statusOf(online), status), [`Warning ${reason}: why`]);
  }
  const waiting = { state: "waiting", reason: "BackupsDisabled", message: "why" } as const;
  const status = deriveClusterStatus({ snapshot, plan: { ...steady, verdict: waiting }, now: NOW });
  t.equal(verdict(status, "Stalled"), "True BackupsDisabled");
  t.strictSame(eventsBetween(statusOf(online), status), ["Warning BackupsDisabled: why"]);
});

t.test("a new Cluster's Event lists the created objects", async (t) => {
  const { actions, verdict } = planCluster(aSnapshot(), OPTIONS);
  const after = { conditions: [] };
  const [synced] = eventsForStatusChange({
    before: undefined,
    after,
    verdict,
    performed: { done: actions },
    pending: NO_PENDING_CHANGES,
  });
  t.match(synced?.message, /^Created Secret main-root-password, Secret main-agent, [^(]*$/);
});

t.test("a Cluster is not Ready while its primary may serve wrong rows", async (t) => {
  const cases: [object, string][] = [
    [{ differing: [{ name: "main-0", since: "" }] }, "False DataDiffers"],
    [{ tie: { sides: [["main-0"], ["main-1"], ["main-2"]], since: "" } }, "False DataDiffers"],
    [{ differing: [{ name: "main-1", since: "" }] }, "True AllMembersOnline"],
  ];
  for (const [found, ready] of cases) {
    const verification = { state: "Different", differing: [], ...found };
    const status = statusOf(online, { ...healthy, status: { ...healthy.status, verification } });
    t.strictSame(
      [verdict(status, "Ready"), verdict(status, "Degraded")],
      [ready, "True DataDiffers"],
    );
  }
});

t.test("an image that lacks the security update of its tag is a warning", async (t) => {
  const rows = [
    ["9.7.4.1", "9.7.4-2", 0, 1],
    ["9.7.4.2", "9.7.4", 1, 1],
    ["9.7.4.1", "9.7.4-2", 1, 0],
    ["9.7.4", "9.7.4", 0, 0],
    ["9.7", "9.7.4", 0, 0],
  ] as const;
  for (const [tag, serverVersion, serverUpdate, count] of rows) {
    const pod = anOnlinePod(0, 1, { serverVersion, serverUpdate });
    const image = { [SERVER_IMAGE_ANNOTATION]: `mirror:5000/mysql:${tag}` };
    pod.metadata.annotations = { ...pod.metadata.annotations, ...image };
    const { warnings = [] } = statusOf([pod]);
    t.equal(warnings.filter(({ message }) => /lacks the update/.test(message)).length, count, tag);
  }
});

t.test("settings that relax durability get a warning, which leaves the Cluster Ready", async (t) => {
  const FLUSH = "innodb_flush_log_at_trx_commit";
  const rows = [
    [{}, "", undefined],
    [{ sync_binlog: "01", [FLUSH]: 1, innodb_flush_method: "O_DIRECT" }, "", undefined],
    [{ sync_binlog: 0 }, "", "sync_binlog"],
    [{ sync_binlog: 100, [FLUSH]: 2 }, "", `${FLUSH}, sync_binlog`],
    [{ [FLUSH]: 1, [`loose_${FLUSH}`]: 2 }, "", FLUSH],
    [{ innodb_flush_method: "nosync" }, "", "innodb_flush_method"],
    [{}, "[mysqld]\nloose-sync-binlog = 0", "sync_binlog"],
    [{}, "[mysqld]\nskip-innodb-flush-log-at-trx-commit", FLUSH],
    [{}, "[mysqld]\nskip-innodb-doublewrite", "innodb_doublewrite"],
    [{}, "[mysqld]\nmaximum-sync_binlog = 0", undefined],
    [{}, '[mysqld]\nsync_binlog = 0\nsync_binlog = "1"', undefined],
    [{ sync_binlog: 1 }, "[mysqld]\nsync_binlog = 0", undefined],
  ] as const;
  for (const [mysqld, userText, names] of rows) {
    const cluster = aCluster({ ...DATA_VOLUME, mysqld }, bootstrapped());
    const snapshot = aSnapshot({ cluster, live: liveObjects(cluster), pods: online, userText });
    const plan = planCluster(snapshot, OPTIONS);
    const status = deriveClusterStatus({ snapshot, plan, now: NOW });
    const warning = status.warnings?.find(({ reason }) => reason === "DurabilityRelaxed");
    t.equal(/ changes (.*)\. Unless/.exec(warning?.message ?? "")?.[1], names);
    t.equal(verdict(status, "Ready"), "True AllMembersOnline");
  }
});
