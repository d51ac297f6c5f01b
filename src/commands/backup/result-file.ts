// Writes a Job's result or error to its container's termination message, where the operator reads it.

import { readFile, writeFile } from "node:fs/promises";
import { TEMP_SERVER_ERRORS_FILE, TEMP_SERVER_EXIT_CODE_FILE } from "../../api/agent/pod-paths.ts";
import { type JobFacts, renderJobResult } from "../../api/backup/job-result.ts";
import { BeyondArchiveError } from "../../backup/archive/target.ts";
import { DamagedCopyError } from "../../backup/create/check-pages.ts";
import { describeError, TerminalError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { failureCauseFromLog } from "../../controllers/pod-problem.ts";

type ResultOptions = {
  readonly resultFile: string;
  readonly runDirectory: string;
  readonly log: Logger;
};
export type Reports = {
  readonly note: (facts: JobFacts) => void;
  readonly reportDeletion: () => Promise<void>;
};

/**
 * Error text is truncated to this length to fit in the container's termination message. If that
 * message were too long, the kubelet would drop its beginning.
 */
const MAX_ERROR_LENGTH = 2_000;

/** Runs `work`, and writes its result or its error to the result file. */
export async function writeJobResult(
  options: ResultOptions,
  work: (reports: Reports) => Promise<string | void>,
): Promise<void> {
  let facts: JobFacts | undefined;
  const writeResult = (text: string) => writeFile(options.resultFile, renderJobResult(facts, text));
  // A restore calls this before it deletes the volume's previous data. The notice goes into the
  // result file at once, so the operator learns of the deletion even if this process is killed.
  const reportDeletion = (): Promise<void> => {
    facts = { data: "deleted" };
    return writeResult("");
  };
  try {
    await writeResult(await work({ reportDeletion, note: (known) => facts = known }) ?? "");
  } catch (thrown) {
    const isCauseKnown = thrown instanceof DamagedCopyError;
    const error = isCauseKnown ? thrown : await readTemporaryServerError(options) ?? thrown;
    if (error !== thrown) {
      options.log.warn("the temporary mysqld exited", { err: describeError(thrown) });
    }
    if (error instanceof TerminalError) {
      // `kubectl mysql undo` reads this field.
      options.log.info("the request is refused", {
        isBeyondArchive: error instanceof BeyondArchiveError,
      });
    }
    await writeResult(describeError(error).slice(0, MAX_ERROR_LENGTH));
    throw error;
  }
}

/**
 * Returns the error that this Pod's temporary mysqld logged before it exited. Returns undefined if
 * that mysqld has not failed or has logged no error.
 */
async function readTemporaryServerError(
  { runDirectory }: ResultOptions,
): Promise<Error | undefined> {
  const read = (name: string) => readFile(`${runDirectory}/${name}`, "utf8").catch(() => "");
  const code = (await read(TEMP_SERVER_EXIT_CODE_FILE)).trim();
  // Read the first three log lines, because an InnoDB error can span three: the first has the
  // operating system's error, and the third names the affected file.
  const errors = (await read(TEMP_SERVER_ERRORS_FILE)).split("\n").slice(0, 3);
  const cause = errors.map(failureCauseFromLog).join(" ").trim().replace(/\.$/, "");
  if (code === "" || code === "0" || cause === "") return undefined;
  const message = `mysqld cannot run on the backup's data and exited with code ${code}: ${cause}`;
  // mysqld exits with code 1 on an error that a retry cannot fix. Any other code means a crash or a
  // signal, so a retry may work.
  return code === "1" ? new TerminalError(message) : new Error(message);
}
