// The conditions of a Cluster: each a short ladder, the first rung that fits gives status, reason and
// message. Pure.
//
//   Ready        every member is ONLINE, and no change of the spec is refused
//   Available    there is a primary with a quorum that takes writes, whatever else is wrong
//   Progressing  something moves by itself towards Ready
//   Degraded     the group has lost members that it had, or its redundancy is less than it looks
//   Upgradeable  the version may be changed now
//   Applied      everything in the spec has reached the members
//   Archiving    point-in-time recovery reaches up to now (archiving.ts)
//   Reconciling, Stalled   the same for deployment tools (progress.ts)
// A message says what is waited for and what a person can do; `kubectl describe` alone must explain.

import type { NewCondition, Reason, WaitReason } from "../../../api/conditions.ts";
import { findCondition } from "../../../api/conditions.ts";
import { isFindingReason } from "../../../api/agent/findings.ts";
import { pendingChanges } from "./pending-changes.ts";
import type { Instance } from "../model/instances.ts";
import { describePoint } from "../../jobs/restored-point.ts";
import type { ClusterPlan } from "../plan.ts";
import { describeProblems, type Problem, withEffect } from "./problems.ts";
import { describeUpdate, judgeProgress, type Verdict, writesStatefulSet } from "./progress.ts";
import type { Settled } from "../operations/effective-spec.ts";
import { ignoredSettings } from "../model/server-settings.ts";
import { unfulfilledWish } from "../operations/switchover.ts";
import type { ClusterSnapshot } from "../model/snapshot.ts";
import { nextVersions, upgradeObstacles, versionsOf } from "../operations/upgrade-mysql.ts";

/** One pass of the reconciler, as far as the status tells of it. */
export type Pass = {
  readonly snapshot: ClusterSnapshot;
  readonly plan: ClusterPlan;
  /** What went wrong in carrying out the plan, for people. */
  readonly failure?: string;
  /** Milliseconds since 1970. */
  readonly now: number;
};

export type Census = {
  readonly members: number;
  readonly instances: readonly Instance[];
  readonly online: readonly Instance[];
  readonly primaries: readonly Instance[];
  readonly archiving: Verdict;
  readonly problems: readonly Problem[];
};

/** Commits of an ONLINE member wait: it is a member in name only. */
const DISK: readonly WaitReason[] = ["DiskFull", "DiskStalled"];

/** Waits that end only when a person or a lost member comes, the gravest first. */
const GRAVE: readonly WaitReason[] = [
  "SplitBrain",
  "DataLost",
  "Diverged",
  "ForeignData",
  "CompleteOutage",
  "Replaced",
  "NoQuorum",
  ...DISK,
  "IncompatibleServer",
  "TooManyConnections",
  "ServerSlow",
  "ActionFailed",
];

/** Grave waits that no ordinary start of stopped members passes through. */
const LASTING: readonly WaitReason[] = [
  "SplitBrain",
  "DataLost",
  "Diverged",
  "ForeignData",
  "DiskFull",
];

type Facts = Pass & Census & {
  readonly created: boolean;
  /** Not ONLINE, or as good as not. */
  readonly absent: readonly Instance[];
  /** All are to stop, and how far that is. */
  readonly stopping: Settled["stopping"];
};

export function deriveConditions(pass: Pass, census: Census): NewCondition[] {
  const { cluster } = pass.snapshot;
  const generation = cluster.metadata.generation;
  const facts = {
    ...pass,
    ...census,
    created: cluster.status?.bootstrap?.at !== undefined,
    stopping: pass.plan.verdict.state === "free" ? pass.plan.settled?.stopping : undefined,
    // A Pod beyond them is on its way out.
    absent: census.instances.filter((one) =>
      one.ordinal < census.members && (one.state !== "Online" || isStuck(one))
    ),
    primaries: census.primaries.filter((one) => !isStuck(one) && !one.report?.readOnly),
  };
  const main = { ready: ready(facts), progressing: progressing(facts), applied: applied(facts) };
  // A plan that leaves an absent member behind may become unnecessary when that member returns.
  const awaitsApproval = facts.stopping === undefined &&
    census.instances.some(({ report }) =>
      report?.plan?.members.every(({ fate }) => fate !== "Absent")
    );
  const verdicts = {
    Ready: main.ready,
    Available: available(facts),
    Progressing: main.progressing,
    Degraded: degraded(facts),
    Upgradeable: upgradeable(facts),
    Applied: main.applied,
    Archiving: census.archiving,
    ...judgeProgress(main, awaitsApproval),
  } as const;
  return Object.entries(verdicts).map(([type, verdict]) => ({
    type: type as keyof typeof verdicts,
    ...verdict,
    ...(generation !== undefined && { observedGeneration: generation }),
  }));
}

const NO_PRIMARY = "No member is an ONLINE primary that takes writes";

