// Pure: splits a dump into statements, by the same rules as the mysql client.
//
// All text is "binary text": each character stands for one byte (latin1). The bytes of a statement
// therefore pass unchanged, whatever their character set. A long INSERT is returned in parts, so the
// reader's memory depends neither on the size of the dump nor on the size of its rows.

import { maskSql } from "./mask.ts";

/** A dump cannot be read, loaded or written. The message names the cause, and the line if known. */
export class DumpError extends Error {
  override readonly name = "DumpError";
  readonly code = "DUMP";

  constructor(cause: string, line?: number) {
    super(line === undefined ? cause : `line ${line}: ${cause}`);
  }
}

export type DumpItem = {
  /**
   * A "continuation" is the next part of a long INSERT. A "comment" is a line comment between
   * statements. A "delimiter" is a DELIMITER command.
   */
  readonly kind: "statement" | "continuation" | "comment" | "delimiter";
  /** The statement without its delimiter, the start of the comment, or the new delimiter. */
  readonly text: string;
  /** The line on which the item, or the statement that it continues, starts. Counted from 1. */
  readonly line: number;
  /** The delimiter that ends the statement. Absent if a continuation follows. */
  readonly terminator?: string;
};

export type ReaderLimits = {
  /** A line or an INSERT that exceeds this size is processed in parts. */
  readonly partBytes: number;
  /** Any other statement that exceeds this size is refused. */
  readonly statementBytes: number;
};

const LIMITS: ReaderLimits = { partBytes: 64 * 2 ** 10, statementBytes: 64 * 2 ** 20 };
/** Enough bytes to recognise any token, including a whole DELIMITER command. */
const LOOKAHEAD_BYTES = 80;

export const INSERT: RegExp = /^(INSERT|REPLACE)\b/i;
/** A warning that was redirected into the dump, as `docker exec -t` and `2>&1` do. */
export const TOOL_WARNING: RegExp = /^(mysqldump: \[Warning\]|Warning:) /;
const TOOL_ERROR = /^(mysqldump|mariadb-dump): /;
/** The mysql client's commands, except those that are also SQL statements. */
const CLIENT_COMMAND = new RegExp(
  "^(system|source|connect|tee|notee|pager|nopager|edit|exit|quit|go|ego|print|prompt|charset|" +
    "clear|rehash|status|warnings|nowarning|resetconnection|query_attributes|" +
    "ssl_session_data_print)(?![\\w$])",
  "i",
);
/** MySQL runs the contents of these comments. Version 999999 is MariaDB's sandbox marker. */
const EXECUTABLE_COMMENT = /^\/\*(\+|!(?!999999))/;
/** Unlike `\S`, this treats the byte 0xA0 as text, because it occurs in UTF-8 characters. */
const NOT_BLANK = /[^ \t\r\n\f\v]/g;

