// The agent's decisions about Users that need no server. test/contract/applications.test.ts runs the
// planned statements on mysqld.

import t from "tap";
import { buildReport } from "../../../../../src/agent/tasks/applications/application-sync.ts";
import { OVERLAP_END, planUser } from "../../../../../src/agent/tasks/applications/plan-user.ts";
import { shortHash } from "../../../../../src/base/hash.ts";
import { ownershipMarkOf } from "../../../../../src/mysql/accounts/ownership.ts";
import type { FoundAccount } from "../../../../../src/mysql/accounts/read-accounts.ts";
import { wantedUser } from "./builders.ts";

const wanted = wantedUser("a", "1");
const record = {
  owner: wanted.uid,
  cluster: "c",
  secret: "secret/1",
  fingerprint: shortHash("old"),
};
const FOUND: FoundAccount = {
  ...{ record, plugin: "caching_sha2_password", hash: "old", isLocked: false, isExpired: false },
  ...{ maxConnections: 0, maxQueriesPerHour: 0, sslType: "", overlapSeconds: undefined },
  hasOtherLimits: false,
  lockDays: ownershipMarkOf("c"),
  privileges: new Set(),
};
const rules = { isLowerCase: false, hasWildcards: true };

t.test("planUser() replaces, retains or discards a password as the account requires", async (t) => {
  const [SET, KEEP] = ["set the password", "set the password and keep the old one"];
  const rows: [Partial<FoundAccount>, string | undefined, string[]][] = [
    [{}, undefined, []],
    [{}, "old", []],
    [{}, "new", [KEEP]],
    [{ isExpired: true }, "old", [SET]],
    [{ isExpired: true }, "new", [SET]],
    [{ hash: "by hand" }, "new", [SET]],
    [{ plugin: "mysql_native_password" }, "new", [SET]],
    [{ overlapSeconds: 3_599 }, undefined, []],
    [{ overlapSeconds: 3_600 }, undefined, [OVERLAP_END]],
    [{ overlapSeconds: 3_600 }, "new", [KEEP]],
    [{ record: { owner: "other" }, overlapSeconds: 1 }, "new", [OVERLAP_END, SET]],
    [{ record: { owner: "other" }, isLocked: true }, undefined, []],
    [{ record: undefined }, "new", []],
    [{ isLocked: true }, undefined, ["set the account's options"]],
    [{ isLocked: true, record: { ...record, secret: "secret/0" } }, undefined, []],
    [{ isLocked: true, record: { ...record, secret: "secret/0" } }, "new", [SET]],
    [{ isLocked: true, hash: "by hand" }, undefined, []],
  ];
  for (const [found, hash, expected] of rows) {
    const steps = planUser({
      clusterUid: "c",
      wanted,
      found: { ...FOUND, ...found },
      rules,
      hash,
    });
    const described = steps.map(({ sql, what }) => sql.includes(" RETAIN ") ? KEEP : what);
    t.strictSame(described, expected, JSON.stringify([found, hash]));
  }
});

t.test("a grant names the database as the server stores it", async (t) => {
  const grants = [{ database: "My_Db", privileges: ["SELECT" as const] }];
  const grantWith = (more: object) =>
    planUser({
      clusterUid: "c",
      wanted: { ...wanted, grants },
      found: FOUND,
      rules: { ...rules, ...more },
    })[0]
      ?.sql;
  t.equal(grantWith({}), "GRANT SELECT ON `My\\_Db`.* TO `a`@`%`");
  t.equal(
    grantWith({ isLowerCase: true, hasWildcards: false }),
    "GRANT SELECT ON `my_db`.* TO `a`@`%`",
  );
});

t.test("a change is a repair only if the entry was verified before", async (t) => {
  const state = { clusterUid: "c", revision: 5, databases: [], users: [{ ...wanted, since: 3 }] };
  const repairs = (what: string, revision?: number, uids: string[] = []) => {
    const problems = [{ uids, reason: "Pending" as const, message: "" }];
    const before = revision === undefined ? undefined : { revision, problems, repairs: [] };
    const result = {
      changes: new Map([[wanted.uid, [what]]]),
      problems: new Map(),
      notes: [],
      origins: new Map(),
    };
    return buildReport(state, result, { before, time: "now" }).repairs.length;
  };
  t.equal(repairs("revoke", 3), 1);
  t.equal(repairs("revoke", 2), 0, "the spec has changed");
  t.equal(repairs("revoke"), 0, "a new primary");
  t.equal(repairs("revoke", 3, [wanted.uid]), 0, "a retry");
  t.equal(repairs(OVERLAP_END, 3), 0);
});

t.test("a report names every failed entry, and stays small", async (t) => {
  const problems = new Map(Array.from({ length: 2_000 }, (_, n) => [
    String(n).padEnd(36, "-"),
    { reason: "StatementFailed" as const, message: String(n).padEnd(2_000, "x") },
  ]));
  const state = { clusterUid: "c", revision: 1, databases: [], users: [] };
  const report = buildReport(
    state,
    { changes: new Map(), problems, notes: [], origins: new Map() },
    {
      before: undefined,
      time: "",
    },
  );
  t.equal(report.problems.flatMap(({ uids }) => uids).length, 2_000);
  t.ok(JSON.stringify(report).length < 128_000);
});
