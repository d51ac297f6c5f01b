// When a running switchover closes each kind of client, and what a slow one reports.

import t from "tap";
import {
  decideOverdueClients,
  describeStalledSwitchover,
  type Refusal,
} from "../../../../src/agent/decide/switchover-deadline.ts";
import { PEER_USER } from "../../../../src/api/cluster/replica-fields.ts";
import type { Client } from "../../../../src/mysql/clients/activity.ts";

const TRANSACTION = { id: 7, user: "app", seconds: 9 };
const IN_TRANSACTION = { transactions: [TRANSACTION] };
const LATE = { earlierIds: new Set<number>() };
const UPDATE = { statement: "UPDATE", writes: true };
const REFUSAL: Refusal = {
  elapsedMs: 0,
  clients: [],
  transactions: [],
  earlierIds: new Set([7]),
  administrators: ["root"],
};

const CLIENTS: readonly [string, Partial<Client>, Partial<Refusal>, number | undefined][] = [
  // name, client, refusal, closed after ms
  ["a table lock", { lock: "LOCK TABLES" }, {}, 0],
  ["a long write", { ...UPDATE, seconds: 2 }, {}, 0],
  ["a short write", UPDATE, {}, 2_000],
  ["an idle transaction", {}, IN_TRANSACTION, 2_000],
  ["an administrator's transaction", { user: "root" }, IN_TRANSACTION, 2_000],
  ["a long read of a table", { statement: "SELECT", seconds: 900 }, IN_TRANSACTION, 2_000],
  ["a statement that uses no table", { statement: "SELECT" }, {}, 2_500],
  ["a client that shows no transaction", {}, {}, 2_500],
  ["an administrator who shows none", { user: "root" }, {}, 2_500],
  ["an application that connected later", {}, LATE, 2_500],
  ["an administrator who connected later", { user: "root" }, LATE, undefined],
  ["that administrator's query", { user: "root" }, { ...LATE, ...IN_TRANSACTION }, undefined],
  ["that administrator's lock", { user: "root", lock: "LOCK TABLES" }, LATE, 0],
  ["a later client that may be one", {}, { ...LATE, administrators: undefined }, undefined],
  ["the other site's agent", { user: PEER_USER }, {}, undefined],
  ["that agent's transaction", { user: PEER_USER }, IN_TRANSACTION, 2_000],
];

for (const [name, client, changes, expected] of CLIENTS) {
  t.test(`deadline: ${name}`, async (t) => {
    const clients = [{ id: 7, user: "app", seconds: 0, ...client }];
    const closedAfter = [0, 1_999, 2_000, 2_499, 2_500, 900_000].find((elapsedMs) =>
      decideOverdueClients({ ...REFUSAL, ...changes, clients, elapsedMs }).length === 1
    );
    t.equal(closedAfter, expected);
  });
}

t.test("the known blockers come first, because a warning names only a few clients", async (t) => {
  const clients = [6, 7].map((id) => ({ id, user: "app", seconds: 0 }));
  const overdue = decideOverdueClients({
    ...REFUSAL,
    ...IN_TRANSACTION,
    clients,
    elapsedMs: 2_500,
  });
  t.strictSame(overdue.map(({ id, kind }) => `${id} ${kind}`), ["7 open transaction", "6 idle"]);
});

const STALLS: readonly [string, Partial<Refusal>, number[], RegExp][] = [
  // name, refusal, closed connections, message
  ["a spared transaction", IN_TRANSACTION, [], /for connection 7 \(user "app".* Run KILL 7 there/],
  ["a rollback", IN_TRANSACTION, [7], /for the rollback of connection 7 .* Let it finish/],
  ["no transaction", {}, [7], /for Group Replication/],
  ["a new query", { transactions: [{ ...TRANSACTION, seconds: 1 }] }, [], /for Group Replication/],
];

for (const [name, changes, closed, expected] of STALLS) {
  t.test(`slow switchover: ${name}`, async (t) => {
    const describe = (elapsedMs: number): string | undefined =>
      describeStalledSwitchover(
        { ...REFUSAL, ...changes, elapsedMs },
        { closedIds: new Set(closed), member: "main-0" },
      );
    t.equal(describe(4_999), undefined);
    t.match(describe(5_000), expected);
    t.match(describe(5_000), /^main-0 refuses writes.* Do not kill the connection that runs/);
    t.equal(describe(60_000), describe(5_000), "the message does not change with time");
  });
}
