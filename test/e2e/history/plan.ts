// Pure: draws the steps of a history from the table of operations. A seed always gives the same plan.

import { Chance } from "../../model/random.ts";
import { COPIES } from "./copies.ts";
import { DAILY_USE } from "./daily-use.ts";
import {
  LAST_OPERATION,
  type Model,
  type Operation,
  type OperationName,
  OPERATIONS,
} from "./operations.ts";
import { SNAPSHOTS } from "./snapshots.ts";

export type Step = {
  readonly name: OperationName;
  /** For the step's own choices, such as which member is killed. */
  readonly seed: number;
  readonly before: Model;
};

export type Plan = {
  readonly seed: number;
  /** At the start. */
  readonly members: number;
  /** With "archive", the backups inherit its key. "shared" names that key twice, "both" two keys. */
  readonly encrypted: "nothing" | "shared" | "archive" | "both";
  readonly steps: readonly Step[];
};

/** No further operation is drawn once their estimates add up to this. */
const DRAWN_SECONDS = 125;

const DAILY_STEPS = 2;

/** Every history has one of these, in this order. Each leaves an intact snapshot to restore. */
const SNAPSHOT_STEPS = {
  kept: ["snapshot"],
  deleted: ["snapshot", "snapshot", "snapshot deleted"],
  expired: ["snapshot", "snapshot", "snapshot retention"],
  both: ["snapshot", "snapshot", "snapshot deleted", "snapshot retention"],
} as const;

const DAILY_NAMES = Object.keys(DAILY_USE) as OperationName[];
const COPY_NAMES = Object.keys(COPIES) as OperationName[];
const NAMES = (Object.keys(OPERATIONS) as OperationName[])
  .filter((name) =>
    !DAILY_NAMES.includes(name) && !COPY_NAMES.includes(name) && !(name in SNAPSHOTS) &&
    name !== LAST_OPERATION
  );
const operationOf = (name: OperationName): Operation => OPERATIONS[name];

export function drawPlan(seed: number): Plan {
  const chance = new Chance(seed);
  const members = 1 + chance.below(2);
  const encrypted = chance.pick({ nothing: 2, shared: 1, archive: 1, both: 2 });
  const steps: Step[] = [];
  let model: Model = {
    members,
    backups: 0,
    isRestorable: false,
    storageFails: false,
    joinersClone: false,
    hasNewMember: false,
  };
  const add = (name: OperationName): void => {
    steps.push({ name, seed: chance.below(2 ** 31), before: model });
    model = { ...model, ...operationOf(name).effect?.(model) };
  };
  const draw = (names: readonly OperationName[]): void => {
    const weights = names.map((name) => [name, operationOf(name).weight(model)]);
    add(chance.pick(Object.fromEntries(weights) as Record<OperationName, number>));
  };
  const writes = NAMES.filter((name) => operationOf(name).seconds === 0);
  const others = NAMES.filter((name) => !writes.includes(name));
  const drawWrites = (): void => {
    for (let left = 2 + chance.below(4); left > 0; left--) {
      // No kind is repeated before all have been drawn, so most histories have them all.
      const counts = writes.map((name) => steps.filter((step) => step.name === name).length);
      draw(writes.filter((_, index) => counts[index] === Math.min(...counts)));
    }
  };

  drawWrites();
  while (secondsOf(steps) < DRAWN_SECONDS) {
    draw(others);
    drawWrites();
  }
  // Every history ends with a recovery window that has writes in it.
  if (model.storageFails) add("storage recovers");
  if (!model.isRestorable) {
    add("backup");
    drawWrites();
  }
  for (let left = DAILY_STEPS; left > 0; left--) insertOneOf(DAILY_NAMES, steps, chance);
  for (const name of COPY_NAMES) insertOneOf([name], steps, chance);
  add(LAST_OPERATION);
  drawWrites();
  insertSnapshotSteps(steps, chance);
  return { seed, members, encrypted, steps };
}

function insertSnapshotSteps(steps: Step[], chance: Chance): void {
  const names = SNAPSHOT_STEPS[chance.pick({ both: 2, deleted: 1, expired: 1, kept: 1 })];
  // Only a snapshot that is older than every upload needs logs that nothing else holds back.
  const areOldest = chance.is(0.35);
  let places = steps.filter(({ before }) => !before.storageFails);
  for (const name of names) {
    const isEarly = areOldest && name === "snapshot";
    const next = chance.of(places.filter(({ before }) => !isEarly || before.backups === 0));
    if (next === undefined) throw new Error(`the plan has no place for "${name}"`);
    steps.splice(steps.indexOf(next), 0, {
      name,
      seed: chance.below(2 ** 31),
      before: next.before,
    });
    places = places.slice(places.indexOf(next));
  }
}

function insertOneOf(names: readonly OperationName[], steps: Step[], chance: Chance): void {
  const next = chance.of(steps.filter(({ before }) => !before.storageFails && before.backups > 0));
  if (next === undefined) throw new Error("the plan has no step after a backup");
  const weights = names.filter((name) => !steps.some((step) => step.name === name))
    .map((name) => [name, operationOf(name).weight(next.before)]);
  const name = chance.pick(Object.fromEntries(weights) as Record<OperationName, number>);
  steps.splice(steps.indexOf(next), 0, { name, seed: chance.below(2 ** 31), before: next.before });
}

/** An estimate for an idle machine with two cores. */
export function secondsOf(steps: readonly Step[]): number {
  return steps.reduce((sum, { name }) => sum + operationOf(name).seconds, 0);
}
