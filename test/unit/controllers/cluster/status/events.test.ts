// Which Events a status change emits, that none is emitted twice, and that the reference lists them
// all.

import { readFileSync } from "node:fs";
import t from "tap";
import type { ClusterStatus, InstanceStatus } from "../../../../../src/api/cluster/cluster.ts";
import {
  CLUSTER_CONDITION_REASONS,
  type ConditionReason,
  type ConditionType,
} from "../../../../../src/api/conditions.ts";
import type { KubeWriteResults } from "../../../../../src/controllers/write/apply.ts";
import type { ClusterClassification } from "../../../../../src/controllers/cluster/model/verdict.ts";
import {
  CLUSTER_EVENT_DEFINITIONS,
  eventsForStatusChange,
} from "../../../../../src/controllers/cluster/status/events.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import type { OperatorOwnedStatus } from "../../../../../src/controllers/cluster/status/status.ts";
import { aSnapshot, NO_PENDING_CHANGES, OPTIONS } from "../builders.ts";

type Condition = readonly ["True" | "False", ConditionReason, string?];

function aStatus(
  conditions: Partial<Record<ConditionType, Condition>>,
  more: Partial<ClusterStatus> = {},
): OperatorOwnedStatus {
  return {
    ...more,
    conditions: Object.entries(conditions).map(([type, [status, reason, message = ""]]) => ({
      type,
      status,
      reason,
      message,
      lastTransitionTime: "",
    })),
  };
}

const instance = (more: Partial<InstanceStatus> = {}): InstanceStatus => ({
  name: "main-1",
  ordinal: 1,
  state: "Offline",
  ...more,
});
const inOutage = (Progressing: Condition) =>
  aStatus({ Progressing }, { instances: [instance({ waiting: "CompleteOutage" })] });
const blocked: ClusterClassification = {
  state: "blocked",
  reason: "ResourceExists",
  message: "",
  foreign: ["Service db/main", "Secret db/main-agent"],
};
const exists = (what: string) => `${what} already exists and is not managed by Cluster`;
const good = aStatus(
  { Ready: ["True", "AllMembersOnline"], Available: ["True", "PrimaryOnline"] },
  {
    primary: "main-0",
  },
);

type Row = {
  readonly name: string;
  readonly before?: ClusterStatus;
  readonly after: OperatorOwnedStatus;
  readonly verdict?: ClusterClassification;
  readonly performed?: KubeWriteResults;
  readonly events: readonly string[];
};

