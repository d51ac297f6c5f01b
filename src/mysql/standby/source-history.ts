// Reads what the source's GTID set does not show: whether it has logged a transaction without a
// GTID, and whether it has lost transactions since the standby last saw it. The queries need only
// the replication account's privileges.

import { type Channel, readChannel, SOURCE_CHANNEL } from "../replication/channel.ts";
import { gtidOfEvent, GtidSet, normaliseGtidSet, unionGtidSets } from "../replication/gtid.ts";
import { readForcedReboots } from "../replication/reboot-record.ts";
import type { Session } from "../session.ts";
import { checkLogMark, type MarkCheck, readLogMark } from "./log-mark.ts";
import { groupStartOf, type LogMark, readSiteRecord, type SourceSeen } from "./site-record.ts";
import type { SourceState } from "./source-state.ts";

export type ForcedRestart = {
  readonly id: string;
  /** The GTIDs with which the group restarted. */
  readonly kept: string;
};

export type SourceHistory = {
  /** When the server started, in seconds since 1970. */
  readonly bootedAt: number;
  /** The number of the active binary log, and the offset in it. */
  readonly log: number;
  readonly position: number;
  /** The source's transactions, with those that it may have sent and has not committed yet. */
  readonly committing: string;
  /** See `groupStartOf`. Empty unless the source is an ONLINE member of a group. */
  readonly start: string;
  readonly restarts: readonly ForcedRestart[];
  /**
   * The GTID set with which the last seen log ended, or undefined while that log still grows. If the
   * logs went backwards, only the transactions that precede all of them are certain.
   */
  readonly keptInLogs: string | undefined;
  readonly hasAnonymous: boolean;
  /** For a plain server: the next mark, and the last one's state unless nothing has happened. */
  readonly mark?: LogMark | undefined;
  readonly markCheck?: MarkCheck;
  /** A peer's channel from this site, and then what the peer has recorded about this site. */
  readonly peer?: { readonly channel: Channel | undefined; readonly seen: SourceSeen | undefined };
};

export type HistoryQuery = {
  readonly source: Pick<SourceState, "groupName" | "purged" | "uuid">;
  readonly isPeer: boolean;
  readonly seen: SourceSeen | undefined;
  /** The standby's GTID set. */
  readonly executed: string;
  /** True while the standby's receiver runs. */
  readonly isConnected?: boolean | undefined;
};

const SERVER_SQL = `
  SELECT @@global.gtid_mode mode, @@version version, UNIX_TIMESTAMP() - VARIABLE_VALUE bootedAt
    FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Uptime'`;
const START_SQL = `
  SELECT VIEW_ID viewId FROM performance_schema.replication_group_member_stats
    JOIN performance_schema.replication_group_members USING (MEMBER_ID)
   WHERE MEMBER_ID = @@server_uuid AND MEMBER_STATE = 'ONLINE'`;

const numberOf = (log: unknown): number => Number(String(log).split(".").at(-1));

/** @throws SqlError */
export async function readSourceHistory(
  session: Session,
  query: HistoryQuery,
): Promise<SourceHistory> {
  const { isPeer, seen, source } = query;
  const [{ bootedAt, mode, version } = {}] = await session.query(SERVER_SQL);
  const owned = await readOwnedGtids(session);
  const [status] = await session.query(
    /^(5|8\.[01])\./.test(String(version)) ? "SHOW MASTER STATUS" : "SHOW BINARY LOG STATUS",
  );
  if (status === undefined) throw new Error("its binary log is turned off");
  const at = {
    bootedAt: Number(bootedAt),
    log: numberOf(status.File),
    position: Number(status.Position),
  };
  const isMember = source.groupName !== "";
  const [view] = isMember ? await session.query(START_SQL) : [];
  const last = seen?.server === source.uuid ? seen : undefined;
  const isRewound = last !== undefined && isBefore(at, last);
  // Every change of gtid_mode starts a new log.
  const isUnchanged = last?.log === at.log && !isRewound && mode === "ON";
  const logs = isUnchanged ? [] : await readLogNames(session);
  const firstUnchecked = isRewound ? 0 : last?.log ?? 0;
  const next = isRewound ? logs[0] : last && logs.find((name) => numberOf(name) > last.log);
  return {
    ...at,
    committing: unionGtidSets(String(status.Executed_Gtid_Set), owned),
    start: groupStartOf(String(view?.viewId ?? "")),
    restarts: (isMember ? await readForcedReboots(session) : [])
      .map(({ at, gtids }) => ({ id: at, kept: gtids })),
    keptInLogs: next && unionGtidSets((await readHead(session, next)).before, source.purged),
    // A group cannot run without GTIDs.
    hasAnonymous: !isPeer && await hasAnonymousTransaction(
      session,
      logs.filter((name) => numberOf(name) >= firstUnchecked),
      new GtidSet(seen?.gtids ?? query.executed),
    ),
    ...!isMember && await readMarks(session, {
      active: String(status.File),
      last,
      growth: isUnchanged ? at.position - last.position : undefined,
      isConnected: query.isConnected ?? false,
    }),
    ...isPeer && {
      peer: {
        channel: await readChannel(session, SOURCE_CHANNEL),
        seen: (await readSiteRecord(session))?.sourceSeen,
      },
    },
  };
}

