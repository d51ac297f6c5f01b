// The record of a group's forced reboots, as a tag in the AdminAPI's metadata. Such a reboot may drop
// transactions, whose GTIDs the group then gives to new ones. The GTID sets alone show nothing of
// that once the numbers are used again.
//
// The seed writes the record before it starts the group, so every server with a reused GTID also has
// the record. Unlike the Cluster's status, the record outlives the Cluster, and standbys can read it.

import { randomInt } from "node:crypto";
import { z } from "zod";
import { parseJson, sameJson } from "../../base/json.ts";
import type { Session } from "../session.ts";
import { readClusterTag, tagSql, writeClusterTag } from "./cluster-tags.ts";
import { withoutGtidsOfSource } from "./gtid.ts";

/** Each entry is a copy of one in status.recovery.restarts. */
const rebootsSchema = z.array(z.object({
  at: z.string(),
  serverUuid: z.string(),
  gtids: z.string(),
  without: z.array(z.string()),
}));

export type ForcedReboot = z.infer<typeof rebootsSchema>[number];

const TAG = "operator_restarts";
export const REBOOTS_SQL = tagSql(TAG);
/** The maximum length of the record, and of status.recovery.restarts. */
export const MAX_RECORDED_REBOOTS = 32;
/** The source UUID of the transactions that write the record. It ends with "rebooted" in ASCII. */
const RECORD_UUID = "00000000-0000-0000-7265-626f6f746564";

export function withoutRebootRecords(gtids: string): string {
  return withoutGtidsOfSource(gtids, RECORD_UUID);
}

/** Whether both describe attempts of the same reboot. */
export function isSameReboot(a: ForcedReboot | undefined, b: Omit<ForcedReboot, "at">): boolean {
  return a?.serverUuid === b.serverUuid && sameJson(a.without, b.without) &&
    withoutRebootRecords(a.gtids) === withoutRebootRecords(b.gtids);
}

/** Oldest first. */
export function parseForcedReboots(text: unknown): ForcedReboot[] {
  return typeof text === "string" ? rebootsSchema.safeParse(parseJson(text)).data ?? [] : [];
}

/** Oldest first. @throws SqlError */
export async function readForcedReboots(session: Session): Promise<ForcedReboot[]> {
  return parseForcedReboots(await readClusterTag(session, TAG));
}

/**
 * Appends the reboot on a server whose member state is OFFLINE, unless an earlier attempt has.
 * `read_only` stays on meanwhile. After an error, the caller must close the session.
 * @throws SqlError
 */
export async function recordForcedReboot(session: Session, reboot: ForcedReboot): Promise<void> {
  const known = await readForcedReboots(session);
  if (isSameReboot(known.at(-1), reboot)) return;
  // The number is random, because two seeds may each have written a record that the other lacks.
  await session.query("SET SESSION gtid_next = ?", [`${RECORD_UUID}:${randomInt(1, 2 ** 48)}`]);
  await session.query("SET GLOBAL super_read_only = OFF");
  await writeClusterTag(session, TAG, [...known, reboot].slice(-MAX_RECORDED_REBOOTS));
  await session.query("SET SESSION gtid_next = 'AUTOMATIC'");
  await session.query("SET GLOBAL super_read_only = ON");
}
