// Pure: the result of a search as text. GTID sets and lists of tables are never shortened.

import type { SearchSummary } from "../../api/backup/search-summary.ts";
import { TerminalError } from "../../base/errors.ts";
import { alignColumns } from "../../base/table.ts";
import { ROW_CHANGES } from "../../mysql/archive/changes.ts";
import { durationOf, LIST_TOO_LONG } from "./change-ranking.ts";
import type { ArchivedLoad } from "./change-loads.ts";
import type { ArchivedChange } from "./change-runs.ts";
import type { ChangeSearch } from "./changes.ts";

const MAX_STATEMENT_LENGTH = 120;
/** A longer cell gets a line of its own. */
const MAX_COLUMN_WIDTH = 60;
const MAX_OMITTED_TABLES = 5;
const NOTHING_FOUND = "No change was found. CREATE and statements about accounts are never listed.";
/** By default, the kubelet rotates a log at 10 MiB, including a prefix for each line. */
const MAX_POD_LOG_BYTES = 6 << 20;
/** The archive's checkpoints have whole seconds. */
const RECENT_MS = 2_000;
const NO_SET = "(too scattered)";
const UNDO_MARK = "[undo]";
const COPY_MARK = "[copy only]";
const OTHER_MARK = "[other table]";
/** A termination message holds 4 KiB. */
const MAX_SUMMARY_SET_LENGTH = 3_000;

/** Names and statements are user text, which must not control the terminal. */
const printable = (text: string): string => text.replace(/[\s\p{Cc}]+/gu, " ");

function formatSpan(ms: number): string {
  const seconds = Math.max(1, Math.round(ms / 1000));
  if (seconds < 120) return `${seconds}s`;
  return seconds < 7200 ? `${Math.round(seconds / 60)}m` : `${Math.round(seconds / 3600)}h`;
}

function describeChange(change: ArchivedChange): string {
  const { counts, statement, transactions } = change;
  if (statement !== undefined) return printable(statement).slice(0, MAX_STATEMENT_LENGTH);
  const kinds = ROW_CHANGES.flatMap((kind) => {
    const rows = counts.reduce((sum, one) => one.kind === kind ? sum + one.rows : sum, 0);
    return rows === 0 ? [] : `${kind}, ${rows} ${rows === 1 ? "row" : "rows"}`;
  });
  return [
    kinds.join("; "),
    transactions > 1 && ` in ${transactions} transactions over ${formatSpan(durationOf(change))}`,
    change.hasSeveralSessions && " from several sessions",
    change.mayCascade && ", plus any cascades",
    change.isPartial && " (partial)",
  ].filter(Boolean).join("");
}

function markOf({ isOtherTable, isUndo, needsCopy }: ArchivedChange): string {
  if (isUndo) return ` ${UNDO_MARK}`;
  if (isOtherTable) return ` ${OTHER_MARK}`;
  return needsCopy ? ` ${COPY_MARK}` : "";
}

function describeLoad(load: ArchivedLoad): string {
  const { endTime, gtids = `${NO_SET}; add --all`, isPartial, time, transactions } = load;
  if (isPartial) {
    return `At ${time}, a dump file was being loaded. Widen --since or --until for its GTID set.`;
  }
  const text = `From ${time}, one session dropped and created tables, as a dump file does.\n` +
    `To revert that as a whole, use its ${transactions} transactions: ${gtids}`;
  if (!load.mayContinue) return text;
  return `${text}\nWarning: this set may lack the end of the load, because the log does not have ` +
    "the session of the next transactions, as before a failover. " +
    `List them with --since ${endTime} --each --match DATABASE, and add those of the load.`;
}

