// Copies a member's data into the temporary mysqld in the backup Job's Pod. The copy is made with
// CLONE, which does not block applications. The temporary mysqld then restarts on the copied data,
// which proves that the copy is usable. The group's metadata, recovery accounts and replication
// channels are removed from the copy before it is uploaded.

import { formatTime } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import {
  disableRecordedEvents,
  enableScheduledEvents,
  readDisabledEventsTag,
} from "../../mysql/scheduled-events.ts";
import { cloneInstance, isDonorBusy } from "../../mysql/replication/clone.ts";
import { normaliseGtidSet } from "../../mysql/replication/gtid.ts";
import { type Login, type Session, sqlErrno } from "../../mysql/session.ts";
import type { Endpoint } from "../../mysql/shell/request.ts";
import { isSiteOpen, readSiteRecord } from "../../mysql/standby/site-record.ts";
import { readSystemZoneRules, type ZoneRules } from "../../mysql/backup/time-zones.ts";
import {
  type CaughtUpDonor,
  confirmDonorNumbering,
  type DonorOptions,
  findCaughtUpDonor,
} from "./catch-up.ts";
import { type CopiedTablespaces, readCopiedTablespaces } from "./check-pages.ts";
import { checkTables } from "./check-tables.ts";
import { type CloneProgressOptions, logCloneProgress } from "./clone-progress.ts";
import {
  readScheduledEventVersions,
  type ScheduledEventsAroundClone,
  type ScheduledEventVersion,
  selectScheduledEventsToEnable,
} from "./copied-events.ts";
import { choosePrimary, type GroupMemberRow, podOf } from "./donor.ts";
import { findMember, type GroupConnectionOptions, withMemberSession } from "../group.ts";
import {
  removeGroupReplicationState,
  stopTemporaryServer,
  type TemporaryServer,
  waitForTemporaryServer,
} from "../scratch-server.ts";
import { listInnodbFiles } from "../../mysql/pages/files.ts";
import { assertClonableTables, pathsInDataDirectory } from "../server-files.ts";

/**
 * The options for cloning a member into the temporary mysqld. The same root credentials (`login` in
 * TemporaryServer) are used to connect to the members and to the temporary mysqld.
 */
export type CloneOptions =
  & TemporaryServer
  & Pick<DonorOptions, "members" | "unfitMembers" | "busyMembers" | "preferredDonor">
  & {
    /** Whether to run CHECK TABLE on every table of the copy. */
    readonly checkTables: boolean;
    /** The temporary mysqld's data directory. */
    readonly dataDirectory: string;
    readonly log: Logger;
  };

export type CloneResult = CopiedTablespaces & {
  readonly serverVersion: string;
  readonly lowerCaseTableNames: number;
  readonly systemZone: ZoneRules;
  readonly gtidExecuted: string;
  /** When the clone ended, in RFC 3339. The copy contains no write made after this time. */
  readonly at: string;
  /** The copy has every write that was acknowledged up to this time. */
  readonly completeUntil: string;
  readonly isStandby: boolean;
};

/**
 * How long the donor may be unreachable before the clone fails. Without this timeout, the recipient
 * would retry for five minutes and then restart the clone.
 */
const DONOR_TIMEOUT_MS = 30_000;
const POLL_INTERVAL_MS = 5_000;
const BUSY_RETRY_MS = 30_000;
const ELECTION_TIMEOUT_MS = 120_000;
const ER_CLONE_DISK_SPACE = 3873;
const NO_SPACE_MESSAGE = "the volume is too small for the copy; request a larger one in the " +
  "Cluster's jobVolume for a Backup, or else in volumeClaimTemplate";
const CLONE_STATUS_SQL =
  "SELECT STATE state, ERROR_NO errno, ERROR_MESSAGE message FROM performance_schema.clone_status";
const SERVER_INFO_SQL = `SELECT VERSION() version, @@GLOBAL.gtid_executed gtids,
  @@GLOBAL.lower_case_table_names lowerCase`;

