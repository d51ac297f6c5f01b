// Pure: the target of a point-in-time recovery.

import { LATEST } from "../../api/backup/recovery-target.ts";
import { parseTime } from "../../base/clock.ts";
import { TerminalError } from "../../base/errors.ts";
import type { GtidEvent } from "../../mysql/binlog/events.ts";
import { formatGtid } from "../../mysql/replication/gtid-set.ts";

/**
 * The last time to include (Infinity for the entire archive), or the first transaction to exclude.
 */
export type Until = { readonly time: number } | { readonly gtid: string };

const GTID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}(:[a-z_]\w{0,31})?:[1-9]\d*$/i;

/** @throws when the text is neither a time nor a GTID */
export function parseUntil(text: string): Until {
  if (GTID.test(text)) return { gtid: text.toLowerCase() };
  if (text === LATEST) return { time: Infinity };
  const time = parseTime(text);
  if (time !== undefined) return { time };
  throw new TerminalError(
    `"${text}" is neither a time such as 2026-01-02T03:04:05Z nor a GTID such as UUID:5`,
  );
}

/** Whether the recovery stops before this transaction. */
export function isPastTarget(until: Until, { committedAt, gtid }: GtidEvent): boolean {
  return "time" in until ? committedAt > until.time : formatGtid(gtid) === until.gtid;
}

/** RFC 3339, with milliseconds if there are any: a rounded time would name other transactions. */
export function formatExactTime(at: number): string {
  return new Date(at).toISOString().replace(".000Z", "Z");
}
