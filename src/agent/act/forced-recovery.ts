// The actions that may give something up: the group is started again from one member, or a member is cloned over. What is
// given up is saved before, and a plan that a person has approved is noted before and after.

import type { RecoveryPlan } from "../../api/agent/recovery-plan.ts";
import { readData, subtractGtids } from "../../mysql/queries.ts";
import type { Session } from "../../mysql/session.ts";
import { address } from "../../mysql/shell/request.ts";
import { fence, forgetReceived } from "../../mysql/statements.ts";
import type { AgentAction } from "../decide/actions.ts";
import type { Facts } from "../decide/facts.ts";
import { nameOf } from "../decide/recovery/outage.ts";
import { ownEndpoint } from "../settings.ts";
import { ActionError, assertMine, call, type How, type PerformOptions, upView } from "./call.ts";
import type { Discarded } from "./save-errant.ts";

/** As many as the status has room for. */
const MOST_RESTARTS = 32;

export async function rebootCluster(
  { force, plan }: Extract<AgentAction, { type: "reboot-cluster" }>,
  facts: Facts,
  how: How,
): Promise<void> {
  if (plan !== undefined) await noteRestart(plan, facts, how);
  const name = how.options.identity.clusterName;
  const seed = ownEndpoint(how.options.identity);
  const beyond = plan?.members.find(({ fate }) => fate === "Seed")?.beyond;
  if (beyond !== undefined) await giveUpReceived(beyond, how);
  await call({ type: "reboot-cluster", name, seed, force }, address(seed), how);
}

// A server tells its client of a commit only after its own: whoever did so has executed it, and the plan calls that
// member absent, or one that diverges.
async function giveUpReceived(planned: string, { options, permit }: How): Promise<void> {
  await options.local.withSession(async (session) => {
    const { conflict, executed, received } = await readData(session);
    const unapplied = await subtractGtids(session, received, executed);
    if (conflict === "" || unapplied !== planned) {
      throw new ActionError(
        "other",
        `the plan gives up ${planned}, and now it is ${unapplied}`,
      );
    }
    await save(session, { conflict, errant: "" }, options);
    assertMine(permit);
    await forgetReceived(session);
  });
}

// Before: whoever dies in between has noted a restart that may not have been, which gives nothing up.
async function noteRestart(plan: RecoveryPlan, facts: Facts, how: How): Promise<void> {
  const { data, member: { uuid: serverUuid } } = upView(facts);
  const left = plan.members.filter(({ fate }) => fate === "Absent" || fate === "Diverges")
    .map(({ name }) => name);
  const without = (data?.metadata?.instances ?? [])
    .filter(({ address }) => left.includes(nameOf(facts, address)))
    .map(({ uuid }) => uuid);
  const gtids = plan.members.find(({ fate }) => fate === "Seed")?.gtids ?? "";
  await how.options.cluster.writeStatus("recovery", ({ restarts }, at) => ({
    restarts: [...restarts, { at, serverUuid, gtids, without }].slice(-MOST_RESTARTS),
  }), how.permit.signal);
}

export async function recloneInstance(
  { conflict, errant, registered, via }: Extract<AgentAction, { type: "reclone-instance" }>,
  how: How,
): Promise<void> {
  const { identity, local } = how.options;
  await local.withSession(async (session) => {
    await fence(session);
    await save(session, { conflict, errant }, how.options);
  });
  const target = ownEndpoint(identity);
  const method = "clone";
  const request = registered
    ? { type: "rejoin-instance", target, method } as const
    : { type: "add-instance", target, method, label: identity.podName } as const;
  await call(request, via, how);
}

async function save(
  session: Session,
  discarded: Discarded,
  { log, saveErrant }: PerformOptions,
): Promise<void> {
  const folder = await saveErrant(session, discarded);
  log.info("errant transactions saved", { folder, ...discarded });
}

// An approved plan is noted when it begins, and when it is done: it is then never carried out again.
export async function byPlan(
  plan: RecoveryPlan | undefined,
  { options, permit }: How,
  act: () => Promise<void>,
): Promise<void> {
  const note = async (completed: boolean): Promise<void> => {
    if (plan === undefined) return;
    const { cluster, identity } = options;
    await cluster.writeStatus("recovery", (_, now) => ({
      plan: plan.hash,
      instance: identity.podName,
      ...(completed ? { completedAt: now } : { at: now, completedAt: null }),
    }), permit.signal);
  };
  await note(false);
  await act();
  await note(true);
}
