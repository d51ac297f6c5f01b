// `backup changes`: searches a Cluster's archive for the transactions that a user may want to undo.

import { type ArchivedLog, archivedLogFolderBound } from "../../api/backup/log-archive.ts";
import {
  type BinaryLogArchiveIndex,
  listArchiveFolders,
  readArchiveIndex,
} from "../../archive/archive-index.ts";
import { type Clock, formatTime, parseTime } from "../../base/clock.ts";
import { describeError, TerminalError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { createProgressLogger } from "../../base/progress.ts";
import { createChangeScanner, type LoggedChange } from "../../mysql/archive/changes.ts";
import { describeGtidSet, formatGtid, GtidSet } from "../../mysql/replication/gtid.ts";
import { readChunks } from "./download-logs.ts";
import type { CliBackupStorage } from "../offline/access.ts";

export type ArchivedChange = LoggedChange & { readonly time: string; readonly gtid: string };

export type ChangeSearch = {
  readonly since: string;
  /** True if the archive does not reach back to `since`. */
  readonly beginsLater?: boolean;
  /** The time of the newest checkpoint. Later changes may be missing. */
  readonly until: string | undefined;
  /** Oldest first. */
  readonly changes: readonly ArchivedChange[];
  /** How many smaller transactions and older statements are left out. */
  readonly omitted: number;
  /** Why parts of the archive were not searched. */
  readonly problems: readonly string[];
};

type SearchOptions = CliBackupStorage & {
  readonly root: string;
  readonly since: string;
  readonly match: string;
  readonly clock: Clock;
  readonly log: Logger;
};

const MAX_STATEMENTS = 200;
const MAX_TRANSACTIONS_PER_KIND = 10;
const MAX_TEXT_LENGTH = 120;
const UNIT_MS: Readonly<Record<string, number>> = {
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

export function parseSince(text: string, now: number): number {
  const [, count, unit = ""] = /^(\d{1,5})([smhd])$/.exec(text) ?? [];
  const time = count === undefined ? parseTime(text) : now - Number(count) * (UNIT_MS[unit] ?? 0);
  if (time !== undefined) return time;
  throw new TerminalError(
    `--since takes a time such as 2026-01-02T03:04:05Z or an age such as 2h, not "${text}"`,
  );
}

/**
 * Keeps the newest statements, and the largest transactions of each kind. Those that may cascade
 * are ranked apart, because their size is unknown, and never displace one that matches the search.
 */
class ChangeRanking {
  omitted = 0;
  readonly #byKind = new Map<string, ArchivedChange[]>();

  add(change: ArchivedChange, isMatch: boolean): void {
    const key = [change.kind, change.mayCascade, isMatch].join();
    const kept = this.#byKind.get(key) ?? [];
    this.#byKind.set(key, kept);
    kept.splice(kept.findLastIndex(({ bytes }) => bytes <= change.bytes) + 1, 0, change);
    if (kept.length <= (change.kind === "DDL" ? MAX_STATEMENTS : MAX_TRANSACTIONS_PER_KIND)) return;
    kept.shift();
    this.omitted++;
  }

  get changes(): ArchivedChange[] {
    return [...this.#byKind.values()].flat().sort((a, b) =>
      Date.parse(a.time) - Date.parse(b.time)
    );
  }
}

/** A dropped database matches the names of its tables. A compressed transaction matches any text. */
function matches({ kind, statement = "", tables }: LoggedChange, text: string): boolean {
  return kind === "COMPRESSED" ||
    [statement, ...tables].map((one) => one.toLowerCase()).some((one) =>
      one.includes(text) || text.startsWith(`${one}.`)
    );
}

/** @throws StoreError, TerminalError */
export async function findChanges(
  options: SearchOptions,
  signal: AbortSignal,
): Promise<ChangeSearch> {
  const { clock, match, root, store } = options;
  const since = parseSince(options.since, clock.now());
  const epochs = await listArchiveFolders(store, root, signal);
  if (epochs.length === 0) throw new TerminalError(`${root} has no archived binary logs`);
  const ranking = new ChangeRanking();
  const problems: string[] = [];
  let until: string | undefined;
  let beginsLater = true;
  for (const { epoch } of epochs) {
    const index = await readArchiveIndex({ store, root, epoch }, signal);
    const { head, logs } = index;
    beginsLater &&= !logs.some((log) => beganBefore(log, since));
    until = head && "gtids" in head && head.completeUntil || head?.until;
    if (Date.parse(head?.until ?? "") < since) continue;
    const visit: Visitor = ({ committedAt, gtid }, changes) => {
      if (committedAt < since) return;
      for (const change of changes) {
        const isMatch = matches(change, match.toLowerCase());
        // A cascade may have reached the table that the user looks for.
        if (!isMatch && !change.mayCascade) continue;
        const time = new Date(committedAt).toISOString();
        ranking.add({ time, gtid: formatGtid(gtid), ...change }, isMatch);
      }
    };
    problems.push(...await searchHistory(index, { ...options, from: since, visit }, signal));
  }
  return {
    since: formatTime(since),
    beginsLater,
    until,
    changes: ranking.changes,
    omitted: ranking.omitted,
    problems,
  };
}

const beganBefore = ({ folder }: ArchivedLog, time: number): boolean =>
  folder < archivedLogFolderBound(folder.slice(0, folder.lastIndexOf("/")), formatTime(time));

type Visitor = Parameters<typeof createChangeScanner>[0];

/** Visits each transaction once, although the logs of two primaries overlap. Returns the problems. */
async function searchHistory(
  { head, logs }: BinaryLogArchiveIndex,
  options: SearchOptions & { readonly from: number; readonly visit: Visitor },
  signal: AbortSignal,
): Promise<string[]> {
  const { from, visit } = options;
  const wanted = logs.slice(Math.max(0, logs.findLastIndex((log) => beganBefore(log, from))));
  const report = createProgressLogger({
    ...options,
    activity: "searching the archive",
    unit: "bytes",
  });
  const seen = new GtidSet();
  const problems: string[] = [];
  let bytes = 0;
  for (const log of wanted) {
    const scanner = createChangeScanner((transaction, changes) => {
      if (!seen.has(transaction.gtid)) visit(transaction, changes);
      seen.add(transaction.gtid);
    });
    const content = { readBytes: 0, damage: undefined as string | undefined };
    for await (const { data, key } of readChunks(log, content, options, signal)) {
      try {
        scanner.push(data);
      } catch (error) {
        content.damage = `${key} is damaged: ${describeError(error)}`;
      }
      content.readBytes += data.length;
      report(bytes += data.length);
    }
    if (content.damage !== undefined) problems.push(content.damage);
  }
  const missing = new GtidSet(head && "gtids" in head ? head.gtids : "").minus(
    new GtidSet(wanted[0]?.begin?.previous),
  ).minus(seen);
  return missing.size === 0
    ? []
    : [problems[0] ?? `the archive lacks the transactions ${describeGtidSet(String(missing))}`];
}

export function formatChanges(
  { beginsLater, changes, omitted, problems, since, until }: ChangeSearch,
): string {
  // Names and statements are user text, which must not control the terminal.
  const shorten = (text: string): string =>
    text.replace(/[\s\p{Cc}]+/gu, " ").slice(0, MAX_TEXT_LENGTH);
  const rows = [
    ["TIME", "GTID", "TABLES", "CHANGE"],
    ...changes.map(({ bytes, gtid, kind, mayCascade, statement, tables, time }) =>
      [
        time,
        gtid,
        tables.join(),
        statement ?? `${kind}, ${bytes} bytes of rows${mayCascade ? ", plus any cascades" : ""}`,
      ].map(shorten)
    ),
  ];
  const widths = [0, 1, 2].map((column) =>
    Math.max(...rows.map((row) => row[column]?.length ?? 0))
  );
  return [
    ...changes.length === 0
      ? ["No change was found."]
      : rows.map((row) => row.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join("  ")),
    "",
    `Searched from ${since} to ${until ?? "the end of the archive"}.`,
    ...beginsLater
      ? [
        "The archive begins later than that. An earlier Cluster of this name has its own folder: find it with backup list, and search it with backup changes.",
      ]
      : [],
    "The log may omit rows that a foreign key's CASCADE or SET NULL changed; look for the change of the parent table.",
    ...omitted > 0
      ? [
        `${omitted} smaller or older changes are left out; narrow the search with --match or --since.`,
      ]
      : [],
    ...problems.map((problem) => `Warning: the list is incomplete, because ${problem}.`),
  ].join("\n");
}
