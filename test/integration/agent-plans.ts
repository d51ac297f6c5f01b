// Reads and approves the agents' recovery plans, as an administrator would.

import { clusters } from "../../src/api/group.ts";
import { parseInstanceReport } from "../../src/api/agent/instance-report.ts";
import { pods } from "../../src/api/kinds.ts";
import { AGENT_REPORT_ANNOTATION, APPROVE_PLAN_ANNOTATION } from "../../src/api/labels.ts";
import type { RecoveryPlan } from "../../src/api/agent/recovery-plan.ts";
import { HEAL_MS, membersOf } from "./agent-cluster.ts";
import { LIMIT, waitFor, type World } from "./operator-world.ts";

/** The plan that waits for approval, as an agent reports it. */
export async function planOf(world: World, namespace: string): Promise<RecoveryPlan | undefined> {
  const found = await world.list(pods, namespace);
  return found.map((pod) =>
    parseInstanceReport(pod.metadata.annotations?.[AGENT_REPORT_ANNOTATION])?.plan
  ).find((plan) => plan !== undefined);
}

export async function untilPlan(
  world: World,
  namespace: string,
  fits: (plan: RecoveryPlan) => boolean,
): Promise<RecoveryPlan> {
  let plan: RecoveryPlan | undefined;
  await waitFor("a plan waits for approval", HEAL_MS, async () => {
    plan = await planOf(world, namespace);
    return (plan !== undefined && fits(plan)) ||
      JSON.stringify({ plan, members: await membersOf(world, namespace) });
  });
  return plan as RecoveryPlan;
}

/**
 * True if every absent member is known to have stopped. A server that is still starting also
 * appears as absent in its peer's plan.
 */
export function isProven({ members }: RecoveryPlan): boolean {
  const absent = members.filter(({ fate }) => fate === "Absent");
  return absent.length > 0 && absent.every(({ stopped }) => stopped === true);
}

export async function approve(
  world: World,
  namespace: string,
  { hash }: RecoveryPlan,
): Promise<void> {
  const ref = { namespace, name: "main" };
  const body = { metadata: { annotations: { [APPROVE_PLAN_ANNOTATION]: hash } } };
  await world.client.of(clusters).patch(ref, { body }, LIMIT);
}

/** Says that these members have ended, as the operator does once it has the proof. */
export async function noteStopped(
  world: World,
  namespace: string,
  gone: readonly string[],
): Promise<void> {
  const ref = { namespace, name: "main" };
  const stored = await world.client.of(clusters).get(ref, LIMIT);
  const instances = (stored?.status?.instances ?? []).map((one) =>
    gone.includes(one.name) ? { ...one, stopped: "its node is out of service" } : one
  );
  const body = { status: { instances } };
  await world.client.of(clusters).patch(ref, { subresource: "status", body }, LIMIT);
}