const rows: Row[] = [
  { name: "none for a steady Cluster", before: good, after: good, events: [] },
  {
    name: "one for each foreign object",
    after: aStatus({ Ready: ["False", "ResourceExists", "all"] }),
    verdict: blocked,
    events: ["Warning ErrResourceExists", "Warning ErrResourceExists"],
  },
  {
    name: "only the new one of two foreign objects",
    before: aStatus({ Ready: ["False", "ResourceExists", exists("Service db/main")] }),
    after: aStatus({ Ready: ["False", "ResourceExists", "all"] }),
    verdict: blocked,
    events: ["Warning ErrResourceExists"],
  },
  {
    name: "a refused spec, once for each message",
    before: aStatus({ Ready: ["False", "InvalidSpec", "one"] }),
    after: aStatus({ Ready: ["False", "InvalidSpec", "two"] }),
    events: ["Warning FailedValidation"],
  },
  {
    name: "none for a repeated refusal",
    before: aStatus({ Ready: ["False", "ChangeRefused", "one"] }),
    after: aStatus({ Ready: ["False", "ChangeRefused", "one"] }),
    events: [],
  },
  {
    name: "writes that succeeded",
    before: good,
    after: good,
    performed: { done: planCluster(aSnapshot(), OPTIONS).actions },
    events: ["Normal Synced"],
  },
  {
    name: "a Cluster that becomes ready",
    before: aStatus({ Ready: ["False", "Joining"], Available: ["False", "NoGroup"] }),
    after: good,
    events: ["Normal Available", "Normal Ready"],
  },
  {
    name: "a failover",
    before: good,
    after: aStatus(
      {
        Ready: ["False", "MembersNotOnline"],
        Available: ["True", "PrimaryOnline"],
        Degraded: ["True", "MemberDown"],
      },
      { primary: "main-1" },
    ),
    events: ["Normal PrimaryChanged", "Warning Degraded"],
  },
  {
    name: "the loss of the last primary",
    before: good,
    after: aStatus({ Available: ["False", "NoPrimary"] }),
    events: ["Warning Unavailable"],
  },
  {
    name: "members that are stopped on purpose",
    before: good,
    after: aStatus({ Ready: ["False", "Stopped"], Available: ["False", "Stopped"] }),
    events: ["Normal Stopped"],
  },
  {
    name: "an agent that begins to wait",
    after: aStatus({}, { instances: [instance({ waiting: "WaitingForLease" })] }),
    events: ["Normal InstanceWaiting"],
  },
  {
    name: "a mysqld that is down and restarts automatically, as in every rolling restart",
    after: aStatus({}, { instances: [instance({ waiting: "ServerDown" })] }),
    events: ["Normal InstanceWaiting"],
  },
  {
    name: "an agent that waits for the user",
    after: aStatus({}, { instances: [instance({ waiting: "Diverged" })] }),
    events: ["Warning InstanceStuck"],
  },
  {
    name: "no warning for the outage in a start after a stop",
    after: inOutage(["True", "Rejoining"]),
    events: ["Normal InstanceWaiting"],
  },
  {
    name: "a warning when that outage no longer counts as progress",
    before: inOutage(["True", "Rejoining"]),
    after: inOutage(["False", "CompleteOutage"]),
    events: ["Warning InstanceStuck"],
  },
  {
    name: "none while that outage lasts",
    before: inOutage(["False", "CompleteOutage"]),
    after: inOutage(["False", "CompleteOutage"]),
    events: [],
  },
  ...(["DataDiffers", "NoReport", "ReplicaLagging", "MetadataDamaged"] as const).map((reason) => ({
    name: `a member that is lost during ${reason}`,
    before: aStatus({ Degraded: ["True", reason] }),
    after: aStatus({ Degraded: ["True", "MemberDown"] }),
    events: ["Warning Degraded"],
  })),
  ...(["MemberDown", "DiskFull", "MetadataDamaged"] as const).flatMap((reason) => {
    const before = aStatus(
      { Degraded: ["True", reason] },
      { instances: [instance({ state: "Online" })] },
    );
    const after = aStatus(
      { Degraded: ["True", reason, "main-1 is Offline"] },
      { instances: [instance()] },
    );
    return [
      {
        name: `a loss while ${reason} stays the reason`,
        before,
        after,
        events: ["Warning Degraded"],
      },
      { name: `none while that loss lasts beside ${reason}`, before: after, after, events: [] },
    ];
  }),
  {
    name: "none for a member that a scale-down removes from a degraded Cluster",
    before: aStatus(
      { Degraded: ["True", "DataDiffers"] },
      { instances: [instance({ state: "Online" })] },
    ),
    after: aStatus({ Degraded: ["True", "DataDiffers"] }, { instances: [instance()] }),
    events: [],
  },
  {
    name: "none for a new message of the same wait",
    before: aStatus({}, { instances: [instance({ waiting: "Recovering", message: "10 %" })] }),
    after: aStatus({}, { instances: [instance({ waiting: "Recovering", message: "20 %" })] }),
    events: [],
  },
  {
    name: "a mysqld that restarted",
    before: aStatus({}, { instances: [instance({ restarts: 1 })] }),
    after: aStatus({}, { instances: [instance({ restarts: 2 })] }),
    events: ["Warning InstanceRestarted"],
  },
];

for (const { name, before, after, ...row } of rows) {
  t.test(`eventsForStatusChange(): ${name}`, async (t) => {
    const { verdict = { state: "free" }, performed = { done: [] } } = row;
    const events = eventsForStatusChange({
      before,
      after,
      verdict,
      performed,
      pending: NO_PENDING_CHANGES,
    });
    t.strictSame(events.map(({ type, reason }) => `${type} ${reason}`), row.events);
  });
}

t.test("the Event for a wait is rate-limited by its wait reason", async (t) => {
  const events = eventsForStatusChange({
    before: undefined,
    after: aStatus({}, { instances: [instance({ waiting: "DiskStalled" })] }),
    verdict: { state: "free" },
    performed: { done: [] },
    pending: NO_PENDING_CHANGES,
  });
  t.strictSame(events.map(({ cause }) => cause), ["DiskStalled"]);
});

t.test("the table of Events in status.md matches their definitions", async (t) => {
  const readme = readFileSync("deploy/docs/reference/status.md", "utf8");
  const section = readme.split("### Events")[1]?.split("\n## ")[0] ?? "";
  const listed = [...section.matchAll(/^\| (`.+`) \| (\w+) \| (.+) \|$/gm)].flatMap(
    ([, reasons = "", type, when]) =>
      reasons.split(", ").map((reason) => `${reason} ${type} ${when}`),
  );
  const defined = Object.entries(CLUSTER_EVENT_DEFINITIONS).map(([reason, { type, when }]) => {
    const shared = "the [reason](#reasons) of the same name applies";
    return `\`${reason}\` ${type} ${reason in CLUSTER_CONDITION_REASONS ? shared : when}`;
  });
  t.strictSame(listed.sort(), defined.sort());
});
