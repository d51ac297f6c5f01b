// The settings of Group Replication that a running server takes. MySQL Shell would set them at every member at once, and
// only while all are ONLINE; each agent does so for its own server.

import type { Session } from "./session.ts";

export type GroupSettings = {
  readonly expelTimeoutSeconds: number;
  readonly consistency: string;
  readonly autoRejoinTries: number;
};

const VARIABLES = {
  expelTimeoutSeconds: "group_replication_member_expel_timeout",
  consistency: "group_replication_consistency",
  autoRejoinTries: "group_replication_autorejoin_tries",
} as const satisfies Record<keyof GroupSettings, string>;

const SETTINGS_SQL = `SELECT ${
  Object.entries(VARIABLES).map(([name, variable]) => `@@global.${variable} ${name}`).join(", ")
}`;

/** Names of those that the server has otherwise. @throws SqlError */
export async function readOtherSettings(session: Session, wanted: GroupSettings) {
  const [row = {}] = await session.query(SETTINGS_SQL);
  return (Object.keys(VARIABLES) as (keyof GroupSettings)[])
    .filter((name) => String(row[name]) !== String(wanted[name]));
}

/** Sets what differs, for the server's next start too. Returns the names of those. @throws SqlError */
export async function setGroupSettings(session: Session, wanted: GroupSettings): Promise<string[]> {
  const changed = await readOtherSettings(session, wanted);
  for (const name of changed) {
    await session.query(`SET PERSIST ${VARIABLES[name]} = ?`, [wanted[name]]);
  }
  return changed;
}
