// The read-only queries with which the agent observes a server. Statements that change a server are
// in statements.ts. `readMemberFacts` is a single query, cheap enough to run every second.
//
// The columns read here are the same from MySQL 8.0 to 9.7.

import {
  APPLIER_ERROR_SQL,
  type ApplierError,
  APPLY_CRASH_LOCK_SQL,
  DATA_CONFLICT_ERROR_SQL,
  parseApplierError,
  RELAY_LOG_ERROR_SQL,
} from "./replication/applier.ts";
import { HAS_CATCH_UP_CHANNEL_SQL } from "./replication/catch-up-channel.ts";
import { HAS_SOURCE_CHANNEL_SQL } from "./replication/channel.ts";
import { HAS_CLONE_MARK_SQL, readCloneStatus } from "./replication/clone.ts";
import { HAS_FENCE_MARKER_SQL } from "./clients/fencing.ts";
import { HAS_HOLD_SQL } from "./clients/hold.ts";
import { HAS_LAG_FENCE_SQL } from "./clients/lag-fence.ts";
import { NO_METADATA_ERRORS } from "./replication/cluster-tags.ts";
import { PAGE_STATE_SQL, parsePageState, UNLOCATED_DAMAGE } from "./pages/state.ts";
import { normaliseGtidSet } from "./replication/gtid.ts";
import { type ForcedReboot, parseForcedReboots, REBOOTS_SQL } from "./replication/reboot-record.ts";
import { ignoreErrno, type Row, type Session } from "./session.ts";
import { parseSiteRecord, SITE_RECORD_SQL, type SiteRecord } from "./standby/site-record.ts";
import { withoutValues } from "./error-text.ts";

/** One row of performance_schema.replication_group_members, as read on one server. */
export type ViewMember = {
  readonly uuid: string;
  readonly host: string;
  readonly port: number;
  /** ONLINE, RECOVERING, UNREACHABLE, OFFLINE, ERROR. */
  readonly state: string;
  /** PRIMARY, SECONDARY or empty. */
  readonly role: string;
  /** Transactions received but not applied by that member. */
  readonly queued: number;
};

/** A server's state and its view of the group, read at one moment. */
export type MemberFacts = {
  readonly hasMixedVersions?: boolean;
  readonly uuid: string;
  readonly version: string;
  readonly serverId: number;
  readonly superReadOnly: boolean;
  readonly offlineMode: boolean;
  /**
   * True if the agent has fenced the server by making `init_connect` fail for new clients. This
   * fence works even while offline_mode is off (see clients/fencing.ts).
   */
  readonly refusing: boolean;
  /** True if `init_connect` makes new clients wait for a switchover (see clients/hold.ts). */
  readonly holdsClients?: boolean;
  /** True if `init_connect` refuses new clients because of lag (see clients/lag-fence.ts). */
  readonly hasLagFence?: boolean;
  /**
   * The Group Replication view ID, which changes when a member joins or leaves. "" outside a group.
   */
  readonly viewId: string;
  /**
   * The group's members as this server sees them. Empty if Group Replication has not run since the
   * server started.
   */
  readonly members: readonly ViewMember[];
  /**
   * Set if the group has expelled this server, but this server has not noticed yet. The value is
   * the ID of a newer group view, read from a peer, in which this server is no longer a member.
   */
  readonly expelledIn?: string | undefined;
};

/**
 * A server's GTID sets, group settings and AdminAPI metadata. Reading them takes several queries.
 */
