import t from "tap";
import { classifyCutover, hashPromotion } from "../../../../../src/agent/standby/decide/cutover.ts";
import {
  buildFirstRecord,
  decideLocally,
  decideWithSource,
  isRelease,
} from "../../../../../src/agent/standby/decide/decide.ts";
import { CLOSED_RECORD } from "../../../../../src/mysql/standby/site-record.ts";
import {
  active,
  ADDRESS,
  away,
  behind,
  type Change,
  channel,
  extra,
  factsWith,
  fault,
  holder,
  lock,
  noChannel,
  OTHER,
  peer,
  quiet,
  record,
  requested,
  SELF,
  set,
  source,
  spec,
} from "./builders.ts";

const FAILED = { isRunning: false, error: "failed" };
const paused = set({ wanted: undefined });
const asking = { holder: SELF, activeIn: 0, requestedAt: "then" };

function stepFor(...changes: Change[]): string {
  const facts = factsWith(...changes);
  const step = decideLocally(facts) ?? decideWithSource(facts);
  if (step?.type !== "write-record") return step?.type ?? "none";
  const { holder, openIn, term } = step.record;
  return `${term} ${{ [SELF]: "self", [OTHER]: "peer" }[holder] ?? "source"} ${
    openIn ? "open" : "closed"
  }`;
}

t.test("each site state leads to the expected next step", async (t) => {
  const rows: [string, Change[], string][] = [
    ["a healthy standby", [], "none"],
    ["an active site", [active], "none"],
    ["an elected standby", [lock({ isSuperReadOnly: true })], "admit-administrators"],
    ["the user's super_read_only", [active, lock({ isSuperReadOnly: true })], "none"],
    ["read_only was turned off", [lock({ isReadOnly: false }), paused], "lock-writes"],
    ["events were turned on", [lock({ runsEvents: true })], "lock-writes"],
    ["a demotion", [active, set({ wanted: "Standby" })], "lock-writes"],
    ["a demotion without a peer", [holder], "1 source closed"],
    ["an interrupted promotion", [active, lock({ survivesElection: true })], "unlock-writes"],
    ["a reboot without a peer", [active, set({ viewId: "18:1" })], "none"],
    ["a reboot with a peer", [peer(), active, set({ viewId: "18:1" })], "lock-writes"],
    ["no channel", [noChannel], "create-channel"],
    ["no channel, paused", [noChannel, paused], "none"],
    ["unchecked transactions", [noChannel, extra({ unchecked: `${SELF}:1` })], "none"],
    ["new errant transactions", [extra({ errant: `${SELF}:1` })], "0 source closed"],
    [
      "recorded errant transactions",
      [extra({ errant: `${SELF}:1` }), fault("Errant", `${SELF}:1`)],
      "remove-channel",
    ],
    ["a lasting fault", [fault("Reused")], "stop-receiver"],
    [
      "a lasting fault, and a stopped receiver",
      [fault("Reused"), channel({ receiver: FAILED })],
      "none",
    ],
    ["a lasting fault, and no channel", [fault("Anonymous"), noChannel], "none"],
    [
      "a lasting fault, and equal GTID sets",
      [fault("Reused"), noChannel, requested, quiet],
      "none",
    ],
    ["a receiver that reconnects by itself", [channel({ reconnects: true })], "restart-receiver"],
    ["the peer's own GTIDs", [peer({ internal: `${OTHER}:10` }), noChannel], "skip-transactions"],
    [
      "the standby's own GTIDs",
      [peer({ ...asking, internal: `${OTHER}:10` }), active],
      "skip-transactions",
    ],
    ["another address", [source({ address: { ...ADDRESS, port: 1 } })], "restart-receiver"],
    ["a failover at the source", [source({ uuid: SELF })], "restart-receiver"],
    ["a stopped applier", [channel({ applier: FAILED }), away()], "restart-applier"],
    ["another delay", [spec({ delaySeconds: 5 })], "restart-applier"],
    ["a disabled event", [source({ disabledEvents: ["app.e"] })], "record-events"],
    ["a read-only source, no request", [quiet], "none"],
    ["a proven cut-over", [requested, quiet], "1 self open"],
    ["the peer asks a locked holder", [peer(asking), holder], "2 peer closed"],
    ["the peer asks an active site", [peer(asking), active], "none"],
    ["the peer asks a third site", [peer({ ...asking, peer: "third" }), holder], "none"],
    ["an unused right is returned", [peer({ ...asking, term: 2 })], "3 peer closed"],
    ["the peer was promoted", [peer({ term: 2 }), active, paused], "2 peer closed"],
  ];
  for (const [name, changes, expected] of rows) t.equal(stepFor(...changes), expected, name);
});

t.test("saved relay logs are replayed only while the source cannot send them again", async (t) => {
  const gtids = `${OTHER}:10-12`;
  const saved = set({
    saved: { site: SELF, losses: 0, gtids, position: 4, files: ["relay"], folder: "saved" },
  });
  const stopped = channel({ receiver: FAILED });
  const replaying = channel({ receiver: FAILED, isReplay: true, received: gtids });
  const purged = source({ executed: `${OTHER}:1-12`, purged: `${OTHER}:1-10` });
  const rows: [string, Change[], string][] = [
    ["the source has them", [saved, noChannel, behind], "create-channel"],
    ["a short absence", [saved, noChannel, away(9_999)], "none"],
    ["the source is lost", [saved, noChannel, away()], "replay-saved"],
    ["the source has purged them", [saved, noChannel, purged], "replay-saved"],
    ["the source has lost them", [saved, noChannel, fault("Reused")], "replay-saved"],
    ["a diverged standby", [saved, noChannel, away(), fault("Errant")], "none"],
    ["a channel that has fewer", [saved, stopped, away()], "remove-channel"],
    ["a channel that has them", [saved, channel({ received: `${OTHER}:1-12` }), away()], "none"],
    ["a running replay", [saved, replaying, away()], "none"],
    ["a running replay of purged logs", [saved, replaying, purged], "none"],
    ["the source is back", [saved, replaying, behind], "remove-channel"],
    ["a finished replay", [replaying, away()], "remove-channel"],
    [
      "another delay, which would discard the relay log",
      [channel({ receiver: FAILED, received: gtids, delaySeconds: 60 }), away()],
      "remove-channel",
    ],
  ];
  for (const [name, changes, expected] of rows) t.equal(stepFor(...changes), expected, name);
});

