// Classifies the transactions that only a standby, or only its locked source, has. Most are internal:
// MySQL Shell and the agents write metadata and accounts, and a managed service writes heartbeats.
// Any other one means that the data differs.

import { readExecutedGtids } from "../binlog/binary-logs.ts";
import { readBinaryLogEvents, UNLISTED_EVENT } from "../binlog/listing.ts";
import { maskSql } from "../dump/lexer.ts";
import { gtidOfEvent, GtidSet, normaliseGtidSet } from "../replication/gtid.ts";
import type { Session } from "../session.ts";

/** A binary log position, and a GTID set that contains every transaction before it. */
export type ScanStart = {
  readonly file: string;
  readonly position: number;
  readonly before: GtidSet;
};

const INTERNAL_TABLE = /^table_id: \d+ \((mysql|mysql_innodb_cluster_metadata\w*)\.[^.]+\)$/;
const STATEMENT_PREFIX = /^(use `_*`;)?\s*/;
const INTERNAL_STATEMENT =
  /^(BEGIN|COMMIT|FLUSH|ANALYZE|OPTIMIZE|GRANT|REVOKE|(CREATE|ALTER|DROP|RENAME)\s+(USER|ROLE)|SET\s+(PASSWORD|DEFAULT\s+ROLE))\b/i;
/** Amazon RDS logs its heartbeat as a statement. */
const HEARTBEAT_STATEMENT = /^(INSERT|REPLACE) INTO mysql\.rds_\w+\s*\([\w, ]*\)\s*VALUES\b/i;

/** Whether a row of SHOW BINLOG EVENTS may change application data or schemas. */
export function changesApplicationData({ info, type }: { type: string; info: string }): boolean {
  if (type === UNLISTED_EVENT) return true;
  if (type === "Table_map") return !INTERNAL_TABLE.test(info);
  if (type !== "Query") return false;
  const statement = maskSql(info).replace(STATEMENT_PREFIX, "");
  return !INTERNAL_STATEMENT.test(statement) && !HEARTBEAT_STATEMENT.test(statement);
}

/** @throws SqlError */
export async function readScanStart(session: Session): Promise<ScanStart> {
  const newest = (await session.query("SHOW BINARY LOGS")).at(-1);
  const before = new GtidSet(await readExecutedGtids(session));
  return { file: String(newest?.Log_name), position: Number(newest?.File_size), before };
}

/**
 * Returns those of `gtids` that the binary logs prove to be internal. `hint` spares the server from
 * reading a whole log. The local server's `dataDirectory` lets the scan pass very large events.
 * @throws SqlError
 */
export async function findInternalTransactions(
  session: Session,
  gtids: GtidSet,
  { dataDirectory, hint }: {
    readonly dataDirectory?: string;
    readonly hint: ScanStart | undefined;
  },
): Promise<GtidSet> {
  const files = (await session.query("SHOW BINARY LOGS")).map((row) => String(row.Log_name));
  const [row] = await session.query("SELECT @@global.gtid_purged purged");
  const internal = new GtidSet();
  let unseen = gtids.minus(new GtidSet(normaliseGtidSet(String(row?.purged))));
  const isHinted = hint !== undefined && files.includes(hint.file) &&
    gtids.minus(hint.before).contains(gtids);
  const hinted = isHinted ? files.slice(files.indexOf(hint.file)) : [];
  const starts = [
    ...hinted.map((file, index) => ({ file, position: index === 0 ? hint?.position : undefined })),
    ...files.toReversed().map((file) => ({ file, position: undefined })),
  ];
  for (const { file, position } of starts) {
    if (unseen.size === 0) break;
    const events = readBinaryLogEvents(session, file, { dataDirectory, start: position });
    const { changing, seen } = await scanLog(events, unseen);
    internal.addAll(seen.minus(changing));
    unseen = unseen.minus(seen);
  }
  return internal;
}

async function scanLog(
  events: ReturnType<typeof readBinaryLogEvents>,
  gtids: GtidSet,
): Promise<{ seen: GtidSet; changing: GtidSet }> {
  const seen = new GtidSet();
  const changing = new GtidSet();
  let unseen = gtids.size;
  let current: GtidSet | undefined;
  for await (const event of events) {
    if (event.type.startsWith("Gtid")) {
      if (unseen === 0) break;
      const gtid = new GtidSet(gtidOfEvent(event.info));
      current = gtids.contains(gtid) ? gtid : undefined;
      if (current === undefined) continue;
      seen.addAll(current);
      unseen -= current.size;
    } else if (current !== undefined && changesApplicationData(event)) changing.addAll(current);
  }
  return { seen, changing };
}
