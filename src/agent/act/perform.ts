// Performs one action. The agent may be killed after any step. The restarted agent does not resume
// the action, but observes the servers and decides again. `facts` is current, because the caller
// collected it after acquiring the Lease. Steps that affect other members first check that the
// Lease is still held.

import { assertNever, describeError } from "../../base/errors.ts";
import { parseShellMembers } from "../../mysql/shell/group-view.ts";
import { readApplierError } from "../../mysql/replication/applier.ts";
import { writeExclusionMark } from "../../mysql/replication/exclusion-mark.ts";
import { readGtidsAndMetadata } from "../../mysql/queries.ts";
import { type Endpoint, formatEndpoint } from "../../mysql/shell/request.ts";
import { sqlErrno } from "../../mysql/session.ts";
import {
  disablePasswordExpiry,
  enableSuperReadOnly,
  enterOfflineMode,
  startGroupReplication,
  startGroupReplicationWithRandomAddressCase,
  stopGroupReplication,
  undoCreateCluster,
} from "../../mysql/statements.ts";
import type { AgentAction } from "../decide/actions.ts";
import { mustStopBeforeRejoin } from "../decide/join.ts";
import type { Facts } from "../decide/facts.ts";
import { findRunningGroup } from "../decide/group.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import { parseAddress } from "../observe/peers.ts";
import { alignWorkers } from "./applier-workers.ts";
import { applyReceivedTransactions, giveUpApplying } from "./apply-received.ts";
import {
  type ActionContext,
  type ActionDependencies,
  ActionError,
  type ActionLeaseHandle,
  assertLeaseHeld,
  callMysqlShell,
  requireServerUp,
} from "./call.ts";
import { catchUpWith } from "./copy/catch-up.ts";
import { cloneFrom } from "./copy/clone.ts";
import { stopCopy } from "./copy/steps.ts";
import {
  rebootCluster,
  rebuildMetadata,
  recloneInstance,
  recordCompletion,
  recordStart,
  runAndRecordRecoveryPlan,
} from "./forced-recovery.ts";
import { alignGarbageCollection } from "./garbage-collection.ts";
import { withNoOpWritesDuringJoin } from "./join-heartbeat.ts";
import { ownEndpoint } from "../settings.ts";

/** Performs the action. @throws ActionError, SqlError, ApiError */
export async function perform(
  action: AgentAction,
  facts: Facts,
  context: ActionContext,
): Promise<void> {
  const { options, permit } = context;
  const target = ownEndpoint(options.identity);
  await options.prepareForGroupAction(action, facts, options.local);
  await alignGarbageCollection(action, facts, options);
  await alignWorkers(action, facts, options);
  switch (action.type) {
    case "steady":
    case "idle":
    case "wait":
      return;
    case "create-cluster":
      return await createCluster(action.startOver, facts, context);
    case "record-bootstrap":
      return await recordBootstrap(action.groupName, facts, context);
    case "clone":
      return await cloneFrom(action.donor, facts, context);
    case "catch-up":
      return await catchUpWith(action.source, facts, context);
    case "stop-copy":
      return await options.local.withSession((session) => stopCopy(session, facts));
    case "add-instance": {
      await stopIfInError(facts, context);
      const label = options.identity.podName;
      const { autoRejoinTries } = facts.cluster?.groupReplication ?? {};
      const add = { type: "add-instance", target, label, autoRejoinTries } as const;
      return await callMysqlShell(add, action.via, context);
    }
    case "rejoin-instance":
      return await callMysqlShell(
        { type: "rejoin-instance", target },
        action.via,
        context,
      );
    case "remove-instance":
      return await removeMissingMember(ownEndpoint(options.identity), action.via, context);
    case "remove-member": {
      const removed = parseAddress(action.address);
      if (!action.online) return await removeMissingMember(removed, action.via, context);
      return await callMysqlShell(
        { type: "remove-instance", target: removed, force: false },
        action.via,
        context,
      );
    }
    case "set-primary":
      assertLeaseHeld(permit);
      return await options.switchOver(action, permit.signal);
    case "start-group-replication":
      return await startMember(facts, options, permit);
    case "leave-group":
      if (action.plan !== undefined) await recordStart(action.plan, context);
      if (mustStopBeforeRejoin(requireServerUp(facts))) return await stopIfInError(facts, context);
      return await leaveGroup(options.local);
    case "leave-to-rejoin":
      await options.prepareToLeave(permit.signal);
      assertLeaseHeld(permit);
      return await leaveGroup(options.local);
    case "set-label": {
      const label = options.identity.podName;
      return await callMysqlShell(
        { type: "set-label", target, label },
        formatEndpoint(target),
        context,
      );
    }
    case "keep-account":
      return await options.local.withSession(disablePasswordExpiry);
    case "rebuild-metadata":
      return await rebuildMetadata(action.plan, context);
    case "mark-excluded":
      return await options.local.withSession(writeExclusionMark);
    case "record-recovery":
      return await recordCompletion(facts.cluster?.lastPlan?.hash, context);
    case "apply-received":
      if (action.givesUp) return await giveUpApplying(options.local.session);
      return await options.local.withSession((session) =>
        applyReceivedTransactions(session, permit)
      );
    case "reboot-cluster":
      return await runAndRecordRecoveryPlan(
        action.plan,
        context,
        () => rebootCluster(action, facts, context),
      );
    case "reclone-instance":
      return await recloneInstance(action, facts, context);
    default:
      return assertNever(action);
  }
}

