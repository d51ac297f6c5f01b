// Runs every case of the decision table, and checks that the cases reach every possible decision.

import { readFileSync } from "node:fs";
import t from "tap";
import { ACTION_TYPES } from "../action-types.ts";
import { decide, mustQueryPeers } from "../../../../src/agent/decide/decide.ts";
import type { RunningServer } from "../../../../src/agent/decide/facts.ts";
import { switchoverTarget } from "../../../../src/agent/decide/steady.ts";
import { WAIT_REASONS } from "../../../../src/api/conditions.ts";
import * as a from "../builders.ts";
import { DOWN, offline, testDecisions } from "./case-builders.ts";
import { COPY } from "./copy-cases.ts";
import { ALL_DAMAGED, CRASHED_ONCE, DAMAGE, DAMAGED_PRIMARY, STAYS } from "./damage-cases.ts";
import { APART } from "./diverged-cases.ts";
import { DISK } from "./disk-cases.ts";
import { JOIN } from "./join-cases.ts";
import { LEAVE } from "./scale-down-cases.ts";
import { MEMBER } from "./member-cases.ts";
import { OUTAGE, withoutMain2 } from "./outage-cases.ts";
import { RETURN } from "./rejoin-cases.ts";
import { INTACT, REPAIR } from "./repair-cases.ts";
import { SEED } from "./seed-cases.ts";

const TABLE = [
  ...MEMBER,
  ...LEAVE,
  ...RETURN,
  ...JOIN,
  ...COPY,
  ...OUTAGE,
  ...SEED,
  ...APART,
  ...DISK,
  ...REPAIR,
  ...DAMAGE,
];
testDecisions(TABLE);

for (const [name, facts] of Object.entries({ ...INTACT, ...STAYS })) {
  t.test(`no repair is offered if ${name}`, async (t) => {
    t.strictSame(decide(facts), { type: "steady" });
  });
}

t.test("a seed applies again after one crash, and a damaged seed keeps no member out", async (t) => {
  t.strictSame(decide(CRASHED_ONCE), { type: "apply-received" });
  t.strictSame(decide(ALL_DAMAGED), { type: "reboot-cluster", force: false });
});

t.test("a damaged primary's switchover is checked for blockers without its peers", async (t) => {
  const facts = { ...DAMAGED_PRIMARY, peers: [] };
  t.equal(switchoverTarget(facts, facts.local as RunningServer), a.addressOfOrdinal(2));
});

/** What the table decides, as the README spells it: actions, and reasons of waits. */
const decided = new Set(TABLE.map(({ facts }) => {
  const action = decide(facts);
  return action.type === "wait" ? action.reason : action.type;
}));

t.test("the table reaches every action and every reason, and so does the README", (t) => {
  t.ok(TABLE.length >= 80, `${TABLE.length} situations`);
  // Not decided but seen by the actor: the Lease is another agent's (report.test.ts).
  const reasons = Object.keys(WAIT_REASONS).filter((reason) => reason !== "WaitingForLease");
  const actions = ACTION_TYPES.filter((type) => type !== "wait");
  t.same([...decided].sort(), [...reasons, ...actions].sort());
  const readme = readFileSync(new URL("../../../../src/agent/README.md", import.meta.url), "utf8");
  const section = readme.split("## Decisions")[1]?.split("\n## ")[0] ?? "";
  const cells = section.split("\n").filter((line) => line.startsWith("| "))
    .map((line) => line.split(" | ").at(-1) ?? "");
  const named = cells.flatMap((cell) => [...cell.matchAll(/`([^`]+)`/g)].map(([, word]) => word));
  for (const word of decided) t.ok(named.includes(word), `README: ${word}`);
  t.end();
});

t.test("mustQueryPeers() is false for a steady, recovering or stopped server", (t) => {
  t.notOk(mustQueryPeers({ local: a.up(a.member(1)) }, true), "a steady member queries no peer");
  t.ok(mustQueryPeers({ local: a.up(a.member(0)) }, false), "until the creation is recorded");
  t.ok(mustQueryPeers({ local: offline() }, true));
  t.notOk(mustQueryPeers({ local: DOWN }, true));
  const recovering = a.member(1, { members: [a.row(1, { state: "RECOVERING" })] });
  t.notOk(mustQueryPeers({ local: a.up(recovering) }, true));
  const unknown = a.data({ metadata: a.metadata(0) });
  t.ok(mustQueryPeers({ local: a.up(a.member(1), unknown) }, true), "not in the metadata");
  t.ok(mustQueryPeers(DAMAGED_PRIMARY, true), "damaged");
  t.end();
});

t.test("a plan that awaits approval gives the approval command and the possible data loss", (t) => {
  const action = decide(withoutMain2(1));
  const { message = "", plan } = action.type === "wait" ? action : {};
  t.ok(plan);
  t.match(
    message,
    `kubectl annotate --overwrite -n db mysqlcluster main mysql.oracle.com/approve-plan=${plan?.hash}`,
  );
  t.match(message, "main-2 may have transactions that no other member has");
  const early = decide(withoutMain2(1, a.cluster()));
  t.match(early, { message: /main-2 may still be running|it may still be running/ });
  t.notMatch(early, { message: /kubectl annotate/ }, "what cannot be approved is not offered");
  t.end();
});
