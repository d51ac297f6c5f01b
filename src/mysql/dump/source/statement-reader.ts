// Pure: splits a script into statements, by the rules of the mysql client. It needs memory for a few
// copies of the longest statement, whatever the size of the script.

import { fromBinaryText } from "../../binary-text.ts";
import { DumpError, WARNING_TAG } from "../error.ts";
import { findSpanEnd, unquote, VERSION_MARKER } from "../lexer.ts";
import { SqlText } from "../sql-text.ts";
import { DialectTracker } from "./dialect-tracker.ts";
import { splitBlock } from "./split-block.ts";

/** `place` names the line on which the item starts. */
export type DumpItem =
  & { readonly place: string }
  & (
    | { readonly kind: "statement"; readonly sql: SqlText }
    /** A line comment between statements, the file of a `source` command, or a note for the user. */
    | { readonly kind: "comment" | "source" | "note"; readonly text: string }
  );

/** A JavaScript string holds about 512 MiB. */
const MAX_STATEMENT_BYTES = 500 * 2 ** 20;
const MAX_COMMAND_BYTES = 1024;
/** A warning that was redirected into the dump, as `docker exec -t` and `2>&1` do. */
const TOOL_WARNING = /^(mysqldump: \[Warning\]|Warning:) /;
const TOOL_ERROR = /^(mysqldump|mariadb-dump): /;
/** The mysql client's commands that are neither SQL nor supported here. */
const CLIENT_COMMAND = new RegExp(
  "^(system|connect|tee|notee|pager|nopager|edit|go|ego|print|prompt|clear|rehash|" +
    "status|warnings|nowarning|resetconnection|query_attributes|ssl_session_data_print)(?![\\w$])",
  "i",
);
/** mysqldump writes the end of a trigger or event on its last line, even if that is a comment. */
const HIDDEN_END = /^((?:--|#).*) \*\/ ?;;\r?$/;
/** In these files, a semicolon inside a stored program is followed by a space. */
const MYDUMPER_PROGRAMS = /-schema-(post|triggers)\.sql\b/;
/** The mysql client drops a backslash at the end of a line. */
const CONTINUATION = /\\(?=\r?\n)/;
const UNTERMINATED_NOTE =
  `${WARNING_TAG}the last statement has no delimiter, so the file may be cut`;

export class StatementReader {
  readonly #prefix: string;
  readonly #tracker: DialectTracker;
  /** The unread text. It starts between two items. */
  #text = "";
  /** The unread text has no delimiter before this offset, which is outside all spans. */
  #scanned = 0;
  /** Waiting for this length keeps the time for a long statement linear. */
  #wantedBytes = 0;
  #line = 1;
  #delimiter = ";";
  #hasQuit = false;
  #hasContinuation = false;
  readonly #items: DumpItem[] = [];

  /** `file` is given for a script that another one includes. Both then share a tracker. */
  constructor(file?: string, tracker: DialectTracker = new DialectTracker()) {
    this.#prefix = file === undefined ? "line " : `${file}, line `;
    this.#tracker = tracker;
    if (MYDUMPER_PROGRAMS.test(file ?? "")) this.#delimiter = ";\n";
  }

  /** Returns items that are complete. @throws DumpError */
  push(chunk: Buffer): DumpItem[] {
    if (this.#text.length > MAX_STATEMENT_BYTES) {
      throw new DumpError("this statement is longer than 500 MiB", this.#place);
    }
    this.#text += chunk.toString("latin1");
    if (this.#text.length >= this.#wantedBytes) this.#readItems();
    return this.#items.splice(0);
  }

  /** Returns the remaining items. @throws DumpError if the input ends inside an item */
  end(): DumpItem[] {
    this.#text += "\n";
    this.#readItems();
    if (this.#text !== "") {
      const { mask } = new SqlText(`${this.#text};`, this.#tracker.dialect);
      const isOpen = !mask.endsWith(";") || /,\s*;$/.test(mask) ||
        count(mask, "(") !== count(mask, ")");
      if (isOpen) {
        throw new DumpError("the file is truncated: it ends inside this statement", this.#place);
      }
      if (!/;\s*;$/.test(mask)) this.#add("note", UNTERMINATED_NOTE);
      this.#addStatements(this.#text);
    }
    return this.#items.splice(0);
  }

  get #place(): string {
    return this.#prefix + this.#line;
  }

  #readItems(): void {
    for (let length; this.#text !== "" && (length = this.#readItem()) < Infinity;) {
      this.#line += count(this.#text.slice(0, length), "\n");
      this.#text = this.#text.slice(length);
      this.#scanned = 0;
      this.#hasContinuation = false;
    }
    this.#wantedBytes = Math.min(2 * this.#text.length, MAX_STATEMENT_BYTES);
  }

  // The following methods return the number of bytes to consume, or Infinity if they need more.

  #readItem(): number {
    const text = this.#text;
    if (this.#hasQuit) return text.length;
    const blanks = /^([ \t-\r]+|\xef\xbb\xbf|\\\r?\n)/.exec(text);
    if (blanks !== null) return blanks[0].length;
    const [head = ""] = text.slice(0, MAX_COMMAND_BYTES).split("\n", 1);
    if (head.length === text.length) return Infinity;
    if (head.startsWith(this.#delimiter)) return this.#delimiter.length;
    if (head.startsWith("/*") && !VERSION_MARKER.test(head)) {
      return findSpanEnd(text, 0, this.#tracker.dialect);
    }
    if (!/^(--|#)/.test(head)) return this.#readCommand(head) ?? this.#readStatement();
    const end = text.indexOf("\n");
    if (end < 0) return Infinity;
    if (/\r[^\r;]*;/.test(text.slice(0, end))) {
      const remedy = "tr '\\r' '\\n' < FILE | kubectl mysql import CLUSTER -";
      throw new DumpError(
        `lines end in CR, so a comment hides statements; run: ${remedy}`,
        this.#place,
      );
    }
    this.#add("comment", text.slice(0, end));
    return end;
  }

  #readCommand(line: string): number | undefined {
    if (TOOL_ERROR.test(line) && !TOOL_WARNING.test(line)) {
      const message = line.trim();
      throw new DumpError(
        `the dump contains an error message of its tool: ${message}`,
        this.#place,
      );
    }
    const refused = CLIENT_COMMAND.exec(line)?.[0];
    if (refused !== undefined) throw this.#refuseCommand(refused);
    const [command = ""] = line.split(this.#delimiter, 1);
    const file = /^(?:source[ \t]|\\\.)(.*)/i.exec(command)?.[1];
    if (file !== undefined) {
      this.#add("source", file);
      return command.length;
    }
    const encoding = /^(?:charset|(?:\/\*!)?\\C)[ \t]+(\w+)/.exec(command)?.[1];
    if (encoding !== undefined) {
      this.#addStatements(`SET NAMES ${encoding}`);
      return command.length;
    }
    if (TOOL_WARNING.test(line)) this.#add("note", "Skipped a warning of mysqldump");
    else if (/^(exit|quit|\\q)\s*$/i.test(command)) this.#hasQuit = true;
    else if (/^USE[ \t]+\S/i.test(line)) {
      // Unlike the server, the client accepts a name with hyphens without quotes.
      this.#addStatements(command.replace(/(?<=^USE\s+)\w+-[\w-]+/i, "`$&`"));
      return /#|--\s/.test(command) ? line.length : command.length;
    } else if (!/^delimiter\b/i.test(line)) return undefined;
    else {
      this.#delimiter = unquote(/^delimiter[ \t]+([!-[\]-~]+)/i.exec(line)?.[1] ?? "");
      if (this.#delimiter === "") throw new DumpError("DELIMITER needs an argument", this.#place);
    }
    return line.length;
  }

  #readStatement(): number {
    const [text, delimiter, { dialect }] = [this.#text, this.#delimiter, this.#tracker];
    const next = new RegExp(
      `${delimiter.replace(/\W/g, "\\$&")}|\\\\[^N]|${dialect.spanStart}`,
      "g",
    );
    next.lastIndex = this.#scanned;
    for (let found; (found = next.exec(text)) !== null;) {
      const { 0: token, index } = found;
      this.#scanned = index;
      if (token === delimiter || token === "\\g" || token === "\\G") {
        this.#addStatements(text.slice(0, index));
        return index + token.length;
      }
      if (token[0] === "\\") {
        if (token === "\\\r" && index + 2 === text.length) break;
        if (text.slice(index, index + 3).search(CONTINUATION) !== 0) {
          throw this.#refuseCommand(token.replace(/[^!-~]/, ""), index);
        }
        this.#hasContinuation = true;
        continue;
      }
      const end = next.lastIndex = findSpanEnd(text, index, dialect);
      if (end === Infinity) break;
      const comment = delimiter === ";;" && HIDDEN_END.exec(text.slice(index, end))?.[1];
      if (comment && VERSION_MARKER.test(text)) {
        this.#addStatements(`${text.slice(0, index)}${comment}\n*/`);
        return end;
      }
    }
    return Infinity;
  }

  #add(kind: "comment" | "source" | "note", text: string): void {
    this.#items.push({ kind, text: fromBinaryText(text).trim(), place: this.#place });
  }

  #addStatements(text: string): void {
    let block = new SqlText(text, this.#tracker.dialect);
    if (this.#hasContinuation) block = block.replace(CONTINUATION, () => " ");
    const statements = this.#delimiter === ";" ? [{ sql: block, start: 0 }] : splitBlock(block);
    let [line, counted] = [this.#line, 0];
    for (const { sql, start } of statements) {
      line += count(text.slice(counted, start), "\n");
      counted = start;
      this.#items.push({ kind: "statement", sql, place: this.#prefix + line });
      this.#tracker.push(sql);
    }
  }

  #refuseCommand(command: string, offset = 0): DumpError {
    return new DumpError(
      `"${command}" is not SQL; remove it, because this command of the mysql client is never run`,
      this.#prefix + (this.#line + count(this.#text.slice(0, offset), "\n")),
    );
  }
}

function count(text: string, character: string): number {
  let found = 0;
  for (let at = text.indexOf(character); at >= 0; at = text.indexOf(character, at + 1)) found++;
  return found;
}
