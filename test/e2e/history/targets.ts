// Pure: the targets of restores, what a restore to each must contain, and which ones the Cluster's
// recovery window has promised.

import type { RecoveryTargetSpec } from "../../../src/api/backup/recovery-target.ts";
import type { Chance } from "../../model/random.ts";
import type { Entry, Ledger, Prefixes } from "./ledger.ts";

/** Times are in milliseconds since 1970. */
export type Period = { readonly from: number; readonly to: number };

/** The period runs from the request until the test saw the Backup complete. */
export type StoredBackup = Period & {
  readonly name: string;
  readonly location: string;
  /** For a differential, the location of its base. */
  readonly base?: string | undefined;
  readonly volumeSnapshot?: { readonly name: string; readonly uid: string };
};

/** The period ends at `status.volumeSnapshot.takenAt`. */
export type StoredSnapshot = StoredBackup & Required<Pick<StoredBackup, "volumeSnapshot">> & {
  /** Whether the test has deleted its VolumeSnapshot. */
  readonly isLost: boolean;
};

/** The name in the ledger of the writes that run while a snapshot is cut. */
export const BURST = "burst";

export type Target = {
  readonly backup: StoredBackup;
  /** Undefined: the backup alone. */
  readonly until?: RecoveryTargetSpec;
};

export type Past = {
  readonly ledger: Ledger;
  /** The uploads that retention has not removed, oldest first. */
  readonly backups: readonly StoredBackup[];
  readonly snapshots: readonly StoredSnapshot[];
  /** Periods in which the archive was complete, and nothing happened that may leave a gap. */
  readonly unbroken: readonly Period[];
  /** Every status.recoveryWindow with both ends that the Cluster has shown, in that order. */
  readonly windows: readonly Period[];
  /** When the storage failed, or another site took the writes. */
  readonly outages: readonly Period[];
};

export const atTime = (backup: StoredBackup, time: number): Target => (
  { backup, until: { time: new Date(time).toISOString() } }
);

export function describeTarget({ backup, until }: Target): string {
  const end = until?.latest ? "latest" : until?.time ?? until?.gtid ?? "its own time";
  return `${backup.name} to ${end}`;
}

/** `latest` must have at least what the archive was known to have: `archivedAt`. */
export function allowedPrefixes(
  { backup, until }: Target,
  { archivedAt, ledger }: { readonly ledger: Ledger; readonly archivedAt: number },
): Prefixes {
  const during = ({ from, to }: Period): Prefixes => (
    { shortest: ledger.settledBy(from), longest: ledger.sentBy(to) }
  );
  if (until === undefined) return during(backup);
  if (until.gtid !== undefined) {
    const before = ledger.entries.findLastIndex(({ gtid }) => gtid === until.gtid);
    return { shortest: before, longest: before };
  }
  if (until.time === undefined) return during({ from: archivedAt, to: Infinity });
  const time = Date.parse(until.time);
  return during({ from: time, to: time });
}

/**
 * The times that a window promises from this backup. The window starts at the time of its oldest
 * backup; the exact time of a later one is only known to be before its completion.
 */
export function promisedPeriod(backup: StoredBackup, window: Period): Period | undefined {
  if (backup.to < window.from) return undefined;
  const from = backup.from <= window.from ? window.from : backup.to;
  return from <= window.to ? { from, to: window.to } : undefined;
}

/** No window starts at a snapshot, but it reaches as far as the logs are complete from its time. */
function promisedPeriods(backup: StoredBackup, { unbroken, windows }: Past): Period[] {
  if (backup.volumeSnapshot === undefined) {
    return windows.flatMap((window) => promisedPeriod(backup, window) ?? []);
  }
  return [...windows, ...unbroken].filter(({ from, to }) => from <= backup.from && backup.to <= to)
    .map(({ to }) => ({ from: backup.to, to }));
}

