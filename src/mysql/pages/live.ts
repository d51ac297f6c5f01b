// Checks all pages of a running server, in steps.
//
// A page of zeros is damaged only if it is in use and mysqld has written it. So such a page is a
// suspect until the end of the check, and damaged if it is still empty when the checkpoint has passed
// its allocation. A later checkpoint cannot be awaited, because a light load causes none for hours.

import { relative } from "node:path";
import type { Session } from "../session.ts";
import {
  checkPages,
  type PageLayout,
  type PageResults,
  readRange,
  readTablespaceFile,
} from "./check.ts";
import { crc32c } from "./checksums.ts";
import { listEmptyPages, listUsedPages, lsnOf } from "./classify.ts";
import { listInnodbFiles } from "./files.ts";

/** One read. After a bad page, the caller must pause. */
export type LiveStep = {
  readonly unchecked: number;
  readonly isBad: boolean;
  /** Set if no write of mysqld explains the bad page. */
  readonly damage?: string | undefined;
};

type WithSession = <T>(work: (session: Session) => Promise<T>) => Promise<T>;
type Layout = PageLayout & { readonly directory: string; readonly buffer: Buffer };
type StepResults = PageResults & {
  readonly spaceId: number;
  readonly isLast: boolean;
  /** The numbers of the pages that are in use and hold only zeros. */
  readonly zeroed: readonly number[];
  /** Those pages were allocated before this position of the redo log. */
  readonly lsn: number;
};
type Suspects = Pick<StepResults, "lsn" | "spaceId" | "zeroed"> & {
  readonly path: string;
  readonly position: number;
  readonly layout: Layout;
};

/** One extent descriptor page covers at least this much. */
const STEP_BYTES = 1 << 20;
/** Five minutes, at the agent's pace. */
const MAX_CHECKPOINT_PAUSES = 100;
/** An index build writes no redo log, so a checkpoint says nothing about its pages. */
const PROGRESS_SQL = `SELECT VARIABLE_VALUE checkpoint,
    EXISTS (SELECT 1 FROM performance_schema.metadata_locks WHERE OBJECT_TYPE = 'TABLE'
      AND LOCK_TYPE IN ('SHARED_UPGRADABLE', 'SHARED_NO_WRITE', 'EXCLUSIVE')) isAltering
  FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Innodb_redo_log_checkpoint_lsn'`;

/**
 * The check does not get past a bad page until the page is good or gone. The files are listed twice,
 * so that a table that was renamed meanwhile is checked too.
 */
export async function* checkLiveServer(withSession: WithSession): AsyncGenerator<LiveStep> {
  const buffer = Buffer.allocUnsafe(STEP_BYTES);
  const checked = new Set<string>();
  const suspects: Suspects[] = [];
  for (let round = 0; round < 2; round++) {
    const { dataDirectory: directory, files, innodbPageSize } = await withSession(listInnodbFiles);
    const pathsOf = (kinds: RegExp): string[] =>
      files.filter(({ kind }) => kinds.test(kind)).map(({ path }) => relative(directory, path));
    const layout = { buffer, directory, innodbPageSize, systemFiles: pathsOf(/^system/) };
    for (const path of pathsOf(/tablespace$/).filter((one) => !checked.has(one))) {
      checked.add(path);
      yield* checkFile(path, layout, suspects);
    }
  }
  yield* checkSuspects(suspects, withSession);
}

async function* checkFile(
  path: string,
  layout: Layout,
  suspects: Suspects[],
): AsyncGenerator<LiveStep> {
  let lastBad = "";
  for (let position = 0;;) {
    const { bad, isLast, lsn, spaceId, unchecked, zeroed } = await readStep(path, position, layout);
    const seen = bad ? `${spaceId} ${bad.damage} ${crc32c(bad.page)}` : "";
    const damage = seen === lastBad ? bad?.damage : undefined;
    lastBad = seen;
    yield { unchecked, isBad: bad !== undefined, damage };
    if (bad !== undefined) continue;
    if (zeroed.length > 0) suspects.push({ path, position, layout, lsn, spaceId, zeroed });
    if (isLast) return;
    position += STEP_BYTES;
  }
}

async function* checkSuspects(
  suspects: readonly Suspects[],
  withSession: WithSession,
): AsyncGenerator<LiveStep> {
  let pauses = 0;
  for (const { layout, lsn, path, position, spaceId, zeroed } of suspects) {
    for (;;) {
      const [progress] = await withSession((session) => session.query(PROGRESS_SQL));
      const now = await readStep(path, position, layout);
      const page = now.zeroed.find((one) => zeroed.includes(one));
      if (page === undefined || now.spaceId !== spaceId) break;
      const isWritten = Number(progress?.checkpoint) >= lsn && !Number(progress?.isAltering);
      if (!isWritten && pauses++ === MAX_CHECKPOINT_PAUSES) {
        return yield { unchecked: 1, isBad: false };
      }
      const damage = isWritten ? `page ${page} of ${path} holds only zeros` : undefined;
      yield { unchecked: 0, isBad: true, damage };
    }
    yield { unchecked: 0, isBad: false };
  }
}

/** Reads the header anew, because the server may drop, truncate or rebuild the file at any time. */
async function readStep(path: string, position: number, layout: Layout): Promise<StepResults> {
  const { buffer, directory } = layout;
  const file = await readTablespaceFile(directory, path, layout);
  const bytes = await readRange(`${directory}/${path}`, position, buffer);
  const isLast = bytes.length < STEP_BYTES || !file.hasHeader;
  const step = { spaceId: file.id, isLast, zeroed: [], lsn: 0 };
  if (!file.hasHeader) return { ...step, unchecked: Math.sign(bytes.length) };
  // The header on disk can be older than a change of the tablespace's encryption.
  const results = checkPages(bytes, position, { ...file, isEncrypted: true });
  // The system tablespace can continue in other files, and reserves pages that it never writes.
  if (file.id === 0) return { ...step, ...results };
  if (isLast && position + bytes.length < file.pages * file.pageBytes) {
    const bad = { damage: `${path} is truncated`, page: Buffer.alloc(0) };
    return { ...step, ...results, bad };
  }
  const empty = listEmptyPages(bytes, position, file);
  if (empty.length === 0) return { ...step, ...results };
  const descriptorsAt = position - position % file.pageBytes ** 2;
  const descriptors = Buffer.alloc(file.pageBytes);
  await readRange(`${directory}/${path}`, descriptorsAt, descriptors);
  const zeroed = listUsedPages(empty, descriptors, file, layout.innodbPageSize);
  return { ...step, ...results, zeroed, lsn: lsnOf(descriptors) };
}
