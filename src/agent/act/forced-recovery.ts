// The actions that may discard transactions: a reboot from complete outage, and cloning over a
// diverged member. Local data that will be discarded is saved first. An approved plan is recorded
// in status.recovery when it starts and when it completes.

import type { RecoveryPlan } from "../../api/agent/recovery-plan.ts";
import { readGtidsAndMetadata, subtractGtids } from "../../mysql/queries.ts";
import { createIdleCatchUpChannel } from "../../mysql/replication/catch-up-channel.ts";
import {
  type ForcedReboot,
  isSameReboot,
  MAX_RECORDED_REBOOTS,
  recordForcedReboot,
} from "../../mysql/replication/reboot-record.ts";
import type { Session } from "../../mysql/session.ts";
import { formatEndpoint } from "../../mysql/shell/request.ts";
import {
  discardRelayLog,
  dropMetadata,
  enableSuperReadOnly,
  purgeAppliedRelayLog,
} from "../../mysql/statements.ts";
import type { ContextFields } from "../context.ts";
import type { AgentAction } from "../decide/actions.ts";
import { type Facts, whyCannotApply } from "../decide/facts.ts";
import { deriveApplierFinding } from "../decide/recovery/applier-error.ts";
import { podNameOf } from "../decide/recovery/outage.ts";
import { isPlanApproved } from "../decide/recovery/recovery-plan.ts";
import type { ClusterResourceClient } from "../observe/cluster.ts";
import { withPeerSession } from "../observe/peers.ts";
import { ownEndpoint } from "../settings.ts";
import {
  type ActionContext,
  type ActionDependencies,
  ActionError,
  assertLeaseHeld,
  callMysqlShell,
  requireServerUp,
} from "./call.ts";
import { cloneFrom } from "./copy/clone.ts";
import { withMembersExcluded } from "./exclude-members.ts";
import type { DataToDiscard } from "./save-errant.ts";

export async function rebootCluster(
  { force, keptOut = [], plan }: Extract<AgentAction, { type: "reboot-cluster" }>,
  facts: Facts,
  context: ActionContext,
): Promise<void> {
  // MySQL Shell rejoins no server that has a channel. The server's agent removes this one with
  // "stop-copy", which waits for the Lease.
  for (const address of keptOut) {
    assertLeaseHeld(context.permit);
    await withPeerSession(address, context.options, createIdleCatchUpChannel);
  }
  const record = plan && await recordReboot(plan, facts, context);
  const name = context.options.identity.clusterName;
  const seed = ownEndpoint(context.options.identity);
  const beyond = plan?.members.find(({ fate }) => fate === "Seed")?.beyond;
  if (beyond !== undefined) await discardReceived(beyond, context);
  if (record !== undefined) {
    assertLeaseHeld(context.permit);
    await context.options.local.withSession((session) => recordForcedReboot(session, record));
  }
  if (plan === undefined) await purgeAppliedRelayLogs(facts, context);
  const reboot = () =>
    callMysqlShell({ type: "reboot-cluster", name, seed, force }, formatEndpoint(seed), context);
  await (plan === undefined ? reboot() : withMembersExcluded({ ...context, facts, plan }, reboot));
}

// After a power failure, a member reads its whole relay log again, which can delay its join by minutes.
// A failure only costs that time, so it does not stop the reboot.
async function purgeAppliedRelayLogs(
  { peers }: Facts,
  { options, permit }: ActionContext,
): Promise<void> {
  assertLeaseHeld(permit);
  const purges = [
    options.local.withSession(purgeAppliedRelayLog),
    ...peers.filter(({ reachable }) => reachable)
      .map(({ address }) => withPeerSession(address, options, purgeAppliedRelayLog)),
  ];
  const warn = (err: unknown): void =>
    options.log.warn("cannot purge an applied relay log", { err });
  await Promise.all(purges.map((purge) => purge.catch(warn)));
}

// Discards the transactions that the seed (the member that reboots the group) has received but
// cannot apply.
//
// A client may have been told that such a transaction was committed. In that case the transaction
// still exists on the member where the client ran it. The recovery plan lists that member as
// "Absent" or "Diverges", so the user saw the risk before approving the plan.
async function discardReceived(planned: string, { options, permit }: ActionContext): Promise<void> {
  await options.local.withSession(async (session) => {
    const data = await readGtidsAndMetadata(session);
    const conflict = whyCannotApply(data);
    const unapplied = await subtractGtids(session, data.received, data.executed);
    if (conflict === "" || unapplied !== planned) {
      throw new ActionError(
        "other",
        `the seed's state has changed: the approved plan discards ${planned}, and the unapplied ` +
          `transactions are now ${unapplied}`,
      );
    }
    await saveDiscarded(session, { conflict, errant: "" }, options);
    assertLeaseHeld(permit);
    await discardRelayLog(session);
  });
}

