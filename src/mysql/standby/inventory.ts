// Reads what applications depend on besides rows and schema objects, on a source or on a member.

import type { AccountName } from "../accounts/accounts.ts";
import { ACCOUNT_ATTRIBUTE, readPrivileges } from "../accounts/read-accounts.ts";
import type { Session } from "../session.ts";
import { readSettings, type Settings } from "./settings.ts";

export type InventoryAccount = AccountName & {
  readonly isLocked: boolean;
  /** A digest of the plugin, the password, the TLS requirements and the account's limits. */
  readonly login: string;
  /** A digest of the password alone. */
  readonly password?: string;
  /** A digest of the password that RETAIN CURRENT PASSWORD has kept valid, if there is one. */
  readonly oldPassword?: string | undefined;
  /** The privileges, partial revokes, roles and default roles, sorted. */
  readonly rights: readonly string[];
  /** The UID of the Cluster whose User manages the account. Empty if its record names none. */
  readonly declaredIn: string | undefined;
};

export type Inventory = {
  readonly settings: Settings;
  readonly accounts: readonly InventoryAccount[];
  /** True if the event scheduler is on, or if only an agent keeps it off. */
  readonly runsEvents: boolean;
  readonly enabledEvents: readonly string[];
};

const RECORD = `User_attributes->'$.metadata."${ACCOUNT_ATTRIBUTE}"'`;
const ACCOUNTS_SQL = `
  SELECT CONVERT(User USING utf8mb4) user, Host host, account_locked = 'Y' locked,
      SHA2(CONCAT_WS(0x00, plugin, authentication_string, password_expired, ssl_type, ssl_cipher,
        x509_issuer, x509_subject, max_questions, max_updates, max_connections, max_user_connections,
        password_lifetime, User_attributes->>'$.Password_locking',
        User_attributes->>'$.multi_factor_authentication'), 256) login,
      SHA2(authentication_string, 256) password,
      SHA2(User_attributes->>'$.additional_password', 256) oldPassword,
      (SELECT GROUP_CONCAT(one ORDER BY CAST(one AS BINARY))
         FROM JSON_TABLE(User_attributes, '$.Restrictions[*]' COLUMNS (one JSON PATH '$')) r) revokes,
      (SELECT GROUP_CONCAT(DEFAULT_ROLE_USER, '@', DEFAULT_ROLE_HOST ORDER BY DEFAULT_ROLE_USER, DEFAULT_ROLE_HOST)
         FROM mysql.default_roles r WHERE r.USER = u.User AND r.HOST = u.Host) roles,
      IF(${RECORD} IS NULL, NULL, IFNULL(JSON_UNQUOTE(JSON_EXTRACT(${RECORD}, '$.cluster')), '')) cluster
    FROM mysql.user u ORDER BY 1, 2`;
const SCHEDULER_SQL = `SELECT @@event_scheduler = 'ON' OR EXISTS (
    SELECT 1 FROM performance_schema.variables_info
     WHERE VARIABLE_NAME = 'event_scheduler' AND SET_USER = ?) runs`;
const ENABLED_EVENTS_SQL = `SELECT CONCAT(EVENT_SCHEMA, '.', EVENT_NAME) id
  FROM information_schema.EVENTS WHERE STATUS = 'ENABLED' ORDER BY id`;

/** @throws SqlError */
export async function readInventoryAccounts(session: Session): Promise<InventoryAccount[]> {
  const privileges = await readPrivileges(session);
  return (await session.query(ACCOUNTS_SQL)).map((row): InventoryAccount => ({
    user: String(row.user),
    host: String(row.host),
    isLocked: Number(row.locked) === 1,
    login: String(row.login),
    password: String(row.password),
    ...row.oldPassword !== null && { oldPassword: String(row.oldPassword) },
    rights: [
      ...privileges.get(`'${row.user}'@'${row.host}'`) ?? [],
      ...row.revokes === null ? [] : [`partial revokes ${row.revokes}`],
      ...row.roles === null ? [] : [`default roles ${row.roles}`],
    ].sort(),
    declaredIn: row.cluster === null ? undefined : String(row.cluster),
  }));
}

/** The session needs SELECT on all schemas. @throws SqlError */
export async function readInventory(session: Session, agentUser: string): Promise<Inventory> {
  const accounts = await readInventoryAccounts(session);
  const [scheduler] = await session.query(SCHEDULER_SQL, [agentUser]);
  return {
    settings: await readSettings(session),
    accounts,
    runsEvents: Number(scheduler?.runs) === 1,
    enabledEvents: (await session.query(ENABLED_EVENTS_SQL)).map(({ id }) => String(id)),
  };
}