function ready(facts: Facts): Verdict {
  const { plan, failure, online, instances, members, primaries, stopping } = facts;
  const { settled, verdict } = plan;
  if (verdict.state !== "free" && verdict.state !== "paused") {
    return no(verdict.reason, verdict.message);
  }
  if (failure !== undefined) return no("ReconcileFailed", failure);
  const refusals = settled?.refusals ?? [];
  const { isRefused, hold = "" } = plan.rollout ?? {};
  const tried = writesStatefulSet(plan)
    ? []
    : [plan.trial?.message ?? [], isRefused ? `Members are restarted ${hold}` : []].flat();
  if (refusals.length + tried.length > 0) {
    return no("ChangeRefused", [...refusals, ...tried].join(". "));
  }
  if (stopping !== undefined) return no(stopping.reason, stopping.message);
  const count = `${online.length} of ${members} members are ONLINE`;
  const damage = withEffect(facts.problems, "unready");
  if (online.length < members || instances.some(isStuck)) {
    const missing = { message: `${count}. ${explain(facts)}` };
    return no(shortfall(facts), describeProblems([missing, ...damage]));
  }
  if (primaries.length === 0) return no("NoPrimary", `${count}. ${NO_PRIMARY}. ${explain(facts)}`);
  if (damage[0] !== undefined) return no(damage[0].reason, `${count}. ${describeProblems(damage)}`);
  if (verdict.state === "paused") return yes("Paused", `${count}. ${verdict.message}`);
  if (settled?.leaving !== undefined) return no("Leaving", `${count}. ${settled.leaving}`);
  const { restoredTo } = facts.snapshot.cluster.status ?? {};
  const restored = restoredTo === undefined ? "" : `Restored to ${describePoint(restoredTo)}`;
  const sentences = [count, explain(facts), restored].filter((sentence) => sentence !== "");
  return yes("AllMembersOnline", sentences.join(". "));
}

/** Why fewer members than wanted are ONLINE. */
function shortfall(facts: Facts): Reason {
  const { plan: { verdict, outdated = [] }, absent, created } = facts;
  const grave = gravest(facts);
  if (grave !== undefined) return grave;
  if (verdict.state === "paused") return verdict.reason;
  if (outdated.length > 0) return "PodOutdated";
  if (absent.some(({ problem }) => problem !== undefined)) return "PodPending";
  if (!created) return "Creating";
  if (startsAgain(facts)) return "Rejoining";
  return lostMembers(facts) ? "MembersNotOnline" : "Joining";
}

function available(facts: Facts): Verdict {
  const { primaries, instances, created, stopping } = facts;
  if (primaries.length > 0) {
    const names = primaries.map(({ name }) => name).join(", ");
    return yes("PrimaryOnline", `${names} ${primaries.length > 1 ? "accept" : "accepts"} writes`);
  }
  if (stopping !== undefined) return no(stopping.reason, stopping.message);
  if (!created) return no("NoGroup", `The group has not been created yet. ${explain(facts)}`);
  if (instances.every(({ report }) => report === undefined)) {
    return no("NoReport", `No agent has reported. ${explain(facts)}`);
  }
  return no(gravest(facts) ?? "NoPrimary", `${NO_PRIMARY}. ${explain(facts)}`);
}

function progressing(facts: Facts): Verdict {
  const { plan, failure, absent, created, stopping } = facts;
  const { verdict, outdated = [] } = plan;
  if (verdict.state !== "free") {
    return (verdict.reason === "Restoring" ? yes : no)(verdict.reason, verdict.message);
  }
  if (failure !== undefined) return yes("ReconcileFailed", `Tried again: ${failure}`);
  if (stopping !== undefined) {
    const { message, reason } = stopping;
    const isUnderWay = reason === "Restoring" || facts.snapshot.pods.length > 0;
    return (isUnderWay ? yes : no)(reason, message);
  }
  if (absent.length === 0) {
    const { leaving } = plan.settled ?? {};
    if (leaving !== undefined) return yes("Leaving", leaving);
    const update = describeUpdate(facts.snapshot, plan);
    return update === undefined ? no("Stable", "Nothing is under way") : yes("Updating", update);
  }
  const grave = gravest(facts);
  if (grave !== undefined) return no(grave, explain(facts));
  if (outdated.length > 0) {
    const isUnderWay = outdated.some(({ fate }) => fate !== "Kept");
    return (isUnderWay ? yes : no)("PodOutdated", explain(facts));
  }
  const isBack = startsAgain(facts) || lostMembers(facts);
  const reason = !created ? "Creating" : isBack ? "Rejoining" : "Joining";
  return yes(reason, explain(facts));
}

function degraded(facts: Facts): Verdict {
  const { created, absent, stopping } = facts;
  const problems = withEffect(facts.problems, "unready", "degraded", "warning");
  if (stopping !== undefined) return no(stopping.reason, stopping.message);
  if (startsAgain(facts)) {
    const lasting = gravest(facts, LASTING);
    if (lasting !== undefined) return yes(lasting, explain(facts));
    return no("Rejoining", "The members that were stopped are starting; see the condition Ready");
  }
  if (created && absent.length > 0 && lostMembers(facts)) {
    const message = describeProblems([{ message: explain(facts) }, ...problems]);
    return yes(gravest(facts) ?? "MemberDown", message);
  }
  const [worst] = problems;
  if (worst === undefined) return no("AsExpected", "No member is missing");
  return (worst.effect === "warning" ? no : yes)(worst.reason, describeProblems(problems));
}

