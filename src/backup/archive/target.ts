// Pure: the target of a point-in-time recovery.

import { LATEST_RECOVERY_TARGET } from "../../api/backup/recovery-target.ts";
import { parseTime } from "../../base/clock.ts";
import { TerminalError } from "../../base/errors.ts";
import type { GtidEvent } from "../../mysql/archive/events.ts";
import { formatGtid } from "../../mysql/replication/gtid.ts";

/**
 * A recovery target: either the last time to include, or the GTID of the first transaction to
 * exclude. The time Infinity means the entire archive.
 */
export type ParsedRecoveryTarget = { readonly time: number } | { readonly gtid: string };

/** A refusal that the archive's next upload may end. */
export class BeyondArchiveError extends TerminalError {}

const GTID_PATTERN = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}(:[a-z_]\w{0,31})?:[1-9]\d*$/i;

/** @throws when the text is neither a time nor a GTID */
export function parseRecoveryTargetText(text: string): ParsedRecoveryTarget {
  if (GTID_PATTERN.test(text)) return { gtid: text.toLowerCase() };
  if (text === LATEST_RECOVERY_TARGET) return { time: Infinity };
  const time = parseTime(text);
  if (time !== undefined) return { time };
  throw new TerminalError(
    `"${text}" is neither a time such as 2026-01-02T03:04:05Z nor a GTID such as UUID:5`,
  );
}

/** Whether the recovery stops before this transaction. */
export function isPastRecoveryTarget(
  until: ParsedRecoveryTarget,
  { committedAt, gtid }: GtidEvent,
): boolean {
  return "time" in until ? committedAt > until.time : formatGtid(gtid) === until.gtid;
}
