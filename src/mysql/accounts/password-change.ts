// Rotates passwords with MySQL's dual passwords, so that the old password keeps working for a
// while. Only the accounts that the operator created are changed. Accounts with the same user name
// at other hosts keep their passwords.

import type { Login, Session } from "../session.ts";

const MANAGED_ACCOUNT_HOSTS = ["%", "localhost"];
/** How long the old password stays valid, for clients that have not yet loaded the new one. */
const GRACE_PERIOD_MINUTES = 10;
const OLD_PASSWORDS_SQL = `
  SELECT Host host, password_last_changed < NOW() - INTERVAL ${GRACE_PERIOD_MINUTES} MINUTE isOver FROM mysql.user
    WHERE User = ? AND Host IN (?, ?) AND JSON_CONTAINS_PATH(User_attributes, 'one', '$.additional_password')`;

/**
 * Sets the account's password. If `retain` is true, the old password keeps working as the secondary
 * password.
 * @throws SqlError
 */
export async function changePassword(
  session: Session,
  { password, user }: Login,
  retain: boolean,
): Promise<void> {
  // Change the accounts at "%" and "localhost" in one statement. With two statements, a failover in
  // between would leave the accounts with different passwords.
  const clause = `?@? IDENTIFIED BY ?${retain ? " RETAIN CURRENT PASSWORD" : ""}`;
  await session.query(
    `ALTER USER IF EXISTS ${MANAGED_ACCOUNT_HOSTS.map(() => clause).join(", ")}`,
    MANAGED_ACCOUNT_HOSTS.flatMap((host) => [user, host, password.reveal()]),
  );
}

/**
 * Discards the account's old (secondary) password if `mayDiscard` is true and the grace period is
 * over. Returns:
 *   - "ended" if the old password was discarded
 *   - "kept" if the old password is still valid
 *   - "none" if the account has no old password
 * @throws SqlError
 */
export async function discardOldPassword(
  session: Session,
  user: string,
  mayDiscard: boolean,
): Promise<"none" | "kept" | "ended"> {
  const rows = await session.query(OLD_PASSWORDS_SQL, [user, ...MANAGED_ACCOUNT_HOSTS]);
  if (rows.length === 0) return "none";
  if (!mayDiscard || rows.some(({ isOver }) => Number(isOver) === 0)) return "kept";
  for (const { host } of rows) {
    await session.query("ALTER USER ?@? DISCARD OLD PASSWORD", [user, String(host)]);
  }
  return "ended";
}