export type DataFacts = {
  readonly executed: string;
  readonly purged: string;
  /** The GTID set that the server has received from the group, whether applied or not. */
  readonly received: string;
  /**
   * Whether the channel group_replication_applier exists. The channel is created when Group
   * Replication first starts, and removed by RESET REPLICA ALL.
   */
  readonly hasApplier: boolean;
  readonly groupName: string;
  /**
   * The value of group_replication_view_change_uuid. Before MySQL 8.3, the GTIDs of view changes
   * have this UUID as their source. Empty if those GTIDs use the group name instead.
   */
  readonly viewUuid: string;
  /** Whether Group Replication is starting at boot, or auto-rejoining after an expulsion. */
  readonly starting: "no" | "atBoot" | "autoRejoin";
  readonly userSchemas: number;
  readonly hasApplicationTable?: boolean;
  /** The fourth number of the server's version. Servers before 8.4.13 and 9.7.4 have none. */
  readonly serverUpdate?: number;
  /** The applier's error, if it comes from the data, such as a duplicate key. Otherwise "". */
  readonly conflict: string;
  /** The applier's error, of any kind. */
  readonly applierError?: ApplierError;
  readonly relayLogError?: string;
  /** True if the server's agent has given up applying the relay log. */
  readonly crashesOnApply?: boolean;
  /**
   * True if the same transaction has one GTID on this server and a different GTID on the other
   * members. The field `conflict` then describes the mismatch. The agent checks this only for its
   * local server, never for a peer.
   */
  readonly isMisnumbered?: boolean;
  /** Set if the server has the damage mark: what mysqld or a page check found. */
  readonly damage?: string | undefined;
  /** Set while the pages await a check. Such a server is never the donor of a damaged member. */
  readonly pageCheck?: "pending" | "requested" | undefined;
  /**
   * True if `dba.createCluster()` is running or was interrupted. MySQL Shell creates a temporary
   * replication channel during that call and removes it at the end. This field is true while that
   * channel exists.
   */
  readonly creating: boolean;
  /** True if the password of the session's account has a limited lifetime. */
  readonly expires: boolean;
  /** True if the channel from `spec.replica.source` is configured, whether it runs or not. */
  readonly hasSourceChannel?: boolean;
  readonly hasCatchUpChannel?: boolean;
  /** True from just before a clone until it has replaced the data (see replication/clone.ts). */
  readonly awaitsClone?: boolean;
  /** The address of the member that this server is cloning. */
  readonly cloneDonor?: string;
  readonly metadata: AdminApiMetadata | undefined;
};

/** The AdminAPI's metadata, as stored on this server. */
export type AdminApiMetadata = {
  readonly clusters: readonly { readonly name: string; readonly groupName: string }[];
  readonly site?: SiteRecord;
  readonly reboots?: readonly ForcedReboot[];
  readonly instances: readonly {
    readonly uuid: string;
    /** The instance's address as `host:port`. */
    readonly address: string;
    /** The name under which MySQL Shell's `cluster status` shows the instance. */
    readonly label: string;
  }[];
};

const MEMBER_SQL = `
  SELECT @@server_uuid uuid, @@version version, @@server_id serverId,
         @@global.super_read_only superReadOnly, @@global.offline_mode offlineMode,
         ${HAS_FENCE_MARKER_SQL} refusing, ${HAS_HOLD_SQL} holdsClients,
         ${HAS_LAG_FENCE_SQL} hasLagFence,
         m.MEMBER_ID memberId, m.MEMBER_HOST host, m.MEMBER_PORT port, m.MEMBER_STATE state,
         m.MEMBER_ROLE role, m.MEMBER_VERSION memberVersion, s.VIEW_ID viewId,
         s.COUNT_TRANSACTIONS_IN_QUEUE + s.COUNT_TRANSACTIONS_REMOTE_IN_APPLIER_QUEUE queued
    FROM (SELECT 1) one
    LEFT JOIN performance_schema.replication_group_members m ON m.MEMBER_ID <> ''
    LEFT JOIN performance_schema.replication_group_member_stats s
      ON s.MEMBER_ID = m.MEMBER_ID AND s.CHANNEL_NAME = 'group_replication_applier'`;

/**
 * Reads the server's identity and its view of the group. The agent calls this in every iteration of
 * its main loop.
 * @throws SqlError
 */
export async function readMemberFacts(session: Session, attempts = 3): Promise<MemberFacts> {
  const rows = await session.query(MEMBER_SQL);
  const first = rows[0] ?? {};
  const uuid = text(first.uuid);
  const members = rows.filter((row) => row.memberId !== null).map(toViewMember);
  const localRow = rows.find((row) => row.memberId === uuid);
  // Repeat the query if the membership changed while the query ran. MySQL scans the member table by
  // row position. If a member leaves during the scan, a row is skipped. If a member joins, a row is
  // returned twice.
  const isInconsistent = localRow === undefined && members.length > 0 ||
    new Set(members.map((one) => one.uuid)).size < members.length;
  if (isInconsistent && attempts > 1) return await readMemberFacts(session, attempts - 1);
  return {
    uuid,
    version: text(first.version),
    serverId: Number(first.serverId),
    superReadOnly: Number(first.superReadOnly) === 1,
    offlineMode: Number(first.offlineMode) === 1,
    refusing: Number(first.refusing) === 1,
    holdsClients: Number(first.holdsClients) === 1,
    ...Number(first.hasLagFence) === 1 && { hasLagFence: true },
    ...rows.some((row) => row.memberVersion !== first.memberVersion) && { hasMixedVersions: true },
    viewId: text(localRow?.viewId),
    members: members.sort((a, b) => a.host < b.host ? -1 : a.host > b.host ? 1 : a.port - b.port),
  };
}

