import t from "tap";
import { classifyCutover, hashPromotion } from "../../../../../src/agent/standby/decide/cutover.ts";
import { decideLocally, decideWithSource } from "../../../../../src/agent/standby/decide/decide.ts";
import { planPromotion } from "../../../../../src/agent/standby/decide/describe-cutover.ts";
import { isReplayable } from "../../../../../src/agent/standby/decide/facts.ts";
import { findForcedRestart } from "../../../../../src/agent/standby/decide/faults.ts";
import { derivePeerFindings } from "../../../../../src/agent/standby/decide/peer-health.ts";
import { parseSiteRecord, type SourceSeen } from "../../../../../src/mysql/standby/site-record.ts";
import type { SourceHistory } from "../../../../../src/mysql/standby/source-history.ts";
import {
  active,
  away,
  type Change,
  CHANNEL,
  channel,
  extra,
  factsWith,
  fault,
  holder,
  noChannel,
  OTHER,
  peer,
  quiet,
  record,
  requested,
  SELF,
  set,
  source,
} from "./builders.ts";

const THIRD = "cccccccc-0000-0000-0000-000000000000";
const upTo = (last: number) => `${OTHER}:1-${last}`;
const SEEN: SourceSeen = {
  at: "2026-01-01T00:00:00Z",
  server: OTHER,
  bootedAt: 0,
  log: 3,
  position: 100,
  gtids: upTo(9),
  group: "",
  start: "",
  had: "",
  restart: "",
  losses: 0,
};
const HISTORY: SourceHistory = {
  bootedAt: 0,
  log: 3,
  position: 100,
  committing: upTo(9),
  start: "",
  restarts: [],
  keptInLogs: undefined,
  hasAnonymous: false,
};
const seen = (fields: Partial<SourceSeen> = {}) => record({ sourceSeen: { ...SEEN, ...fields } });
const history = (fields: Partial<SourceHistory>): Change => (facts) => ({
  ...facts,
  history: { ...HISTORY, ...facts.history, ...fields },
});
const sourceHas = (last: number): Change => (facts) =>
  history({ committing: upTo(last) })(source({ executed: upTo(last) })(facts));

/** The record that the next step writes, or that stays. */
function recordAfter(...changes: Change[]) {
  const facts = factsWith(seen(), history({}), ...changes);
  const step = decideLocally(facts) ?? decideWithSource(facts);
  return step?.type === "write-record" ? step.record : facts.record;
}

function faultAfter(...changes: Change[]): string {
  return Object.values(recordAfter(...changes).fault ?? { cause: "none" }).join(" ").trim()
    .replace(OTHER, "source").replace(SELF, "self");
}

t.test("a standby records what a plain source's GTID set would hide again", async (t) => {
  const refused = (error: string) => channel({ receiver: { isRunning: false, error } });
  const purged = source({ executed: upTo(12), purged: upTo(10) });
  const rows: [string, Change[], string][] = [
    ["nothing", [], "none"],
    ["an anonymous transaction in the logs", [history({ hasAnonymous: true })], "Anonymous"],
    [
      "the receiver met one",
      [refused("Cannot replicate anonymous transaction"), away()],
      "Anonymous",
    ],
    ["the set has shrunk", [sourceHas(6)], "Reused source:7-9"],
    ["a sent transaction still commits", [source({ executed: upTo(8) })], "none"],
    ["it lost what is only received", [channel({ received: upTo(11) })], "Reused source:10-11"],
    ["it lost what never arrived", [seen({ gtids: upTo(11) })], "none"],
    [
      "it has overtaken the loss",
      [sourceHas(20), history({ keptInLogs: upTo(6) })],
      "Reused source:7-9",
    ],
    ["its logs were reset", [sourceHas(20), history({ keptInLogs: "" })], "Reused source:1-9"],
    ["a rotation", [sourceHas(20), history({ keptInLogs: upTo(12) })], "none"],
    ["another server is behind", [sourceHas(6), source({ uuid: THIRD })], "none"],
    ["the sets are equal again", [fault("Reused")], "Reused source:9"],
    ["errant transactions", [extra({ errant: `${SELF}:4` })], "Errant self:4"],
    ["errant, and the source is away", [fault("Errant", `${SELF}:4`), away()], "Errant self:4"],
    [
      "errant, and not checked again yet",
      [fault("Errant", `${SELF}:4`), extra({ unchecked: `${SELF}:4` })],
      "Errant self:4",
    ],
    ["the source got the errant ones", [fault("Errant", `${SELF}:4`)], "none"],
    ["purged logs", [purged, refused("purged")], "Purged source:10"],
    ["purged logs, after a failover", [purged, noChannel, fault("Purged")], "Purged source:9"],
    ["another server has the logs", [fault("Purged")], "none"],
  ];
  for (const [name, changes, expected] of rows) t.equal(faultAfter(...changes), expected, name);
});

