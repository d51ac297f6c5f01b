// The site record says which of two sites may take writes. A site is one replication group, and its
// ID is the group name. Each site writes only its own record, and reads its peer's by SQL.
//
// The record is a tag in the AdminAPI's metadata. It is therefore replicated within the group, is
// filtered out of the source channel, and does not survive a restore.

import { z } from "zod";
import { sha256 } from "../../base/hash.ts";
import { parseJson } from "../../base/json.ts";
import { readClusterTag, tagSql, writeClusterTag } from "../replication/cluster-tags.ts";
import { countTransactions, filterGtidsBySource } from "../replication/gtid.ts";
import type { Session } from "../session.ts";

const faultSchema = z.object({
  /**
   * Errant and Purged end when the source gets or offers the transactions. Only a new copy or an
   * approved promotion ends the others: Anonymous, Reused, RolledBack, Superseded and any newer one.
   */
  cause: z.string(),
  gtids: z.string(),
});

/** See log-mark.ts. */
const logMarkSchema = z.object({
  log: z.string(),
  from: z.int(),
  events: z.int(),
  hash: z.string(),
});

const sourceSeenSchema = z.object({
  at: z.string(),
  /** The server's UUID, its binary log position, and GTIDs that precede that position. */
  server: z.string(),
  bootedAt: z.number(),
  log: z.number(),
  position: z.number(),
  gtids: z.string(),
  /** The source's group, its start, and its GTIDs that this site had before that start. */
  group: z.string(),
  start: z.string(),
  had: z.string(),
  /** The ID of the source's last forced restart. */
  restart: z.string(),
  /** How often the source has lost transactions that this site had not received. */
  losses: z.number(),
  /** Absent for a group. Stored data up to 0.4.0: always absent. */
  mark: logMarkSchema.optional(),
  /** When the standby last reconnected without proof that the source has lost nothing. */
  unprovenAt: z.string().optional(),
});

export type LogMark = z.infer<typeof logMarkSchema>;
export type SiteFault = z.infer<typeof faultSchema>;
export type SourceSeen = z.infer<typeof sourceSeenSchema>;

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
  /** The group's own GTIDs when this site became active. Later ones are new to its peer. */
  openedWith: z.string().optional(),
  /** The peer's ID. Empty until the peer has answered once, and absent without a peer. */
  peer: z.string().optional(),
  /** Set while this site asks for the right to write. */
  requestedAt: z.string().optional(),
  /** False after a restore, because replication would bring back what the restore has undone. */
  mayFollow: z.boolean(),
  /** GTIDs that changed no application data, such as MySQL Shell's. The peer skips them. */
  internal: z.string(),
  /** Why replication cannot make this site equal to its source. */
  fault: faultSchema.optional(),
  /** The peer that this site has left behind by opening despite a lasting fault, and its GTIDs. */
  differsFrom: z.object({ site: z.string(), gtids: z.string() }).optional(),
  /** The source when this site, as a standby, last found its history intact. */
  sourceSeen: sourceSeenSchema.optional(),
  /** This group's last forced restart. `kept` stays until it is compared with the peer. */
  restart: z.object({ id: z.string(), kept: z.string().optional() }).optional(),
});

export type SiteRecord = z.infer<typeof siteRecordSchema>;

const SITE_TAG = "operator_site";
export const SITE_RECORD_SQL = tagSql(SITE_TAG);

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
  return parseSiteRecord(await readClusterTag(session, SITE_TAG));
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
  await session.query("SET gtid_next = ?", [gtid]);
  await writeClusterTag(session, SITE_TAG, record);
  await session.query("SET gtid_next = 'AUTOMATIC'");
}
