// Pure: finds the foreign keys that refer to no unique key. MariaDB and older servers allow them. A
// load must not: a group can apply a child row before its parent, and a member then leaves.

import type { Statement } from "../rewrite/rewriter.ts";
import { pattern, type SqlText } from "../sql-text.ts";
import {
  COLUMN_CLAUSE,
  columnOf,
  FOREIGN_KEY,
  listAfter,
  parseSubject,
  parseTable,
  QUALIFIED_NAME,
} from "../syntax.ts";
import { keyOf, type Target } from "../target.ts";

const REFERENCES = pattern`\bREFERENCES\b\s*${QUALIFIED_NAME}`;

const namesOf = (parts: readonly SqlText[]): string =>
  parts.map((part) => columnOf(part)?.name.toLowerCase()).join(", ");

export class ForeignKeyCheck {
  readonly #target: Target;
  /** The columns of each unique key, for the tables whose keys are all known. */
  readonly #keys = new Map<string, string[]>();
  readonly #references: { parent: string; columns: string; place: string }[] = [];

  constructor(target: Target) {
    this.#target = target;
  }

  push({ action, database, key, place, sql }: Statement): void {
    if (!/^(CREATE|ALTER) (TABLE|ON)$/.test(action) || !this.#target.restrictsForeignKeys) return;
    const isAlter = action === "ALTER TABLE";
    const elements = isAlter ? sql.list(parseSubject(sql).end).items : parseTable(sql)?.elements;
    const isUnknown = !elements || action === "CREATE ON" ||
      isAlter && sql.has(/\b(CHANGE|RENAME)\b/i);
    if (isUnknown) this.#keys.delete(key);
    else if (!isAlter) this.#keys.set(key, this.#keys.get(key) ?? []);
    for (const clause of elements ?? []) {
      const element = clause.slice(isAlter ? clause.find(COLUMN_CLAUSE)?.end ?? 0 : 0);
      const isColumn = columnOf(element) !== undefined;
      if (element.has(isColumn ? /\b(KEY|UNIQUE|SERIAL)\b/i : /\b(PRIMARY|UNIQUE)\b/i)) {
        this.#keys.get(key)?.push(namesOf(isColumn ? [element] : listAfter(element, /^/)));
      }
      const [, schema, table] = element.has(FOREIGN_KEY) && element.find(REFERENCES)?.parts || [];
      const columns = table && namesOf(listAfter(element, REFERENCES));
      if (!columns) continue;
      const parent = keyOf(this.#target, schema?.name ?? database, table.name);
      this.#references.push({ parent, columns, place });
    }
  }

  end(): [obstacle: string, place: string][] {
    return this.#references
      .filter(({ columns, parent }) => this.#keys.get(parent)?.includes(columns) === false)
      .map(({ columns, parent, place }) => [
        `A foreign key needs a unique key on ${parent} (${columns}); add it, or remove the foreign key`,
        place,
      ]);
  }
}