// Adds an entry to status.recovery.restarts before the group is rebooted. If the agent dies after
// writing the entry, the entry describes a reboot that never happened, which is harmless.
async function recordReboot(
  plan: RecoveryPlan,
  facts: Facts,
  context: ActionContext,
): Promise<ForcedReboot> {
  const { data, member: { uuid: serverUuid } } = requireServerUp(facts);
  const leftOut = plan.members.filter(({ fate }) => fate === "Absent" || fate === "Diverges")
    .map(({ name }) => name);
  const isLeftOut = (address: string): boolean => leftOut.includes(podNameOf(facts, address));
  // The seed's metadata may lack a server that joined late. So also take the UUIDs of the servers
  // that answer, and the Pod names of those that do not.
  const servers = [...data?.metadata?.instances ?? [], ...facts.outage?.holdings ?? []];
  const answers = (pod: string): boolean =>
    facts.peers.some(({ address, reachable }) => reachable && podNameOf(facts, address) === pod);
  const without = [
    ...new Set(servers.filter(({ address }) => isLeftOut(address)).map(({ uuid }) => uuid)),
    ...leftOut.filter((pod) => !answers(pod)),
  ];
  const gtids = plan.members.find(({ fate }) => fate === "Seed")?.gtids ?? "";
  const record = { at: "", serverUuid, gtids, without };
  await context.options.cluster.writeStatus("recovery", ({ restarts }, now) => {
    // The retries of one reboot must not push older records out of the list.
    const earlier = restarts.slice(-1).find((last) => isSameReboot(last, record));
    record.at = earlier?.at ?? now;
    return earlier ? undefined : { restarts: [...restarts, record].slice(-MAX_RECORDED_REBOOTS) };
  }, context.permit.signal);
  return record;
}

/** The action "record-recovery" completes the plan, once the member is back in the group. */
export async function recloneInstance(
  { conflict, donor, errant, plan }: Extract<AgentAction, { type: "reclone-instance" }>,
  facts: Facts,
  context: ActionContext,
): Promise<void> {
  if (plan !== undefined) await recordStart(plan, context);
  if (plan !== undefined && plan.hash !== facts.cluster?.approvedPlan) {
    const step =
      "The agent saves this member's logs and clones it, as spec.recovery.applierError permits";
    context.permit.report({ findings: [deriveApplierFinding(conflict, step)] });
  }
  await context.options.local.withSession(async (session) => {
    await enableSuperReadOnly(session);
    if (conflict || errant) await saveDiscarded(session, { conflict, errant }, context.options);
  });
  await cloneFrom(donor, facts, context);
}

async function saveDiscarded(
  session: Session,
  discarded: DataToDiscard,
  { log, saveErrant }: ActionDependencies,
): Promise<void> {
  const folder = await saveErrant(session, discarded);
  log.info("errant transactions saved", { folder, ...discarded });
}

// Runs `act`, and records the start and completion of the recovery plan in status.recovery. A
// completed plan never runs again.
export async function runAndRecordRecoveryPlan(
  plan: RecoveryPlan | undefined,
  context: ActionContext,
  act: () => Promise<void>,
): Promise<void> {
  if (plan === undefined) return await act();
  await recordStart(plan, context);
  await act();
  await recordCompletion(plan.hash, context);
}

export async function recordStart(
  { action, hash }: RecoveryPlan,
  { options: { cluster, identity }, permit }: ActionContext,
): Promise<void> {
  await cluster.writeStatus(
    "recovery",
    (_, at) => ({ plan: hash, action, instance: identity.podName, at, completedAt: null }),
    permit.signal,
  );
}

/** Sets status.recovery.completedAt, unless another plan or member has started meanwhile. */
export async function recordCompletion(
  hash: string | undefined,
  { options: { cluster, identity }, permit }: ActionContext,
): Promise<void> {
  await cluster.writeStatus("recovery", ({ lastPlan }, completedAt) => {
    const isOwn = lastPlan?.hash === hash && lastPlan?.instance === identity.podName;
    return isOwn ? { completedAt } : undefined;
  }, permit.signal);
}

/** Records a completed plan of `planWithoutLoss`, unless another plan is approved by now. */
export async function recordPlanWithoutLoss(
  plan: RecoveryPlan,
  { cluster, identity }: ContextFields<"identity"> & {
    readonly cluster: Pick<ClusterResourceClient, "writeStatus">;
  },
  signal: AbortSignal,
): Promise<void> {
  const record = { plan: plan.hash, action: plan.action, instance: identity.podName };
  await cluster.writeStatus(
    "recovery",
    (facts, at) => isPlanApproved(plan, facts) ? { ...record, at, completedAt: at } : undefined,
    signal,
  );
}

export async function rebuildMetadata(plan: RecoveryPlan, context: ActionContext): Promise<void> {
  const { options, permit } = context;
  assertLeaseHeld(permit);
  await options.local.withSession(dropMetadata);
  const adopt = { type: "adopt-group", name: options.identity.clusterName } as const;
  await callMysqlShell(adopt, formatEndpoint(ownEndpoint(options.identity)), context);
  const { groupName, metadata } = await options.local.withSession(readGtidsAndMetadata);
  if (metadata?.clusters[0]?.groupName !== groupName) {
    throw new ActionError("other", "the rebuilt metadata lacks the group");
  }
  await recordPlanWithoutLoss(plan, options, permit.signal);
}