function toViewMember(row: Row): ViewMember {
  return {
    uuid: text(row.memberId),
    host: text(row.host),
    port: Number(row.port),
    state: text(row.state),
    role: text(row.role),
    queued: Number(row.queued ?? 0),
  };
}

export const METADATA_SCHEMA = "mysql_innodb_cluster_metadata";
export const CREATE_CLUSTER_MARKER_CHANNEL = "__mysql_innodb_cluster_creating_cluster__";

const SYSTEM_SCHEMAS_SQL =
  `('mysql', 'sys', 'information_schema', 'performance_schema', '${METADATA_SCHEMA}')`;
const DATA_SQL = `
  SELECT @@global.gtid_executed executed, @@global.gtid_purged purged, ${PAGE_STATE_SQL} pages,
    (SELECT GROUP_CONCAT(RECEIVED_TRANSACTION_SET)
       FROM performance_schema.replication_connection_status
      WHERE CHANNEL_NAME = 'group_replication_applier') received,
    (SELECT VARIABLE_VALUE FROM performance_schema.global_variables
      WHERE VARIABLE_NAME = 'group_replication_group_name') groupName,
    (SELECT NULLIF(VARIABLE_VALUE, 'AUTOMATIC') FROM performance_schema.global_variables
      WHERE VARIABLE_NAME = 'group_replication_view_change_uuid') viewUuid,
    (SELECT VARIABLE_VALUE FROM performance_schema.global_variables
      WHERE VARIABLE_NAME = 'version_with_update') versionWithUpdate,
    (SELECT GROUP_CONCAT(NAME) FROM performance_schema.threads
      WHERE NAME IN ('thread/group_rpl/THD_delayed_initialization', 'thread/group_rpl/THD_autorejoin')
    ) threads,
    (SELECT COUNT(*) FROM information_schema.SCHEMATA
      WHERE SCHEMA_NAME NOT IN ${SYSTEM_SCHEMAS_SQL}) userSchemas,
    (SELECT 1 FROM information_schema.TABLES
      WHERE TABLE_SCHEMA NOT IN ${SYSTEM_SCHEMAS_SQL} LIMIT 1) hasApplicationTable,
    (${RELAY_LOG_ERROR_SQL}) relayLogError, (${APPLIER_ERROR_SQL}) applierError,
    IS_USED_LOCK(${APPLY_CRASH_LOCK_SQL}) crashesOnApply,
    (${DATA_CONFLICT_ERROR_SQL}) conflict, ${HAS_SOURCE_CHANNEL_SQL} hasSourceChannel,
    ${HAS_CATCH_UP_CHANNEL_SQL} hasCatchUpChannel, ${HAS_CLONE_MARK_SQL} awaitsClone,
    (SELECT COUNT(*) FROM performance_schema.replication_connection_configuration
      WHERE CHANNEL_NAME = '${CREATE_CLUSTER_MARKER_CHANNEL}') creating,
    (SELECT COUNT(*) FROM mysql.user WHERE CONCAT(User, '@', Host) = CURRENT_USER()
        AND COALESCE(password_lifetime, @@global.default_password_lifetime) > 0) expires`;

