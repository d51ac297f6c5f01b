// Shows a site's triggers and events to its peer. MySQL hides them from an account that may not
// also drop them, and the peer's account must not write. So the peer takes a named lock as a
// request, and the agent answers with the checksums in a user variable, which performance_schema
// shows. Nothing is stored or logged.

import { z } from "zod";
import { type Clock, startStopwatch } from "../../base/clock.ts";
import { parseJson } from "../../base/json.ts";
import { readHiddenDetails, withHiddenDetails } from "../hidden-details.ts";
import {
  COMPLETE_SCOPE_FORMAT,
  readSchemaObjectChecksums,
  type SchemaObjectChecksums,
  setSessionLimitsForChecksums,
} from "../schemas.ts";
import type { Session } from "../session.ts";

const LOCK = "'mysql-operator.program-checksums'";
const VARIABLE = "mysql_operator_program_checksums";
const POLL_INTERVAL_MS = 250;
const NOW_SQL = "SELECT UNIX_TIMESTAMP(NOW(6)) now";
/** Only the agent's account counts, because any client can set a variable of this name. */
const ANSWER_SQL = `SELECT VARIABLE_VALUE answer
  FROM performance_schema.threads STRAIGHT_JOIN performance_schema.user_variables_by_thread
    ON threads.THREAD_ID = user_variables_by_thread.THREAD_ID
  WHERE PROCESSLIST_USER = ? AND VARIABLE_NAME = '${VARIABLE}'`;

const answerSchema = z.object({
  format: z.string(),
  /** The server's time before the checksums were read. */
  at: z.number(),
  checksums: z.array(z.tuple([z.string(), z.string()])),
  details: z.array(z.tuple([z.string(), z.string()])),
});

export const isProgramKind = (kind: string): boolean => kind === "trigger" || kind === "event";

/** @throws SqlError */
export async function areProgramChecksumsRequested(session: Session): Promise<boolean> {
  const [row] = await session.query(`SELECT IS_USED_LOCK(${LOCK}) IS NOT NULL used`);
  return Number(row?.used) === 1;
}

/** `agent` must stay open, because the answer ends with it. @throws SqlError */
export async function publishProgramChecksums(root: Session, agent: Session): Promise<void> {
  await setSessionLimitsForChecksums(root);
  const at = await readTime(root);
  const checksums = [...await readSchemaObjectChecksums(root, "programs", {})];
  const details = [...await readHiddenDetails(root, "programs", {})];
  const answer = JSON.stringify({ format: COMPLETE_SCOPE_FORMAT, at, checksums, details });
  await agent.query(`SET @${VARIABLE} = ?`, [answer]);
}

/**
 * Returns checksums that were read after this call began. Returns undefined if no agent answers in
 * time, or if its release computes other checksums.
 * @throws SqlError
 */
export async function requestProgramChecksums(
  session: Session,
  options: {
    agentUser: string;
    timeoutMs: number;
    clock: Clock;
    signal: AbortSignal;
    needsHiddenDetails?: boolean;
  },
): Promise<SchemaObjectChecksums | undefined> {
  const { agentUser, clock, signal, timeoutMs } = options;
  const since = await readTime(session);
  const elapsedMs = startStopwatch(clock);
  let answer: z.infer<typeof answerSchema> | undefined;
  while (answer === undefined && elapsedMs() < timeoutMs) {
    await session.query(`DO GET_LOCK(${LOCK}, 0)`); // another holder's request serves as well
    await clock.sleep(POLL_INTERVAL_MS, signal);
    answer = (await session.query(ANSWER_SQL, [agentUser]))
      .map((row) => answerSchema.safeParse(parseJson(String(row.answer))).data)
      .find((one) => one !== undefined && one.at > since);
  }
  await session.query("DO RELEASE_ALL_LOCKS()");
  if (answer?.format !== COMPLETE_SCOPE_FORMAT) return undefined;
  const checksums = new Map(answer.checksums);
  if (!options.needsHiddenDetails) return checksums;
  return withHiddenDetails(checksums, new Map(answer.details));
}

async function readTime(session: Session): Promise<number> {
  return Number((await session.query(NOW_SQL))[0]?.now);
}
