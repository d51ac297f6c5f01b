// The Group Replication settings that can change on a running server. Each agent sets them on its
// local server with SQL. MySQL Shell is not used, because it can only set them on all members at
// once, and only while all members are ONLINE.

import type { Session } from "../session.ts";
import { IS_SET_BY_CURRENT_USER_SQL } from "./variables.ts";

export type GroupReplicationSettings = {
  readonly expelTimeoutSeconds: number;
  readonly consistency: string;
  readonly autoRejoinTries: number;
  /**
   * If undefined, the agent resets a limit that it set earlier to mysqld's default. It keeps a
   * limit that a user set on this server.
   */
  readonly transactionSizeLimit?: number | undefined;
};

const VARIABLE_BY_SETTING = {
  expelTimeoutSeconds: "group_replication_member_expel_timeout",
  consistency: "group_replication_consistency",
  autoRejoinTries: "group_replication_autorejoin_tries",
  transactionSizeLimit: "group_replication_transaction_size_limit",
} as const satisfies Record<keyof GroupReplicationSettings, string>;

const SETTINGS_SQL = `SELECT ${
  Object.entries(VARIABLE_BY_SETTING).map(([name, variable]) => `@@global.${variable} ${name}`)
    .join(", ")
}, (SELECT ${IS_SET_BY_CURRENT_USER_SQL} FROM performance_schema.variables_info
      WHERE VARIABLE_NAME = '${VARIABLE_BY_SETTING.transactionSizeLimit}') isLimitOwn`;

export const DEFAULT_TRANSACTION_SIZE_LIMIT = 150_000_000;

/** Returns the settings whose value on the server differs from `wanted`. @throws SqlError */
export async function findDifferingGroupSettings(
  session: Session,
  wanted: GroupReplicationSettings,
): Promise<(keyof GroupReplicationSettings)[]> {
  const [row = {}] = await session.query(SETTINGS_SQL);
  const isManaged = (name: keyof GroupReplicationSettings): boolean =>
    wanted[name] !== undefined || Number(row.isLimitOwn) === 1;
  return (Object.keys(VARIABLE_BY_SETTING) as (keyof GroupReplicationSettings)[])
    .filter((name) => isManaged(name) && String(row[name]) !== String(wantedValueOf(wanted, name)));
}

function wantedValueOf(
  wanted: GroupReplicationSettings,
  name: keyof GroupReplicationSettings,
): string | number {
  return wanted[name] ?? DEFAULT_TRANSACTION_SIZE_LIMIT;
}

/** Runs SET PERSIST for each setting that differs, and returns their names. @throws SqlError */
export async function setGroupSettings(
  session: Session,
  wanted: GroupReplicationSettings,
): Promise<string[]> {
  const changed = await findDifferingGroupSettings(session, wanted);
  for (const name of changed) {
    await session.query(`SET PERSIST ${VARIABLE_BY_SETTING[name]} = ?`, [
      wantedValueOf(wanted, name),
    ]);
  }
  return changed;
}
