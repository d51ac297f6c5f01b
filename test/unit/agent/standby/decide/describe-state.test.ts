import t from "tap";
import { withUnresolvedErrors } from "../../../../../src/agent/standby/decide/channel-errors.ts";
import {
  describeCutover,
  planPromotion,
} from "../../../../../src/agent/standby/decide/describe-cutover.ts";
import {
  deriveReplicaState,
  summariseChannelError,
} from "../../../../../src/agent/standby/decide/describe-state.ts";
import {
  deriveLagSeconds,
  deriveUnappliedSamples,
  type SourceSample,
} from "../../../../../src/agent/standby/decide/lag.ts";
import { changesApplicationData } from "../../../../../src/mysql/standby/extra-transactions.ts";
import {
  active,
  away,
  behind,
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
  record,
  SELF,
  set,
  spec,
} from "./builders.ts";

const FAILED = { isRunning: false, error: "failed" };

t.test("deriveReplicaState() classifies the state of replication", async (t) => {
  const rows: [Change[], string, number?][] = [
    [[], "Following", 30],
    [[], "ReplicaLagging", 31],
    [[spec({ delaySeconds: 60 })], "Following", 90],
    [[noChannel], "Connecting"],
    [[noChannel, set({ wanted: undefined })], "ReplicationStopped"],
    [[away(0)], "Connecting"],
    [[away()], "SourceUnreachable"],
    [[channel({ applier: FAILED })], "ReplicationStopped"],
    [[channel({ receiver: FAILED })], "ReplicationStopped"],
    [[fault("Purged")], "SourceLogsPurged"],
    [[fault("Purged"), away()], "SourceLogsPurged"],
    [[fault("Errant"), away()], "ReplicaDiverged"],
    [[fault("Reused")], "ReplicaDiverged"],
    [[fault("Anonymous"), away(0)], "ReplicaDiverged"],
    [[fault("FromANewerAgent")], "ReplicaDiverged"],
    [[peer(), fault("RolledBack")], "ReplicaDiverged"],
    [[peer(), holder, fault("RolledBack")], "ReplicationStopped"],
    [[extra({ errant: `${SELF}:4` })], "ReplicaDiverged"],
    [[peer(), holder], "ReplicationStopped"],
    [[peer({ requestedAt: "then" }), holder], "Connecting"],
    [[active], "Active"],
    [[active, away()], "Active"],
    [[active, behind], "SourceStillWritten"],
    [[peer(), active, away()], "SourceUnreachable"],
    [[peer({ openIn: "5" }), active], "SourceStillWritten"],
  ];
  for (const [changes, expected, lag = 0] of rows) {
    t.equal(deriveReplicaState(factsWith(...changes), lag).state, expected);
  }
});

t.test("an active site names the plan that forced its promotion", async (t) => {
  const messageOf = (...changes: Change[]) => deriveReplicaState(factsWith(...changes), 0).message;
  t.match(messageOf(active, record({ openedBy: "abc" })), /approved plan abc has forced/);
  t.notMatch(messageOf(active), /forced/);
});

t.test("the message for a diverged Cluster first explains how to keep its data", async (t) => {
  const { message } = deriveReplicaState(factsWith(extra({ errant: `${SELF}:4` })), 0);
  t.match(message, /set spec.replica.enabled to false and approve.*Only if the source.*reclone/);
  t.match(message, /commit an empty one for each GTID at the source/);
  t.notMatch(deriveReplicaState(factsWith(fault("Reused")), 0).message, /empty one/);
});

t.test("a standby is Connecting until its lag is known", async (t) => {
  t.equal(deriveReplicaState(factsWith(), undefined).state, "Connecting");
});

t.test("an applier's error names its cure, which is never to delete the Cluster", async (t) => {
  const rows = [
    [
      "This function has none of DETERMINISTIC (you *might* want to use the less safe log_bin_trust_function_creators variable)",
      /Set log_bin_trust_function_creators: "ON" in spec.mysqld, as at the source$/,
      undefined,
    ],
    ["Lock wait timeout exceeded; try restarting transaction", /keeps retrying$/, undefined],
    ["Duplicate entry '1' for key 't.PRIMARY'", /spec.mysqld.*reclone plan/, true],
    ["Duplicate entry 'deadlock' for key 't.PRIMARY'", /reclone plan/, true],
    ["The table does not comply with the requirements", /primary key.*reclone plan/, true],
  ] as const;
  for (const [error, message, needsCopy] of rows) {
    const found = deriveReplicaState(factsWith(channel({ applier: { ...FAILED, error } })), 0);
    t.match(found, { state: "ReplicationStopped", message });
    t.equal(found.needsCopy, needsCopy, error);
    t.notMatch(found.message, /delete/i);
  }
});

t.test("the message for a returning site says that its peer is active", async (t) => {
  const errant = extra({ errant: `${SELF}:4` });
  const facts = factsWith(peer({ term: 2, openIn: "5", openedBy: "abc" }), errant);
  const { message } = deriveReplicaState(facts, 0);
  t.match(message, /peer is the active site.*enabled: true/);
  t.notMatch(message, /approve the promotion/);
  const cutoverOf = (facts: ReturnType<typeof factsWith>) =>
    describeCutover(
      facts,
      { type: "blocked", obstacle: "Diverged" },
      { clusterName: "main", namespace: "db" },
    );
  t.match(cutoverOf(facts), /^The peer was promoted.*enabled to true here/);
  t.notMatch(cutoverOf(factsWith(peer({ openIn: "5" }), errant)), /was promoted/);
  const { promotion } = planPromotion(facts, "Diverged", { gtid: `${OTHER}:1`, committedAt: 1 });
  t.match(promotion?.cost, /peer takes writes now/);
  t.equal(promotion?.lastTransaction, undefined);
});