async function createCluster(
  startOver: boolean,
  facts: Facts,
  context: ActionContext,
): Promise<void> {
  const { cluster, identity, local } = context.options;
  const server = requireServerUp(facts).member;
  await cluster.writeStatus("bootstrap", ({ bootstrap }, now) => {
    if (bootstrap.at !== undefined) {
      throw new ActionError("lost", "status.bootstrap shows that the group already exists");
    }
    if (bootstrap.serverUuid === server.uuid) return undefined;
    if (bootstrap.serverUuid !== facts.cluster?.bootstrap.serverUuid) {
      throw new ActionError("lost", "another server has just begun to create the group");
    }
    const instance = identity.podName;
    return { instance, serverUuid: server.uuid, intentAt: now, groupName: null, at: null };
  }, context.permit.signal);
  assertLeaseHeld(context.permit);
  const { restored } = facts;
  if (startOver) await local.withSession((session) => undoCreateCluster(session, server, restored));
  const name = identity.clusterName;
  const endpoint = ownEndpoint(identity);
  const { groupReplication } = facts.cluster ?? {};
  if (groupReplication === undefined) {
    throw new ActionError("other", "the Cluster's spec is invalid or cannot be read");
  }
  const options = { multiPrimary: facts.self.multiPrimary, ...groupReplication };
  await callMysqlShell(
    { type: "create-cluster", name, options },
    formatEndpoint(endpoint),
    context,
  );
  await recordBootstrap(await verifyCreatedGroup(context.options), facts, context);
}

// Verifies that the new group's InnoDB Cluster metadata is complete. MySQL Shell can report success
// even if it is not.
async function verifyCreatedGroup({ identity, local }: ActionDependencies): Promise<string> {
  const { creating, groupName, metadata } = await local.withSession(readGtidsAndMetadata);
  const hasClusterName =
    metadata?.clusters.some(({ name }) => name === identity.clusterName) === true;
  if (groupName !== "" && hasClusterName && !creating) return groupName;
  throw new ActionError("other", "create-cluster succeeded, but the metadata is not complete");
}

