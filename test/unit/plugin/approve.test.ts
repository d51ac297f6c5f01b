import t from "tap";
import type { RecoveryPlan } from "../../../src/api/agent/recovery-plan.ts";
import type { Cluster } from "../../../src/api/cluster/cluster.ts";
import { approvePlan } from "../../../src/plugin/approve.ts";

const RECLONE: RecoveryPlan = {
  hash: "abc",
  action: "Reclone",
  seed: "",
  members: [{ name: "main-1", fate: "Differs" }],
};
const APPROVAL = ["mysql.oracle.com/approve-plan=abc"];

async function run(plan: RecoveryPlan, answer?: boolean, later = plan) {
  const annotations: string[] = [];
  let question = "";
  const result = await approvePlan({
    read: () =>
      ({
        metadata: { name: "main", namespace: "db" },
        status: { plans: [question ? later : plan] },
      }) as Cluster,
    annotate: (one) => annotations.push(one),
    confirm: answer === undefined
      ? undefined
      : (text) => (question = text, Promise.resolve(answer)),
  }, "abc");
  return { ...result, annotations, question };
}

t.test("a script is not asked, and gets the cost after the result", async (t) => {
  const { annotations, text } = await run(RECLONE);
  t.strictSame(annotations, APPROVAL);
  t.match(text, /^approved;[^]*Cost: +A clone replaces the data of main-1/);
});

t.test("only a yes to the current plan approves it", async (t) => {
  t.strictSame((await run(RECLONE, true)).annotations, APPROVAL);
  const unproven: RecoveryPlan = {
    ...RECLONE,
    action: "RestartGroup",
    members: [{ name: "main-2", fate: "Absent", stopped: false }],
  };
  const refusals = [run(RECLONE, false), run(RECLONE, true, unproven)];
  for (
    const one of await Promise.all([...refusals, run(RECLONE, true, { ...RECLONE, hash: "new" })])
  ) {
    t.strictSame([one.code, one.annotations], [1, []]);
  }
});

t.test("the question says what is lost, and when not to approve", async (t) => {
  const cases: [Partial<RecoveryPlan>, RegExp][] = [
    [{}, /db\/main[^]*export main main-1.sql --member main-1/],
    [
      { action: "RestartGroup", members: [{ name: "main-2", fate: "Absent", stopped: true }] },
      /only main-2 has are lost/,
    ],
    [
      { action: "RestartGroup", members: [{ name: "main-2", fate: "Seed" }] },
      /No transaction is lost/,
    ],
    [{ action: "Promote", promotion: { cost: "later writes" } }, /later writes[^]*Do not approve/],
    [{ action: "RecloneStandby", cost: "own rows" }, /own rows[^]*Do not approve/],
  ];
  for (const [plan, text] of cases) {
    t.match((await run({ ...RECLONE, ...plan }, false)).question, text);
  }
});