/** Clones a member, checks the copy and shuts the temporary mysqld down. */
export async function cloneMember(
  options: CloneOptions,
  signal: AbortSignal,
): Promise<CloneResult> {
  const { clock, log, login } = options;
  let session = await waitForTemporaryServer(options, signal);
  const [{ version = "" } = {}] = await session.query(SERVER_INFO_SQL);
  const caughtUp = await findCaughtUpDonor(options, String(version)).catch((error: unknown) => {
    session.close();
    if (!options.busyMembers?.length) throw error;
  });
  if (caughtUp === undefined) {
    log.info("waiting for a member that serves no other clone");
    await clock.sleep(BUSY_RETRY_MS, signal);
    return await cloneMember({ ...options, busyMembers: [] }, signal);
  }
  const { donor, primary } = caughtUp;
  const completeUntil = formatTime(caughtUp.completeUntil);
  await assertCopyable(options, session, caughtUp);
  const before = await withMemberSession(options, primary, readScheduledEventVersions);
  const systemZone = await withMemberSession(options, primary, readSystemZoneRules);
  log.info("copying", { from: donor.host, role: donor.role });
  // Without a CA, mysqld would send root's password to any server at the donor's address.
  if (login.ca !== undefined) await session.query("SET GLOBAL clone_ssl_ca = @@GLOBAL.ssl_ca");
  try {
    await runClone(options, { session, donor, login }, signal);
  } catch (error) {
    if (!(error instanceof Error && isDonorBusy(error.cause))) throw error;
    log.warn("this member serves another clone", { member: donor.host });
    const busyMembers = [...options.busyMembers ?? [], donor];
    return await cloneMember({ ...options, busyMembers }, signal);
  }
  const at = formatTime(clock.now() + 1000); // round up, as formatTime() truncates to seconds
  const after = await readScheduledEventsFromPrimary(options, primary, signal);
  await confirmDonorNumbering(options, caughtUp);
  log.info("starting a server on the copy");
  session = await openClonedServer(options, donor, signal);
  const copy = await finishCopy(session, options, { ...caughtUp, before, after }, signal);
  await stopTemporaryServer(session, options, signal);
  return { ...copy, at, completeUntil, systemZone };
}

/** Removes the group from the copy that `session` runs on, enables its events, and checks it. */
export async function finishCopy(
  session: Session,
  options: CloneOptions,
  { after, before, donor, viewId }: CaughtUpDonor & Omit<ScheduledEventsAroundClone, "copy">,
  signal: AbortSignal,
): Promise<Omit<CloneResult, "at" | "completeUntil" | "systemZone">> {
  const site = await readSiteRecord(session);
  const isStandby = site !== undefined && !isSiteOpen(site, viewId);
  // A snapshot's server has a binary log, in which a statement would get a GTID.
  await session.query("SET SESSION sql_log_bin = 0");
  if (isStandby) await disableRecordedEvents(session);
  const disabledAtSource = isStandby ? await readDisabledEventsTag(session) : undefined;
  await removeGroupReplicationState(session);
  const copy = await readScheduledEventVersions(session);
  await enableScheduledEvents(
    session,
    selectScheduledEventsToEnable({ before, after, copy, disabledAtSource }),
  );
  // Check the storage engines again, because tables may have been created during the clone.
  await assertClonableTables(session, donor.host);
  const tablespaces = await readCopiedTablespaces(session, podOf(donor));
  const [identity] = await session.query(SERVER_INFO_SQL);
  if (options.checkTables) await checkTables(session, { ...options, copy: tablespaces }, signal);
  return {
    ...tablespaces,
    isStandby,
    serverVersion: String(identity?.version),
    lowerCaseTableNames: Number(identity?.lowerCase),
    gtidExecuted: normaliseGtidSet(String(identity?.gtids)),
  };
}

/** Runs CLONE in `session`, a session of the temporary mysqld, and closes it. */
export async function runClone(
  options: CloneProgressOptions,
  { donor, login, session }: {
    readonly session: Session;
    readonly donor: Endpoint;
    readonly login: Login;
  },
  signal: AbortSignal,
): Promise<void> {
  const cloned = cloneInstance(session, donor, login).catch((cause: unknown) => {
    if (sqlErrno(cause) === ER_CLONE_DISK_SPACE) throw new Error(NO_SPACE_MESSAGE, { cause });
    throw new Error(`the clone of ${donor.host}:${donor.port} was interrupted`, { cause });
  });
  const finished = new AbortController();
  const copying = AbortSignal.any([signal, finished.signal]);
  const donorLost = watchDonor({ ...options, login, members: [] }, donor, copying);
  void logCloneProgress(options, copying);
  try {
    await Promise.race([cloned, donorLost]);
  } finally {
    finished.abort();
    session.close();
  }
}

