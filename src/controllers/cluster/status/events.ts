// Every Event that this controller can emit, and when: only on a change, found by comparing the stored
// status with the derived one. Pure. Because the stored status survives the operator, so does the knowledge
// of what was said already: a restart repeats nothing.

import type { ClusterStatus } from "../../../api/cluster/cluster.ts";
import { type Condition, type ConditionType, findCondition } from "../../../api/conditions.ts";
import { FINDING_REASONS, isFindingReason } from "../../../api/agent/findings.ts";
import { sameJson } from "../../../base/json.ts";
import type { EventContent } from "../../write/recorder.ts";
import type { Action, Performed } from "../../write/apply.ts";
import { NOT_YET } from "./pending-changes.ts";
import { alreadyExists, type ClusterVerdict } from "../classify.ts";
import type { OwnStatus } from "./status.ts";

/** The catalogue; README.md has the same table, and a test compares them. */
export const EVENTS = {
  Synced: { type: "Normal", when: "objects were made or changed and every write succeeded" },
  ErrResourceExists: { type: "Warning", when: "an object under a name that we need is not ours" },
  FailedValidation: { type: "Warning", when: "the spec, or the my.cnf that it names, is refused" },
  ReferenceMissing: { type: "Warning", when: "a Secret or ConfigMap, or a key in it, is missing" },
  Restoring: {
    type: "Normal",
    when: "the data of a backup is brought to the first volume, for which the members stop",
  },
  RestoreFailed: { type: "Warning", when: "a backup could not be restored" },
  ChangeRefused: {
    type: "Warning",
    when:
      "a change of a running Cluster is not carried out, or was tried and no server would start with it",
  },
  PodReplaced: {
    type: "Normal",
    when: "a Pod that never started is made anew, because what it was made from has changed",
  },
  MemberRestarted: {
    type: "Normal",
    when: "a member is restarted, because of a change or because somebody asked for it",
  },
  AgentReplaced: {
    type: "Normal",
    when: "a member's agent becomes that of this version, and its mysqld goes on",
  },
  SettingIgnored: { type: "Warning", when: "a server setting of the user does not count" },
  RestartNeeded: { type: "Normal", when: "a change waits for the restart of members" },
  ReconcileFailed: { type: "Warning", when: "a request to the API server failed" },
  Ready: { type: "Normal", when: "every member has become ONLINE" },
  Available: { type: "Normal", when: "a primary accepts writes again, or for the first time" },
  Unavailable: { type: "Warning", when: "there is no ONLINE primary any more" },
  Stopped: { type: "Normal", when: "the members stop, because spec.stopped is set" },
  Archived: { type: "Normal", when: "point-in-time recovery has become possible up to now" },
  ArchiveUnconfirmed: {
    type: "Normal",
    when: "the primary has not reported a recovery window yet",
  },
  NoBackup: { type: "Warning", when: "point-in-time recovery needs a new Backup" },
  ArchiveLate: { type: "Warning", when: "binary logs are not archived any more" },
  RestartObstacle: {
    type: "Warning",
    when: "after a complete outage the group could not be started again",
  },
  Degraded: { type: "Warning", when: "the group has lost a member" },
  Recovered: { type: "Normal", when: "the Cluster is no longer degraded" },
  PrimaryChanged: { type: "Normal", when: "another member has become primary" },
  InstanceRestarted: { type: "Warning", when: "mysqld ended and was started again inside its Pod" },
  InstanceWaiting: {
    type: "Normal",
    when: "an agent has begun to wait; the message has its reason",
  },
  InstanceStuck: {
    type: "Warning",
    when: "the same, for a reason that needs a member or a person",
  },
} as const satisfies Record<string, { type: EventContent["type"]; when: string }>;

export type EventReason = keyof typeof EVENTS;

export type Change = {
  readonly before: ClusterStatus | undefined;
  readonly after: OwnStatus;
  readonly verdict: ClusterVerdict;
  readonly performed: Performed;
};

/** Waits that pass by themselves; the others are worth a warning. */
const PASSING = new Set<string>([
  "ServerStarting",
  "WaitingForLease",
  "WaitingForPrimary",
  "WaitingForPeers",
  "WaitingForView",
  "Recovering",
]);

/** What has happened between two states, in the order in which a person would tell it. */
export function eventsOf(change: Change): EventContent[] {
  return [
    ...foreignObjects(change),
    ...refusals(change),
    ...unapplied(change),
    ...newWarnings(change),
    ...newReason(change, "Archiving", [
      "Archived",
      "ArchiveUnconfirmed",
      "ArchiveLate",
      "NoBackup",
    ]),
    ...synced(change),
    ...transitions(change),
    ...instances(change),
  ];
}

function event(reason: EventReason, message: string): EventContent {
  return { type: EVENTS[reason].type, reason, message };
}

/** One for each object, as in the original; not again while it stays in the way. */
function foreignObjects({ before, verdict }: Change): EventContent[] {
  if (verdict.state !== "blocked") return [];
  const ready = condition(before, "Ready");
  const told = ready?.reason === "ResourceExists" ? ready.message : "";
  return (verdict.foreign ?? []).map(alreadyExists)
    .filter((sentence) => !told.includes(sentence))
    .map((sentence) => event("ErrResourceExists", sentence));
}

/** Of the condition Ready. */
const WORTH_TELLING = {
  InvalidSpec: "FailedValidation",
  InvalidConfig: "FailedValidation",
  ReferenceMissing: "ReferenceMissing",
  Restoring: "Restoring",
  RestoreFailed: "RestoreFailed",
  ChangeRefused: "ChangeRefused",
  ReconcileFailed: "ReconcileFailed",
} as const;

