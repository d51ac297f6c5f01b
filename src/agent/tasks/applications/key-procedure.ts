// The procedure behind a User's spec.schemaMigrations. Migration tools change a primary key in two
// statements, which MySQL refuses while it generates keys. Turning that off for a session needs
// SESSION_VARIABLES_ADMIN, which would also let the account turn off its binary logging. So a
// procedure sets this one variable with root's privileges.

import type { PlannedStatement, Privilege } from "../../../mysql/accounts/plan-account.ts";
import { quoteIdentifier } from "../../../mysql/quote.ts";

const NAME = "disable_generated_keys";

export const KEY_PROCEDURE_PRIVILEGE: Privilege = [
  `PROCEDURE ${quoteIdentifier("mysql", NAME)}`,
  "EXECUTE",
];

export const HAS_KEY_PROCEDURE_SQL = `EXISTS (SELECT 1 FROM information_schema.ROUTINES
  WHERE ROUTINE_SCHEMA = 'mysql' AND ROUTINE_NAME = '${NAME}')`;

/** It also replicates to a standby, which may have the procedure already. */
export const CREATE_KEY_PROCEDURE: PlannedStatement = {
  sql: `CREATE PROCEDURE IF NOT EXISTS mysql.${NAME}() SQL SECURITY DEFINER
    SET SESSION sql_generate_invisible_primary_key = OFF`,
  what: `create the procedure mysql.${NAME}`,
};