/** Waits until the temporary mysqld runs on the copy. @throws if the clone is incomplete */
export async function openClonedServer(
  options: TemporaryServer,
  donor: Endpoint,
  signal: AbortSignal,
): Promise<Session> {
  const session = await waitForTemporaryServer(options, signal);
  const [result] = await session.query(CLONE_STATUS_SQL);
  if (result?.state !== "Completed") {
    session.close();
    const why = result === undefined ? "it never started" : `${result.errno} ${result.message}`;
    throw new Error(`the clone of ${donor.host}:${donor.port} is incomplete: ${why}`);
  }
  return session;
}

/**
 * Throws if a clone would miss files or rows. It is called first, so that the backup fails
 * at once and not after hours of copying. `scratch` is a session of the server that gets the copy,
 * or of the donor if the copy will have its settings.
 */
export async function assertCopyable(
  options: GroupConnectionOptions,
  scratch: Session,
  { donor, primary }: { readonly donor: GroupMemberRow; readonly primary: GroupMemberRow },
): Promise<void> {
  pathsInDataDirectory(await listInnodbFiles(scratch));
  const { dataDirectory, files } = await withMemberSession(options, donor, listInnodbFiles);
  pathsInDataDirectory({ dataDirectory, files: files.filter(({ kind }) => kind === "tablespace") });
  // Check the primary as well as the donor. The group replicates only InnoDB rows, so a table with
  // another storage engine may have rows on the primary only.
  for (const member of new Set([primary, donor])) {
    await withMemberSession(
      options,
      member,
      (session) => assertClonableTables(session, member.host),
    );
  }
}

/**
 * Reads the scheduled events from the current primary. If the group has no primary, waits for an
 * election, because failing here would waste the finished clone.
 *
 * `earlier` is the member that was the primary before the clone. If there are several primaries and
 * `earlier` is one of them, it is the one that is read.
 */
export async function readScheduledEventsFromPrimary(
  options: GroupConnectionOptions,
  earlier: GroupMemberRow,
  signal: AbortSignal,
): Promise<ScheduledEventVersion[]> {
  const { clock, log } = options;
  const isEarlier = ({ host, port, role, state }: GroupMemberRow): boolean =>
    host === earlier.host && port === earlier.port && role === "PRIMARY" && state === "ONLINE";
  const end = clock.monotonic() + ELECTION_TIMEOUT_MS;
  for (;;) {
    try {
      const { member } = await findMember(
        options,
        (rows) => rows.find(isEarlier) ?? choosePrimary(rows),
      );
      return await withMemberSession(options, member, readScheduledEventVersions);
    } catch (cause) {
      if (clock.monotonic() > end) {
        throw new Error("cannot read the status of scheduled events from the primary", { cause });
      }
      log.warn("waiting for a primary, to read the status of scheduled events", { err: cause });
    }
    await clock.sleep(POLL_INTERVAL_MS, signal);
  }
}

/**
 * Polls the donor until `signal` is aborted.
 * @throws if the donor stays unreachable for DONOR_TIMEOUT_MS
 */
async function watchDonor(
  options: GroupConnectionOptions,
  donor: Endpoint,
  signal: AbortSignal,
): Promise<void> {
  const { clock } = options;
  let seenAt = clock.monotonic();
  while (!signal.aborted) {
    await withMemberSession(options, donor, (session) => session.query("DO 0")).then(
      () => seenAt = clock.monotonic(),
      () => {}, // the donor may answer the next poll
    );
    if (clock.monotonic() - seenAt > DONOR_TIMEOUT_MS) {
      throw new Error(
        `the clone of ${donor.host}:${donor.port} was interrupted: the donor stopped responding`,
      );
    }
    await clock.sleep(POLL_INTERVAL_MS, signal).catch(() => {}); // an abort means that the clone ended
  }
}
