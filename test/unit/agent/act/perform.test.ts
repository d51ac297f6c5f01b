// The statements that an action sends to the local server.

import t from "tap";
import type { AgentAction } from "../../../../src/agent/decide/actions.ts";
import { type ActionDependencies, permitWithoutLease } from "../../../../src/agent/act/call.ts";
import { perform } from "../../../../src/agent/act/perform.ts";
import { prepareForGroupAction } from "../../../../src/agent/standby/site-preparation.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import { extractClusterFacts } from "../../../../src/agent/observe/cluster.ts";
import type { ShellCall } from "../../../../src/mysql/shell/request.ts";
import { ADD_FENCE_MARKER_SQL } from "../../../../src/mysql/clients/fencing.ts";
import { type Session, SqlError } from "../../../../src/mysql/session.ts";
import * as a from "../builders.ts";
import { out } from "../decide/case-builders.ts";

/** What an action needs before it starts the applier. */
const STARTING = {
  prepareForGroupAction,
  log: silentLogger,
  serverFiles: () => Promise.resolve({ written: { text: "", own: "" } }),
};

/** Runs leave-group on a server that answers STOP with `stopped`, and returns the statements. */
async function leave(
  stopped: (limitMs: number) => Promise<unknown>,
  member = a.member(0),
  loggedIn = () => Promise.resolve(),
): Promise<string[]> {
  const told: string[] = [];
  const query = async (sql: string, _values: unknown, limitMs: number) => {
    told.push(sql);
    if (sql.startsWith("STOP")) await stopped(limitMs);
    return [];
  };
  const session = { query } as unknown as Session;
  const withSession = (use: (session: Session) => Promise<unknown>) =>
    loggedIn().then(() => use(session));
  const identity = { endpointOf: () => ({ host: "main-0", port: 3306 }) };
  const options = {
    prepareForGroupAction,
    local: { withSession },
    identity,
  } as unknown as ActionDependencies;
  const permit = permitWithoutLease(() => true, new AbortController().signal);
  await perform({ type: "leave-group" }, out({ local: a.up(member) }), { options, permit });
  return told;
}

t.test("leave-group fences clients before another member can be elected", async (t) => {
  const expected = [
    `SET ${ADD_FENCE_MARKER_SQL}, GLOBAL offline_mode = ON`,
    "STOP GROUP_REPLICATION",
  ];
  t.same(await leave(() => Promise.resolve()), expected);
  const unanswered = () => Promise.reject(new SqlError("no answer within 10000 ms", {}));
  t.same(await leave(unanswered), expected, "the server continues after the timeout");
  await t.rejects(leave(() => Promise.reject(new SqlError("refused", { errno: 3092 }))), /refused/);
});

t.test("leave-group fails if STOP was never sent", async (t) => {
  const timedOut = () => Promise.reject(new SqlError("connect ETIMEDOUT", { timedOut: true }));
  await t.rejects(leave(() => Promise.resolve(), a.member(0), timedOut), /ETIMEDOUT/);
});

t.test("leave-group of a member in ERROR waits for STOP to finish, for a minute or more", async (t) => {
  const limits: number[] = [];
  const stopped = (limitMs: number) => Promise.resolve(limits.push(limitMs));
  t.same(await leave(stopped, a.outside(0, "ERROR")), ["STOP GROUP_REPLICATION"]);
  t.ok(limits[0] !== undefined && limits[0] >= 60_000, `${limits[0]} ms`);
  const unanswered = () => Promise.reject(new SqlError("no answer within 120000 ms", {}));
  await t.rejects(leave(unanswered, a.outside(0, "ERROR")), /no answer/, "it may not have left");
});

t.test("add-instance first stops a member in ERROR, which MySQL Shell cannot start", async (t) => {
  const query = (sql: string) =>
    sql.startsWith("STOP") ? Promise.reject(new Error(sql)) : Promise.resolve([]);
  const options = {
    ...STARTING,
    local: { withSession: (use: (session: unknown) => unknown) => use({ query }) },
    identity: { endpointOf: () => ({ host: "main-0", port: 3306 }) },
  } as unknown as ActionDependencies;
  const permit = permitWithoutLease(() => true, new AbortController().signal);
  const facts = out({ local: a.up(a.outside(0, "ERROR")) });
  await t.rejects(
    perform({ type: "add-instance", via: "main-1:3306" }, facts, { options, permit }),
    { message: "STOP GROUP_REPLICATION" },
  );
});

