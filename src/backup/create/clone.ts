// The data of a member, copied by the servers themselves into a throw-away server: CLONE takes no lock that applications
// notice. Then that server is made one that belongs to no group, and has shown that it runs with the copy before anything
// is stored.

import { formatTime } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import { startProgress } from "../../base/progress.ts";
import { enableEvents } from "../../mysql/scheduled-events.ts";
import { normaliseGtidSet } from "../../mysql/replication/gtid.ts";
import { quoteName } from "../../mysql/quote.ts";
import { type Session, sqlErrno } from "../../mysql/session.ts";
import { logCloneProgress } from "./clone-progress.ts";
import { decideRunningEvents, type EventVersion, readEventVersions } from "./copied-events.ts";
import { chooseDonor, choosePrimary, type GroupRow } from "./donor.ts";
import { findMember, type Group, withMember } from "../group.ts";
import { leaveGroup, type ScratchServer, stop, whenUp } from "../scratch-server.ts";
import { assertClonableTables, pathsInDataDirectory, readServerFiles } from "../server-files.ts";

/** Its login is root's, at all of them. */
export type CloneOptions = ScratchServer & Pick<Group, "members"> & {
  /** Whether every table is checked. */
  readonly checkTables: boolean;
  readonly log: Logger;
};

export type Copy = {
  readonly donor: string;
  readonly serverVersion: string;
  readonly lowerCaseTableNames: number;
  readonly innodbPageSize: number;
  readonly gtidExecuted: string;
  /** When the copy had everything that is in it; RFC 3339. */
  readonly at: string;
  /** The copy has every write that was acknowledged up to this time. */
  readonly completeUntil: string;
  /** The files that its data dictionary names, relative to the data directory. */
  readonly files: readonly string[];
};

const CLONE_MS = 86_400_000;
/** The copying server itself tries for five minutes to reach a donor that is gone, and begins anew then. */
const GONE_MS = 30_000;
const LOOK_MS = 5_000;
const ELECTION_MS = 120_000;
const CATCH_UP_S = 50; // less than a query may take
const RESULT_SQL =
  "SELECT STATE state, ERROR_NO errno, ERROR_MESSAGE message FROM performance_schema.clone_status";
const IDENTITY_SQL = `SELECT VERSION() version, @@GLOBAL.gtid_executed gtids,
  @@GLOBAL.lower_case_table_names lowerCase, @@GLOBAL.innodb_page_size pageSize`;

/** Leaves the throw-away server stopped on the copy. @throws with what stood in the way */
export async function cloneMember(options: CloneOptions, signal: AbortSignal): Promise<Copy> {
  const { clock, log, login } = options;
  let session = await whenUp(options, signal);
  const [{ version = "" } = {}] = await session.query(IDENTITY_SQL);
  const { member: donor, primary } = await findMember(
    options,
    (rows) => chooseDonor(rows, String(version)),
  );
  const completeUntil = formatTime(await caughtUp(options, donor, primary));
  await assertCopyable(options, session, { donor, primary });
  const before = await withMember(options, primary, readEventVersions);
  log.info("copying", { from: donor.host, role: donor.role });
  const address = `${donor.host}:${donor.port}`;
  await session.query("SET GLOBAL clone_valid_donor_list = ?", [address]);
  const statement = "CLONE INSTANCE FROM ?@?:? IDENTIFIED BY ? REQUIRE SSL";
  const values = [login.user, donor.host, donor.port, login.password.reveal()];
  // It ends with the server's restart, and so without an answer.
  const cloned = session.query(statement, values, CLONE_MS).catch((error: unknown) => {
    if (sqlErrno(error) === undefined || sqlErrno(error) === RESTART_REFUSED) return;
    throw new Error(`${address} was being copied, and that broke off`, { cause: error });
  });
  const over = new AbortController();
  const copying = AbortSignal.any([signal, over.signal]);
  const gone = untilGone(options, donor, copying);
  void logCloneProgress(options, copying);
  try {
    await Promise.race([cloned, gone]);
  } finally {
    over.abort();
    session.close();
  }
  const at = formatTime(clock.now() + 1000); // in whole seconds, and not before the last of it
  const after = await readPrimaryEvents(options, primary, signal);
  session = await whenUp(options, signal);
  const [result] = await session.query(RESULT_SQL);
  if (result?.state !== "Completed") {
    const why = result === undefined ? "it never began" : `${result.errno} ${result.message}`;
    throw new Error(`the copy of ${address} is not whole: ${why}`);
  }
  await leaveGroup(session);
  const copy = await readEventVersions(session);
  await enableEvents(session, decideRunningEvents({ before, after, copy }));
  // Again, because tables may have been created during the copy.
  await assertClonableTables(session, donor.host);
  const files = pathsInDataDirectory(await readServerFiles(session));
  if (options.checkTables) await checkTables(session, options);
  const [identity] = await session.query(IDENTITY_SQL);
  await stop(session, options, signal);
  return {
    at,
    completeUntil,
    files,
    donor: donor.host.split(".")[0] ?? "",
    serverVersion: String(identity?.version),
    lowerCaseTableNames: Number(identity?.lowerCase),
    innodbPageSize: Number(identity?.pageSize),
    gtidExecuted: normaliseGtidSet(String(identity?.gtids)),
  };
}