function upgradeable(facts: Facts): Verdict {
  const { snapshot, plan, absent, created, failure, stopping } = facts;
  const versions = versionsOf(snapshot.reports.values());
  const [version] = versions;
  if (versions.length > 1) {
    return no("MixedVersions", `The members run ${versions.join(" and ")}`);
  }
  if (plan.verdict.state !== "free") return no(plan.verdict.reason, plan.verdict.message);
  if (!created || version === undefined) return no("NoGroup", "The group has not been created yet");
  if (failure !== undefined) return no("ReconcileFailed", failure);
  if (stopping !== undefined) return no(stopping.reason, stopping.message);
  if (absent.length > 0) return no("MembersNotOnline", explain(facts));
  const where = `The members run ${version}: they can go to ${nextVersions(version)}`;
  const obstacles = upgradeObstacles(snapshot.reports.values());
  if (obstacles.length === 0) return yes("AsExpected", where);
  return no("UpgradeObstacle", `${where}. In the way of the next series: ${obstacles.join(". ")}`);
}

function applied(
  { snapshot, plan: { rollout, settled, verdict }, failure, instances, problems }: Facts,
): Verdict {
  if (verdict.state !== "free") return no(verdict.reason, verdict.message);
  if (failure !== undefined) return no("ReconcileFailed", failure);
  const refusals = settled?.refusals ?? [];
  const pending = pendingChanges(snapshot, instances, rollout);
  const ignored = ignoredSettings(snapshot);
  const wish = unfulfilledWish(snapshot, instances);
  const under = (reason: Reason, messages: readonly string[]): Omit<Verdict, "status">[] =>
    messages.map((message) => ({ reason, message }));
  const all = [
    ...under("ChangeRefused", refusals),
    ...under("RestartNeeded", pending === undefined ? [] : [pending]),
    ...under("SettingIgnored", ignored),
    ...withEffect(problems, "unapplied"),
    ...under("MembersNotOnline", wish),
  ];
  if (all[0] === undefined) return yes("AsExpected", "Every member runs with what the spec says");
  return no(all[0].reason, describeProblems(all));
}

/** All were stopped on purpose, and are not all back yet. */
function startsAgain({ absent, snapshot: { cluster: { status } } }: Facts): boolean {
  return status?.stopped !== undefined && absent.length > 0;
}

/**
 * Whether an absent member was in the group before. Once that is so it stays so until all are back,
 * because a Pod that was replaced has told nothing yet.
 */
function lostMembers({ snapshot: { cluster }, absent, created }: Facts): boolean {
  if (!created) return false;
  const before = cluster.status;
  const was = findCondition(before?.conditions, "Degraded");
  if (was?.status === "True" && !isFindingReason(was.reason)) return true;
  return absent.some((instance) =>
    before?.instances?.find(({ name }) => name === instance.name)?.state === "Online" ||
    instance.report?.hasData && !isEntering(instance)
  );
}

const ENTERING = ["create-cluster", "record-bootstrap", "add-instance"];

/** A new member gets its data before it is ONLINE, and is ONLINE before its Pod is Ready. */
function isEntering({ state, report }: Instance): boolean {
  return ENTERING.includes(report?.action?.type ?? "") ||
    report?.state === "Online" && state === "Recovering";
}

function isStuck({ report }: Instance): boolean {
  return report?.waiting !== undefined && DISK.includes(report.waiting.reason);
}

function gravest({ instances, problems }: Facts, among = GRAVE): Reason | undefined {
  const waits = new Set(instances.flatMap(({ report }) => report?.waiting?.reason ?? []));
  const grave = among.find((reason) => waits.has(reason));
  // The agents call a group without its metadata foreign. The finding has the cause and the remedy.
  const isMetadata = problems.some(({ reason }) => reason === "MetadataDamaged");
  return grave === "ForeignData" && isMetadata ? "MetadataDamaged" : grave;
}

/** One clause for each instance that is not ONLINE, waits for something or takes no writes though it is a primary, then what becomes of outdated Pods. */
function explain({ instances, plan: { outdated = [] } }: Facts): string {
  const clauses = instances
    .filter(({ state, report }) => state !== "Online" || report?.waiting || report?.readOnly)
    .map(({ name, state, message }) => `${name} is ${state}${message ? ` (${message})` : ""}`);
  return [clauses.join("; "), ...outdated.map(({ message }) => message)].join(". ");
}

function yes(reason: Reason, message: string): Verdict {
  return { status: "True", reason, message };
}

function no(reason: Reason, message: string): Verdict {
  return { status: "False", reason, message };
}