/** Reads the server's GTID sets and metadata, and which group it belongs to. @throws SqlError */
export async function readGtidsAndMetadata(session: Session): Promise<DataFacts> {
  const [row = {}] = await session.query(DATA_SQL);
  const threads = text(row.threads);
  const update = /^\d+\.\d+\.\d+\.(\d+)/.exec(text(row.versionWithUpdate))?.[1];
  const pages = parsePageState(row.pages);
  const awaitsClone = Number(row.awaitsClone) > 0;
  const clone = awaitsClone ? (await readCloneStatus(session)).running : undefined;
  return {
    executed: normaliseGtidSet(text(row.executed)),
    purged: normaliseGtidSet(text(row.purged)),
    received: normaliseGtidSet(text(row.received)),
    hasApplier: row.received !== null,
    groupName: text(row.groupName),
    viewUuid: text(row.viewUuid),
    starting: threads.includes("delayed_init")
      ? "atBoot"
      : threads.includes("autorejoin")
      ? "autoRejoin"
      : "no",
    userSchemas: Number(row.userSchemas),
    ...Number(row.hasApplicationTable) > 0 && { hasApplicationTable: true },
    ...update !== undefined && { serverUpdate: Number(update) },
    conflict: withoutValues(text(row.conflict)),
    ...row.applierError ? { applierError: parseApplierError(text(row.applierError)) } : {},
    ...row.relayLogError ? { relayLogError: text(row.relayLogError) } : {},
    ...pages === "damaged" && { damage: UNLOCATED_DAMAGE },
    ...(pages === "pending" || pages === "requested") && { pageCheck: pages },
    ...Number(row.crashesOnApply) > 0 && { crashesOnApply: true },
    creating: Number(row.creating) > 0,
    expires: Number(row.expires) > 0,
    ...Number(row.hasSourceChannel) > 0 && { hasSourceChannel: true },
    ...Number(row.hasCatchUpChannel) > 0 && { hasCatchUpChannel: true },
    ...awaitsClone && { awaitsClone },
    ...clone && { cloneDonor: clone.donor },
    metadata: await readMetadata(session).catch(ignoreErrno(...NO_METADATA_ERRORS)),
  };
}

const CLUSTERS_SQL =
  `SELECT cluster_name name, attributes->>'$.group_replication_group_name' groupName,
          ${SITE_RECORD_SQL} site, ${REBOOTS_SQL} reboots
         FROM ${METADATA_SCHEMA}.clusters`;
const INSTANCES_SQL =
  `SELECT mysql_server_uuid uuid, addresses->>'$.mysqlClassic' address, instance_name label
         FROM ${METADATA_SCHEMA}.instances ORDER BY address`;

async function readMetadata(session: Session): Promise<AdminApiMetadata> {
  const clusters = await session.query(CLUSTERS_SQL);
  const instances = await session.query(INSTANCES_SQL);
  const site = parseSiteRecord(clusters[0]?.site);
  const reboots = parseForcedReboots(clusters[0]?.reboots);
  return {
    ...site && { site },
    ...reboots.length > 0 && { reboots },
    clusters: clusters.map((row) => ({ name: text(row.name), groupName: text(row.groupName) })),
    instances: instances.map((row) => ({
      uuid: text(row.uuid),
      address: text(row.address),
      label: text(row.label),
    })),
  };
}

/** Returns the GTIDs in `set` that are not in `within`, using GTID_SUBTRACT. @throws SqlError */
export async function subtractGtids(
  session: Session,
  set: string,
  within: string,
): Promise<string> {
  const [row] = await session.query("SELECT GTID_SUBTRACT(?, ?) rest", [set, within]);
  return normaliseGtidSet(text(row?.rest));
}

/**
 * Subtracts each GTID set in `held` from each set in `sets`. Element `[i][j]` of the result is
 * `sets[i]` minus `held[j]`.
 * @throws SqlError
 */
export async function subtractGtidSetsPairwise(
  session: Session,
  sets: readonly string[],
  held: readonly string[],
): Promise<string[][]> {
  const pairs = sets.flatMap((_, i) => held.map((_, j) => [i, j] as const));
  if (pairs.length === 0) return [];
  const [row = {}] = await session.query(
    `SELECT ${pairs.map(([i, j]) => `GTID_SUBTRACT(?, ?) beyond_${i}_${j}`).join(", ")}`,
    pairs.flatMap(([i, j]) => [sets[i] ?? "", held[j] ?? ""]),
  );
  return sets.map((_, i) => held.map((_, j) => normaliseGtidSet(text(row[`beyond_${i}_${j}`]))));
}

function text(value: unknown): string {
  return value === null || value === undefined ? "" : String(value);
}
