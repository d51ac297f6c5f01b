// Carries out one action: an exhaustive switch over AgentAction. Each step may be the last one of this
// process; whoever comes next decides anew on what it sees. Under the Lease the caller has looked and
// decided again, so the facts given here are fresh; `stillMine` is asked right before every effect.

import { assertNever, describeError } from "../../base/errors.ts";
import { parseGroupView } from "../../mysql/shell/group-view.ts";
import { readApplierError } from "../../mysql/replication/applier.ts";
import { readData } from "../../mysql/queries.ts";
import { address, type Endpoint } from "../../mysql/shell/request.ts";
import { sqlErrno } from "../../mysql/session.ts";
import {
  enterOfflineMode,
  expireNever,
  fence,
  startGroupReplication,
  startUnderNewAddress,
  stopGroupReplication,
  undoCreate,
} from "../../mysql/statements.ts";
import type { AgentAction } from "../decide/actions.ts";
import { mustStopFirst } from "../decide/join.ts";
import type { Facts } from "../decide/facts.ts";
import { evaluateGroup } from "../decide/group.ts";
import type { LocalObserver } from "../observe/local.ts";
import { parseAddress } from "../observe/peers.ts";
import { applyReceived } from "./apply-received.ts";
import {
  ActionError,
  assertMine,
  call,
  type How,
  type PerformOptions,
  type Permit,
  upView,
} from "./call.ts";
import { byPlan, rebootCluster, recloneInstance } from "./forced-recovery.ts";
import { whilePulsing } from "./join-heartbeat.ts";
import { ownEndpoint } from "../settings.ts";

/** Does it. @throws ActionError, SqlError, ApiError */
export async function perform(
  action: AgentAction,
  facts: Facts,
  how: { options: PerformOptions; permit: Permit },
): Promise<void> {
  const { options, permit } = how;
  const target = ownEndpoint(options.identity);
  switch (action.type) {
    case "steady":
    case "idle":
    case "wait":
      return;
    case "create-cluster":
      return await createCluster(action.startOver, facts, how);
    case "record-bootstrap":
      return await recordBootstrap(action.groupName, facts, how);
    case "add-instance": {
      const { method } = action;
      await stopFailed(facts, how);
      const label = options.identity.podName;
      const { autoRejoinTries } = facts.cluster?.groupReplication ?? {};
      const add = { type: "add-instance", target, label, method, autoRejoinTries } as const;
      return await call(add, action.via, how);
    }
    case "rejoin-instance":
      return await call(
        { type: "rejoin-instance", target, method: action.method },
        action.via,
        how,
      );
    case "remove-instance":
      return await removeMissing(ownEndpoint(options.identity), action.via, how);
    case "remove-member": {
      const leaver = parseAddress(action.address);
      if (!action.online) return await removeMissing(leaver, action.via, how);
      return await call({ type: "remove-instance", target: leaver, force: false }, action.via, how);
    }
    case "set-primary":
      assertMine(permit);
      return await options.handOver(action, permit.signal);
    case "start-group-replication":
      return await startMember(facts, options, permit);
    case "leave-group":
      if (mustStopFirst(upView(facts))) return await stopFailed(facts, how);
      return await leaveGroup(options.local);
    case "set-label": {
      const label = options.identity.podName;
      return await call({ type: "set-label", target, label }, address(target), how);
    }
    case "keep-account":
      return await options.local.withSession(expireNever);
    case "apply-received":
      return await options.local.withSession((session) => applyReceived(session, permit));
    case "reboot-cluster":
      return await byPlan(action.plan, how, () => rebootCluster(action, facts, how));
    case "reclone-instance":
      return await byPlan(action.plan, how, () => recloneInstance(action, how));
    default:
      return assertNever(action);
  }
}