function listNotes(search: ChangeSearch): string[] {
  const { beginsLater, changes, omitted, omittedTables, problems, since, until } = search;
  const start = beginsLater ? "the start of the archive" : since;
  const more = omittedTables.length - MAX_OMITTED_TABLES;
  const tables = printable(omittedTables.slice(0, MAX_OMITTED_TABLES).join(", ")) +
    (more > 0 ? ` and ${more} more` : "");
  const reachesEnd = ({ endTime, isPartial, transactions }: ArchivedChange): boolean =>
    transactions > 1 && !isPartial && Date.parse(endTime) > Date.parse(until ?? "") - RECENT_MS;
  return [
    `Searched from ${start} to ${until ?? "the end of the archive"}.`,
    "The log may omit rows that a foreign key's CASCADE or SET NULL changed; look for the parent table.",
    omitted > 0 &&
    `${omitted} smaller or older changes are left out, in ${tables}. --all lists them.`,
    changes.some(reachesEnd) &&
    "A run reaches the end of that period. If it was still going on, search again for its full set.",
    changes.some(({ isPartial }) => isPartial) &&
    "(partial): the run continues outside that period. Widen --since or --until for its full set.",
    changes.some(({ gtids }) => gtids === undefined) &&
    `${NO_SET}: the GTID set is too long. Add --all, with --match or a shorter period.`,
    changes.some(({ hasSeveralSessions }) => hasSeveralSessions) &&
    "A run from several sessions may include other clients' writes. --each lists its transactions.",
    changes.some(({ isUndo }) => isUndo) &&
    `${UNDO_MARK}: an undo wrote this to repair a mistake. Reverting it repeats the mistake.`,
    changes.some(({ isUndo, needsCopy }) => needsCopy && !isUndo) &&
    `${COPY_MARK}: undo --apply cannot revert this kind of change, or the table was altered since.`,
    changes.some(({ isOtherTable }) => isOtherTable) &&
    `${OTHER_MARK}: this does not match. It matters only if a foreign key leads to your table.`,
    ...search.loads?.map(describeLoad) ?? [],
    ...problems.map((problem) => `Warning: the list is incomplete, because ${problem}.`),
  ].flatMap((note) => note || []);
}

export function formatChanges(search: ChangeSearch): string {
  const head = ["TIME", "GTIDS", "TABLES"];
  const rows = [
    { cells: head, text: "CHANGE" },
    ...search.changes.map((change) => ({
      cells: [change.time, change.gtids ?? NO_SET, printable(change.tables.join())],
      text: describeChange(change) + markOf(change),
    })),
  ];
  const isLong = (cell: string): boolean => cell.length > MAX_COLUMN_WIDTH;
  const shorten = (cell: string): string => isLong(cell) ? "(below)" : cell;
  const aligned = alignColumns(rows.map(({ cells, text }) => [...cells.map(shorten), text]));
  const lines = rows.flatMap(({ cells }, row) => [
    aligned[row],
    ...cells.flatMap((cell, at) => isLong(cell) ? `  ${head[at]}: ${cell}` : []),
  ]);
  const list = search.changes.length === 0 ? [NOTHING_FOUND] : lines;
  return [...list, "", ...listNotes(search)].join("\n");
}

export function summarizeSearch(search: ChangeSearch): SearchSummary {
  const { archivedGtids, beginsLater = false, changes, until } = search;
  const mistakes = changes.filter(({ isUndo }) => !isUndo);
  const fits = (archivedGtids ?? "").length <= MAX_SUMMARY_SET_LENGTH;
  return {
    canApply: mistakes.some(({ needsCopy }) => !needsCopy),
    needsCopy: mistakes.some(({ needsCopy }) => needsCopy),
    beginsLater,
    archiveEnd: archivedGtids === undefined
      ? undefined
      : { until, gtids: fits ? archivedGtids : undefined },
  };
}

/** JSON takes one line. @throws TerminalError if a rotation could cut off the list's beginning */
export function formatChangesForPodLog(search: ChangeSearch, asJson: boolean): string {
  const text = asJson ? JSON.stringify(search) : formatChanges(search);
  if (Buffer.byteLength(text) > MAX_POD_LOG_BYTES) throw new TerminalError(LIST_TOO_LONG);
  return `${text}\n`;
}
