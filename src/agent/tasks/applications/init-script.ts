// Splits an init script into statements, and runs them within a time limit.

import type { Clock } from "../../../base/clock.ts";
import { describeError } from "../../../base/errors.ts";
import { fromBinaryText } from "../../../mysql/binary-text.ts";
import { killConnection } from "../../../mysql/clients/connections.ts";
import { DumpError } from "../../../mysql/dump/error.ts";
import { StatementReader } from "../../../mysql/dump/source/statement-reader.ts";
import { type Session, sqlErrno } from "../../../mysql/session.ts";
import { EntryError } from "./references.ts";
import { withoutValues } from "../../../mysql/error-text.ts";

export type InitStatement = { readonly sql: string; readonly place: string };

export type ScriptOutcome = {
  /** Undefined if the script has completed. */
  readonly failure?: string;
  /** After a failure, the statements whose changes are committed or may be. */
  readonly applied: readonly InitStatement[];
};

type ScriptContext = {
  /** The session of the User's account. */
  readonly session: Session;
  readonly root: Session;
  readonly clock: Clock;
  readonly timeLimitMs: number;
};

const ER_PARSE_ERROR = 1064;

/** @throws EntryError */
export function splitScript(script: string): InitStatement[] {
  const reader = new StatementReader();
  try {
    return [...reader.push(Buffer.from(script)), ...reader.end()].flatMap((item) => {
      const { kind, place } = item;
      if (kind === "source") throw new DumpError('"source" is not SQL', place);
      return kind === "statement" ? [{ sql: fromBinaryText(item.sql.text), place }] : [];
    });
  } catch (error) {
    if (!(error instanceof DumpError)) throw error;
    throw new EntryError("InitSqlFailed", `The init SQL was not run: ${error.message}`);
  }
}

/** @throws SqlError if root's session fails, which leaves the outcome unknown */
export async function runScript(
  statements: readonly InitStatement[],
  { clock, root, session, timeLimitMs }: ScriptContext,
): Promise<ScriptOutcome> {
  const id = Number((await session.query("SELECT CONNECTION_ID() id"))[0]?.id);
  let isLate = false;
  const cancel = clock.setTimer(timeLimitMs, () => {
    isLate = true;
    session.close();
  });
  // Without the COMMIT, a transaction that the script leaves open would be lost silently.
  const commit = { sql: "COMMIT", place: statements.at(-1)?.place ?? "line 1" };
  const ran: (InitStatement & { transaction: unknown })[] = [];
  for (const statement of [...statements, commit]) {
    try {
      // The rows are discarded as they arrive.
      for await (const _ of session.stream(statement.sql, 2 * timeLimitMs));
    } catch (error) {
      cancel();
      const open = await readUncommittedTransaction(root, id);
      // The server would go on without its client, and commit.
      await killConnection(root, id);
      const isKnown = sqlErrno(error) !== undefined;
      const applied = ran.filter(({ transaction }) => !isKnown || !open || transaction !== open);
      // A procedure may have committed before it failed.
      const mayHaveRun = !isKnown || /^CALL\b/i.test(statement.sql);
      const cause = isLate ? `killed after ${timeLimitMs / 1_000} s` : describeCause(error);
      return {
        failure: `failed in ${statement.place}: ${cause}`,
        applied: mayHaveRun ? [...applied, statement] : applied,
      };
    }
    ran.push({ ...statement, transaction: await readUncommittedTransaction(root, id) });
  }
  cancel();
  return { applied: [] };
}

async function readUncommittedTransaction(root: Session, connection: number): Promise<unknown> {
  const [row] = await root.query(
    `SELECT EVENT_ID id FROM performance_schema.events_transactions_current
     WHERE THREAD_ID = PS_THREAD_ID(?) AND STATE <> 'COMMITTED'`,
    [connection],
  );
  return row?.id;
}

function describeCause(error: unknown): string {
  const errno = sqlErrno(error);
  if (errno === undefined) return describeError(error);
  return errno === ER_PARSE_ERROR ? "syntax error" : withoutValues(describeError(error), errno);
}
