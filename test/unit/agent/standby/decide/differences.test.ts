import t from "tap";
import {
  compareInventories,
  describeDifferences,
  describeObjectDifferences,
} from "../../../../../src/agent/standby/decide/differences.ts";
import { findDifferingKeys, schemaObjectKey } from "../../../../../src/mysql/schemas.ts";
import type { Inventory, InventoryAccount } from "../../../../../src/mysql/standby/inventory.ts";

const EMPTY: Inventory = { settings: {}, accounts: [], runsEvents: true, enabledEvents: [] };

function account(name: string, fields: Partial<InventoryAccount> = {}): InventoryAccount {
  const [user = "", host = "%"] = name.split("@");
  return { user, host, isLocked: false, login: "a", rights: [], declaredIn: undefined, ...fields };
}

function compare(source: Partial<Inventory>, cluster: Partial<Inventory>, isPeer = false) {
  const scope = { clusterUid: "here", replicationUser: "mover", isPeer };
  return compareInventories({ ...EMPTY, ...source }, { ...EMPTY, ...cluster }, scope)
    .map(({ text }) => text);
}

t.test("accounts are compared unless a User or the user has decided", async (t) => {
  const app = account("app");
  const named = account("app@%.example.com");
  const local = account("app@localhost");
  const rows: [InventoryAccount[], InventoryAccount[], string[]][] = [
    [[app], [app], []],
    [[app], [], ["app@% is missing here"]],
    [[], [app], ["app@% exists only here"]],
    [[app], [account("app", { login: "b" })], ["app@% has another password, plugin or limit"]],
    [[account("app", { oldPassword: "a" })], [account("app", { oldPassword: "a" })], []],
    [
      [account("app", { oldPassword: "a" })],
      [app],
      ["app@% has one that works only at the source"],
    ],
    [[app], [account("app", { oldPassword: "a" })], ["app@% has one that works only here"]],
    [[app], [account("app", { rights: ["SELECT"] })], ["app@% has other privileges or roles"]],
    [[app], [account("app", { isLocked: true })], ["app@% is locked only here"]],
    [[account("app", { isLocked: true })], [app], ["app@% is locked only at the source"]],
    [[account("mover"), account("rdsadmin"), account("root")], [account("mysql_innodb_peer")], []],
    [[app], [account("app", { login: "b", rights: ["SELECT"], declaredIn: "here" })], []],
    [[], [account("app", { declaredIn: "here" })], []],
    [[], [account("app", { declaredIn: "there" })], ["app@% exists only here"]],
    [
      [account("app", { declaredIn: "there" })],
      [account("app", { login: "b", declaredIn: "here" })],
      [],
    ],
    [
      [account("app", { declaredIn: "there", rights: ["SELECT"] })],
      [account("app", { declaredIn: "here" })],
      ["app@% has other privileges or roles"],
    ],
    [[named], [named], ["app@%.example.com cannot log in here"]],
    [[named], [], ["app@%.example.com is missing here"]],
    [[named], [account("app@10.%")], []],
    [[named], [{ ...named, isLocked: true }], []],
    [[local], [local], ["app@localhost cannot log in here"]],
    [[local, app], [local, app], []],
    [
      [account("app@10.0.0.0/255.0.0.0"), account("app@fd00::%")],
      [],
      ["app@10.0.0.0/255.0.0.0 is missing here", "app@fd00::% is missing here"],
    ],
  ];
  for (const [source, cluster, expected] of rows) {
    t.strictSame(compare({ accounts: source }, { accounts: cluster }), expected);
  }
  t.strictSame(compare({ accounts: [local] }, { accounts: [local] }, true), [], "peers are alike");
});

t.test("a scheduler that differs matters only with enabled events", async (t) => {
  t.strictSame(compare({ runsEvents: false }, {}), []);
  t.strictSame(compare({ runsEvents: false, enabledEvents: ["a.purge"] }, {}), [
    "a.purge would run here, but not at the source",
  ]);
  t.strictSame(compare({ enabledEvents: ["a.pay"] }, { runsEvents: false }), [
    "a.pay would run at the source, but not here",
  ]);
});

t.test("settings are named with both values, except for SQL text", async (t) => {
  const source = { sql_mode: "", init_connect: "SET @a = 1", collation_server: "utf8_bin" };
  const cluster = { sql_mode: "ANSI", init_connect: "", collation_server: "utf8mb3_bin" };
  t.strictSame(compare({ settings: source }, { settings: cluster }), [
    "sql_mode is '' at the source, but 'ANSI' here",
    "init_connect differs",
  ]);
});

t.test("a missing database stands for its objects, and long lists are cut", async (t) => {
  const checksums = (...objects: string[]) =>
    new Map(objects.map((object) => {
      const [kind = "", schema = "", name = "", checksum = ""] = object.split(" ");
      return [schemaObjectKey({ kind, schema, name }), checksum];
    }));
  const source = checksums("database a", "table a t", "database b", "trigger b g 1");
  const cluster = checksums("database b", "trigger b g 2", "table b doomed");
  const found = describeObjectDifferences(findDifferingKeys(source, cluster), source, cluster);
  t.match(
    describeDifferences(found),
    [/^Schemas: database a is missing here; table b.doomed exists only here; trigger b.g differs\. /],
  );
  t.match(describeDifferences(Array(10).fill(found).flat()), [/; and 10 more\. /]);
});
