import t from "tap";
import { classifyCutover, hashPromotion } from "../../../../../src/agent/standby/decide/cutover.ts";
import { decideWithSource } from "../../../../../src/agent/standby/decide/decide.ts";
import {
  describeCutover,
  planPromotion,
} from "../../../../../src/agent/standby/decide/describe-cutover.ts";
import type { Comparison } from "../../../../../src/agent/standby/decide/differences.ts";
import {
  away,
  behind,
  type Change,
  factsWith,
  holder,
  OTHER,
  peer,
  quiet,
  requested,
  SELF,
  set,
  source,
} from "./builders.ts";

const compared = (fields: Partial<Comparison>) =>
  set({ comparison: { differences: [], overriders: [], isFinal: true, ...fields } });
const table = (name: string) =>
  compared({ differences: [{ topic: "Schemas", text: `table ${name} exists only here` }] });
const uncompared = set({ comparison: undefined });
const released = peer({ holder: SELF, term: 2 });
const known = set({ knownDifferences: ["the Cluster reports SchemasDiffer"] });

t.test("a cut-over waits for the comparison, and any reservation holds it", async (t) => {
  const rows: [string, Change[], string][] = [
    ["no comparison yet", [quiet, uncompared], "waiting Comparison"],
    ["no plan before the comparison", [uncompared], "waiting Comparison"],
    [
      "a comparison from before the lock",
      [quiet, compared({ isFinal: false })],
      "waiting Comparison",
    ],
    ["a table differs", [quiet, table("a")], "blocked Reservations"],
    ["transactions come first", [quiet, behind, table("a")], "waiting Applier"],
    ["members differ", [quiet, known], "blocked Reservations"],
    [
      "an account overrides read_only",
      [quiet, compared({ overriders: ["a@%"] })],
      "blocked Reservations",
    ],
    ["the source is a group", [quiet, source({ groupName: OTHER })], "blocked Reservations"],
    ["a peer differs", [released, table("a")], "blocked Reservations"],
    ["a peer is equal", [released], "proven 2"],
    ["a site that reopens", [peer({ holder: SELF }), holder, uncompared, known], "proven 1"],
    ["a lost source", [away(), uncompared], "blocked Unreachable"],
    [
      "only heartbeats are missing",
      [quiet, behind, source({ heartbeats: `${OTHER}:10-12` })],
      "proven 1",
    ],
    [
      "a write among them",
      [quiet, behind, source({ heartbeats: `${OTHER}:11-12` })],
      "waiting Applier",
    ],
    ["a busy source", [quiet, source({ quietMs: 0, lockedMs: 4_999 })], "waiting Quiet"],
    ["it stays busy", [quiet, source({ quietMs: 0, lockedMs: 5_000 })], "blocked SourceNotQuiet"],
  ];
  for (const [name, changes, expected] of rows) {
    const cutover = classifyCutover(factsWith(requested, ...changes));
    t.equal(Object.values(cutover).join(" "), expected, name);
  }
});

t.test("an approval accepts exactly the reservations that its plan names", async (t) => {
  const held = [requested, quiet, table("a")];
  const { hash, promotion } = planPromotion(factsWith(...held), "Reservations", undefined);
  t.match(promotion?.cost, /^Schemas: table a exists only here\. /);
  const opens = (...changes: Change[]) =>
    decideWithSource(factsWith(...held, set({ approvedPlan: hash }), ...changes)) !== undefined;
  t.equal(opens(), true);
  t.equal(opens(table("b")), false, "another difference");
  t.equal(opens(known), false, "one more difference");
  t.equal(opens(behind), false, "the approval skips no transaction");
});

t.test("the differences are named before the source is locked, and after it is lost", async (t) => {
  const facts = factsWith(requested, table("a"));
  t.match(
    describeCutover(facts, classifyCutover(facts), { clusterName: "c", namespace: "n" }),
    /still takes writes.*table a exists only here/,
  );
  const lost = factsWith(requested, away(), table("a"));
  t.match(planPromotion(lost, "Unreachable", undefined).promotion?.cost, /will lack.*table a/);
  t.not(
    hashPromotion(lost, "Unreachable"),
    hashPromotion(factsWith(requested, away()), "Unreachable"),
  );
});
