// `backup changes`: searches a Cluster's archive for the transactions that a user may want to undo.

import { type ArchivedLog, archivedLogFolderBound } from "../../api/backup/log-archive.ts";
import {
  type BinaryLogArchiveIndex,
  listArchiveFolders,
  readArchiveIndex,
} from "../../archive/archive-index.ts";
import { type Clock, formatExactTime, formatTime } from "../../base/clock.ts";
import { TerminalError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { createProgressLogger } from "../../base/progress.ts";
import { parseTypedPeriod } from "../../base/typed-time.ts";
import { type LoggedChange, scanChanges } from "../../mysql/archive/changes.ts";
import { describeGtidSet, GtidSet } from "../../mysql/replication/gtid.ts";
import { type ArchivedLoad, LoadFinder } from "./change-loads.ts";
import { ChangeRanking } from "./change-ranking.ts";
import { type ArchivedChange, MAX_PAUSE_MS, RunFinder } from "./change-runs.ts";
import { readChunks } from "./download-logs.ts";
import type { CliBackupStorage } from "../offline/access.ts";

export type ChangeSearch = {
  readonly since: string;
  /** True if the archive does not reach back to `since`. */
  readonly beginsLater?: boolean;
  /** The requested end, or the newest checkpoint if that is earlier. Later changes may be missing. */
  readonly until: string | undefined;
  /** The archive's transactions. Absent if the requested period ends before the archive does. */
  readonly archivedGtids?: string | undefined;
  /** Oldest first. */
  readonly changes: readonly ArchivedChange[];
  /** The loaded dump files, each with all of its transactions. They overlap `changes`. */
  readonly loads?: readonly ArchivedLoad[];
  /** How many smaller changes and older statements are left out. */
  readonly omitted: number;
  readonly omittedTables: readonly string[];
  /** Why parts of the archive were not searched. */
  readonly problems: readonly string[];
};

type SearchOptions = CliBackupStorage & {
  readonly root: string;
  readonly since: string;
  readonly until?: string;
  readonly match: string;
  /** Leaves out no change, however small. */
  readonly all?: boolean;
  /** Like `all`, but with a line for each transaction. */
  readonly each?: boolean;
  readonly clock: Clock;
  readonly log: Logger;
};

/** How many ranges a listed GTID set may have. */
const MAX_RANGES = { ranked: 1_000, all: 250_000 };
const MAX_LOADS = 5;

/** A dropped database matches the names of its tables. */
function matches({ statement = "", tables }: LoggedChange, text: string): boolean {
  return [statement, ...tables].map((one) => one.toLowerCase()).some((one) =>
    one.includes(text) || text.startsWith(`${one}.`)
  );
}

/** @throws StoreError, TerminalError */
export async function findChanges(
  options: SearchOptions,
  signal: AbortSignal,
): Promise<ChangeSearch> {
  const { clock, each = false, root, store } = options;
  const [all, match] = [options.all || each, options.match.toLowerCase()];
  const period = parseTypedPeriod(options.since, options.until, clock.now());
  if ("problem" in period) throw new TerminalError(period.problem);
  const epochs = await listArchiveFolders(store, root, signal);
  if (epochs.length === 0) throw new TerminalError(`${root} has no archived binary logs`);
  const ranking = new ChangeRanking(all);
  const onChange = (change: ArchivedChange): void => {
    if (change.kind === "INSERT" && !all && match === "") return;
    const isMatch = matches(change, match);
    // A cascade may have reached the table that the user looks for.
    if (isMatch) ranking.add(change, true);
    else if (change.mayCascade) ranking.add({ ...change, isOtherTable: true }, false);
  };
  const loads: ArchivedLoad[] = [];
  const onLoad = (load: ArchivedLoad): void => {
    if (matches(load, match)) loads.push(load);
  };
  const problems: string[] = [];
  let archivedUntil: string | undefined;
  let archivedGtids: string | undefined;
  let beginsLater = true;
  for (const { epoch } of epochs) {
    const index = await readArchiveIndex({ store, root, epoch }, signal);
    const { head, logs } = index;
    beginsLater &&= !logs.some((log) => beganBefore(log, period.from));
    archivedUntil = head && "gtids" in head && head.completeUntil || head?.until;
    archivedGtids = head && "gtids" in head ? head.gtids : undefined;
    if (Date.parse(head?.until ?? "") < period.from) continue;
    const maxRanges = all ? MAX_RANGES.all : MAX_RANGES.ranked;
    const runs = new RunFinder({ ...period, each, maxRanges, onChange });
    const finder = new LoadFinder({ ...period, each, maxRanges, onChange: onLoad });
    const visit: Visit = (start, transaction, origin) => {
      if (origin) finder.add(start, transaction, origin);
      if (transaction === undefined) return;
      const { change, shape } = transaction;
      // The shape decides, because only some transactions of a run may have changed the table.
      const mayMatch = shape.toLowerCase().includes(match) || matches(change, match);
      if (mayMatch || change.mayCascade) runs.add(transaction);
    };
    // The margins reveal runs that continue outside the period.
    const [from, to] = [period.from - MAX_PAUSE_MS, period.to + MAX_PAUSE_MS];
    problems.push(...await searchHistory(index, { ...options, from, to, visit }, signal));
    runs.end();
    finder.end();
  }
  const endsEarlier = period.to < (archivedUntil ? Date.parse(archivedUntil) : Infinity);
  return {
    since: formatExactTime(period.from),
    beginsLater,
    until: endsEarlier ? formatExactTime(period.to) : archivedUntil,
    archivedGtids: endsEarlier ? undefined : archivedGtids,
    ...ranking.result,
    loads: loads.sort((a, b) => Date.parse(a.time) - Date.parse(b.time)).slice(
      all ? 0 : -MAX_LOADS,
    ),
    problems,
  };
}

const beganBefore = ({ folder }: ArchivedLog, time: number): boolean =>
  folder < archivedLogFolderBound(folder.slice(0, folder.lastIndexOf("/")), formatTime(time));

type Visit = Parameters<typeof scanChanges>[1];
type HistoryOptions = SearchOptions & {
  readonly from: number;
  readonly to: number;
  readonly visit: Visit;
};

/** Visits each transaction once, although the logs of two primaries overlap. Returns the problems. */
async function searchHistory(
  { head, logs }: BinaryLogArchiveIndex,
  options: HistoryOptions,
  signal: AbortSignal,
): Promise<string[]> {
  const { from, to, visit } = options;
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
    const content = { readBytes: 0, damage: undefined as string | undefined };
    let lastKey = log.folder;
    const read = async function* (): AsyncGenerator<Buffer> {
      for await (const { data, key } of readChunks(log, content, options, signal)) {
        lastKey = key;
        content.readBytes += data.length;
        report(bytes += data.length);
        yield data;
      }
    };
    try {
      await scanChanges(read(), (start, transaction, origin) => {
        seen.add(start.gtid);
        visit(start, transaction, origin);
      }, ({ committedAt, gtid }) => committedAt >= from && committedAt <= to && !seen.has(gtid));
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      content.damage ??= `${lastKey} is damaged: ${error.message}`;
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