async function recordBootstrap(
  groupName: string,
  facts: Facts,
  context: ActionContext,
): Promise<void> {
  const { uuid } = requireServerUp(facts).member;
  assertLeaseHeld(context.permit);
  await context.options.writeFirstSiteRecord(facts, context.options.local);
  await context.options.cluster.writeStatus("bootstrap", ({ bootstrap }, now) => {
    if (bootstrap.at !== undefined) return undefined;
    const instance = context.options.identity.podName;
    return { instance, serverUuid: uuid, intentAt: null, groupName, at: now };
  }, context.permit.signal);
}

// Removes a member from the InnoDB Cluster metadata with the "force" option. Does so only if MySQL
// Shell also reports the member's status as "(MISSING)".
async function removeMissingMember(
  target: Endpoint,
  via: string,
  context: ActionContext,
): Promise<void> {
  const { options, permit } = context;
  const targetAddress = formatEndpoint(target);
  const outcome = await options.shell.run({ type: "status" }, parseAddress(via), permit.signal);
  const members = outcome.ok ? parseShellMembers(outcome.output) : undefined;
  const entry = members?.find(({ address }) => address === targetAddress);
  if (entry === undefined || entry.status !== "(MISSING)") {
    const seen = entry?.status ?? (outcome.ok ? "no entry" : outcome.failure.message);
    throw new ActionError(
      "other",
      `cannot remove ${targetAddress} from the metadata: MySQL Shell does not report it as ` +
        `(MISSING): ${seen}`,
    );
  }
  await callMysqlShell({ type: "remove-instance", target, force: true }, via, context);
}

async function startMember(
  facts: Facts,
  options: ActionDependencies,
  permit: ActionLeaseHandle,
): Promise<void> {
  const server = requireServerUp(facts);
  const group = findRunningGroup(facts);
  const hasLeft = group.type === "group" &&
    !group.view.some(({ uuid }) => uuid === server.member.uuid);
  const join = hasLeft ? startGroupReplicationWithRandomAddressCase : startGroupReplication;
  const start = () =>
    options.local.withSession(async (session) => {
      // Turn super_read_only on first. A failed START GROUP_REPLICATION restores the setting's
      // previous value, and must not leave the server writable.
      await enableSuperReadOnly(session);
      if (mustStopBeforeRejoin(server)) await stopGroupReplication(session);
      assertLeaseHeld(permit);
      await join(session).catch(async (error: unknown) => {
        // Add the replication applier's error to the message. The error from START
        // GROUP_REPLICATION gives no cause and only refers to the server log.
        const applier = session.broken ? undefined : await readApplierError(session);
        if (applier === undefined) throw error;
        throw new ActionError("other", `${describeError(error)}; ${applier}`);
      });
    });
  const primary = group.type === "group" ? group.primary : undefined;
  if (primary === undefined) return await start();
  await withNoOpWritesDuringJoin(options, parseAddress(primary), start);
}

const LEAVE_TIMEOUT_MS = 10_000;

// Makes the server leave the group, even if its disk has failed. Clients are disconnected first,
// because their reads could be stale afterwards.
//
// STOP GROUP_REPLICATION leaves the group within two seconds and blocks new writes. On a failed
// disk, the statement then waits for the hanging commits and may time out. That timeout is ignored,
// because the statement keeps running after its session is closed.
async function leaveGroup(local: LocalServerObserver): Promise<void> {
  await local.withSession(async (session) => {
    await enterOfflineMode(session);
    await stopGroupReplication(session, LEAVE_TIMEOUT_MS).catch((error: unknown) => {
      if (sqlErrno(error) !== undefined) throw error;
    });
  });
}

// Stops Group Replication on a member in ERROR, where START GROUP_REPLICATION would otherwise fail.
// MySQL Shell does this itself before "rejoin-instance", but not before "add-instance".
async function stopIfInError(facts: Facts, { options, permit }: ActionContext): Promise<void> {
  const server = requireServerUp(facts);
  if (!mustStopBeforeRejoin(server)) return;
  assertLeaseHeld(permit);
  await options.local.withSession((session) => stopGroupReplication(session));
}
