// Pure: adapts the tables of other servers to a replication group.

import { joinList, NAME, pattern, type SqlText } from "../sql-text.ts";
import { COLUMN_CLAUSE, FOREIGN_KEY, parseSubject, parseTable } from "../syntax.ts";
import { decideKeys, decideSourceAfterAlter, describeCounterKey, type KeySource } from "./keys.ts";
import {
  convertColumn,
  type GeneratedColumns,
  omitGeneratedValues,
  parseGeneratedColumns,
  removeRepeatedName,
} from "./mariadb.ts";
import type { Reporter } from "./report.ts";

const ENGINE = pattern`\b(ENGINE|TYPE)\b[\s=]*('_*'|${NAME})`;
/** Engines that store rows in the table itself, so that InnoDB can take their place. */
const CONVERTIBLE_ENGINE = /^(MyISAM|Aria|MEMORY|HEAP|ARCHIVE|CSV|TokuDB|RocksDB)$/i;
const OTHER_ENGINE = /^(BLACKHOLE|FEDERATED|MRG_MyISAM|MERGE|CONNECT|SPIDER|SPHINX)$/i;
const OPTION_OF_OTHER_ENGINE =
  pattern`,?\s?\b(ROW_FORMAT[\s=]+(FIXED|PAGE)|(PAGE_CHECKSUM|TRANSACTIONAL)\s*=\s*[01]|(DATA|INDEX) DIRECTORY[\s=]+'_*')(?!\w)`;

const MERGES_ROWS = pattern`^\s*REPLACE\b|\bIGNORE\b|\bON DUPLICATE\b`;

export class TableRewriter {
  readonly #reporter: Reporter;
  /** For each constraint's name in a database, the table that has it. */
  readonly #constraints = new Map<string, string>();
  readonly #generated = new Map<string, GeneratedColumns | undefined>();
  readonly #keys = new Map<string, KeySource>();
  /** The tables whose engine has ignored foreign keys. */
  readonly #converted = new Set<string>();

  constructor(reporter: Reporter) {
    this.#reporter = reporter;
  }

  /** `table` is the qualified name of the statement's table. */
  rewrite(sql: SqlText, action: string, table: string): SqlText {
    if (action === "CREATE TABLE") return this.#create(sql, table);
    if (action === "ALTER TABLE") return this.#alter(sql, table);
    if (action === "CREATE TEMPORARY TABLE") {
      const tail = parseTable(sql)?.tail ?? sql.slice(parseSubject(sql).end);
      const options = this.#convertOptions(tail, table).text;
      return sql.splice(sql.text.length - tail.text.length, Infinity, options);
    }
    if (this.#keys.get(table) === "counter" && sql.has(MERGES_ROWS)) {
      this.#reporter.refuse(
        `${table} has no key, and one on its AUTO_INCREMENT column could make this statement lose ` +
          "rows; add a primary key to its CREATE TABLE, or remove AUTO_INCREMENT",
      );
    }
    const columns = /^(INSERT|REPLACE)$/.test(action) ? this.#generated.get(table) : undefined;
    return columns === undefined ? sql : omitGeneratedValues(sql, columns, this.#reporter);
  }

  #create(sql: SqlText, table: string): SqlText {
    const parts = parseTable(sql);
    this.#converted.delete(table);
    this.#keys.delete(table);
    this.#generated.set(table, parts && parseGeneratedColumns(parts.elements));
    if (parts === undefined) return this.#convertOptions(sql, table);
    const tail = this.#convertOptions(parts.tail, table);
    const elements = this.#convertConstraints(parts.elements, table)
      .map((element) => convertColumn(element, this.#reporter));
    const { added, source } = decideKeys({ ...parts, elements }, table, this.#reporter);
    this.#keys.set(table, source);
    if (source === "counter") this.#reporter.note(describeCounterKey(table));
    return sql.with(parts.head.text + [...added, joinList(elements)].join(", ") + tail.text);
  }

  #alter(sql: SqlText, table: string): SqlText {
    const start = parseSubject(sql).end;
    this.#keys.set(
      table,
      decideSourceAfterAlter(this.#keys.get(table) ?? "dump", sql.slice(start)),
    );
    const { end, items } = sql.list(start);
    const clauses = this.#convertConstraints(items, table).map((clause) => {
      const at = clause.find(COLUMN_CLAUSE)?.end;
      const changesColumns = clause.has(/^\s*(ADD|DROP|CHANGE|MODIFY|RENAME)\b/i);
      // The positions of the generated columns are no longer known.
      if (changesColumns) this.#generated.delete(table);
      if (at === undefined) return changesColumns ? clause : this.#convertOptions(clause, table);
      return clause.splice(at, Infinity, convertColumn(clause.slice(at), this.#reporter).text);
    });
    return sql.splice(start, end, joinList(clauses));
  }

  #convertConstraints(elements: readonly SqlText[], table: string): SqlText[] {
    const claim = (name: string): boolean => {
      const key = `${table.split(".")[0]} ${name}`;
      if (!this.#constraints.has(key)) this.#constraints.set(key, table);
      return this.#constraints.get(key) === table;
    };
    return elements.map((element) => {
      const foreignKey = this.#converted.has(table) ? element.find(FOREIGN_KEY) : undefined;
      if (foreignKey === undefined) return removeRepeatedName(element, claim, this.#reporter);
      // InnoDB would reject or delete rows that the original engine has kept.
      this.#reporter.note("Replaced the foreign keys that MyISAM ignores with indexes");
      const columns = element.slice(foreignKey.end, element.find(/\bREFERENCES\b/i)?.start);
      return element.with(`${element.has(/^\s*ADD\b/i) ? " ADD" : ""} KEY ${columns.text}`);
    });
  }

  #convertOptions(sql: SqlText, table: string): SqlText {
    const { note, refuse } = this.#reporter;
    const end = sql.find(/\bSELECT\b/i)?.start ?? sql.text.length;
    const options = sql.slice(0, end).replace(ENGINE, ([, keyword, name]) => {
      const engine = name?.name ?? "";
      if (OTHER_ENGINE.test(engine)) {
        refuse(
          `${table} uses the engine ${engine}, which a group cannot replicate; ` +
            "leave the table out of the dump",
        );
      }
      if (/^InnoDB$/i.test(engine)) {
        this.#converted.delete(table);
        return keyword?.has(/TYPE/i) ? "ENGINE=InnoDB" : undefined;
      }
      if (!CONVERTIBLE_ENGINE.test(engine)) return undefined;
      note(`Converted ${engine} tables to InnoDB`);
      this.#converted.add(table);
      return "ENGINE=InnoDB";
    }).replace(OPTION_OF_OTHER_ENGINE, () => {
      note("Removed table options that do not apply to this Cluster");
      return "";
    });
    return sql.splice(0, end, options.text);
  }
}
