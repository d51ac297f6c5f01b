// Rotates mysqld's slow query log, and parses its entries.

import type { Session } from "./session.ts";

export type SlowQuery = {
  /** When the statement ended, as mysqld logged it. */
  readonly at: string;
  readonly user: string;
  /** The client's address. */
  readonly client: string;
  readonly connection: number;
  /** The default database. mysqld logs it only when it differs from the previous entry's. */
  readonly database: string | undefined;
  readonly seconds: number;
  readonly lockSeconds: number;
  readonly rowsSent: number;
  readonly rowsExamined: number;
  readonly statement: string;
};

const ENTRY_HEAD = new RegExp(
  "^# Time: (?<at>\\S+)\\n" +
    "# User@Host: [^\\n[]*\\[(?<user>[^\\n\\]]*)\\] @ [^\\n[]*\\[(?<client>[^\\n\\]]*)\\] +" +
    "Id: +(?<id>\\d+)\\n" +
    "# Query_time: (?<seconds>[\\d.]+) +Lock_time: (?<lock>[\\d.]+) +" +
    "Rows_sent: (?<sent>\\d+) +Rows_examined: (?<examined>\\d+)[^\\n]*\\n" +
    "(?:use (?<database>[^\\n]*);\\n)?SET [^\\n]*timestamp=\\d+;\\n",
  "gm",
);
/** mysqld writes these three lines whenever it opens the file. */
const FILE_HEAD = /^[^\n]*, Version: [^\n]* started with:\nTcp port: [^\n]*\nTime +Id [^\n]*\n/m;

/** Pure: the entries of a log file. The last statement is cut short if the text is. */
export function parseSlowLog(text: string): SlowQuery[] {
  const heads = [...text.matchAll(ENTRY_HEAD)];
  let database: string | undefined;
  return heads.map(({ 0: head, groups = {}, index }, position) => {
    const body = text.slice(index + head.length, heads[position + 1]?.index);
    database = groups.database ?? database;
    return {
      at: groups.at ?? "",
      user: groups.user ?? "",
      client: groups.client ?? "",
      connection: Number(groups.id),
      database,
      seconds: Number(groups.seconds),
      lockSeconds: Number(groups.lock),
      rowsSent: Number(groups.sent),
      rowsExamined: Number(groups.examined),
      statement: (body.split(FILE_HEAD, 1)[0] ?? "").replace(/;\n$/, ""),
    };
  });
}

/** @throws SqlError */
export async function isSlowLogWrittenTo(session: Session, file: string): Promise<boolean> {
  const sql = "SELECT @@global.slow_query_log AND @@global.slow_query_log_file = ? isOn";
  return Number((await session.query(sql, [file]))[0]?.isOn) === 1;
}

/** Makes mysqld open the log file again. LOCAL avoids a GTID. @throws SqlError */
export async function reopenSlowLog(session: Session): Promise<void> {
  await session.query("FLUSH LOCAL SLOW LOGS");
}