/** A promise holds for as long as its backup is stored, even if a gap later moves the window. */
export function isPromised({ backup, until }: Target, past: Past): boolean {
  if (until === undefined) return true;
  const covers = (from: number, to: number): boolean =>
    promisedPeriods(backup, past).some((promised) => promised.from <= from && to <= promised.to);
  if (until.time !== undefined) return covers(Date.parse(until.time), Date.parse(until.time));
  const entry = past.ledger.entries.findLast(({ gtid }) => until.latest || gtid === until.gtid);
  if (entry === undefined) return false;
  return covers(until.latest ? entry.settledAt : entry.sentAt, entry.settledAt);
}

/** A time, a GTID, `latest` or the backup alone. The target is after the backup and before `end`. */
export function drawTarget(
  backup: StoredBackup,
  { chance, end, ledger }: {
    readonly chance: Chance;
    readonly end: number;
    readonly ledger: Ledger;
  },
): Target {
  const kind = chance.pick({ time: 4, gtid: 2, latest: 2, backup: 1 });
  if (kind === "backup") return { backup };
  if (kind === "latest") return { backup, until: { latest: true } };
  const write = kind === "gtid" ? chance.of(writesAfter(backup, ledger)) : undefined;
  if (write?.gtid !== undefined) return { backup, until: { gtid: write.gtid } };
  return atTime(backup, drawTime({ from: backup.to, to: end }, chance));
}

/** Targets all over a finished history, inside and outside its windows. */
export function drawTargets({ backups, ledger, outages }: Past, chance: Chance): Target[] {
  const [oldest, newest] = [backups[0], backups.at(-1)];
  if (oldest === undefined || newest === undefined) throw new Error("no backup is stored");
  const end = ledger.entries.at(-1)?.settledAt ?? newest.to;
  const backupBefore = (time: number): StoredBackup =>
    chance.of(backups.filter(({ to }) => to <= time)) ?? oldest;
  const times = [
    drawTime({ from: oldest.to, to: end }, chance),
    // A hole in the archive is most likely where the storage failed.
    ...outages.map((outage) => drawTime(outage, chance)),
  ];
  const write = chance.of(writesAfter(oldest, ledger));
  return [
    ...times.map((time) => atTime(backupBefore(time), time)),
    ...write?.gtid ? [{ backup: backupBefore(write.sentAt), until: { gtid: write.gtid } }] : [],
    { backup: chance.of(backups) ?? oldest },
    { backup: oldest, until: { latest: true } },
    { backup: newest, until: { latest: true } },
    atTime(newest, newest.from - 1),
    atTime(newest, end + 86_400_000),
  ];
}

/** The longest replay that was promised from each backup, and the start of the last window. */
export function edgeTargets(past: Past): Target[] {
  return [...past.backups, ...intactSnapshots(past)].flatMap((backup) => {
    const periods = promisedPeriods(backup, past);
    const start = periods.find(({ from }) => from === past.windows.at(-1)?.from);
    return [
      ...start === undefined ? [] : [atTime(backup, start.from)],
      ...periods.length === 0 ? [] : [atTime(backup, Math.max(...periods.map(({ to }) => to)))],
    ];
  });
}

export const intactSnapshots = ({ snapshots }: Past): StoredSnapshot[] =>
  snapshots.filter(({ isLost }) => !isLost);

/** Each snapshot alone, where no replay makes up for a lost commit, and one drawn target of it. */
export function drawSnapshotTargets(past: Past, chance: Chance): Target[] {
  const { ledger } = past;
  return intactSnapshots(past).flatMap((backup) => {
    const end = ledger.entries.at(-1)?.settledAt ?? backup.to;
    return [{ backup }, drawTarget(backup, { chance, end, ledger })];
  });
}

/** A window that starts at a snapshot would be wrong as soon as that is deleted. */
export function windowsFromSnapshots({ snapshots, windows }: Past): Period[] {
  return windows.filter((window) =>
    snapshots.some(({ from, to }) => from < window.from && window.from <= to)
  );
}

export function drawTime({ from, to }: Period, chance: Chance): number {
  return from + chance.below(Math.max(0, to - from));
}

/** Leaves out the background load, and tagged GTIDs, which until.gtid does not accept. */
function writesAfter(backup: StoredBackup, { entries }: Ledger): Entry[] {
  return entries.filter(({ gtid, sentAt, what }) =>
    sentAt > backup.to && what !== "tick" && what !== BURST && gtid?.split(":").length === 2
  );
}
