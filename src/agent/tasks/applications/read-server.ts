// Reads what the agent compares with a Cluster's Databases and Users.

import type { WantedApplications } from "../../../api/agent/applications.ts";
import {
  type FoundAccounts,
  readApplicationAccounts,
} from "../../../mysql/accounts/read-accounts.ts";
import {
  type FoundDatabase,
  readDatabases,
  readNameRules,
} from "../../../mysql/applications/databases.ts";
import { quoteIdentifier } from "../../../mysql/quote.ts";
import type { Session } from "../../../mysql/session.ts";
import type { GrantRules } from "./database-patterns.ts";
import { HAS_KEY_PROCEDURE_SQL } from "./key-procedure.ts";
import { type OwnRoutine, withRepairedRecords } from "./plan-user.ts";

export type ApplicationServer = FoundAccounts & {
  readonly databases: ReadonlyMap<string, FoundDatabase>;
  readonly rules: GrantRules;
  readonly ownRoutines: readonly OwnRoutine[];
  readonly hasKeyProcedure: boolean;
  readonly allowsTriggers: boolean;
};

const OWN_ROUTINES_SQL = `
  SELECT CONVERT(p.User USING utf8mb4) user, p.Routine_type type, p.Db db, p.Routine_name name
  FROM mysql.procs_priv p JOIN information_schema.ROUTINES r
    ON r.ROUTINE_SCHEMA = p.Db AND r.ROUTINE_NAME = p.Routine_name AND r.ROUTINE_TYPE = p.Routine_type
  WHERE p.Host = '%' AND r.DEFINER = CONCAT(p.User, '@%')`;

/** With `names`, reads only those accounts. @throws SqlError */
export async function readApplicationServer(
  { isChangingWildcards, session }: {
    readonly session: Session;
    readonly isChangingWildcards?: boolean;
  },
  wanted: WantedApplications,
  names?: readonly string[],
): Promise<ApplicationServer> {
  const [rules, databases] = [await readNameRules(session), await readDatabases(session)];
  const found = await readApplicationAccounts(session, names);
  const routines = await session.query(OWN_ROUTINES_SQL);
  const [row] = await session.query(`SELECT ${HAS_KEY_PROCEDURE_SQL} callable,
    @@log_bin_trust_function_creators trusting`);
  return {
    ...found,
    accounts: withRepairedRecords(found, wanted),
    databases,
    rules: { ...rules, duringChange: isChangingWildcards ? [...databases.keys()] : undefined },
    ownRoutines: routines.map(({ db, name, type, user }) => ({
      user: String(user),
      database: String(db),
      scope: `${type} ${quoteIdentifier(db, name)}`,
    })),
    hasKeyProcedure: Number(row?.callable) === 1,
    allowsTriggers: Number(row?.trusting) === 1,
  };
}
