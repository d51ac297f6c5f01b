// Pure: interprets what the mysql client prints during an import.

import type { ProgramExit } from "../../mysql/pipe.ts";
import { END_MARKER, PREAMBLE_LINES } from "./script.ts";

const NOT_PRIMARY = "the connection or the primary changed; check kubectl mysql status";
const REMEDIES: Readonly<Record<string, string>> = {
  1290: "if the server is read-only, the primary changed; check kubectl mysql status",
  1418: "declare the function DETERMINISTIC, or set log_bin_trust_function_creators in spec.mysqld",
  2006: NOT_PRIMARY,
  2013: NOT_PRIMARY,
  3098:
    "the table needs InnoDB, a primary key and, in multi-primary mode, no cascading foreign key",
  3100: "the statement may exceed spec.groupReplication.transactionSizeLimit",
  3105: "replace the generated column's values in the dump with DEFAULT",
  4094: "a switchover interrupted the import; import again",
  6125: "add a unique key, or turn off restrict_fk_on_non_standard_key in spec.mysqld",
};

/** Returns the dump's line, if the client named one, and the cause with a remedy. */
export function describeClientError({ code, stderr }: ProgramExit): string {
  const [, errno = "", clientLine, message] =
    /^ERROR (\d+)(?: \(\w+\))?(?: at line (\d+))?: (.*)/m.exec(stderr) ?? [];
  if (message === undefined) {
    return stderr.trim() || `the client ended early, with ${code ?? "a signal"} as its exit code`;
  }
  const line = Number(clientLine ?? 0) - PREAMBLE_LINES;
  const remedy = REMEDIES[errno] === undefined ? "" : ` (${REMEDIES[errno]})`;
  return `${line > 0 ? `line ${line}: ` : ""}error ${errno}: ${message.trim()}${remedy}`;
}

const END_ROW = new RegExp(`^${END_MARKER}\\t([01])\\t([\\w:,-]*)$`);
const DIAGNOSTIC = /^(?:Warning|Note) \(Code (\d+)\): (.*)/;
/** The server stored another value than the dump has. Dumps turn off the strict SQL mode. */
const CHANGED_VALUE_CODES = [
  ["1048", "1263", "1364"], // NULL or no value for a NOT NULL column
  ["1264", "1265", "1406"], // out of range, rounded or truncated
  ["1292", "1299"], // an invalid date, time or number
].flat();
/** INSERT IGNORE skipped a row. */
const SKIPPED_ROW_CODES = [
  ["1062", "1451", "1452"], // unique or foreign key
  ["1369", "1526", "3819"], // view, partition or check constraint
].flat();
/** The parts of a message that differ from row to row. */
const ROW_DETAILS =
  /(?<=^Duplicate entry) '.*?(?= for key '|$)|(?<= value):? ['\d-].*?(?= for column '|$)| at row \d+$/g;
/** Text that is invalid in its character set. The server cuts it at the first invalid byte. */
const INVALID_TEXT = "1366";
const MAX_LISTED_CHANGES = 20;

/** Collects the server's warnings and the row that ends the script. */
export class ClientOutput {
  /** The GTIDs that the primary has after the last statement. Undefined until then. */
  gtids: string | undefined;
  #isLogged = true;
  #invalidText: string | undefined;
  /** How often the server has reported each change. */
  readonly #changes = new Map<string, number>();

  push(line: string): void {
    const [, isLogged, gtids] = END_ROW.exec(line) ?? [];
    if (gtids !== undefined) {
      this.gtids = gtids;
      this.#isLogged = isLogged === "1";
    }
    const [, code = "", warning] = DIAGNOSTIC.exec(line) ?? [];
    if (warning === undefined) return;
    if (code === INVALID_TEXT) this.#invalidText ??= warning;
    const cause = warning.replace(ROW_DETAILS, "");
    if (SKIPPED_ROW_CODES.includes(code)) this.#count(`skipped rows: ${cause}`);
    if (CHANGED_VALUE_CODES.includes(code)) this.#count(`changed values: ${cause}`);
  }

  #count(change: string): void {
    const isListed = this.#changes.has(change) || this.#changes.size < MAX_LISTED_CHANGES;
    const key = isListed ? change : "changed or skipped other data";
    this.#changes.set(key, (this.#changes.get(key) ?? 0) + 1);
  }

  /** Why the import has failed although every statement ran. */
  describeFailure(): string | undefined {
    if (!this.#isLogged) {
      return "the dump turned off sql_log_bin indirectly, so some data is on the primary only; " +
        "remove that statement and import again";
    }
    return this.#invalidText &&
      `the server could not store some values, first: ${this.#invalidText}; ` +
        "check that the file's encoding matches its SET NAMES, and import again";
  }

  describeChanges(): string[] {
    // The count is a lower bound, because max_error_count limits each statement's warnings.
    return [...this.#changes].map(([change, count]) =>
      `Warning: the server ${change} (at least ${count}).`
    );
  }
}
