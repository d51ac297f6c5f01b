// Another password for an account, while the one before goes on working for a while. Of the accounts that the operator made;
// what somebody has added for other hosts stays as it is.

import { type Login, type Session, sqlErrno } from "../session.ts";

const HOSTS = ["%", "localhost"];
/** For whoever has it in an environment or an open tool. */
const BOTH_MINUTES = 10;
const OLD_SQL = `
  SELECT Host host, password_last_changed < NOW() - INTERVAL ${BOTH_MINUTES} MINUTE isOver FROM mysql.user
    WHERE User = ? AND Host IN (?, ?) AND JSON_CONTAINS_PATH(User_attributes, 'one', '$.additional_password')`;

/** `retain`: the one before goes on working. @throws SqlError */
export async function changePassword(
  session: Session,
  { password, user }: Login,
  retain: boolean,
): Promise<void> {
  // One statement: the primary may be another by the next one.
  const each = `?@? IDENTIFIED BY ?${retain ? " RETAIN CURRENT PASSWORD" : ""}`;
  await session.query(
    `ALTER USER IF EXISTS ${HOSTS.map(() => each).join(", ")}`,
    HOSTS.flatMap((host) => [user, host, password.reveal()]),
  );
}

/** Shutting down, a lock, read-only, interrupted, not committed by the group (two), handing over. */
const NOT_NOW = [1053, 1205, 1290, 1317, 3100, 3101, 4094];

/** Whether a change has failed for the password itself, as by a policy, and not for the moment. */
export function isRefusedPassword(error: unknown): boolean {
  const errno = sqlErrno(error);
  return errno !== undefined && !NOT_NOW.includes(errno);
}

/** Ends the one before if its time is over and it may end. Says whether there was none, or what became of it. @throws SqlError */
export async function endOldPassword(
  session: Session,
  user: string,
  mayEnd: boolean,
): Promise<"none" | "kept" | "ended"> {
  const rows = await session.query(OLD_SQL, [user, ...HOSTS]);
  if (rows.length === 0) return "none";
  if (!mayEnd || rows.some(({ isOver }) => Number(isOver) === 0)) return "kept";
  for (const { host } of rows) {
    await session.query("ALTER USER ?@? DISCARD OLD PASSWORD", [user, String(host)]);
  }
  return "ended";
}
