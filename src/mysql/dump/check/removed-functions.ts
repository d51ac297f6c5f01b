// Finds calls of built-in functions that the server no longer has. MySQL takes such a name for a
// stored function, so it creates the trigger or routine, which then fails whenever it runs.

import { type Session, sqlErrno } from "../../session.ts";
import type { Statement } from "../rewrite/rewriter.ts";
import { NAME, pattern, type SqlText } from "../sql-text.ts";

const SHAPE =
  "Geom(?:etry)?(?:Coll(?:ection)?)?|(?:M|Multi)?(?:Point|Line(?:String)?|Poly(?:gon)?)";
/** Patterns for the functions' names, with the remedies. */
const REMOVED: Readonly<Record<string, string>> = {
  "MD5|SHA1?": "use SHA2(), whose results differ, or a Cluster with MySQL 8.4",
  "ENCRYPT|OLD_PASSWORD": "use SHA2(), whose results differ",
  "(?:EN|DE)CODE|DES_(?:EN|DE)CRYPT": "use AES_ENCRYPT() and AES_DECRYPT()",
  [`(?:${SHAPE})From(?:Text|WKB)|As(?:Text|Binary|WK[BT])`]: "add the prefix ST_",
  "Area|Buffer|Centroid|ConvexHull|Dimension|Distance|Envelope|SRID|X|Y": "add the prefix ST_",
  "(?:Start|End)Point|(?:Point|Geometry|InteriorRing)N|ExteriorRing": "add the prefix ST_",
  "GeometryType|Is(?:Closed|Empty|Simple)|Num(?:Geometries|InteriorRings|Points)|Crosses|Touches":
    "add the prefix ST_",
  "Disjoint|Equals|Intersects|Overlaps|Within": "add the prefix MBR",
  "GLength": "use ST_Length()",
  "WAIT_UNTIL_SQL_THREAD_AFTER_GTIDS": "use WAIT_FOR_EXECUTED_GTID_SET()",
};
const NAMES = Object.keys(REMOVED).join("|");
/** A quick test of the unmasked text, because masking all rows would be slow. */
const MAY_CALL = pattern`\((?<!,\()(?<=\b(?:${NAMES})\s*\()`;
/** After these, a name with parentheses is a table, an index, an alias or a routine. */
const BEFORE_OBJECT = "[.@$)]\\s*|\\b(?:INSERT|REPLACE|IGNORE|DELAYED|\\w+_PRIORITY|INTO|TABLE|" +
  "EXISTS|VIEW|REFERENCES|KEY|INDEX|UNIQUE|FULLTEXT|SPATIAL|PROCEDURE|FUNCTION|CALL|AS|" +
  `PARTITION|INDEX ${NAME}(?: USING \\w+)? ON) `;
const COMMON_TABLE = "[^()]*\\)\\s*AS\\s*\\(";
/** Such as `KEY (a, md5(10))`. */
const KEY_PREFIX =
  "\\s*\\d+\\s*\\)(?<=\\b(?:KEY|INDEX|UNIQUE)\\b[^(),;]*\\((?:[^()]|\\([\\s\\d]+\\))*)";
const CALL =
  pattern`\b(?=(?:${NAMES})\s*\()(?<!${BEFORE_OBJECT})(\w+)\s*\((?!${COMMON_TABLE}|${KEY_PREFIX})`;
const ER_SP_DOES_NOT_EXIST = 1305;

/** The called functions that some version of MySQL has removed, in upper case. */
export function parseRemovedCalls(sql: SqlText): string[] {
  if (!MAY_CALL.test(sql.text)) return [];
  return [...new Set(sql.findAll(CALL).map(({ parts }) => parts[1]?.text.toUpperCase() ?? ""))];
}

export class RemovedFunctionCheck {
  readonly #session: Session;
  /** By `database.function`, in lower case. */
  readonly #exists = new Map<string, boolean>();
  /** The first call for each message. */
  readonly #calls = new Map<string, { readonly called: string; readonly place: string }>();

  /** `session` must have a default database. */
  constructor(session: Session) {
    this.#session = session;
  }

  /** @throws SqlError */
  async push({ action, database = "", key, place, sql }: Statement): Promise<void> {
    // A dump may define a stored function of that name, even after its callers.
    if (action === "CREATE FUNCTION") this.#exists.set(key.toLowerCase(), true);
    for (const name of parseRemovedCalls(sql)) {
      const called = `${database}.${name}`.toLowerCase();
      if (!this.#exists.has(called)) this.#exists.set(called, await this.#has(database, name));
      const remedy = Object.entries(REMOVED).find(([names]) => pattern`^(${names})$`.test(name));
      const caller = key.endsWith(".") ? "A statement" : key;
      const message = `${caller} uses ${name}(), which this MySQL version lacks; ${remedy?.[1]}`;
      if (!this.#calls.has(message)) this.#calls.set(message, { called, place });
    }
  }

  end(): [message: string, place: string][] {
    return [...this.#calls].filter(([, { called }]) => !this.#exists.get(called))
      .map(([message, { place }]) => [message, place]);
  }

  async #has(database: string, name: string): Promise<boolean> {
    const stored = await this.#session.query(
      `SELECT 1 FROM information_schema.ROUTINES
        WHERE ROUTINE_TYPE = 'FUNCTION' AND HEX(ROUTINE_SCHEMA) = ? AND ROUTINE_NAME = ?`,
      [Buffer.from(database).toString("hex").toUpperCase(), name],
    );
    if (stored.length > 0) return true;
    try {
      await this.#session.query(`PREPARE rehearsal FROM 'DO ${name}(NULL)'`);
      return true;
    } catch (error) {
      if (sqlErrno(error) === undefined) throw error;
      return sqlErrno(error) !== ER_SP_DOES_NOT_EXIST;
    }
  }
}
