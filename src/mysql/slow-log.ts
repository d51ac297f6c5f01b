// Turns mysqld's slow query log on and off, and parses its entries.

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

export type SlowLogSettings = { readonly file: string; readonly thresholdSeconds: number };
export type SlowLogState = SlowLogSettings & {
  readonly isOn: boolean;
  /** False if log_output sends the logs only to tables, or nowhere. */
  readonly writesFiles: boolean;
};

/** The variables that decide whether, where and from what duration statements are logged. */
export const SLOW_LOG_VARIABLES = [
  "slow_query_log",
  "long_query_time",
  "slow_query_log_file",
];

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
export async function readSlowLogState(session: Session): Promise<SlowLogState> {
  const [row] = await session.query(
    "SELECT @@global.slow_query_log_file file, @@global.long_query_time seconds, " +
      "@@global.slow_query_log isOn, @@global.log_output output",
  );
  return {
    file: String(row?.file),
    thresholdSeconds: Number(row?.seconds),
    isOn: Number(row?.isOn) === 1,
    writesFiles: /^FILE/.test(String(row?.output)),
  };
}

/** Open connections keep their old threshold. @throws SqlError */
export async function startSlowLog(session: Session, settings: SlowLogSettings): Promise<void> {
  await session.query(
    "SET GLOBAL slow_query_log_file = ?, GLOBAL long_query_time = ?, GLOBAL slow_query_log = ON",
    [settings.file, settings.thresholdSeconds],
  );
}

/** Restores the defaults of the log's variables, except for those in `kept`. @throws SqlError */
export async function stopSlowLog(session: Session, kept: readonly string[]): Promise<void> {
  for (const name of SLOW_LOG_VARIABLES.filter((one) => !kept.includes(one))) {
    await session.query(`SET GLOBAL ${name} = DEFAULT`);
  }
}

/** Makes mysqld open the log file again. LOCAL avoids a GTID. @throws SqlError */
export async function reopenSlowLog(session: Session): Promise<void> {
  await session.query("FLUSH LOCAL SLOW LOGS");
}
