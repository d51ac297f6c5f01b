// Runs a statement as a client with another character set would. PREPARE could convert the text on
// the server, but accepts statements about events only from MySQL 9.0 on.

import { quoteIdentifier } from "./quote.ts";
import type { Session } from "./session.ts";

/** The values of character_set_client and collation_connection. */
export type ClientCharset = { readonly charset: string; readonly collation: string };

export const setCharsetStatement = ({ charset, collation }: ClientCharset): string =>
  `SET character_set_client = '${charset}', collation_connection = '${collation}'`;

// mysql2 encodes statements in the last character set that session tracking has reported. It lacks
// some of MySQL's, so it is told only of `binary`, in which it sends binary text unchanged.
const TRACK = "SET session_track_system_variables = 'character_set_client'";
const SEND_BYTES = [
  TRACK,
  "SET character_set_client = 'binary'",
  "SET session_track_system_variables = ''",
];

/**
 * If `charset` lacks a character of the statement, `binary` replaces it. MySQL then reads names as
 * UTF-8, and keeps the bytes of literals. Nothing else may use the session meanwhile.
 * @throws SqlError
 */
export async function runInCharset(
  session: Session,
  statement: string,
  { charset, collation }: ClientCharset,
): Promise<void> {
  const hex = Buffer.from(statement).toString("hex");
  const converted = `CONVERT(_utf8mb4 X'${hex}' USING ${quoteIdentifier(charset)})`;
  const [row = {}] = await session.query(
    `SELECT HEX(${converted}) encoded, CONVERT(${converted} USING utf8mb4) decoded,
      @@character_set_client charset, @@collation_connection collation`,
  );
  const fits = row.decoded === statement;
  const bytes = Buffer.from(fits ? String(row.encoded) : hex, "hex");
  try {
    for (const setting of SEND_BYTES) await session.query(setting);
    await session.query(setCharsetStatement({ charset: fits ? charset : "binary", collation }));
    for await (const _ of session.stream(bytes.toString("latin1")));
  } finally {
    if (!session.broken) {
      await session.query(TRACK);
      await session.query(setCharsetStatement(row as ClientCharset));
    }
  }
}