/** Fails before hours are spent on a copy that would lack data. */
async function assertCopyable(
  options: CloneOptions,
  scratch: Session,
  { donor, primary }: { readonly donor: GroupRow; readonly primary: GroupRow },
): Promise<void> {
  pathsInDataDirectory(await readServerFiles(scratch));
  const { dataDirectory, files } = await withMember(options, donor, readServerFiles);
  pathsInDataDirectory({ dataDirectory, files: files.filter(({ kind }) => kind === "tablespace") });
  // The group does not replicate rows of other engines, so the primary may have some that the donor lacks.
  for (const member of new Set([primary, donor])) {
    await withMember(options, member, (session) => assertClonableTables(session, member.host));
  }
}

/** From `earlier` if it is still a primary. Waits for an election, which costs less than another copy. */
async function readPrimaryEvents(
  options: CloneOptions,
  earlier: GroupRow,
  signal: AbortSignal,
): Promise<EventVersion[]> {
  const { clock, log } = options;
  const isEarlier = ({ host, port, role, state }: GroupRow): boolean =>
    host === earlier.host && port === earlier.port && role === "PRIMARY" && state === "ONLINE";
  const end = clock.monotonic() + ELECTION_MS;
  for (;;) {
    try {
      const { member } = await findMember(
        options,
        (rows) => rows.find(isEarlier) ?? choosePrimary(rows),
      );
      return await withMember(options, member, readEventVersions);
    } catch (cause) {
      if (clock.monotonic() > end) {
        throw new Error("cannot read from the primary which events run", { cause });
      }
      log.warn("waiting for a primary to read its events", { err: cause });
    }
    await clock.sleep(LOOK_MS, signal);
  }
}

const APPLIED_UNTIL_SQL = `
  SELECT IFNULL(MAX(UNIX_TIMESTAMP(LAST_APPLIED_TRANSACTION_ORIGINAL_COMMIT_TIMESTAMP)), 0) seconds
    FROM performance_schema.replication_applier_status_by_worker`;

/** Waits until the donor has applied the primary's writes. Returns the time up to which it has, in milliseconds since 1970. */
async function caughtUp(
  options: CloneOptions,
  donor: GroupRow,
  primary: GroupRow,
): Promise<number> {
  const askedAt = options.clock.now();
  const [{ gtids } = {}] = await withMember(
    options,
    primary,
    (session) => session.query(IDENTITY_SQL),
  );
  const [{ late } = {}] = await withMember(
    options,
    donor,
    (session) =>
      session.query("SELECT WAIT_FOR_EXECUTED_GTID_SET(?, ?) late", [String(gtids), CATCH_UP_S]),
  );
  if (Number(late) === 0) return askedAt;
  // An older backup is better than none.
  options.log.warn("copying a member that lags", { from: donor.host });
  const [row] = await withMember(options, donor, (session) => session.query(APPLIED_UNTIL_SQL));
  return Number(row?.seconds) * 1000;
}

/** Resolves when aborted. @throws when the member has not answered for a while */
async function untilGone(
  options: CloneOptions,
  donor: GroupRow,
  signal: AbortSignal,
): Promise<void> {
  const { clock } = options;
  let seenAt = clock.monotonic();
  while (!signal.aborted) {
    await withMember(options, donor, (session) => session.query("DO 0")).then(
      () => seenAt = clock.monotonic(),
      () => {}, // maybe it does at the next look
    );
    if (clock.monotonic() - seenAt > GONE_MS) {
      throw new Error(`${donor.host}:${donor.port} was being copied, and does not answer any more`);
    }
    await clock.sleep(LOOK_MS, signal).catch(() => {}); // the copy has ended
  }
}

/** The server asked for a restart and nobody would give it one. */
const RESTART_REFUSED = 3707;

const TABLES_SQL =
  `SELECT TABLE_SCHEMA \`schema\`, TABLE_NAME name, DATA_LENGTH + INDEX_LENGTH bytes
  FROM information_schema.TABLES
  WHERE TABLE_TYPE = 'BASE TABLE' AND ENGINE = 'InnoDB'
    AND TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')`;

async function checkTables(session: Session, { clock, log }: CloneOptions): Promise<void> {
  const tables = await session.query(TABLES_SQL, [], CLONE_MS);
  const total = tables.reduce((sum, { bytes }) => sum + Number(bytes), 0);
  const report = startProgress({ clock, log, activity: "checking tables", unit: "bytes", total });
  let done = 0;
  for (const { schema, name, bytes } of tables) {
    const table = quoteName(schema, name);
    const rows = await session.query(`CHECK TABLE ${table}`, [], CLONE_MS);
    const wrong = rows.find(({ Msg_type: type, Msg_text: text }) =>
      type === "error" || type === "status" && text !== "OK"
    );
    if (wrong !== undefined) {
      throw new Error(
        `the copy is damaged, and so may be the member that it was made of: CHECK TABLE ${table} says ${wrong.Msg_text}`,
      );
    }
    done += Number(bytes);
    report(done);
  }
  log.info("tables checked", { tables: tables.length });
}