/** For each context, the next token at which something changes. See also `buildCodePattern`. */
const NEXT_TOKEN = {
  "block comment": /\*\//g,
  "line comment": /\n/g,
  "'": /['\\]/g,
  '"': /["\\]/g,
  "`": /`/g,
} as const;

export class StatementReader {
  readonly #limits: ReaderLimits;
  /** The part of the current line that has not been scanned. */
  #unread = "";
  #line = 1;
  #context: "code" | keyof typeof NEXT_TOKEN = "code";
  #delimiter = ";";
  #codeToken: RegExp = buildCodePattern(";");
  #hasBackslashEscapes = true;
  /** The text of the current statement that has not been returned. Undefined between statements. */
  #statement: string | undefined;
  #kind: "statement" | "continuation" = "statement";
  #isInsert = false;
  #startLine = 0;
  /** Where the current statement starts in the text that is being scanned. */
  #from = 0;
  readonly #items: DumpItem[] = [];

  constructor(limits: ReaderLimits = LIMITS) {
    this.#limits = limits;
  }

  /** Returns the items that this chunk completes. @throws DumpError */
  push(chunk: Buffer): DumpItem[] {
    for (let at = 0; at < chunk.length;) {
      const newline = chunk.indexOf("\n", at);
      const end = newline < 0 ? chunk.length : newline + 1;
      this.#unread += chunk.toString("latin1", at, end);
      at = end;
      if (newline >= 0) {
        this.#scan(this.#unread.length);
        this.#line++;
      } else if (this.#unread.length > this.#limits.partBytes + LOOKAHEAD_BYTES) {
        this.#scan(this.#unread.length - LOOKAHEAD_BYTES);
      }
    }
    return this.#items.splice(0);
  }

  /** Returns the remaining items. @throws DumpError if the input ends inside an item */
  end(): DumpItem[] {
    this.#scan(this.#unread.length);
    if (this.#statement !== undefined || this.#context === "block comment") {
      const what = this.#statement === undefined
        ? "comment"
        : `statement, before its "${this.#delimiter}"`;
      throw new DumpError(`the file is truncated: it ends inside this ${what}`, this.#startLine);
    }
    return this.#items.splice(0);
  }

  /** Consumes the tokens that start before `limit`. */
  #scan(limit: number): void {
    const text = this.#unread;
    let at = this.#from = 0;
    while (at < limit) {
      const pattern = this.#context !== "code"
        ? NEXT_TOKEN[this.#context]
        : (this.#statement === undefined ? NOT_BLANK : this.#codeToken);
      pattern.lastIndex = at;
      const found = pattern.exec(text)?.index ?? limit;
      at = found < limit ? found + this.#readToken(text, found) : limit;
    }
    this.#unread = text.slice(at);
    if (this.#statement === undefined) return;
    this.#statement += text.slice(this.#from, at);
    const { partBytes, statementBytes } = this.#limits;
    if (this.#isInsert && this.#statement.length > partBytes) {
      this.#items.push({ kind: this.#kind, text: this.#statement, line: this.#startLine });
      this.#kind = "continuation";
      this.#statement = "";
    } else if (this.#statement.length > statementBytes) {
      throw new DumpError(`this statement is longer than ${statementBytes} bytes`, this.#startLine);
    }
  }

  // Each of the following methods returns the number of bytes that it has consumed.

  #readToken(text: string, at: number): number {
    if (this.#context === "code") {
      return this.#statement === undefined
        ? this.#readBetweenStatements(text, at)
        : this.#readCode(text, at);
    }
    if (text[at] === "\\") return this.#hasBackslashEscapes ? 2 : 1;
    this.#context = "code";
    return text[at] === "*" ? 2 : 1;
  }

  #readBetweenStatements(text: string, at: number): number {
    if (text.startsWith(this.#delimiter, at)) return this.#delimiter.length;
    const line = this.#startLine = this.#line;
    const head = text.slice(at, at + LOOKAHEAD_BYTES);
    if (/^(--|#)/.test(head) || TOOL_WARNING.test(head)) {
      this.#items.push({ kind: "comment", text: head.replace(/\r?\n$/, ""), line });
      this.#context = "line comment";
      return 1;
    }
    if (head.startsWith("/*") && !EXECUTABLE_COMMENT.test(head)) {
      this.#context = "block comment";
      return 2;
    }
    if (/^delimiter\b/i.test(head)) return this.#readDelimiterCommand(head);
    if (TOOL_ERROR.test(head)) {
      throw new DumpError(`the dump contains an error message of its tool: ${head.trim()}`, line);
    }
    const command = CLIENT_COMMAND.exec(head)?.[0];
    if (command !== undefined) throw this.#refuseCommand(command);
    this.#statement = "";
    this.#kind = "statement";
    this.#isInsert = INSERT.test(head);
    this.#from = at;
    return 0;
  }

  #readDelimiterCommand(head: string): number {
    const delimiter = /^delimiter[ \t]+([^\0- '"`\\\x7f-\xff]{1,15})(\s|$)/i.exec(head)?.[1];
    if (delimiter === undefined) {
      throw new DumpError("DELIMITER needs up to 15 characters, without quotes", this.#line);
    }
    this.#delimiter = delimiter;
    this.#codeToken = buildCodePattern(delimiter);
    this.#items.push({ kind: "delimiter", text: delimiter, line: this.#line });
    this.#context = "line comment"; // The mysql client ignores the rest of the line too.
    return 1;
  }

  #readCode(text: string, at: number): number {
    if (text.startsWith(this.#delimiter, at)) {
      this.#finishStatement(this.#statement + text.slice(this.#from, at));
      return this.#delimiter.length;
    }
    const character = text[at];
    if (character === "\\") {
      if (text[at + 1] === "N") return 2; // an old spelling of NULL
      throw this.#refuseCommand(text.slice(at, at + 2).replace(/[^!-~]/, ""));
    }
    if (character === "/") {
      if (!EXECUTABLE_COMMENT.test(text.slice(at, at + 9))) this.#context = "block comment";
      return 2;
    }
    const isQuote = character === "'" || character === '"' || character === "`";
    this.#context = isQuote ? character : "line comment";
    return 1;
  }

  #finishStatement(text: string): void {
    const terminator = this.#delimiter;
    this.#items.push({ kind: this.#kind, text, line: this.#startLine, terminator });
    this.#statement = undefined;
    // mysqldump sets the sql_mode of each routine, and that mode decides where its strings end.
    const isSet = !this.#isInsert && /^(\/\*!\d*\s*)?SET\b/i.test(text);
    if (isSet && /(?<![\w$]|[^@]@)sql_mode\s*:?=/i.test(maskSql(text))) {
      this.#hasBackslashEscapes = !/NO_BACKSLASH_ESCAPES/i.test(text);
    }
  }

  #refuseCommand(command: string): DumpError {
    return new DumpError(
      `"${command}" is not SQL; remove it, because commands of the mysql client are never run`,
      this.#line,
    );
  }
}

/** Matches everything that ends a run of plain code. */
function buildCodePattern(delimiter: string): RegExp {
  const escaped = delimiter.replace(/\W/g, "\\$&");
  return new RegExp(`${escaped}|['"\`\\\\#]|/\\*|--(?=[ \\t\\r\\n\\f\\v]|$)`, "g");
}
