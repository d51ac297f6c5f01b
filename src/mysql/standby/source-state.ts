// Reads the state of the source, with the replication account. Nothing here writes to the source.

import { normaliseGtidSet } from "../replication/gtid.ts";
import { readDisabledEvents, readDisabledEventsTag } from "../scheduled-events.ts";
import type { Session } from "../session.ts";
import { readSiteRecord, type SiteRecord } from "./site-record.ts";

export type SourceState = {
  readonly uuid: string;
  /** The name of the source's replication group. Empty for a plain server. */
  readonly groupName: string;
  /** False for a group member that is not the only primary of a group with quorum. */
  readonly isPrimary: boolean;
  /** True if the source has a running replication channel, and so may get more transactions. */
  readonly isReplica: boolean;
  readonly isReadOnly: boolean;
  readonly record: SiteRecord | undefined;
  /** Undefined if the account cannot see all scheduled events. */
  readonly disabledEvents: readonly string[] | undefined;
  /** Read last, so it contains every transaction from before `isReadOnly` and `record`. */
  readonly executed: string;
  readonly purged: string;
};

const IS_PRIMARY_SQL = `
  SELECT GROUP_CONCAT(IF(MEMBER_ROLE = 'PRIMARY' AND MEMBER_STATE = 'ONLINE', MEMBER_ID, NULL)) = @@server_uuid
         AND 2 * SUM(MEMBER_STATE = 'UNREACHABLE') < COUNT(*) isPrimary
    FROM performance_schema.replication_group_members`;

/** @throws SqlError */
export async function readSourceState(session: Session, isPeer: boolean): Promise<SourceState> {
  const [server = {}] = await session.query(
    `SELECT @@server_uuid uuid, @@global.read_only readOnly, @@version version,
       (SELECT VARIABLE_VALUE FROM performance_schema.global_variables
         WHERE VARIABLE_NAME = 'group_replication_group_name') groupName`,
  );
  const groupName = String(server.groupName ?? "");
  const isMember = groupName !== "";
  const isPrimary = !isMember || (await session.query(IS_PRIMARY_SQL))[0]?.isPrimary === 1;
  const isReplica = await hasRunningChannel(session, String(server.version));
  const record = isMember ? await readSiteRecord(session) : undefined;
  const disabledEvents = await (isPeer ? readDisabledEventsTag : readDisabledEvents)(session);
  const [gtids = {}] = await session.query(
    "SELECT @@global.gtid_executed executed, @@global.gtid_purged purged",
  );
  return {
    uuid: String(server.uuid),
    groupName,
    isPrimary,
    isReplica,
    isReadOnly: server.readOnly === 1,
    record,
    disabledEvents,
    executed: normaliseGtidSet(String(gtids.executed)),
    purged: normaliseGtidSet(String(gtids.purged)),
  };
}

async function hasRunningChannel(session: Session, version: string): Promise<boolean> {
  const term = /^(5|8\.0)\./.test(version) ? "Slave" : "Replica";
  const channels = await session.query(`SHOW ${term} STATUS`);
  return channels.some((row) =>
    row[`${term}_IO_Running`] !== "No" || row[`${term}_SQL_Running`] !== "No"
  );
}
