// The generator of the history test (test/e2e/history.test.ts).

import t from "tap";
import { COPIES } from "../../e2e/history/copies.ts";
import { LAST_OPERATION, type OperationName, OPERATIONS } from "../../e2e/history/operations.ts";
import { drawPlan, type Plan, secondsOf, type Step } from "../../e2e/history/plan.ts";
import { CI_SEED, SEQUENCES, sequencesOf } from "../../e2e/history/sequences.ts";

const PLANS = Array.from({ length: 30 }, (_, index) => drawPlan(index + 1));
const NAMES = Object.keys(OPERATIONS) as OperationName[];
/** Without the copies and the last operation, which every plan has. */
const CI_SECONDS = 190;

const namesIn = (...plans: Plan[]): OperationName[] =>
  plans.flatMap(({ steps }) => steps.map(({ name }) => name));

t.test("a seed always gives the same plan, and other seeds give others", async (t) => {
  for (const plan of PLANS) t.strictSame(drawPlan(plan.seed), plan);
  t.equal(new Set(PLANS.map((plan) => namesIn(plan).join())).size, PLANS.length);
});

t.test("seeds 1 to 30 have every operation, sequence and use of encryption", async (t) => {
  const drawn = namesIn(...PLANS);
  t.strictSame(NAMES.filter((name) => !drawn.includes(name)), []);
  t.strictSame(new Set(PLANS.flatMap(sequencesOf)), new Set(Object.keys(SEQUENCES)));
  t.equal(new Set(PLANS.map(({ encrypted }) => encrypted)).size, 4);
});

t.test("only possible operations are drawn, and a plan ends restorable", async (t) => {
  for (const { seed, steps } of PLANS) {
    const impossible = steps.filter(({ before, name }) => OPERATIONS[name].weight(before) === 0);
    t.strictSame(impossible, [], `seed ${seed}`);
    const last = steps.at(-1);
    const end = last && { ...last.before, ...OPERATIONS[last.name].effect?.(last.before) };
    t.match(end, { isRestorable: true, storageFails: false });
  }
});

t.test("every plan has a snapshot, and loses or expires one only of two", async (t) => {
  for (const plan of PLANS) {
    const names = namesIn(plan).filter((name) => name.startsWith("snapshot"));
    const order = /^snapshot(,snapshot(,snapshot deleted)?(,snapshot retention)?)?$/;
    t.match(names.join(), order, `seed ${plan.seed}`);
    const isDuringOutage = ({ before, name }: Step) => names.includes(name) && before.storageFails;
    t.strictSame(plan.steps.filter(isDuringOutage), []);
  }
});

t.test("seeds 1 to 20 prune logs while only a snapshot needs the oldest", async (t) => {
  const prunes = ({ steps }: Plan): boolean =>
    steps.findLast(({ name }) => name === "snapshot")?.before.backups === 0 &&
    steps.some(({ before, name }) => name === "snapshot retention" && before.backups > 0);
  t.ok(PLANS.slice(0, 20).filter(prunes).length >= 2);
});

function suitsCi(plan: Plan): boolean {
  const drawn = namesIn(plan);
  return sequencesOf(plan).length === Object.keys(SEQUENCES).length &&
    NAMES.every((name) => OPERATIONS[name].seconds > 0 || drawn.includes(name)) &&
    Object.keys(COPIES).every((name) => drawn.includes(name as OperationName)) &&
    secondsOf(plan.steps.filter(({ name }) => !(name in COPIES) && name !== LAST_OPERATION)) <=
      CI_SECONDS;
}

t.test("the seed that CI runs is short, and has every sequence and every write", async (t) => {
  if (suitsCi(drawPlan(CI_SEED))) return void t.pass(`seed ${CI_SEED}`);
  // Any change of the table changes what every seed draws.
  let seed = 1;
  while (seed < 30_000 && !suitsCi(drawPlan(seed))) seed++;
  t.fail(suitsCi(drawPlan(seed)) ? `set CI_SEED to ${seed}` : "no seed suits: adjust the weights");
});
