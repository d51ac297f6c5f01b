// The states in which a client can leave its connection, as the product of six choices.

import { once } from "node:events";
import { type Connection, createConnection } from "mysql2";
import { Chance } from "../model/random.ts";

/** `$` stands for the connection's own number, so that no two connections share a table. */
const BEGINNINGS = {
  autocommit: [],
  BEGIN: ["BEGIN"],
  "autocommit=0": ["SET autocommit = 0"],
  snapshot: ["START TRANSACTION WITH CONSISTENT SNAPSHOT"],
  "READ ONLY": ["START TRANSACTION READ ONLY"],
  chained: ["BEGIN", "COMMIT AND CHAIN"],
  "XA active": ["XA START 'x$'"],
  "XA idle": ["XA START 'x$'"],
  "XA prepared": ["SET xa_detach_on_prepare = OFF", "XA START 'x$'"],
  "XA detached": ["XA START 'x$'"],
} as const;
const XA_ENDINGS: Partial<Record<keyof typeof BEGINNINGS, readonly string[]>> = {
  "XA idle": ["XA END 'x$'"],
  "XA prepared": ["INSERT INTO app.c$ VALUES (3)", "XA END 'x$'", "XA PREPARE 'x$'"],
  "XA detached": ["INSERT INTO app.c$ VALUES (3)", "XA END 'x$'", "XA PREPARE 'x$'"],
};
const LOCKS = {
  "no lock": [],
  "metadata lock": ["SELECT * FROM app.c$"],
  "shared row lock": ["SELECT * FROM app.c$ FOR SHARE"],
  "written row": ["INSERT INTO app.c$ VALUES (2)"],
  "named lock": ["DO GET_LOCK('c$', 0)"],
  HANDLER: ["HANDLER app.c$ OPEN"],
  "LOCK TABLES": ["LOCK TABLES app.c$ WRITE, app.altered READ"],
} as const;
const SAVEPOINTS = {
  "no savepoint": [],
  savepoint: ["SAVEPOINT s"],
  "rollback to savepoint": ["SAVEPOINT s", "SELECT * FROM app.c$", "ROLLBACK TO s"],
} as const;
const FAILURES = {
  "no failure": [],
  "duplicate key": ["INSERT INTO app.c$ VALUES (1)"],
  "missing table": ["SELECT * FROM app.missing"],
  "syntax error": ["SELEKT"],
} as const;
/** This result is far larger than the sockets' buffers. */
const UNREAD_SQL = "SELECT REPEAT('x', 50000) FROM app.altered";

export type ConnectionState = {
  readonly beginning: keyof typeof BEGINNINGS;
  readonly lock: keyof typeof LOCKS;
  readonly savepoint: keyof typeof SAVEPOINTS;
  readonly failure: keyof typeof FAILURES;
  readonly result: "results read" | "result unread";
  readonly user: "app" | "root";
};

const keysOf = <T extends object>(choices: T): (keyof T)[] => Object.keys(choices) as (keyof T)[];

/** An idle transaction after a failed statement, which MySQL's own timeout does not end. */
export const FAILED_STATEMENT: ConnectionState = {
  beginning: "BEGIN",
  lock: "no lock",
  savepoint: "no savepoint",
  failure: "duplicate key",
  result: "results read",
  user: "app",
};

/** Every state that MySQL allows, in the seed's order. */
export function drawStates(seed: number): ConnectionState[] {
  const all = keysOf(BEGINNINGS).flatMap((beginning) =>
    keysOf(LOCKS).flatMap((lock) =>
      keysOf(SAVEPOINTS).flatMap((savepoint) =>
        keysOf(FAILURES).flatMap((failure) =>
          (["results read", "result unread"] as const).flatMap((result) =>
            (["app", "root"] as const).map((user) => ({
              beginning,
              lock,
              savepoint,
              failure,
              result,
              user,
            }))
          )
        )
      )
    )
  );
  return new Chance(seed).shuffled(all.filter(isPossible));
}

function isPossible({ beginning, lock, result, savepoint, user }: ConnectionState): boolean {
  // Only an administrator may set xa_detach_on_prepare.
  if (beginning === "XA prepared" && user !== "root") return false;
  const isXa = beginning.startsWith("XA");
  if (result === "result unread" && ["XA idle", "XA prepared"].includes(beginning)) return false;
  if (beginning === "READ ONLY" && ["written row", "LOCK TABLES"].includes(lock)) return false;
  if (isXa && lock === "LOCK TABLES") return false;
  // LOCK TABLES commits, so a transaction follows it only without autocommit.
  const hasTransaction = lock === "LOCK TABLES"
    ? beginning === "autocommit=0"
    : beginning !== "autocommit";
  return hasTransaction || savepoint !== "rollback to savepoint";
}

export const describeState = (state: ConnectionState): string => Object.values(state).join(", ");

export const isPrepared = ({ beginning }: ConnectionState): boolean =>
  beginning === "XA prepared" || beginning === "XA detached";

/** Creates the table of the connection with this number. */
export const tableStatements = (n: number): string[] => [
  `CREATE TABLE app.c${n} (id INT PRIMARY KEY)`,
  `INSERT INTO app.c${n} VALUES (1)`,
];

export type HeldState = { readonly id: number; readonly close: () => void };
type Login = { readonly host: string; readonly port: number; readonly password: string };

/** Connects, and brings the connection into the state. @throws if a statement's outcome differs */
export async function enterState(
  state: ConnectionState,
  n: number,
  login: Login,
): Promise<HeldState> {
  const connection: Connection = createConnection({
    ...login,
    user: state.user,
    ssl: { rejectUnauthorized: false },
  });
  connection.on("error", () => {}); // the agent closes it
  const run = async (statements: readonly string[], mustFail = false): Promise<void> => {
    for (const sql of statements) {
      const error = await connection.promise().query(sql.replaceAll("$", String(n)))
        .then(() => undefined, (error: Error) => error);
      if (mustFail === (error !== undefined)) continue;
      throw new Error(`${describeState(state)}: ${sql}: ${error?.message ?? "no error"}`);
    }
  };
  await run([...BEGINNINGS[state.beginning], ...LOCKS[state.lock], ...SAVEPOINTS[state.savepoint]]);
  await run(FAILURES[state.failure], true);
  await run(XA_ENDINGS[state.beginning] ?? []);
  if (state.result === "result unread") {
    await once(connection.query(UNREAD_SQL).on("error", () => {}), "fields");
    connection.pause();
  }
  return { id: connection.threadId, close: () => connection.destroy() };
}