function refusals({ before, after }: Change): EventContent[] {
  const [was, is] = [condition(before, "Ready"), condition(after, "Ready")];
  const reason = is && WORTH_TELLING[is.reason as keyof typeof WORTH_TELLING];
  if (!is || reason === undefined || was?.reason === is.reason && was.message === is.message) {
    return [];
  }
  return [event(reason, is.message)];
}

/** An Event named after the condition's reason, whenever the reason or its message changes. */
function newReason(
  { before, after }: Change,
  type: ConditionType,
  reasons: readonly EventReason[],
): EventContent[] {
  const [was, is] = [condition(before, type), condition(after, type)];
  const reason = reasons.find((one) => one === is?.reason);
  if (is === undefined || reason === undefined) return [];
  if (was?.reason === is.reason && was.message === is.message) return [];
  return [event(reason, is.message)];
}

/** The warnings that have no Event through another condition and that the user did not choose. */
const ANNOUNCED = new Set([
  ...Object.keys(FINDING_REASONS),
  "RestartObstacle",
  "BackupsDisabled",
  "ResizePending",
  "VolumeExpansionPending",
  "SidecarNotReady",
]);

/** One Event for each new entry of `status.warnings`, named after its reason. */
function newWarnings({ before, after }: Change): EventContent[] {
  return (after.warnings ?? [])
    .filter(({ reason }) => ANNOUNCED.has(reason))
    .filter((warning) => !before?.warnings?.some((known) => sameJson(known, warning)))
    .map(({ reason, message }) => ({ type: "Warning", reason, message }));
}

/** Once for each change, however many members take it one after the other. */
function unapplied({ before, after }: Change): EventContent[] {
  const [was, is] = [condition(before, "Applied"), condition(after, "Applied")];
  if (is?.reason !== "SettingIgnored" && is?.reason !== "RestartNeeded") return [];
  const [told] = was?.message.split(NOT_YET) ?? [];
  if (was?.reason === is.reason && told === is.message.split(NOT_YET)[0]) return [];
  return [event(is.reason, is.message)];
}

function synced({ performed: { done, failure } }: Change): EventContent[] {
  const replaced = done.flatMap(({ event: told, reason }) => told ? [event(told, reason)] : []);
  const written = Map.groupBy(done.filter(({ type }) => type !== "evict"), verbOf);
  if (written.size === 0 || failure !== undefined) return replaced;
  const sentences = [...written].map(([verb, actions]) => {
    const objects = actions.map(({ object, reason }) =>
      `${object.kind} ${object.metadata.name}${reason === "missing" ? "" : ` (${reason})`}`
    );
    return `${verb} ${objects.join(", ")}`;
  });
  return [event("Synced", sentences.join(". ")), ...replaced];
}

function verbOf({ type, reason }: Action): string {
  if (type === "delete") return "Deleted";
  return type === "create" || reason === "missing" ? "Created" : "Updated";
}

function transitions({ before, after }: Change): EventContent[] {
  const events: EventContent[] = [];
  const turned = (type: ConditionType, to: Condition["status"]) =>
    condition(after, type)?.status === to && (condition(before, type)?.status ?? "False") !== to;
  const message = (type: ConditionType) => condition(after, type)?.message ?? "";
  if (turned("Available", "True")) events.push(event("Available", message("Available")));
  const isStopped = isStopping(after);
  const [was, is] = [before, after].map((status) => condition(status, "Ready")?.reason);
  if (is === "Stopped" && was !== "Stopped") {
    events.push(event("Stopped", message("Ready")));
  }
  if (turned("Available", "False") && !isStopped) {
    events.push(event("Unavailable", message("Available")));
  }
  if (before?.primary && after.primary && before.primary !== after.primary) {
    events.push(event("PrimaryChanged", `The primary is ${after.primary}, was ${before.primary}`));
  }
  if (lacksMember(after) && !lacksMember(before)) {
    events.push(event("Degraded", message("Degraded")));
  }
  if (turned("Degraded", "False") && !isStopped) events.push(event("Recovered", message("Ready")));
  if (turned("Ready", "True")) events.push(event("Ready", message("Ready")));
  return events;
}

/** A finding can make Degraded True too, and has an Event of its own. */
function lacksMember(status: ClusterStatus | undefined): boolean {
  const degraded = condition(status, "Degraded");
  return degraded?.status === "True" && !isFindingReason(degraded.reason);
}

/** On purpose: then nobody has to look after a member that does not run. */
function isStopping(status: Change["after"]): boolean {
  return ["Stopped", "Restoring"].includes(condition(status, "Ready")?.reason ?? "");
}

function instances({ before, after }: Change): EventContent[] {
  return (after.instances ?? []).flatMap((is) => {
    const was = before?.instances?.find(({ name }) => name === is.name);
    const restarts = is.restarts ?? 0;
    const reason = is.waiting;
    return [
      ...(restarts > (was?.restarts ?? 0)
        ? [event("InstanceRestarted", `mysqld of ${is.name} was restarted (restart ${restarts})`)]
        : []),
      ...(reason !== undefined && reason !== was?.waiting && !isStopping(after)
        ? [event(
          PASSING.has(reason) ? "InstanceWaiting" : "InstanceStuck",
          `${is.name} is ${is.state}: ${is.message}`,
        )]
        : []),
    ];
  });
}

function condition(
  status: Pick<ClusterStatus, "conditions"> | undefined,
  type: ConditionType,
): Condition | undefined {
  return findCondition(status?.conditions, type);
}