t.test("create-cluster uses the Cluster's current spec", async (t) => {
  const { groupReplication } = extractClusterFacts({
    ...{ apiVersion: "mysql.oracle.com/v1alpha1", kind: "Cluster", metadata: { name: "main" } },
    spec: { groupReplication: { expelTimeoutSeconds: 7, consistency: "AFTER" } },
  }, 0);
  const calls: ShellCall[] = [];
  const run = (call: ShellCall) => {
    calls.push(call);
    return Promise.resolve({ ok: false, failure: { kind: "other", message: "enough" } });
  };
  const options = {
    ...STARTING,
    ...{ shell: { run }, cluster: { writeStatus: async () => {} } },
    local: { withSession: async () => {} },
    identity: { clusterName: "main", endpointOf: () => ({ host: "main-0", port: 3306 }) },
  } as unknown as ActionDependencies;
  const permit = permitWithoutLease(() => true, new AbortController().signal);
  const action = { type: "create-cluster", startOver: false } as const;
  const facts = a.facts(0, { cluster: { ...a.UNBORN, groupReplication } });
  await t.rejects(perform(action, facts, { options, permit }), /enough/);
  const changed = { multiPrimary: false, expelTimeoutSeconds: 7, consistency: "AFTER" };
  t.match(calls, [{ type: "create-cluster", options: { ...changed, autoRejoinTries: 0 } }]);
});

t.test("create-cluster overwrites only the intent that its decision saw", async (t) => {
  const [own, other] = [a.uuidOf(0), a.uuidOf(7)];
  const cases = [
    ["no intent", {}, {}, `writes ${own}`],
    ["its own intent", {}, { serverUuid: own }, "writes nothing"],
    ["a known intent", { serverUuid: other }, { serverUuid: other }, `writes ${own}`],
    ["a new intent", {}, { serverUuid: other }, "another server has just begun"],
    ["a new group", { serverUuid: other }, { serverUuid: other, at: "now" }, "already exists"],
  ] as const;
  for (const [name, decided, stored, expected] of cases) {
    const writeStatus: ActionDependencies["cluster"]["writeStatus"] = (_part, change) => {
      const written = change(a.cluster({ bootstrap: stored }), "now");
      return Promise.reject(new Error(`writes ${written?.serverUuid ?? "nothing"}`));
    };
    const options = {
      ...STARTING,
      cluster: { writeStatus },
      local: { withSession: async () => {} },
      identity: { endpointOf: () => ({ host: "main-0", port: 3306 }) },
    } as unknown as ActionDependencies;
    const permit = permitWithoutLease(() => true, new AbortController().signal);
    const facts = a.facts(0, { cluster: a.cluster({ bootstrap: decided }) });
    const action = { type: "create-cluster", startOver: false } as const;
    await t.rejects(perform(action, facts, { options, permit }), new RegExp(expected), name);
  }
});

const CONFLICT = "error 1062: Duplicate entry [hidden] for key 'PRIMARY'";

/**
 * Starts a reboot whose plan discards transaction 11 on a server that received `unapplied`. Returns
 * the steps in order.
 */
async function giveUp(unapplied: string, conflict = CONFLICT): Promise<string[]> {
  const done: string[] = [];
  const query = (sql: string) => {
    if (sql.startsWith("RESET")) {
      done.push(sql);
      return Promise.reject(new Error("the test ends here"));
    }
    return Promise.resolve(sql.includes("GTID_SUBTRACT") ? [{ rest: unapplied }] : [{ conflict }]);
  };
  const withSession = (use: (session: Session) => Promise<unknown>) =>
    use({ query } as unknown as Session);
  const options = {
    ...STARTING,
    ...{ local: { withSession }, log: silentLogger, cluster: { writeStatus: async () => {} } },
    identity: { clusterName: "main", endpointOf: () => ({ host: "main-0", port: 3306 }) },
    saveErrant: (_: Session, what: object) => Promise.resolve(done.push(JSON.stringify(what))),
  } as unknown as ActionDependencies;
  const permit = permitWithoutLease(() => true, new AbortController().signal);
  const seed = { name: "main-0", fate: "Seed", gtids: `${a.GROUP}:1-10`, beyond: `${a.GROUP}:11` };
  const plan = { hash: "1", action: "RestartGroup", seed: "main-0", members: [seed] } as const;
  const action = { type: "reboot-cluster", plan } as unknown as AgentAction;
  const facts = out({ local: a.up(a.outside(0)) });
  await perform(action, facts, { options, permit }).catch(({ message }) => done.push(message));
  return done;
}

t.test("a seed saves its logs before it discards transactions that it cannot apply", async (t) => {
  const [saved, ...rest] = await giveUp(`${a.GROUP}:11`);
  t.same(JSON.parse(saved ?? ""), { conflict: CONFLICT, errant: "" });
  t.same(rest, [
    "RESET REPLICA ALL FOR CHANNEL 'group_replication_applier'",
    "the test ends here",
  ]);
});

t.test("a seed discards no transaction that is outside the plan or that it could apply", async (t) => {
  t.match(await giveUp(`${a.GROUP}:11-12`), [
    /plan discards .*:11, and the unapplied transactions are now .*:11-12$/,
  ]);
  t.match(await giveUp(`${a.GROUP}:11`, ""), [/the approved plan discards/]);
});
