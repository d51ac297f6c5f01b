// Reads the mark of a rejected or doubtful backup from the storage. The level is in the object's
// name, so that a mark is never overwritten, and counts even if its content is damaged. The mark of
// a full backup also applies to its differentials.

import { isDumpPath } from "../api/backup/backup.ts";
import {
  type BackupVerdict,
  backupVerdictSchema,
  describeDistrust,
  DISTRUST_LEVELS,
  inheritVerdict,
} from "../api/backup/distrust.ts";
import { TerminalError } from "../base/errors.ts";
import { parseJson } from "../base/json.ts";
import { hasObject, isUnreadable, type ObjectStore } from "../objectstore/object-store.ts";
import { getObjectText } from "../objectstore/records.ts";
import { readBaseFolder } from "./bases.ts";

/** The cause must fit into a restore's termination message. */
const MAX_CAUSE_LENGTH = 600;
const markSchema = backupVerdictSchema.pick({ cause: true });

export const distrustMarkKey = (location: string, level: BackupVerdict["level"]): string =>
  `${location}${isDumpPath(location) ? "-" : "/"}${level}`;

type Mark = { readonly verdict: BackupVerdict; readonly markedLocation: string };

async function findMark(
  store: ObjectStore,
  location: string,
  signal: AbortSignal,
): Promise<Mark | undefined> {
  const base = isDumpPath(location) ? undefined : await readBaseFolder(store, location, signal);
  for (const level of DISTRUST_LEVELS) {
    for (const markedLocation of base ? [location, base] : [location]) {
      const key = distrustMarkKey(markedLocation, level);
      const text = await getObjectText(store, key, signal).catch(async (error) => {
        if (isUnreadable(error) && await hasObject(store, key, signal)) return "";
        throw error;
      });
      if (text === undefined) continue;
      const given = markSchema.safeParse(parseJson(text)).data?.cause ||
        "the storage has that mark";
      const verdict = { level, cause: given.slice(0, MAX_CAUSE_LENGTH) };
      return {
        markedLocation,
        verdict: markedLocation === base ? inheritVerdict(verdict) : verdict,
      };
    }
  }
  return undefined;
}

/** @throws StoreError */
export async function readDistrust(
  store: ObjectStore,
  location: string,
  signal: AbortSignal,
): Promise<BackupVerdict | undefined> {
  return (await findMark(store, location, signal))?.verdict;
}

/** @throws StoreError */
export async function isRejected(
  store: ObjectStore,
  location: string,
  signal: AbortSignal,
): Promise<boolean> {
  return (await readDistrust(store, location, signal))?.level === "rejected";
}

/**
 * Returns the doubt that a restore of this backup must report, if any.
 * @throws StoreError, or TerminalError if the backup is rejected
 */
export async function admitBackup(
  store: ObjectStore,
  location: string,
  signal: AbortSignal,
): Promise<BackupVerdict | undefined> {
  const { markedLocation = "", verdict } = await findMark(store, location, signal) ?? {};
  if (verdict?.level !== "rejected") return verdict;
  const keyOf = (level: BackupVerdict["level"]): string => distrustMarkKey(markedLocation, level);
  throw new TerminalError(
    `${describeDistrust(verdict)}. Use another backup. To accept its data nevertheless, rename ` +
      `${keyOf("rejected")} to ${keyOf("doubtful")}`,
  );
}