t.test("classifyCutover() finds a cut-over proven, waiting or blocked", async (t) => {
  const backlog = channel({ received: `${OTHER}:1-12` });
  const rows: [Change[], string][] = [
    [[], "blocked SourceWritable"],
    [[quiet], "proven 1"],
    [[quiet, source({ quietMs: 999 })], "waiting Quiet"],
    [[quiet, behind], "waiting Applier"],
    [[quiet, behind, spec({ delaySeconds: 5 })], "blocked Behind"],
    [[quiet, behind, channel({ applier: FAILED })], "blocked Behind"],
    [[quiet, behind, channel({ receiver: FAILED })], "blocked Behind"],
    [[quiet, source({ isReplica: true })], "blocked SourceNotOrigin"],
    [[quiet, source({ isPrimary: false })], "blocked SourceNotOrigin"],
    [[quiet, source({ record: CLOSED_RECORD })], "blocked SourceIsSite"],
    [[quiet, extra({ unchecked: `${SELF}:1` })], "waiting Comparison"],
    [[quiet, extra({ errant: `${SELF}:1` })], "blocked Diverged"],
    [[quiet, record({ mayFollow: false })], "blocked Restored"],
    [[set({ spec: undefined })], "blocked NoSource"],
    [[away(9_999)], "waiting Source"],
    [[away(), backlog], "waiting Applier"],
    [[away()], "blocked Unreachable"],
    [[peer(), quiet], "blocked PeerNotReleased"],
    [[peer({ holder: SELF })], "blocked PeerNotReleased"],
    [[peer({ holder: SELF, term: 2 })], "proven 2"],
    [[peer({ holder: SELF, term: 2 }), behind], "waiting Applier"],
    [[peer({ holder: SELF }), holder], "proven 1"],
    [[peer(), holder, away()], "blocked PeerNotAsked"],
    [[peer(), holder, record({ peer: "" }), away(0)], "proven 1"],
  ];
  for (const [changes, expected] of rows) {
    t.equal(Object.values(classifyCutover(factsWith(requested, ...changes))).join(" "), expected);
  }
});

t.test("an approval is valid for one situation", async (t) => {
  const lost = [peer(), requested, away()];
  const approved = set({ approvedPlan: hashPromotion(factsWith(...lost), "Unreachable") });
  t.equal(stepFor(...lost), "none");
  t.equal(stepFor(...lost, approved), "2 self open");
  t.equal(stepFor(...lost, approved, set({ executed: `${SELF}:1,${OTHER}:1-9` })), "2 self open");
  t.equal(stepFor(...lost, approved, set({ executed: `${OTHER}:1-10` })), "none", "a later outage");
  t.equal(stepFor(...lost, approved, record({ requestedAt: "later" })), "none", "a later request");
  t.equal(stepFor(peer(), requested, approved), "none", "the peer is back");
  const unasked = set({ approvedPlan: hashPromotion(factsWith(...lost, holder), "PeerNotAsked") });
  t.equal(stepFor(...lost, holder, unasked), "1 self open", "a promoted peer would still win");
});

t.test("the site record distinguishes a forced promotion from a proven one", async (t) => {
  const lost = [requested, away()];
  const approvedPlan = hashPromotion(factsWith(...lost), "Unreachable");
  const forced = decideWithSource(factsWith(...lost, set({ approvedPlan })));
  t.has(forced, { record: { openedBy: approvedPlan } });
  const proven = decideWithSource(factsWith(requested, quiet, record({ openedBy: "earlier" })));
  t.equal(proven?.type === "write-record" && proven.record.openedBy, undefined);
});

t.test("sessions end before a release, and never delay the lock after a peer's promotion", async (t) => {
  const rows: [Change[], boolean][] = [
    [[peer(asking), holder], true],
    [[holder], true],
    [[peer({ term: 2 }), active], false],
    [[requested, quiet], false],
  ];
  for (const [changes, expected] of rows) {
    const facts = factsWith(...changes);
    const step = decideLocally(facts) ?? decideWithSource(facts);
    t.equal(step?.type === "write-record" ? isRelease(facts, step.record) : step, expected);
  }
});

t.test("only an empty Cluster starts with the right to write", async (t) => {
  const group = { id: SELF, internal: "", isRestoredInPlace: false };
  t.equal(buildFirstRecord({}, group).holder, SELF);
  t.strictSame(buildFirstRecord({ replica: factsWith().spec }, group), CLOSED_RECORD);
  t.strictSame(buildFirstRecord({ initFrom: { backup: { name: "b" } } }, group), CLOSED_RECORD);
  const copied = { initFrom: { source: { method: "Auto" as const } } };
  t.strictSame(buildFirstRecord(copied, group), { ...CLOSED_RECORD, mayFollow: true });
  t.strictSame(buildFirstRecord(copied, { ...group, isRestoredInPlace: true }), CLOSED_RECORD);
});