t.test("a reconnection without proof is recorded until verify clears it", async (t) => {
  const [earlier, now] = ["2025-12-31T12:00:00Z", SEEN.at];
  const restarted = history({ bootedAt: Date.parse(now) / 1000 + 5 });
  const intact = (last: number) => history({ markCheck: { state: "intact", kept: upTo(last) } });
  const missing = history({ markCheck: { state: "missing" } });
  const copied = [record({ sourceSeen: undefined }), set({ copiedAt: earlier }), missing];
  const doubted = seen({ unprovenAt: earlier });
  const rows: [string, Change[], string | undefined][] = [
    ["a restart with all transactions", [restarted, intact(9)], undefined],
    ["a restart with fewer", [restarted, intact(8)], now],
    ["a restart without a mark", [restarted, missing], now],
    ["no mark and no restart", [missing], undefined],
    ["a changed mark", [history({ markCheck: { state: "changed" } })], now],
    ["another server that kept running", [seen({ server: THIRD }), missing], undefined],
    ["an earlier source that has restarted", [seen({ server: THIRD }), restarted, missing], now],
    ["a server that has sent nothing", [source({ uuid: THIRD }), restarted, missing], undefined],
    ["the first connection", copied, undefined],
    ["a restart since the copy", [...copied, restarted], now],
    ["a later proven restart", [doubted, restarted, intact(9)], earlier],
    ["an older comparison", [doubted, set({ sourceEqualAt: "2025-12-31T11:59:59Z" })], earlier],
    ["a newer comparison", [doubted, set({ sourceEqualAt: now })], undefined],
  ];
  for (const [name, changes, expected] of rows) {
    t.equal(recordAfter(...changes).sourceSeen?.unprovenAt, expected, name);
  }
  t.equal(recordAfter(doubted, requested, quiet).holder, "", "it holds the cut-over");
  const approved = set({
    approvedPlan: hashPromotion(factsWith(doubted, requested, quiet), "Reservations"),
  });
  t.equal(recordAfter(doubted, requested, quiet, approved).holder, SELF, "until an approval");
  t.equal(
    recordAfter(seen({ unprovenAt: now }), requested, quiet, approved).holder,
    "",
    "of this doubt",
  );
});

t.test("a standby detects that a group has restarted without transactions", async (t) => {
  const group = [
    noChannel,
    source({ uuid: THIRD, groupName: OTHER }),
    seen({ group: OTHER, start: "1" }),
  ];
  const forced = (kept: number, id = "first") =>
    history({ start: "2", restarts: [{ id, kept: upTo(kept) }] });
  const connected = seen({ group: OTHER, start: "2", had: upTo(6) });
  const rows: [string, Change[], string][] = [
    ["a new primary applies its backlog", [sourceHas(6), history({ start: "1" })], "none"],
    ["a member outside the group", [sourceHas(6)], "none"],
    ["a reboot without a loss", [history({ start: "2" })], "none"],
    ["a reboot with a visible loss", [sourceHas(6), history({ start: "2" })], "Reused source:7-9"],
    ["the loss is overtaken", [sourceHas(20), forced(6)], "Reused source:7-9"],
    ["the standby lacked them too", [sourceHas(20), forced(9)], "none"],
    ["it is published late", [connected, forced(4)], "Reused source:5-6"],
    ["newer ones arrived before it was published", [connected, forced(6)], "none"],
    ["it is known", [seen({ group: OTHER, start: "1", restart: "old" }), forced(2, "old")], "none"],
    ["it precedes the copy", [record({ sourceSeen: undefined }), forced(2)], "none"],
    ["the source was another server", [seen(), forced(2)], "none"],
  ];
  for (const [name, changes, expected] of rows) {
    t.equal(faultAfter(...group, ...changes), expected, name);
  }
});

