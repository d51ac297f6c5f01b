// Tells whether the user has set a global variable. Such a value takes priority over the agent's.

import type { Session } from "../session.ts";
import { canonicalVariableName } from "./enforced-settings.ts";
import { parseOptionValues } from "./live-variables.ts";
import { readVariablesWithOrigins, type VariableWithOrigin } from "./variable-origins.ts";

export type GlobalVariable = {
  readonly value: string;
  /**
   * True if the user set the variable with SET PERSIST or with SET GLOBAL. Whether the spec sets it
   * shows only in my.cnf, because the agent applies changes of the spec with SET GLOBAL too.
   */
  readonly isSetBySql: boolean;
  /** The value for the next start. After SET PERSIST_ONLY, it differs from `value`. */
  readonly persisted?: string | undefined;
};

/**
 * An SQL condition for performance_schema.variables_info. It is true if the variable was last set
 * by this session's user.
 */
export const IS_SET_BY_CURRENT_USER_SQL = "SET_USER <=> SUBSTRING_INDEX(CURRENT_USER(), '@', 1)";

/** Pure. */
export function classifyVariable(
  { persisted, setBy, source, value }: VariableWithOrigin,
  agentUser: string,
): GlobalVariable {
  const isPersisted = persisted !== undefined || source === "PERSISTED";
  return {
    value,
    persisted,
    isSetBySql: isPersisted || source === "DYNAMIC" && setBy !== agentUser,
  };
}

/** The values of the variables that `myCnf` or the user's SQL sets. @throws SqlError */
export async function readExplicitVariables(
  session: Session,
  myCnf: string,
  agentUser: string,
): Promise<Map<string, string>> {
  const options = new Set([...parseOptionValues(myCnf).keys()].map(canonicalVariableName));
  return new Map(
    (await readVariablesWithOrigins(session))
      .filter((one) => options.has(one.name) || classifyVariable(one, agentUser).isSetBySql)
      .map(({ name, value }) => [name, value]),
  );
}
