// The order of a clone's steps, and how the action judges its end.

import t from "tap";
import type { ActionContext } from "../../../../../src/agent/act/call.ts";
import { cloneFrom } from "../../../../../src/agent/act/copy/clone.ts";
import { systemClock } from "../../../../../src/base/clock.ts";
import { Secret } from "../../../../../src/base/secret.ts";
import { SqlError } from "../../../../../src/mysql/session.ts";
import { DONOR, out } from "../../decide/case-builders.ts";

type End =
  | "completes"
  | "is refused"
  | "is lost in a crash"
  | "loses its donor"
  | "meets MyISAM"
  | "meets a write";

const BY_HAND = "6d385d1b-0000-4000-8000-63c11f89eb77:1";

/** Runs the action, and returns its steps and its error. */
async function clone(end: End, ca?: string): Promise<{ steps: string[]; error?: string }> {
  const steps: string[] = [];
  const query = async (sql: string, values: unknown[] = []) => {
    if (sql.includes("clone_status")) {
      return end === "loses its donor"
        ? [{ state: "In Progress", connection: 7, donor: DONOR }]
        : [];
    }
    if (sql.includes("MAX_EXECUTION_TIME")) {
      return end === "meets MyISAM" && sql.includes("ENGINE") ? [{ name: "app.old" }] : [];
    }
    if (sql.endsWith("gtid_executed executed")) {
      return [{ executed: end === "meets a write" ? BY_HAND : "" }];
    }
    if (sql.includes("ssl_ca file")) return [{ file: "/tls/ca.crt" }];
    if (/^\s*(SELECT|SHOW)/.test(sql)) return [{ awaitsClone: Number(end !== "completes") }];
    steps.push(sql.includes("clone_ssl_ca") ? `verify ${values}` : sql);
    if (!sql.startsWith("CLONE")) return [];
    throw new SqlError("too many clones", end === "is refused" ? { errno: 3634 } : {});
  };
  const options = {
    local: { withSession: (use: (session: object) => unknown) => use({ query }) },
    cluster: {},
    clock: { ...systemClock, sleep: () => new Promise(setImmediate) },
    login: async () => ({ user: "agent", password: new Secret("x"), ca }),
    open: async () => {
      if (steps.length > 0) throw new SqlError("refused", { refused: true });
      return { query, close() {}, [Symbol.dispose]() {} };
    },
  };
  const permit = { isStillHeld: () => true, release: async () => steps.push("release the Lease") };
  return await cloneFrom(DONOR, out(), { options, permit } as unknown as ActionContext)
    .then(() => ({ steps }), ({ message }) => ({ steps, error: message }));
}

t.test("the server is marked before anything is erased, and erased under the Lease", async (t) => {
  const { error, steps } = await clone("completes");
  const found = steps.flatMap((step) =>
    /mysql_operator_clone|DROP SCHEMA|RESET BINARY LOGS|release the Lease/.exec(step) ?? []
  );
  t.strictSame(found, [
    "mysql_operator_clone",
    "DROP SCHEMA",
    "RESET BINARY LOGS",
    "release the Lease",
  ]);
  t.equal(error, undefined);
});

t.test("nothing is erased for a donor whose copy could not join", async (t) => {
  const { error, steps } = await clone("meets MyISAM");
  t.match(error, /has tables without InnoDB/);
  t.strictSame(steps, []);
});

t.test("a server that was written to since the decision keeps its data", async (t) => {
  const { error, steps } = await clone("meets a write");
  t.match(error, `executed ${BY_HAND}`);
  t.notMatch(steps.join(), /mysql_operator_clone|DROP SCHEMA|RESET BINARY LOGS|CLONE/);
});

t.test("mysqld verifies the donor if the agent does", async (t) => {
  t.ok((await clone("completes", "PEM")).steps.includes("verify /tls/ca.crt"));
  t.ok((await clone("completes")).steps.includes("verify "));
});

t.test("a clone fails unless the mark is gone", async (t) => {
  t.match((await clone("is refused")).error, /failed: too many clones/);
  t.match((await clone("is lost in a crash")).error, /failed: it was interrupted/);
});

t.test("a clone is cancelled when its donor has stopped", async (t) => {
  const { error, steps } = await clone("loses its donor");
  t.match(error, /has left the group/);
  t.equal(steps.at(-1), "KILL QUERY 7");
});
