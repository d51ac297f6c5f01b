// Which accounts a standby locks and unlocks. integration/agent-replica-accounts runs the statements.

import t from "tap";
import {
  type LockRecord,
  planAccountLocks,
} from "../../../../../src/agent/standby/decide/account-locks.ts";
import type { InventoryAccount } from "../../../../../src/mysql/standby/inventory.ts";

type Account = Partial<InventoryAccount>;
type Row = {
  readonly here: Account;
  readonly there?: Account;
  readonly record?: Partial<LockRecord>;
  readonly declared?: string[];
};

const APP = {
  user: "app",
  host: "%",
  isLocked: false,
  login: "1",
  password: "1",
  rights: [],
  declaredIn: undefined,
};
const LOCKED = { isLocked: true };
const [SEEN, BY_AGENT] = [{ copied: ["app@%"] }, { copied: ["app@%"], locked: ["app@%"] }];
const THEIRS = { declaredIn: "source" };

/** The expected text has the change, and then the record's lists that name the account. */
const ROWS: [string, Row, string][] = [
  ["equal accounts", { here: {}, there: {} }, "copied"],
  ["locked at the source", { here: {}, there: LOCKED }, "lock copied locked"],
  ["dropped at the source", { here: {}, record: SEEN }, "lock copied locked"],
  ["a User that went during the copy", { here: THEIRS }, "lock copied locked"],
  ["a rotated User", { here: THEIRS, there: { ...THEIRS, password: "2" } }, "lock copied locked"],
  [
    "its overlap",
    { here: THEIRS, there: { ...THEIRS, password: "2", oldPassword: "1" } },
    "copied",
  ],
  ["a User's other limits", { here: THEIRS, there: { ...THEIRS, login: "2" } }, "copied"],
  ["another password without a User", { here: {}, there: { password: "2" } }, "copied"],
  ["created here", { here: {} }, ""],
  ["another host at the source", { here: {}, there: { ...LOCKED, host: "10.%" } }, ""],
  ["this Cluster's User, without a list", { here: { declaredIn: "own" }, there: LOCKED }, ""],
  ["a User of an old release", { here: { declaredIn: "" }, there: LOCKED }, ""],
  ["a recreated Cluster's User", { here: { declaredIn: "old" }, record: { ownUids: ["old"] } }, ""],
  ["declared, but not applied yet", { here: THEIRS, record: SEEN, declared: ["app"] }, ""],
  ["root", { here: { user: "root" }, there: { ...LOCKED, user: "root" } }, ""],
  ["still withdrawn", { here: LOCKED, there: LOCKED, record: BY_AGENT }, "copied locked"],
  ["recorded, but not locked yet", { here: {}, record: BY_AGENT }, "lock copied locked"],
  ["unlocked at the source", { here: LOCKED, there: {}, record: BY_AGENT }, "unlock copied locked"],
  ["unlocked on both sides", { here: {}, there: {}, record: BY_AGENT }, "copied"],
  ["locked by an administrator", { here: LOCKED, there: {}, record: SEEN }, "copied"],
  ["a new password", { here: LOCKED, there: { login: "2" }, record: BY_AGENT }, "copied locked"],
  [
    "other privileges",
    { here: LOCKED, there: { rights: ["x"] }, record: BY_AGENT },
    "copied locked",
  ],
];

for (const [name, { declared = [], here, record, there }, expected] of ROWS) {
  const plan = planAccountLocks({
    clusterUid: "own",
    declared,
    local: [{ ...APP, ...here }],
    source: there ? [{ ...APP, ...there }] : [],
    record: { ownUids: [], copied: [], locked: [], ...record },
  });
  const { lock, unlock, record: { copied, locked, ownUids } } = plan;
  const lists = Object.entries({ lock, unlock, copied, locked }).filter(([, one]) =>
    one.length > 0
  );
  t.equal(lists.map(([key]) => key).join(" "), expected, name);
  t.strictSame(ownUids, [...record?.ownUids ?? [], "own"], "the record keeps the Cluster's UIDs");
}
