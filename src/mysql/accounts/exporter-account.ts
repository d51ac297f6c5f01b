// The account with which the metrics exporter reads the state of the server in its Pod.

import type { Secret } from "../../base/secret.ts";
import { type AccountDefinition, grantStatements } from "./accounts.ts";
import { SHA2_PLUGIN } from "./password-hash.ts";
import type { Session } from "../session.ts";

const EXPORTER_HOST = "127.0.0.1";
/** Allows one connection for the current scrape, and a few for scrapes that have not finished. */
const ACCOUNT_OPTIONS = "WITH MAX_USER_CONNECTIONS 5 PASSWORD EXPIRE NEVER";

export function exporterAccount(user: string): AccountDefinition {
  const grants = [
    { schema: "*", privileges: ["PROCESS", "REPLICATION CLIENT"] },
    { schema: "performance_schema", privileges: ["SELECT"] },
  ];
  return { user, host: EXPORTER_HOST, options: ACCOUNT_OPTIONS, grants, grantOption: false };
}

/**
 * Creates the account, or sets its password. The account is unlocked last, so a successful login
 * proves that it has all its privileges. Run it on the primary only.
 * @throws SqlError
 */
export async function ensureExporterAccount(
  session: Session,
  user: string,
  password: Secret,
): Promise<void> {
  const login = [user, EXPORTER_HOST, password.reveal()];
  const identified = `?@? IDENTIFIED WITH ${SHA2_PLUGIN} BY ?`;
  await session.query(
    `CREATE USER IF NOT EXISTS ${identified} ${ACCOUNT_OPTIONS} ACCOUNT LOCK`,
    login,
  );
  for (const grant of grantStatements(exporterAccount(user))) await session.query(grant);
  await session.query(`ALTER USER ${identified} ACCOUNT UNLOCK`, login);
}

/**
 * Drops the account, and returns whether it existed. Run it on the primary only.
 * @throws SqlError
 */
export async function dropExporterAccount(session: Session, user: string): Promise<boolean> {
  const account = [user, EXPORTER_HOST];
  // Check first: DROP USER IF EXISTS would write a transaction even if the account is missing.
  const found = await session.query(
    "SELECT 1 FROM mysql.user WHERE User = ? AND Host = ?",
    account,
  );
  if (found.length > 0) await session.query("DROP USER ?@?", account);
  return found.length > 0;
}
