// The settings of Group Replication that a running server takes. MySQL Shell would set them at every member at once, and
// only while all are ONLINE; each agent does so for its own server.

import type { Session } from "../session.ts";
import { IS_SET_BY_SELF } from "./variables.ts";

export type GroupSettings = {
  readonly expelTimeoutSeconds: number;
  readonly consistency: string;
  readonly autoRejoinTries: number;
  /** Undefined: mysqld's default, unless a user has set the variable on this server. */
  readonly transactionSizeLimit?: number | undefined;
};

const VARIABLES = {
  expelTimeoutSeconds: "group_replication_member_expel_timeout",
  consistency: "group_replication_consistency",
  autoRejoinTries: "group_replication_autorejoin_tries",
  transactionSizeLimit: "group_replication_transaction_size_limit",
} as const satisfies Record<keyof GroupSettings, string>;

const SETTINGS_SQL = `SELECT ${
  Object.entries(VARIABLES).map(([name, variable]) => `@@global.${variable} ${name}`).join(", ")
}, (SELECT ${IS_SET_BY_SELF} FROM performance_schema.variables_info
      WHERE VARIABLE_NAME = '${VARIABLES.transactionSizeLimit}') isLimitOwn`;

export const DEFAULT_TRANSACTION_SIZE_LIMIT = 150_000_000;

/** Names of those that the server has otherwise. @throws SqlError */
export async function readOtherSettings(
  session: Session,
  wanted: GroupSettings,
): Promise<(keyof GroupSettings)[]> {
  const [row = {}] = await session.query(SETTINGS_SQL);
  const isManaged = (name: keyof GroupSettings): boolean =>
    wanted[name] !== undefined || Number(row.isLimitOwn) === 1;
  return (Object.keys(VARIABLES) as (keyof GroupSettings)[])
    .filter((name) => isManaged(name) && String(row[name]) !== String(valueOf(wanted, name)));
}

function valueOf(wanted: GroupSettings, name: keyof GroupSettings): string | number {
  return wanted[name] ?? DEFAULT_TRANSACTION_SIZE_LIMIT;
}

/** Sets what differs, for the server's next start too. Returns the names of those. @throws SqlError */
export async function setGroupSettings(session: Session, wanted: GroupSettings): Promise<string[]> {
  const changed = await readOtherSettings(session, wanted);
  for (const name of changed) {
    await session.query(`SET PERSIST ${VARIABLES[name]} = ?`, [valueOf(wanted, name)]);
  }
  return changed;
}
