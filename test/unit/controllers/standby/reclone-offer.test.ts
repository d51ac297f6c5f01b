// Which standbys are offered a new copy, what the plan says, and what its hash binds.

import t from "tap";
import { eventsForStatusChange } from "../../../../src/controllers/cluster/status/events.ts";
import { bootstrapped, NO_PENDING_CHANGES, onEmptyDir } from "../cluster/builders.ts";
import { aPrimary, ERRANT, reconcile, REPLICA, type Situation } from "./reclone-builders.ts";

const inState = (state: string, more: object = {}) => ({
  report: { state, errant: undefined, ...more },
});
const differing = (name: string, since = "2026-01-01T06:00:00Z") => ({
  status: { verification: { state: "Different", differing: [{ name, since }] } },
});

t.test("only a standby that needs a new copy gets the plan", async (t) => {
  const following = inState("Following");
  const rows: [string, Situation, boolean][] = [
    ["diverged", {}, true],
    ["diverged, reported by an earlier agent", inState("ReplicaDiverged"), true],
    ["purged logs", inState("SourceLogsPurged"), true],
    ["a stopped applier", inState("ReplicationStopped", { needsCopy: true }), true],
    ["stopped for another reason", inState("ReplicationStopped"), false],
    ["an unreachable source", inState("SourceUnreachable"), false],
    ["following", following, false],
    ["different from its source", { ...following, ...differing("source") }, true],
    ["different and lagging", { ...inState("ReplicaLagging"), ...differing("source") }, true],
    [
      "different, with the newer data",
      { ...inState("ReplicationStopped"), ...differing("source") },
      false,
    ],
    ["different before the last copy", {
      ...following,
      ...differing("source", "2025-12-31T00:00:00Z"),
    }, false],
    ["one member differs", { ...following, ...differing("main-1") }, false],
    ["a cut-over is requested", { spec: { replica: { ...REPLICA, enabled: false } } }, false],
    ["spec.replica is removed", { spec: { replica: undefined } }, false],
    ["the site is still active", { report: { role: "Active" } }, false],
    ["the agent has not seen enabled", { report: { enabled: false } }, false],
    ["the report is about another source", { report: { source: "older:3306" } }, false],
    ["two members claim to be primary", { pods: [aPrimary(0), aPrimary(1)] }, false],
    ["paused", { spec: { paused: true } }, false],
    ["stopping", { spec: { stopped: true } }, false],
  ];
  for (const [name, situation, isOffered] of rows) {
    const { offer, warning } = reconcile(situation);
    t.equal(offer?.action, isOffered ? "RecloneStandby" : undefined, name);
    t.equal(warning !== undefined, isOffered, `${name}: the warning`);
  }
});

t.test("the plan names its cost, and a warning and an Event give the command", async (t) => {
  const { offer, status, warning } = reconcile();
  t.match(offer?.cost, `the transactions ${ERRANT}, which the source lacks`);
  t.match(offer?.cost, "accounts that were created here without a User");
  t.match(offer?.cost, `/var/lib/mysql/data.before-${offer?.hash.slice(0, 8)} `);
  t.match(warning, `-n db mysqlcluster main mysql.oracle.com/approve-plan=${offer?.hash}`);
  const events = eventsForStatusChange({
    before: {},
    after: status,
    verdict: { state: "free" },
    performed: { done: [] },
    pending: NO_PENDING_CHANGES,
  });
  t.equal(events.find(({ reason }) => reason === "ReclonePending")?.message, warning);
});

t.test("a standby without volumes gets the remedy instead of a plan", async (t) => {
  const { offer, warning } = reconcile({ pods: [onEmptyDir(aPrimary(0))] });
  t.equal(offer, undefined);
  t.match(warning, /needs persistent volumes.*spec.initFrom/);
});

t.test("the hash changes with every fact that the approval depends on", async (t) => {
  const failed = { plan: "earlier", generation: 2, state: "Failed", message: "no space" };
  const situations: Situation[] = [
    {},
    { report: { errant: `${ERRANT}-8` } },
    inState("SourceLogsPurged"),
    inState("ReplicaDiverged", { message: "The source lacks one" }),
    inState("ReplicaDiverged", { message: "The source lacks two" }),
    { metadata: { generation: 3 } },
    { metadata: { uid: "another" } },
    { status: { bootstrap: { ...bootstrapped().bootstrap, groupName: "another" } } },
    { status: { reclone: failed } },
  ];
  const hashes = situations.map((situation) => reconcile(situation).offer?.hash);
  t.equal(new Set(hashes.filter(Boolean)).size, situations.length);
  t.equal(reconcile({ report: { lagSeconds: 9, message: "other" } }).offer?.hash, hashes[0]);
  t.match(
    reconcile({ status: { reclone: failed } }).warning,
    /^The last reclone has failed: no space\./,
  );
});