t.test("a running receiver is stopped before the comparison with a restarted group", async (t) => {
  const facts = factsWith(seen({ group: OTHER, start: "1" }), history({ start: "2" }));
  t.strictSame(decideWithSource(facts), { type: "stop-receiver" });
});

t.test("a formerly active site detects that its peer has reused skipped GTIDs", async (t) => {
  const returned = [record({ sourceSeen: undefined, openedWith: "" }), sourceHas(20)];
  t.equal(faultAfter(peer({ openedWith: upTo(9) }), ...returned), "none");
  t.equal(faultAfter(peer({ openedWith: upTo(7) }), ...returned), "Reused source:8-9");
  const copied = record({ openedWith: undefined });
  t.equal(faultAfter(peer({ openedWith: upTo(7) }), ...returned, copied), "none");
});

t.test("the record follows the source every ten seconds, and at once if it matters", async (t) => {
  const after = (seconds: number) => set({ time: `2026-01-01T00:00:${seconds}Z` });
  t.equal(recordAfter(after(59)).sourceSeen?.at, SEEN.at, "an idle source causes no writes");
  t.equal(recordAfter(sourceHas(12)).sourceSeen?.gtids, upTo(9));
  t.equal(recordAfter(sourceHas(12), after(10)).sourceSeen?.gtids, upTo(12));
  const lastSeen = set({ seen: { ...SEEN, gtids: upTo(12) } });
  t.equal(recordAfter(lastSeen, away(0)).sourceSeen?.gtids, upTo(12));
  const { sourceSeen, ...rest } = recordAfter(lastSeen);
  t.has(sourceSeen, { losses: 1, gtids: upTo(9) });
  const saved = { site: SELF, losses: 0, gtids: "", position: 4, files: [], folder: "" };
  t.ok(isReplayable(saved, SELF, { ...rest, sourceSeen: SEEN }));
  t.notOk(isReplayable(saved, SELF, { ...rest, sourceSeen }), "a loss outdates saved logs");
  t.notOk(isReplayable(saved, THIRD, rest), "so does a new copy");
  t.notOk(isReplayable(saved, SELF, { ...rest, holder: SELF }), "and a promotion");
});

t.test("a restarted site compares what it has kept with what its peer has", async (t) => {
  const own = (last: number) => `${SELF}:1-${last}`;
  const site = [peer({ holder: SELF, activeIn: 0 }), holder, requested, set({ executed: own(8) })];
  const peerHas = (last: number) => source({ executed: own(last) });
  const forced = record({ restart: { id: "a", kept: own(5) } });
  const peerSaw = (had: number) =>
    history({ peer: { channel: undefined, seen: { ...SEEN, start: "17", had: own(had) } } });
  const received = history({
    peer: { channel: { ...CHANNEL, received: own(7) }, seen: undefined },
  });
  const rows: [string, Change[], string][] = [
    ["the peer has no more", [peerHas(8)], "none"],
    ["the peer has more", [peerHas(10)], "RolledBack self:9-10"],
    ["they were committed meanwhile", [peerHas(10), set({ committing: own(10) })], "none"],
    ["MySQL Shell has reused them", [peerHas(7), forced], "RolledBack self:6-7"],
    ["a delayed peer has received them", [peerHas(2), received, forced], "RolledBack self:6-7"],
    ["the peer has only the new ones", [peerHas(8), forced, peerSaw(5)], "none"],
    ["the peer had the old ones", [peerHas(8), forced, peerSaw(6)], "RolledBack self:6"],
    ["a standby's internal ones", [
      peerHas(7),
      forced,
      peer(),
      set({ wanted: "Standby" }),
      record({ requestedAt: undefined }),
    ], "none"],
    [
      "it has forgotten that it was active",
      [peerHas(7), forced, peer({ term: 2, holder: SELF })],
      "RolledBack self:6-7",
    ],
  ];
  for (const [name, changes, expected] of rows) {
    t.equal(faultAfter(...site, ...changes), expected, name);
  }
  const restart = set({ restart: { id: "a", kept: own(5) } });
  t.strictSame(recordAfter(...site, restart).restart, { id: "a", kept: own(5) });
  t.strictSame(recordAfter(...site, forced, peerHas(7), active).restart, { id: "a" });
  t.equal(faultAfter(...site, forced, peerHas(7), active), "none", "it has opened since");
  const superseded = [peer({ term: 2 }), active, set({ executed: own(8) }), forced, peerHas(7)];
  t.has(recordAfter(...superseded), { openIn: undefined, fault: { cause: "RolledBack" } });
});