async function createCluster(startOver: boolean, facts: Facts, how: How): Promise<void> {
  const { cluster, identity, local } = how.options;
  const server = upView(facts).member;
  await cluster.writeStatus("bootstrap", ({ bootstrap }, now) => {
    if (bootstrap.at !== undefined) {
      throw new ActionError("lost", "the group was created meanwhile");
    }
    if (bootstrap.serverUuid === server.uuid) return undefined;
    const instance = identity.podName;
    return { instance, serverUuid: server.uuid, intentAt: now, groupName: null, at: null };
  }, how.permit.signal);
  assertMine(how.permit);
  const { restored } = facts;
  if (startOver) await local.withSession((session) => undoCreate(session, server, restored));
  const name = identity.clusterName;
  const own = ownEndpoint(identity);
  const { groupReplication } = facts.cluster ?? {};
  if (groupReplication === undefined) throw new ActionError("other", "the spec cannot be read");
  const options = { multiPrimary: facts.self.multiPrimary, ...groupReplication };
  await call({ type: "create-cluster", name, options }, address(own), how);
  await recordBootstrap(await createdGroup(how.options), facts, how);
}

// Success of MySQL Shell alone is no proof: the server must be in the group and the metadata complete.
async function createdGroup({ identity, local }: PerformOptions): Promise<string> {
  const { creating, groupName, metadata } = await local.withSession(readData);
  const named = metadata?.clusters.some(({ name }) => name === identity.clusterName) === true;
  if (groupName !== "" && named && !creating) return groupName;
  throw new ActionError("other", "create-cluster succeeded, but the metadata is not complete");
}

async function recordBootstrap(groupName: string, facts: Facts, how: How): Promise<void> {
  const { uuid } = upView(facts).member;
  assertMine(how.permit);
  await how.options.cluster.writeStatus("bootstrap", ({ bootstrap }, now) => {
    if (bootstrap.at !== undefined) return undefined;
    const instance = how.options.identity.podName;
    return { instance, serverUuid: uuid, intentAt: null, groupName, at: now };
  }, how.permit.signal);
}

// The AdminAPI itself must call the entry missing before it is taken out by force.
async function removeMissing(target: Endpoint, via: string, how: How): Promise<void> {
  const { options, permit } = how;
  const own = address(target);
  const outcome = await options.shell.run({ type: "status" }, parseAddress(via), permit.signal);
  const view = outcome.ok ? parseGroupView(outcome.output) : undefined;
  const entry = view?.members.find(({ address }) => address === own);
  if (entry === undefined || entry.status !== "(MISSING)") {
    const seen = entry?.status ?? (outcome.ok ? "no entry" : outcome.failure.message);
    throw new ActionError(
      "other",
      `the entry of ${own} is not missing: ${seen}`,
    );
  }
  await call({ type: "remove-instance", target, force: true }, via, how);
}

async function startMember(facts: Facts, options: PerformOptions, permit: Permit): Promise<void> {
  const server = upView(facts);
  const group = evaluateGroup(facts);
  const hasLeft = group.type === "group" &&
    !group.view.some(({ uuid }) => uuid === server.member.uuid);
  const join = hasLeft ? startUnderNewAddress : startGroupReplication;
  const start = () =>
    options.local.withSession(async (session) => {
      // A START that fails restores what read-only was before it.
      await fence(session);
      if (mustStopFirst(server)) await stopGroupReplication(session);
      assertMine(permit);
      await join(session).catch(async (error: unknown) => {
        // The server's own message only says to read its log.
        const applier = session.broken ? undefined : await readApplierError(session);
        if (applier === undefined) throw error;
        throw new ActionError("other", `${describeError(error)}; ${applier}`);
      });
    });
  const primary = group.type === "group" ? group.primary : undefined;
  if (primary === undefined) return await start();
  await whilePulsing(options.pulse, parseAddress(primary), start);
}

const LEAVE_MS = 10_000;

// STOP leaves within a second or two, then waits for the commits that wait for the disk before it turns the server
// read-only; until then it lets nobody begin a write. It goes on when its session is closed. Clients go first: from the
// moment it has left, what they read here may be old.
async function leaveGroup(local: LocalObserver): Promise<void> {
  await local.withSession(async (session) => {
    await enterOfflineMode(session);
    await stopGroupReplication(session, LEAVE_MS);
  }).catch((error: unknown) => {
    if (sqlErrno(error) !== undefined) throw error;
  });
}

// A member in ERROR counts as running: a START fails until it is stopped, which the Shell does only before
// a rejoin.
async function stopFailed(facts: Facts, { options, permit }: How): Promise<void> {
  const server = upView(facts);
  if (!mustStopFirst(server)) return;
  assertMine(permit);
  await options.local.withSession((session) => stopGroupReplication(session));
}
