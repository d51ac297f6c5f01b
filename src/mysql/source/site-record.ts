// The site record says which of two sites may take writes. A site is one replication group, and its
// ID is the group name. Each site writes only its own record, and reads its peer's by SQL.
//
// The record is a tag in the AdminAPI's metadata. It is therefore replicated within the group, is
// filtered out of the source channel, and does not survive a restore.

import { z } from "zod";
import { sha256 } from "../../base/hash.ts";
import { parseJson } from "../../base/json.ts";
import { countTransactions, filterGtidsBySource } from "../replication/gtid.ts";
import { type Session, sqlErrno } from "../session.ts";

const siteRecordSchema = z.object({
  /** Grows whenever the right to write passes to another site. The higher term wins. */
  term: z.number(),
  /** The site that may write in this term. Empty if that is unknown, or a plain server. */
  holder: z.string(),
  /** The last term in which this site took writes. The site with the higher one has newer data. */
  activeIn: z.number().optional(),
  /** Set while this site takes writes: the group start (see `groupStartOf`) in which it opened. */
  openIn: z.string().optional(),
  /** The plan by which this site last opened. Absent if its cut-over was proven. */
  openedBy: z.string().optional(),
  /** The peer's ID. Empty until the peer has answered once, and absent without a peer. */
  peer: z.string().optional(),
  /** Set while this site asks for the right to write. */
  requestedAt: z.string().optional(),
  /** False after a restore, because replication would bring back what the restore has undone. */
  mayFollow: z.boolean(),
  /** GTIDs that changed no application data, such as MySQL Shell's. The peer skips them. */
  internal: z.string(),
});

export type SiteRecord = z.infer<typeof siteRecordSchema>;

const CLUSTERS_TABLE = "mysql_innodb_cluster_metadata.clusters";
export const SITE_RECORD_SQL = "attributes->>'$.tags.operator_site'";
/** Unknown schema, unknown table and invalid view. Other errors do not prove absent metadata. */
export const NO_METADATA_ERRORS = [1049, 1146, 1356];

/** A record that grants nothing. */
export const CLOSED_RECORD: SiteRecord = { term: 0, holder: "", mayFollow: false, internal: "" };

/** A damaged record counts as one that grants nothing. */
export function parseSiteRecord(text: unknown): SiteRecord | undefined {
  if (typeof text !== "string") return undefined;
  return siteRecordSchema.safeParse(parseJson(text)).data ?? CLOSED_RECORD;
}

/** The part of a view ID that changes when the group is rebooted. */
export const groupStartOf = (viewId: string): string => viewId.split(":")[0] ?? "";

/** Whether the site may take writes. After a reboot, a site with a peer must ask it first. */
export function isSiteOpen({ openIn, peer }: SiteRecord, viewId: string): boolean {
  return openIn !== undefined && (peer === undefined || openIn === groupStartOf(viewId));
}

/** The UUID in the GTIDs of a site's record updates. */
export function recordUuidOf(siteId: string): string {
  return sha256(`site record ${siteId}`).replace(
    /(.{8})(.{4})(.{4})(.{4})(.{12}).*/,
    "$1-$2-$3-$4-$5",
  );
}

/** The GTID of the next record update. Read `executed` before the record. */
export function nextRecordGtid(siteId: string, executed: string): string {
  const uuid = recordUuidOf(siteId);
  return `${uuid}:${countTransactions(filterGtidsBySource(executed, uuid)) + 1}`;
}

/** @throws SqlError */
export async function readSiteRecord(session: Session): Promise<SiteRecord | undefined> {
  try {
    const [row] = await session.query(`SELECT ${SITE_RECORD_SQL} site FROM ${CLUSTERS_TABLE}`);
    return parseSiteRecord(row?.site);
  } catch (error) {
    if (NO_METADATA_ERRORS.includes(sqlErrno(error) ?? 0)) return undefined;
    throw error;
  }
}

/**
 * Replaces the record. With `nextRecordGtid`, this is a compare-and-set: MySQL skips the update if
 * another one has used that GTID. After an error, the caller must close the session.
 * @throws SqlError
 */
export async function writeSiteRecord(
  session: Session,
  record: SiteRecord,
  gtid = "AUTOMATIC",
): Promise<void> {
  const patch = JSON.stringify({ tags: { operator_site: JSON.stringify(record) } });
  await session.query("SET gtid_next = ?", [gtid]);
  await session.query(`UPDATE ${CLUSTERS_TABLE} SET attributes = JSON_MERGE_PATCH(attributes, ?)`, [
    patch,
  ]);
  await session.query("SET gtid_next = 'AUTOMATIC'");
}
