// Reads global variables with their origin, and the values persisted for the next start.

import type { Row, Session } from "../session.ts";

export type VariableWithOrigin = {
  readonly name: string;
  readonly value: string;
  /**
   * Where the value came from (variables_info.VARIABLE_SOURCE). PERSISTED or DYNAMIC means that a
   * SET statement has changed the variable. MySQL also reports a SET SESSION in this column.
   */
  readonly source: string;
  /** The user who last set the variable (the column SET_USER). */
  readonly setBy: string;
  /** The range of a numeric variable; both are 0 for other types. */
  readonly min: string;
  readonly max: string;
  /** The value that SET PERSIST or SET PERSIST_ONLY has saved for the next start, if any. */
  readonly persisted: string | undefined;
};

// The three performance_schema tables are read separately. They have no usable index, so a join
// would scan one table for every row of another.
const VALUES_SQL = `
  SELECT JSON_OBJECTAGG(VARIABLE_NAME, VARIABLE_VALUE) byName FROM performance_schema.global_variables`;
const ORIGINS_SQL = `
  SELECT v.VARIABLE_NAME name, VARIABLE_SOURCE source, SET_USER setBy, MIN_VALUE min, MAX_VALUE max
    FROM performance_schema.variables_info v WHERE VARIABLE_SOURCE IN ('PERSISTED', 'DYNAMIC')
      OR VARIABLE_NAME IN (SELECT VARIABLE_NAME FROM performance_schema.persisted_variables)`;
const PERSISTED_SQL = `
  SELECT v.VARIABLE_NAME name, v.VARIABLE_VALUE value FROM performance_schema.persisted_variables v`;

/** All global variables, by name. @throws SqlError */
export async function readVariablesWithOrigins(session: Session): Promise<VariableWithOrigin[]> {
  const byName = async (sql: string) =>
    new Map((await session.query(sql)).map((row) => [String(row.name), row]));
  // Read the values first, and then the accounts that set them. In the opposite order, a SET that
  // ran between the two queries would pair the new value with the account that set the old value.
  const [values] = await session.query(VALUES_SQL);
  const origins = await byName(ORIGINS_SQL);
  const persisted = await byName(PERSISTED_SQL);
  const running = (values?.byName ?? {}) as Row;
  return Object.keys(running).sort().map((name) => {
    const origin = origins.get(name);
    return {
      name,
      value: String(running[name] ?? ""),
      source: String(origin?.source ?? ""),
      setBy: String(origin?.setBy ?? ""),
      min: String(origin?.min ?? "0"),
      max: String(origin?.max ?? "0"),
      persisted: persisted.has(name) ? String(persisted.get(name)?.value ?? "") : undefined,
    };
  });
}
