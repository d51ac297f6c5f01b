// Pure: the statements that create dropped objects. The applications write to a table as soon as it
// exists, so a table gets its triggers under another name, and is then renamed.

import { shortHash } from "../../base/hash.ts";
import { quoteName, type SqlText } from "../../mysql/dump/sql-text.ts";
import type { Definition } from "../../mysql/dump/write/definitions.ts";
import type { TableName } from "../../mysql/verify/tables.ts";

/** Archives keep this text, so it must not change. */
const PREFIX = "undo_of_mysql_operator_";
const TABLE_NAME = /(?<=^CREATE TABLE )`_*`|(?<= ON )`_*`(?= FOR EACH ROW )/d;

/** A table or trigger, as it is created before the table has its own name. */
type Staged = { readonly table: string; readonly sql: string };

export type CreatableObject = Definition & {
  /** The statement that creates the object, as binary text. */
  readonly sql: string;
  readonly staged?: Staged | undefined;
};

/** After the `steps`, the `objects` exist. */
export type Creation = {
  readonly objects: readonly CreatableObject[];
  readonly steps: readonly CreatableObject[];
};

export const isStagingTable = ({ name }: TableName): boolean => name.startsWith(PREFIX);

/** True for a trigger that an interrupted run has left on its staging table. */
export const isStagedTrigger = (statement: string, { kind, staged }: CreatableObject): boolean =>
  kind === "TRIGGER" && statement.includes(` ON \`${staged?.table}\` FOR EACH ROW `);

/** `sql` creates a table or a trigger. */
export function stage(sql: SqlText): Staged | undefined {
  const { end = 0, parts: [name] = [], start = 0 } = sql.find(TABLE_NAME) ?? {};
  if (name === undefined) return undefined;
  const table = PREFIX + shortHash(name.name);
  return { table, sql: sql.splice(start, end, quoteName(table)).text };
}

/** `missing` is in the order of creation. */
export function planCreations(missing: readonly CreatableObject[]): Creation[] {
  const keyOf = ({ schema, staged }: CreatableObject): string => `${schema}.${staged?.table}`;
  const triggersOf = Map.groupBy(missing.filter(({ kind }) => kind === "TRIGGER"), keyOf);
  const tables = new Set(missing.filter(({ kind }) => kind === "TABLE").map(keyOf));
  return missing.flatMap((object): Creation[] => {
    const { kind, staged } = object;
    const triggers = triggersOf.get(keyOf(object));
    if (staged === undefined || triggers === undefined) {
      return [{ objects: [object], steps: [object] }];
    }
    const clear = { ...object, sql: `DROP TABLE IF EXISTS ${quoteName(staged.table)}` };
    if (kind === "TRIGGER") {
      return tables.has(keyOf(object)) ? [] : [{ objects: [object], steps: [clear, object] }];
    }
    const objects = [object, ...triggers];
    const rename = `RENAME TABLE ${quoteName(staged.table)} TO ${quoteName(object.name)}`;
    const steps = objects.map((one) => ({ ...one, sql: one.staged?.sql ?? one.sql }));
    return [{ objects, steps: [clear, ...steps, { ...object, sql: rename }] }];
  });
}