t.test("a refused certificate gets its own remedy", async (t) => {
  const receiver = { isRunning: false, error: "SSL routines::certificate verify failed" };
  t.match(deriveReplicaState(factsWith(channel({ receiver })), 0).message, /host must be a DNS/);
});

t.test("settings that do not work are not reported as having ended replication", async (t) => {
  t.match(deriveReplicaState(factsWith(away()), 0).message, /keeps its earlier connection/);
  t.notMatch(deriveReplicaState(factsWith(away(), noChannel), 0).message, /earlier connection/);
});

t.test("a plan names what is missing, and the last applied transaction", async (t) => {
  const last = { gtid: `${OTHER}:9`, committedAt: Date.UTC(2026, 0, 2) };
  t.match(planPromotion(factsWith(behind), "SourceWritable", last).promotion, {
    cost: `including ${OTHER}:10-12.`,
    lastTransaction: `${OTHER}:9`,
    lastTransactionTime: "2026-01-02T00:00:00Z",
  });
});

t.test("a retry does not hide an error", async (t) => {
  const before = { applied: "1", channel: { ...CHANNEL, applier: FAILED, receiver: FAILED } };
  const retried = withUnresolvedErrors({ applied: "1", channel: CHANNEL }, before, true);
  t.strictSame([retried?.applier.error, retried?.receiver.error], ["failed", "failed"]);
  t.strictSame(withUnresolvedErrors({ applied: "2", channel: CHANNEL }, before, false), CHANNEL);
});

t.test("errors are reported without SQL text and positions", async (t) => {
  const rows = [
    [
      "Worker 2 failed at source log b.01, end_log_pos 9; Duplicate entry [hidden] for key 'k'; handler error X",
      "failed; Duplicate entry [hidden] for key 'k'",
    ],
    ["Error 'Unknown table' on query. Query: 'DROP\nTABLE t'", "Error 'Unknown table' on query"],
    [
      "Error connecting. This was attempt 3/9, with a delay. Message: no",
      "Error connecting. Message: no",
    ],
  ] as const;
  for (const [error, expected] of rows) t.equal(summariseChannelError(error), expected);
});

t.test("the lag starts at the oldest sample that is not applied", async (t) => {
  const sample = (at: number) => ({ at, executed: `${OTHER}:1-${at}` });
  let samples: readonly SourceSample[] = [];
  for (let at = 1; at <= 2_000; at++) {
    samples = deriveUnappliedSamples(samples, sample(at), `${OTHER}:1-4`);
  }
  t.equal(samples[0]?.at, 5);
  t.ok(samples.length <= 600, "the samples are bounded");
  t.strictSame(deriveUnappliedSamples(samples, sample(2_000), `${OTHER}:1-2000`), []);
  t.strictSame(deriveUnappliedSamples(samples, sample(4), `${OTHER}:1-4`), [], "a restored source");
});

t.test("the lag is unknown while a backlog from before the samples may be older than it seems", async (t) => {
  const stopped = { ...CHANNEL, receiver: FAILED };
  const rows = [
    [undefined, stopped, 0],
    [1_000, stopped, undefined],
    [1_000, undefined, undefined],
    [2_000, stopped, 7],
    [1_000, CHANNEL, undefined],
    [1_000, { ...CHANNEL, secondsBehind: 2 }, undefined],
    [1_000, { ...CHANNEL, delaySeconds: 60, isDelaying: true }, 8],
    [2_000, CHANNEL, 7],
    [1_000, { ...CHANNEL, secondsBehind: 60 }, 60],
  ] as const;
  for (const [at, channel, expected] of rows) {
    const oldest = at && { at, executed: `${OTHER}:1` };
    t.equal(deriveLagSeconds({ at: 9_000, channel, oldest, sampledSince: 1_000 }), expected);
  }
});

t.test("changesApplicationData() classifies binary log events", async (t) => {
  const rows = [
    ["Table_map", "table_id: 9 (app.t)", true],
    ["Table_map", "table_id: 9 (mysql2.t)", true],
    ["Table_map", "table_id: 9 (mysql_innodb_cluster_metadata.instances)", false],
    ["Query", "use `mysql`; DROP TABLE app.t", true],
    ["Query", "CREATE DATABASE user", true],
    ["Query", "/*!50000 DROP */ TABLE t", true],
    ["Query", "/* GRANT */ TRUNCATE t", true],
    ["Query", "use `a``b`; /* note */ alter user x ACCOUNT LOCK", false],
    ["Query", "FLUSH OPTIMIZER_COSTS", false],
    ["Query", "BEGIN", false],
    [
      "Query",
      "INSERT INTO mysql.rds_heartbeat2(id, value) values (1,17) ON DUPLICATE KEY UPDATE value = 17",
      false,
    ],
    ["Query", "INSERT INTO mysql.rds_heartbeat2(id) SELECT app.change_rows()", true],
  ] as const;
  for (const [type, info, expected] of rows) {
    t.equal(changesApplicationData({ type, info }), expected, info);
  }
});