async function readLogNames(session: Session): Promise<string[]> {
  return (await session.query("SHOW BINARY LOGS")).map(({ Log_name: name }) => String(name));
}

type MarkQuery = {
  readonly active: string;
  readonly last: SourceSeen | undefined;
  /** The bytes that the active log has gained. Undefined unless it is the log that was last seen. */
  readonly growth: number | undefined;
  readonly isConnected: boolean;
};

async function readMarks(
  session: Session,
  { active, growth, isConnected, last }: MarkQuery,
): Promise<Pick<SourceHistory, "mark" | "markCheck">> {
  const { mark, position } = last ?? {};
  if (mark !== undefined && growth === 0 && isConnected) return { mark };
  const isInActiveLog = growth !== undefined && mark?.log === active;
  const logs = isInActiveLog ? [active] : await readLogNames(session);
  const markCheck = await checkLogMark(session, logs, mark);
  const isIntact = markCheck.state === "intact";
  if (isIntact && growth === 0) return { mark, markCheck };
  const from = isIntact && isInActiveLog ? position : undefined;
  const next = await readLogMark(session, logs, from);
  if (next !== undefined) return { mark: next, markCheck };
  // No event starts where the log once ended, so the log was rewritten after the mark.
  return { mark: await readLogMark(session, logs), markCheck: { state: "changed" } };
}

type LogPosition = Pick<SourceHistory, "bootedAt" | "log" | "position">;

/** A server starts a new log when it starts, so one with the same number has replaced the old one. */
function isBefore(now: LogPosition, last: LogPosition): boolean {
  if (now.log !== last.log) return now.log < last.log;
  return now.position < last.position || !isSameBoot(now, last);
}

/** The start time is computed from two rounded values. */
export function isSameBoot(one: LogPosition, other: LogPosition): boolean {
  return Math.abs(one.bootedAt - other.bootedAt) <= 1;
}

/** The GTIDs of the transactions that are committing. Read them before gtid_executed. */
export async function readOwnedGtids(session: Session): Promise<string> {
  const [row] = await session.query("SELECT @@global.gtid_owned owned");
  return normaliseGtidSet(String(row?.owned ?? "")).replace(/#\d+/g, "");
}

/**
 * Looks for a log that starts with an anonymous transaction, back to the log that starts with one
 * of `known`. MySQL refuses to send such a transaction, but a replica that connects with every
 * earlier GTID starts at a later log, and so gets no error.
 */
async function hasAnonymousTransaction(
  session: Session,
  logs: readonly string[],
  known: GtidSet,
): Promise<boolean> {
  for (const name of logs.toReversed()) {
    const { first } = await readHead(session, name);
    if (first === "ANONYMOUS") return true;
    if (first !== undefined && known.contains(new GtidSet(first))) return false;
  }
  return false;
}

/** The GTID set before a log, and the GTID of its first transaction. */
async function readHead(
  session: Session,
  name: string,
): Promise<{ before: string; first: string | undefined }> {
  const events = await session.query("SHOW BINLOG EVENTS IN ? LIMIT 3", [name]);
  const infoOf = (type: RegExp): string =>
    String(events.find((event) => type.test(String(event.Event_type)))?.Info ?? "");
  return { before: infoOf(/^Previous_gtids$/), first: gtidOfEvent(infoOf(/^(Anonymous_)?Gtid/)) };
}
