// Fetches keys and values from the undo Job's Pod with exec. They are never in its log.

import { closeSync, openSync, rmSync, writeFileSync } from "node:fs";
import { POD_PATHS } from "../../api/agent/pod-paths.ts";
import { parseUndoReport, undoFilesOn, type UndoReport } from "../../api/backup/undo-report.ts";
import { describeError } from "../../base/errors.ts";
import type { UndoIo } from "../archive/io.ts";
import { KubectlError } from "../kubectl.ts";

const FILES = undoFilesOn(POD_PATHS.volume);

/** The Job's own container has no shell. */
export const execIn = (
  pod: string,
  script: string,
): string[] => ["exec", pod, "--container=mysql", "--", "sh", "-c", script];

/** Returns the Job's latest report with its keys. @throws KubectlError */
export function fetchReport({ kubectl }: UndoIo, pod: string): UndoReport {
  const report = parseUndoReport(kubectl.run(execIn(pod, `cat ${FILES.report}`)));
  if (report === undefined) throw new KubectlError("the Job's report arrived incomplete");
  return report;
}

/** Lets the Job end. */
export function confirmFetch({ kubectl }: UndoIo, pod: string): void {
  kubectl.run(execIn(pod, `: >${FILES.fetched}`));
}

/** @throws KubectlError if the file exists, or cannot be created */
export function assertCanCreate(file: string): void {
  closeSync(createPrivateFile(file));
  rmSync(file);
}

function createPrivateFile(file: string): number {
  try {
    return openSync(file, "wx", 0o600);
  } catch (error) {
    throw new KubectlError(`cannot create the file for the skipped rows: ${describeError(error)}`);
  }
}

/** Leaves no file unless it has all `count` rows. @throws KubectlError */
export async function saveSkippedRows(
  { kubectl, progress }: UndoIo,
  { count, file, pod }: { readonly count: number; readonly file: string; readonly pod: string },
): Promise<void> {
  const descriptor = createPrivateFile(file);
  try {
    let lines = 0;
    const code = await kubectl.readLines(execIn(pod, `cat ${FILES.skipped}`), async (line) => {
      writeFileSync(descriptor, `${line}\n`);
      lines++;
      return true;
    });
    if (code !== 0 || lines !== count) throw new Error(`${lines} of ${count} rows arrived`);
  } catch (error) {
    rmSync(file);
    throw new KubectlError(`cannot save the skipped rows: ${describeError(error)}`);
  } finally {
    closeSync(descriptor);
  }
  progress(`Saved the skipped rows in ${file}`);
}
