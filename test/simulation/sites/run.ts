// One seeded run of two sites: random edits, faults and writes, and then a calm phase.

import { isDeepStrictEqual } from "node:util";
import { buildFirstRecord } from "../../../src/agent/standby/decide/decide.ts";
import { GtidSet } from "../../../src/mysql/replication/gtid.ts";
import { CLOSED_RECORD } from "../../../src/mysql/standby/site-record.ts";
import { Chance } from "../../model/random.ts";
import { Site } from "./site.ts";

const EAST = "aaaaaaaa-0000-0000-0000-000000000000";
const WEST = "bbbbbbbb-0000-0000-0000-000000000000";
const STEPS = 1_500;
const CALM_ROUNDS = 80;
const WEIGHTS = {
  agent: 600,
  write: 60,
  replicate: 40,
  internalWrite: 4,
  flip: 12,
  killAgent: 12,
  failOver: 6,
  reboot: 2,
  cut: 3,
  pause: 1,
  removeSpec: 1,
  mend: 20,
};
const LOSS_WEIGHTS = { loseMember: 5, forceRestart: 1, publishRestart: 30 };
const NO_LOSSES = { loseMember: 0, forceRestart: 0, publishRestart: 0 };

/** Returns how often the writing site changed. @throws if an invariant is broken */
export function runSites(seed: number, mayApprove: boolean, mayLose = false): number {
  const chance = new Chance(seed);
  const east = new Site(
    EAST,
    false,
    buildFirstRecord({}, { id: EAST, internal: "", isRestoredInPlace: false }),
  );
  const west = new Site(WEST, true, CLOSED_RECORD);
  east.peer = west;
  west.peer = east;
  const losses = mayLose ? LOSS_WEIGHTS : NO_LOSSES;
  const acknowledged = new GtidSet();
  let isApproved = false;
  let writer = east;
  let switchovers = 0;
  const expect = (holds: boolean, what: string): void => {
    if (!holds) {
      throw new Error(`seed ${seed}: ${what}: ${JSON.stringify([east.record, west.record])}`);
    }
  };
  const judge = (): void => {
    if (isApproved) return;
    expect(!east.takesWrites || !west.takesWrites, "both sites take writes");
    expect(!east.isDiverged && !west.isDiverged, "a site is reported as diverged");
    if (!writer.peer.takesWrites) return;
    writer = writer.peer;
    switchovers++;
    expect(writer.rows.contains(acknowledged), "an acknowledged write is lost");
  };
  const mend = (site: Site) =>
    Object.assign(site, { reachesPeer: true, isPaused: false, hasSpec: true });

  for (let step = 0; step < STEPS; step++) {
    const site = chance.is(0.5) ? east : west;
    const events = {
      agent: () => site.stepAgent(),
      write: () => site.takesWrites && site.write(step, acknowledged),
      replicate: () => site.replicate(),
      internalWrite: () => site.lock.isSuperReadOnly || site.commit(),
      flip: () => site.enabled = !site.enabled,
      killAgent: () => site.killAgent(),
      failOver: () => site.failOver(),
      reboot: () => site.reboot(),
      cut: () => site.reachesPeer = false,
      pause: () => site.isPaused = true,
      removeSpec: () => site.hasSpec = false,
      mend: () => mend(site),
      loseMember: () => site.loseMember(),
      forceRestart: () => isApproved = site.forceRestart() || isApproved,
      publishRestart: () => site.publishRestart(),
      approve: () => {
        site.approvedPlan = site.offeredPlan;
        isApproved ||= site.offeredPlan !== undefined;
      },
    };
    events[chance.pick({ ...WEIGHTS, ...losses, approve: mayApprove ? 6 : 0 })]();
    judge();
  }

  const active = mend(chance.is(0.5) ? east : west);
  const standby = mend(active.peer);
  active.enabled = false;
  standby.enabled = true;
  for (let round = 0; round < CALM_ROUNDS; round++) {
    for (const site of [east, west]) {
      site.publishRestart();
      site.stepAgent();
      site.replicate();
      judge();
    }
  }
  expect(!standby.takesWrites, "the standby takes writes");
  if (isApproved) {
    expect(
      active.takesWrites || active.offeredPlan !== undefined,
      "the cut-over hangs without a plan",
    );
    const isEqual = isDeepStrictEqual(active.writes, standby.writes);
    expect(!active.takesWrites || isEqual || standby.isDiverged, "a difference is not reported");
    return switchovers;
  }
  expect(active.takesWrites, "the chosen site takes no writes");
  active.commit(active.rows, acknowledged);
  standby.replicate();
  expect(standby.rows.contains(acknowledged), "the standby does not follow");
  return switchovers;
}
