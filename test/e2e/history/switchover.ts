// A requested switchover in a history.

import type { Chance } from "../../model/random.ts";
import { getCluster, primaryOf } from "../database.ts";
import { requestPrimary } from "../pools.ts";
import { waitFor } from "../wait.ts";
import { type History, STEP_TIMEOUT_MS } from "./history.ts";

/** Resolves to the candidate. Prefers the member that joined last: its binary logs start latest. */
export async function requestSwitchover(history: History, chance: Chance): Promise<string> {
  const { database, newMember } = history;
  const primary = await primaryOf(database);
  const others = history.pods.filter((pod) => pod !== primary);
  const candidate = others.find((pod) => pod === newMember) ?? chance.of(others) ?? "";
  await history.waitForEventRecord();
  await requestPrimary(database, candidate);
  return candidate;
}

export async function waitForPrimary({ database }: History, pod: string): Promise<void> {
  await waitFor(`${pod} as the primary`, STEP_TIMEOUT_MS, async () => {
    const { status } = await getCluster(database);
    return status?.primary === pod || `it is ${status?.primary}`;
  });
}
