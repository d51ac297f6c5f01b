// Pure: sequences of operations in which two features have broken point-in-time recovery together.
// The seed that CI runs contains all of them, and mutations.ts puts each fault back.

import type { Plan, Step } from "./plan.ts";

export const CI_SEED = 3894;

/** Whether the sequence ends with `step`; `later` are the steps after it. */
type EndsSequence = (step: Step, later: readonly Step[]) => boolean;

/** The last recovery window then covers the step. */
const staysRestorable: EndsSequence = (step, later) =>
  [step, ...later].every(({ before, name }) => before.isRestorable && name !== "retention");

export const SEQUENCES = {
  "writes while the storage answers 404": (step, later) =>
    step.name === "storage answers 404" && staysRestorable(step, later),
  "a member is cloned and becomes the primary while the storage fails": ({ before, name }, later) =>
    name === "switchover" && before.storageFails && before.hasNewMember && before.joinersClone &&
    before.backups > 0 && !later.some((one) => /^retention|restore/.test(one.name)),
  "a member is added after a backup": (step, later) =>
    step.name === "scale out" && staysRestorable(step, later),
} satisfies Record<string, EndsSequence>;

export type SequenceName = keyof typeof SEQUENCES;

export function sequencesOf({ steps }: Plan): SequenceName[] {
  return (Object.keys(SEQUENCES) as SequenceName[]).filter((name) =>
    steps.some((step, index) => SEQUENCES[name](step, steps.slice(index + 1)))
  );
}
