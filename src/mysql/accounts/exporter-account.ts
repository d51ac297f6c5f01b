// The account by which a metrics exporter asks the server beside it for its state.

import type { Secret } from "../../base/secret.ts";
import { type AccountDefinition, grantStatements } from "./accounts.ts";
import { SHA2_PLUGIN } from "./password-hash.ts";
import type { Session } from "../session.ts";

const HOST = "127.0.0.1";
/** One for each scrape at a time, and some that are late. */
const LIMIT = "WITH MAX_USER_CONNECTIONS 5 PASSWORD EXPIRE NEVER";

export function exporterAccount(user: string): AccountDefinition {
  const grants = [
    { schema: "*", privileges: ["PROCESS", "REPLICATION CLIENT"] },
    { schema: "performance_schema", privileges: ["SELECT"] },
  ];
  return { user, host: HOST, options: LIMIT, grants, grantOption: false };
}

/**
 * Makes it for the whole group, or gives it this password. It is let in with the password only after the last step, so whoever
 * can log in has every right. Only for a primary. @throws SqlError
 */
export async function makeExporter(
  session: Session,
  user: string,
  password: Secret,
): Promise<void> {
  const login = [user, HOST, password.reveal()];
  const identified = `?@? IDENTIFIED WITH ${SHA2_PLUGIN} BY ?`;
  await session.query(`CREATE USER IF NOT EXISTS ${identified} ${LIMIT} ACCOUNT LOCK`, login);
  for (const grant of grantStatements(exporterAccount(user))) await session.query(grant);
  await session.query(`ALTER USER ${identified} ACCOUNT UNLOCK`, login);
}

/** Says whether there was one. Only for a primary. @throws SqlError */
export async function dropExporter(session: Session, user: string): Promise<boolean> {
  const account = [user, HOST];
  // To drop nobody would be a transaction too.
  const found = await session.query(
    "SELECT 1 FROM mysql.user WHERE User = ? AND Host = ?",
    account,
  );
  if (found.length > 0) await session.query("DROP USER ?@?", account);
  return found.length > 0;
}
