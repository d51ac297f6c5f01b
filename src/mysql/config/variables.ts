// Reads and sets the global variables that the agent tunes. A value set by the user takes priority.

import type { Session } from "../session.ts";
import { canonicalVariableName } from "./enforced-settings.ts";
import { parseOptionValues } from "./live-variables.ts";

export type GlobalVariable = {
  readonly value: string;
  /**
   * True if the user set the variable with SET PERSIST or with SET GLOBAL. Whether the spec sets it
   * shows only in my.cnf, because the agent applies changes of the spec with SET GLOBAL too.
   */
  readonly isSetBySql: boolean;
};

/**
 * An SQL condition for performance_schema.variables_info. It is true if the variable was last set
 * by this session's user.
 */
export const IS_SET_BY_CURRENT_USER_SQL = "SET_USER <=> SUBSTRING_INDEX(CURRENT_USER(), '@', 1)";

/** Reads the named variables. Those that the server does not have are left out. @throws SqlError */
export async function readGlobalVariables(
  session: Session,
  names: readonly string[],
): Promise<ReadonlyMap<string, GlobalVariable>> {
  const rows = await session.query(
    `SELECT VARIABLE_NAME name, g.VARIABLE_VALUE value, p.VARIABLE_VALUE persisted,
        VARIABLE_SOURCE source, ${IS_SET_BY_CURRENT_USER_SQL} isOwn
      FROM performance_schema.global_variables g
      JOIN performance_schema.variables_info USING (VARIABLE_NAME)
      LEFT JOIN performance_schema.persisted_variables p USING (VARIABLE_NAME)
      WHERE VARIABLE_NAME IN (${names.map(() => "?").join(", ")})`,
    names,
  );
  return new Map(rows.map(({ isOwn, name, persisted, source, value }) => {
    const isSetBySql = persisted !== null || source === "PERSISTED" ||
      source === "DYNAMIC" && Number(isOwn) !== 1;
    return [String(name), { value: String(value), isSetBySql }];
  }));
}

/** The values of those named variables that `myCnf` or the user's SQL sets. @throws SqlError */
export async function readExplicitVariables(
  session: Session,
  names: readonly string[],
  myCnf: string,
): Promise<Map<string, string>> {
  const options = new Set([...parseOptionValues(myCnf).keys()].map(canonicalVariableName));
  const variables = [...await readGlobalVariables(session, names)];
  return new Map(
    variables.filter(([name, { isSetBySql }]) => isSetBySql || options.has(name))
      .map(([name, { value }]) => [name, value]),
  );
}

/**
 * Sets a global variable until the server restarts. It avoids SET PERSIST, because a persisted
 * value would override a later change to the user's option file.
 * @throws SqlError
 */
export async function setGlobalUntilRestart(
  session: Session,
  name: string,
  value: number,
): Promise<void> {
  await session.query(`SET GLOBAL ${name} = ?`, [value]);
}
