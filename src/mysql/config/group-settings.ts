// The Group Replication settings that can change on a running server. Each agent sets them on its
// local server with SQL. MySQL Shell is not used, because it can only set them on all members at
// once, and only while all members are ONLINE.

import type { Session } from "../session.ts";
import { parsePreemptiveCollection, PREEMPTIVE_COLLECTION_SQL } from "./garbage-collection.ts";
import { decideTransactionSizeLimit, DEFAULT_TRANSACTION_SIZE_LIMIT } from "./sizing.ts";
import { IS_SET_BY_CURRENT_USER_SQL } from "./variables.ts";

export type GroupReplicationSettings = {
  readonly expelTimeoutSeconds: number;
  readonly consistency: string;
  readonly autoRejoinTries: number;
  readonly transactionSizeLimit?: number | undefined;
  readonly flowControl?: { readonly maxQuota?: number | undefined } | undefined;
  /** The memory limit of mysqld's container, in bytes. */
  readonly memoryLimit?: number | undefined;
};

const VARIABLE_BY_SETTING = {
  expelTimeoutSeconds: "group_replication_member_expel_timeout",
  consistency: "group_replication_consistency",
  autoRejoinTries: "group_replication_autorejoin_tries",
  transactionSizeLimit: "group_replication_transaction_size_limit",
  maxQuota: "group_replication_flow_control_max_quota",
} as const;

type SettingName = keyof typeof VARIABLE_BY_SETTING;
type SettingChange = readonly [name: SettingName, value: string | number];

export type RunningGroupSettings = {
  readonly values: Readonly<Partial<Record<SettingName, unknown>>>;
  /** The settings that a user has set with SQL on this server. */
  readonly setByUser: readonly SettingName[];
  /** Whether the garbage collection is preemptive. Undefined before MySQL 8.4. */
  readonly isPreemptive: boolean | undefined;
};

const SETTINGS = Object.entries(VARIABLE_BY_SETTING) as [SettingName, string][];

const SETTINGS_SQL = `SELECT ${
  SETTINGS.map(([name, variable]) => `@@global.${variable} ${name}`).join(", ")
}, ${PREEMPTIVE_COLLECTION_SQL} preemptive,
  (SELECT GROUP_CONCAT(VARIABLE_NAME) FROM performance_schema.variables_info
    WHERE VARIABLE_NAME IN (${SETTINGS.map(([, variable]) => `'${variable}'`).join(", ")})
      AND SET_USER <> '' AND NOT (${IS_SET_BY_CURRENT_USER_SQL})) setByUser`;

/** @throws SqlError */
export async function readGroupSettings(session: Session): Promise<RunningGroupSettings> {
  const [row = {}] = await session.query(SETTINGS_SQL);
  const variables = String(row.setByUser ?? "").split(",");
  return {
    values: row,
    setByUser: SETTINGS.filter(([, variable]) => variables.includes(variable))
      .map(([name]) => name),
    isPreemptive: parsePreemptiveCollection(row.preemptive),
  };
}

/**
 * Pure: the settings that must change. One that the spec leaves out returns to its default, unless
 * a user has set it on this server.
 */
export function planGroupSettings(
  wanted: GroupReplicationSettings,
  { isPreemptive, setByUser, values }: RunningGroupSettings,
): SettingChange[] {
  const fallback = (name: SettingName, value: number): number | undefined =>
    setByUser.includes(name) ? undefined : value;
  // Other groups keep MySQL's limit, so that an operator upgrade makes no transaction fail.
  const sizeLimit = isPreemptive
    ? decideTransactionSizeLimit(wanted.memoryLimit)
    : DEFAULT_TRANSACTION_SIZE_LIMIT;
  // garbage-collection.ts explains why EVENTUAL must wait for the group's next reboot.
  const isUnsafe = isPreemptive && wanted.consistency === "EVENTUAL";
  const targets: Record<SettingName, string | number | undefined> = {
    expelTimeoutSeconds: wanted.expelTimeoutSeconds,
    consistency: isUnsafe ? "BEFORE_ON_PRIMARY_FAILOVER" : wanted.consistency,
    autoRejoinTries: wanted.autoRejoinTries,
    transactionSizeLimit: wanted.transactionSizeLimit ??
      fallback("transactionSizeLimit", sizeLimit),
    maxQuota: wanted.flowControl?.maxQuota ?? fallback("maxQuota", 0),
  };
  return SETTINGS.flatMap(([name]): SettingChange[] => {
    const value = targets[name];
    return value === undefined || String(value) === String(values[name]) ? [] : [[name, value]];
  });
}

/** Runs SET PERSIST for each setting that differs, and returns their names. @throws SqlError */
export async function setGroupSettings(
  session: Session,
  wanted: GroupReplicationSettings,
): Promise<string[]> {
  const changes = planGroupSettings(wanted, await readGroupSettings(session));
  for (const [name, value] of changes) {
    await session.query(`SET PERSIST ${VARIABLE_BY_SETTING[name]} = ?`, [value]);
  }
  return changes.map(([name]) => name);
}