t.test("a promotion despite a lasting fault passes that fault to the peer", async (t) => {
  const site = [peer(), requested, noChannel, fault("Reused")];
  const approvedPlan = hashPromotion(factsWith(...site), "Damaged");
  const { differsFrom } = recordAfter(...site, set({ approvedPlan }));
  t.strictSame(differsFrom, { site: OTHER, gtids: `${OTHER}:9` });
  const named = (site: string) => peer({ differsFrom: { site, gtids: `${SELF}:9` } });
  t.equal(faultAfter(named(SELF)), "Superseded self:9");
  t.equal(faultAfter(named(THIRD)), "none", "a new copy has another ID");
});

t.test("only a restart that started the running group counts", async (t) => {
  const at = "2026-01-01T00:00:00Z";
  const restarts = [{ at, serverUuid: THIRD, gtids: `${SELF}:1-5,${OTHER}:1`, without: [] }];
  const startedAfter = (seconds: number) =>
    findForcedRestart(restarts, { id: SELF, viewId: `${Date.parse(at) + seconds * 1000}0123:1` });
  t.strictSame(startedAfter(5), { id: at, kept: `${SELF}:1-5` });
  t.equal(startedAfter(3_600), undefined);
  t.equal(startedAfter(-3_600), undefined);
});

t.test("a site with a lasting fault opens only by a plan that names the fault", async (t) => {
  const reopening = [peer({ holder: SELF }), holder];
  const rows: [Change[], RegExp][] = [
    [[quiet, fault("Anonymous", "")], /transaction without a GTID/],
    [[quiet, fault("Reused")], new RegExp(`source has lost some or all of ${OTHER}:9`)],
    [[away(), fault("Reused")], /source has lost/],
    [[...reopening, fault("RolledBack", `${SELF}:6-7`)], new RegExp(`${SELF}:6-7, which the peer`)],
  ];
  for (const [changes, cost] of rows) {
    const site = [requested, noChannel, ...changes];
    const facts = factsWith(seen(), ...site);
    t.strictSame(classifyCutover(facts), { type: "blocked", obstacle: "Damaged" });
    const plan = planPromotion(facts, "Damaged", undefined);
    t.match(plan.promotion?.cost, cost);
    t.equal(recordAfter(...site).openIn, undefined);
    t.not(hashPromotion(fault("Reused", `${OTHER}:1`)(facts), "Damaged"), plan.hash);
    const opened = recordAfter(...site, set({ approvedPlan: plan.hash }));
    t.strictSame([opened.openIn, opened.fault, opened.sourceSeen], ["17", undefined, undefined]);
  }
});

t.test("a plan names the transactions that the lost source was seen with", async (t) => {
  const facts = factsWith(requested, noChannel, away(), seen({ gtids: upTo(12) }));
  t.match(planPromotion(facts, "Unreachable", undefined).promotion?.cost, `with ${OTHER}:10-12,`);
  const saved = {
    site: SELF,
    losses: 0,
    gtids: `${OTHER}:10-13`,
    position: 4,
    files: [],
    folder: "",
  };
  const unfollowed = { ...facts, saved, spec: undefined };
  t.match(planPromotion(unfollowed, "NoSource", undefined).promotion?.cost, `${OTHER}:10-13,`);
});

t.test("a record with a newer agent's fault stays readable", async (t) => {
  const stored = { ...factsWith().record, fault: { cause: "Newer", gtids: "" } };
  t.strictSame(parseSiteRecord(JSON.stringify(stored)), stored);
});

t.test("the active site reports a broken or lagging peer", async (t) => {
  const broken = (cause: string) => peer({ fault: { cause, gtids: "" } });
  const rows: [Change, number, number, string | undefined][] = [
    [peer(), 30, 0, undefined],
    [peer(), 31, 0, "is over 30 s behind"],
    [peer(), 90, 60, undefined],
    [peer(), 91, 60, "is over 90 s behind"],
    [broken("Purged"), 0, 0, "needs binary logs that this site has purged"],
    [broken("Errant"), 0, 0, "has diverged and does not follow"],
  ];
  for (const [change, seconds, delaySeconds, expected] of rows) {
    const [finding] = derivePeerFindings(factsWith(change, active), { seconds, delaySeconds });
    t.equal(finding?.message.match(/^the standby site (.*), so/)?.[1], expected);
  }
});
