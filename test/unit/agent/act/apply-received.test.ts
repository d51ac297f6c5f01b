// applyReceivedTransactions() against a scripted server: when it stops the applier, and what it reports.

import t from "tap";
import { ApplyCrash, applyReceivedTransactions } from "../../../../src/agent/act/apply-received.ts";
import { type Session, SqlError } from "../../../../src/mysql/session.ts";
import { GROUP } from "../builders.ts";

type Look = { readonly backlog: string; readonly state: "ON" | "OFF" };

const from = (first: number): Look => ({ backlog: `${GROUP}:${first}-999`, state: "ON" });
const DONE: Look = { backlog: "", state: "ON" };

/** START, STOP and the error, in order. `look` is what the nth reading of the backlog finds. */
async function apply(look: (n: number) => Look, leasedLooks = Infinity): Promise<string[]> {
  const seen: string[] = [];
  let looks = 0;
  const query = (sql: string) => {
    if (/^(START|STOP) /.test(sql)) seen.push(sql.split(" ")[0] ?? "");
    const error = { channel: "group_replication_applier", number: 1062, message: "Duplicate" };
    return Promise.resolve([sql.includes("backlog") ? look(looks++) : error]);
  };
  const permit = { isStillHeld: () => looks < leasedLooks, signal: new AbortController().signal };
  await applyReceivedTransactions({ query } as unknown as Session, permit)
    .catch(({ message }) => seen.push(message));
  return seen;
}

t.test("applying a backlog does not time out while the backlog shrinks", async (t) => {
  t.same(await apply((n) => n < 500 ? from(1 + Math.floor(n / 50)) : DONE), ["START", "STOP"]);
});

t.test("an applier that fails is reported with its error", async (t) => {
  const seen = await apply((n) => ({ ...from(5), state: n < 2 ? "ON" : "OFF" }));
  t.match(seen, ["START", /:5-999.* are not applied: .*error 1062: Duplicate/]);
});

t.test("an applier that commits nothing is reported, and left running", async (t) => {
  t.match(await apply(() => from(5)), ["START", /committed nothing for 60 s/]);
});

t.test("applying stops when the Lease is lost", async (t) => {
  t.match(await apply((n) => from(n + 1), 3), ["START", /the Lease was lost/]);
  t.match(await apply(() => DONE, 0), [/the Lease was lost/]);
});

t.test("only a connection that the server has closed counts as a crash", async (t) => {
  const isCrash = async (error: SqlError, broken: boolean): Promise<boolean> => {
    const session = { broken, query: () => Promise.reject(error) } as unknown as Session;
    const permit = { isStillHeld: () => true, signal: new AbortController().signal };
    return await applyReceivedTransactions(session, permit).catch((e) => e) instanceof ApplyCrash;
  };
  t.ok(await isCrash(new SqlError("the connection was lost", {}), true));
  t.notOk(await isCrash(new SqlError("no answer", { timedOut: true }), true));
  t.notOk(await isCrash(new SqlError("refused", { errno: 3139 }), false));
});
