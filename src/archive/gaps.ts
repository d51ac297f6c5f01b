// The gaps in one epoch of the binary log archive. Several agents record gaps at once, and the
// storages have no common conditional write. So each gap is a new object in the folder `gaps`, named
// by its content, and readers merge the objects.
//
// Each object also covers the gaps that its writer has read, which lets that writer delete them.

import {
  type ArchivePosition,
  type GapRecord,
  parseArchivePosition,
  parseGapRecord,
  parseReplayStops,
  type ReplayStop,
} from "../api/backup/log-archive.ts";
import { shortHash } from "../base/hash.ts";
import { GtidSet } from "../mysql/replication/gtid.ts";
import { listObjectKeys, type ObjectStore, requestEach } from "../objectstore/object-store.ts";
import { getObjectText, putJsonObject } from "../objectstore/records.ts";

export type EpochLocation = { readonly store: ObjectStore; readonly epochFolder: string };

export type ArchiveGaps = {
  /** The newest gap's time and cause, with the GTIDs of all gaps. */
  readonly gap: ArchivePosition | undefined;
  /** The transactions that a replay cannot apply, oldest first. */
  readonly stops: readonly ReplayStop[];
};

type StoredGaps = {
  readonly keys: readonly string[];
  readonly records: readonly GapRecord[];
  /** Stored data up to 0.5.0: all gaps are in the two shared objects `gap` and `unreplayable`. */
  readonly shared: ArchiveGaps;
};

const MAX_STOPS = 100;
const MAX_OBJECTS = 10;
const MAX_LISTINGS = 3;

/** @throws StoreError */
export async function readGaps(location: EpochLocation, signal: AbortSignal): Promise<ArchiveGaps> {
  return deriveGaps(await readStoredGaps(location, signal));
}

/**
 * Records a gap. `stop` has its unreplayable transactions, if that is its cause. Returns false if
 * those were recorded before.
 * @throws StoreError
 */
export async function recordGap(
  location: EpochLocation,
  { stop, ...added }: ArchivePosition & { readonly gtids: string; readonly stop?: ReplayStop },
  signal: AbortSignal,
): Promise<boolean> {
  const { epochFolder, store } = location;
  const stored = await readStoredGaps(location, signal);
  const known = deriveGaps(stored);
  const stops = [...known.stops];
  const gtids = new GtidSet(known.gap?.gtids);
  if (stop !== undefined) {
    const stopped = new GtidSet(stop.gtids);
    // A new primary uploads some transactions again.
    if (stored.records.some((one) => new GtidSet(one.gtids).contains(stopped))) return false;
    const fresh = stopped.minus(gtids);
    if (fresh.size > 0) stops.push({ until: stop.until, gtids: String(fresh) });
  }
  gtids.addAll(new GtidSet(added.gtids));
  const record = { ...added, gtids: String(gtids), stops: mergeStops(stops) };
  const own = `${epochFolder}/gaps/${shortHash(JSON.stringify(record))}`;
  await putJsonObject(store, { key: own, record }, signal);
  if (stored.keys.length >= MAX_OBJECTS) {
    const covered = stored.keys.filter((key) => key !== own);
    // The storage may forbid deleting, which must not stop the archive.
    await requestEach(covered, (key) => store.delete(key, signal)).catch(() => {});
  }
  return true;
}

async function readStoredGaps(
  { epochFolder, store }: EpochLocation,
  signal: AbortSignal,
): Promise<StoredGaps> {
  const read = (key: string): Promise<string | undefined> => getObjectText(store, key, signal);
  const keys: string[] = [];
  const records: GapRecord[] = [];
  for (let listing = 0; listing < MAX_LISTINGS; listing++) {
    const listed = await listObjectKeys(store, `${epochFolder}/gaps/`, signal);
    const unread = listed.filter((key) => !keys.includes(key)).sort();
    const texts = await requestEach(unread, read);
    keys.push(...unread.filter((_, index) => texts[index] !== undefined));
    records.push(...texts.flatMap((text) => parseGapRecord(text) ?? []));
    // An object vanishes only after the one that replaces it is stored.
    if (!texts.includes(undefined)) break;
  }
  const gap = parseArchivePosition(await read(`${epochFolder}/gap`));
  const stops = parseReplayStops(await read(`${epochFolder}/unreplayable`)) ?? [];
  return { keys, records, shared: { gap, stops } };
}

function deriveGaps({ records, shared }: StoredGaps): ArchiveGaps {
  const stops = mergeStops([...records.flatMap((record) => record.stops), ...shared.stops]);
  const gaps: ArchivePosition[] = records.map(({ stops: _stops, ...gap }) => gap);
  if (shared.gap !== undefined) gaps.push(shared.gap);
  const newest = gaps.toSorted((a, b) => Date.parse(a.until) - Date.parse(b.until)).at(-1);
  // Stored data up to 0.2.0: a gap has only a time. A backup after that time is after all gaps.
  if (newest?.gtids === undefined) return { gap: newest, stops };
  const gtids = new GtidSet();
  for (const gap of gaps) gtids.addAll(new GtidSet(gap.gtids));
  return { gap: { ...newest, gtids: String(gtids) }, stops };
}

/** When the oldest stops are dropped, the next one takes their time, so that no window grows. */
function mergeStops(all: readonly ReplayStop[]): ReplayStop[] {
  const merged = [...Map.groupBy(all, ({ gtids }) => gtids)].map(([gtids, copies]) => {
    const times = copies.map(({ until }) => Date.parse(until));
    return { gtids, earliest: Math.min(...times), committedAt: Math.max(...times) };
  }).sort((a, b) => a.committedAt - b.committedAt);
  const first = Math.min(...merged.map(({ earliest }) => earliest));
  return merged.slice(-MAX_STOPS).map(({ earliest, gtids }, index) => ({
    until: new Date(index === 0 ? first : earliest).toISOString(),
    gtids,
  }));
}
