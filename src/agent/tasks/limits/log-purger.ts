// Purges the local server's binary logs when they exceed their size limit, which is a fraction of
// the data volume (see mysql/binlog/retention.ts). While the logs are within the limit, this task
// mostly just reads file sizes.
//
// The task warns if it cannot purge logs, or if the volume stays low on space. It also warns if it
// had to purge logs that a reader still needed. A reader is another member, the peer site or
// the binary log archive.

import type { Finding } from "../../../api/agent/findings.ts";
import type { ReplicaSpec } from "../../../api/cluster/replica-fields.ts";
import { AGENT_USER } from "../../../api/names.ts";
import { describeError } from "../../../base/errors.ts";
import {
  acquireAgentTaskLock,
  findOldestNeededBinlog,
  purgeBinlogsBefore,
} from "../../../mysql/binlog/binary-logs.ts";
import {
  type BinlogConsumer,
  type BinlogFile,
  type BinlogRetentionInput,
  decideBinlogPurge,
  isVolumeSpaceLow,
  totalBytes,
} from "../../../mysql/binlog/retention.ts";
import { ACCESS_DENIED, type Session, sqlErrno } from "../../../mysql/session.ts";
import { readExplicitVariables } from "../../../mysql/config/variables.ts";
import {
  allMembersOnline,
  type ClusterFacts,
  isOnline,
  type RunningServer,
  stateOf,
} from "../../decide/facts.ts";
import type { SecretBackedAccount } from "../accounts/secret-login.ts";
import { ApplicationReaderObserver, type ApplicationReaderOptions } from "./application-readers.ts";
import type { MemoryAndVolumeLimitsObserver } from "./granted-resources.ts";
import { MIN_FREE_BYTES } from "../../observe/disk.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import type { PeerAndArchiveGtidSets, PeerAndArchiveGtidTracker } from "./log-readers.ts";
import type { DataVolumeFiles } from "../../observe/volume.ts";
import {
  binlogPurgeBlockedWarning,
  BINLOGS_KEPT_BY_PAUSE_WARNING,
  binlogsKeptByUserSettingWarning,
  binlogsPurgedTooEarlyWarning,
  binlogsStillNeededWarning,
  VOLUME_SPACE_LOW_WARNING,
} from "./log-findings.ts";
import type { ServerView, Task, TaskDeclaration } from "../task.ts";

type PurgerOptions = ApplicationReaderOptions & {
  readonly local: Pick<LocalServerObserver, "open" | "withSession">;
  readonly resources: Pick<MemoryAndVolumeLimitsObserver, "current">;
  readonly volume: Pick<DataVolumeFiles, "space" | "binaryLogs" | "removeBinaryLog">;
  readonly readers: Pick<PeerAndArchiveGtidTracker, "read">;
  readonly archiver: {
    /** True if the Cluster has an archive. */
    isNeeded(): boolean;
    readArchived(cluster: ServerView["cluster"]): Promise<string | undefined>;
  };
  readonly readPeerSite?: (spec: ReplicaSpec) => Promise<string>;
  readonly rootAccount: Pick<SecretBackedAccount, "login">;
  /** Reads the my.cnf of this Pod. */
  readonly readMyCnf: () => Promise<string>;
};

const IDLE_CHECK_INTERVAL_MS = 5_000;
const BUSY_CHECK_INTERVAL_MS = 1_000;
/** If the binary logs grew by more than this since the last check, the next check comes sooner. */
const BUSY_GROWTH_THRESHOLD_BYTES = 2 ** 20;
/**
 * The delay before the agent warns that the binary logs exceed their size limit, or that the volume
 * is low on space. Both are normal for a short time under load, because logs are kept until they
 * are archived.
 */
export const BINLOG_SIZE_WARNING_DELAY_MS = 30_000;
/**
 * How long the BinaryLogsPurged warning stays after the agent has purged binary logs that a peer or
 * the archive still needed.
 */
export const BINLOG_PURGE_WARNING_DURATION_MS = 3_600_000;
/**
 * The delay before a refused root login is tried again. It is long because repeated failed logins
 * can lock the account.
 */
const ROOT_LOGIN_RETRY_DELAY_MS = 600_000;
const MISSING_PRIVILEGE_ERRNO = 1227;

export class BinaryLogPurger implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "binary-log-purge",
    runsOn: "server",
    whilePaused: "observe",
    writes: ["old binary logs, on a full volume even those that a member or the archive needs"],
    intervalMs: IDLE_CHECK_INTERVAL_MS,
    activity: "purging binary logs",
    testedBy: "contract/limits.test.ts",
  };
  /** The bytes of the logs that are kept only for applications. Infinity until that is known. */
  spareBytes = Infinity;
  readonly #options: PurgerOptions;
  readonly #applications: ApplicationReaderObserver;
  /** Older logs count as spare even if a reader has not answered since the agent started. */
  #shareFromAtStart: number | undefined;
  #newest: BinlogFile | undefined;
  /**
   * The newest binary log's number and the Group Replication view ID, as they were when the agent
   * last read the GTID sets of the peers and the archive. A change in either triggers a new read.
   */
  #positionsReadFor = "";
  #retained: { readonly since: number; readonly findings: readonly Finding[] } | undefined;
  /** For each peer and for the archive, when a binary log that it still needed was last purged. */
  readonly #neededLogPurgedAt = new Map<string, number>();
  #spaceLowSince: number | undefined;
  #rootRefusedAt = -Infinity;
  /** spec.replica, as last read. */
  #replica: ReplicaSpec | undefined;

  constructor(options: PurgerOptions) {
    this.#options = options;
    this.#applications = new ApplicationReaderObserver(options);
  }

  get findings(): readonly Finding[] {
    const now = this.#options.clock.monotonic();
    const { findings = [], since = now } = this.#retained ?? {};
    const givenUp = [...this.#neededLogPurgedAt].filter(([, at]) =>
      now - at < BINLOG_PURGE_WARNING_DURATION_MS
    );
    const isSpaceLow = now - (this.#spaceLowSince ?? now) >= BINLOG_SIZE_WARNING_DELAY_MS;
    return [
      ...isSpaceLow ? [VOLUME_SPACE_LOW_WARNING] : [],
      ...givenUp.map(([name]) => binlogsPurgedTooEarlyWarning(name)),
      ...now - since >= BINLOG_SIZE_WARNING_DELAY_MS ? findings : [],
    ];
  }

  async run({ cluster, local, mayWrite, spec }: ServerView): Promise<number> {
    this.#replica = spec?.replica;
    const { clock, log } = this.#options;
    const before = this.#newest;
    const findings = await this.#enforceRetention(local, cluster, mayWrite).catch(
      (error: unknown) => {
        const err = describeError(error);
        if (this.#retained === undefined) log.warn("cannot purge binary logs", { err });
        return [binlogPurgeBlockedWarning(error)];
      },
    );
    const since = this.#retained?.since ?? clock.monotonic();
    this.#retained = findings.length === 0 ? undefined : { since, findings };
    const { bytes = 0, number } = this.#newest ?? {};
    const isBusy = number !== before?.number ||
      bytes - (before?.bytes ?? 0) > BUSY_GROWTH_THRESHOLD_BYTES;
    return isBusy ? BUSY_CHECK_INTERVAL_MS : IDLE_CHECK_INTERVAL_MS;
  }

  /**
   * Purges the oldest binary logs if the logs exceed their size limit. Returns warnings that
   * explain why some logs could not be purged.
   */
  async #enforceRetention(
    view: RunningServer,
    cluster: ClusterFacts | undefined,
    mayWrite: boolean,
  ): Promise<Finding[]> {
    const { archiver, clock, local, readers, readPeerSite } = this.#options;
    const observed = await this.#observe(view);
    const isOverShare = decideBinlogPurge(observed).keepFrom !== undefined;
    this.#shareFromAtStart ??= decideBinlogPurge({ ...observed, isInGroup: true }).keepFrom ?? 0;
    const forApplications = isOverShare ? await this.#applications.read(observed) : undefined;
    if (forApplications === undefined && observed.isInGroup) this.spareBytes = 0;
    const facts = { ...observed, forApplications };
    this.#newest = facts.logs.at(-1);
    if (isVolumeSpaceLow(facts)) this.#spaceLowSince ??= clock.monotonic();
    else this.#spaceLowSince = undefined;
    const isDue = decideBinlogPurge(facts).keepFrom !== undefined;
    // A purge needs to know which transactions the peers and the archive already have. Read their
    // GTID sets at each new binary log, even if no purge is due. If a peer is unreachable at the
    // next purge, the agent then has a recent GTID set for it.
    const state = `${this.#newest?.number} ${allMembersOnline(view) && view.member.viewId}`;
    if (!isDue && (state === this.#positionsReadFor || !facts.isInGroup)) return [];
    this.#positionsReadFor = state;
    const positions = await readers.read(
      view,
      cluster?.members ?? 0,
      archiver.isNeeded() ? () => archiver.readArchived(cluster) : undefined,
      this.#hasPeerSite(view)
        ? async () => this.#replica && await readPeerSite?.(this.#replica)
        : undefined,
    );
    if (!isDue && forApplications === undefined) return [];
    if (!mayWrite) return isDue ? [BINLOGS_KEPT_BY_PAUSE_WARNING] : [];
    return await local.withSession(async (session) => {
      await acquireAgentTaskLock(session, "purge");
      const setting = await readUserRetentionSetting(session, await this.#options.readMyCnf());
      if (setting === undefined) {
        return await this.#purge(
          session,
          { ...await this.#observe(view), forApplications },
          positions,
        );
      }
      this.spareBytes = 0;
      const everything = [{ name: setting, needsFrom: 0 }];
      const { givenUp } = decideBinlogPurge({ ...facts, readers: everything });
      return givenUp.map(binlogsKeptByUserSettingWarning);
    });
  }

  /** The site record knows the peer even if the Cluster has not been read. */
  #hasPeerSite({ data }: RunningServer): boolean {
    return this.#replica?.peer ?? data?.metadata?.site?.peer !== undefined;
  }

  async #observe({ data, member }: RunningServer): Promise<BinlogRetentionInput> {
    const { resources, volume } = this.#options;
    const [logs, { free, total }] = await Promise.all([volume.binaryLogs(), volume.space()]);
    return {
      logs,
      capacity: Math.min(total, resources.current.volumeBytes),
      free,
      readers: [],
      isInGroup: isOnline(member) || stateOf(member) === "RECOVERING" ||
        data?.hasCatchUpChannel === true && data.conflict === "" && !data.applierError,
    };
  }

  async #purge(
    session: Session,
    facts: BinlogRetentionInput,
    positions: PeerAndArchiveGtidSets,
  ): Promise<Finding[]> {
    const { clock, log, volume } = this.#options;
    const readers = await findOldestNeededLogs(session, facts, positions);
    const neededFrom = Math.min(
      ...readers.map(({ needsFrom }) => needsFrom || (this.#shareFromAtStart ?? 0)),
    );
    const unneeded = facts.logs.filter(({ number }) => number < neededFrom);
    this.spareBytes = facts.forApplications ? totalBytes(unneeded) : 0;
    const { givenUp, keepFrom, ...retention } = decideBinlogPurge({ ...facts, readers });
    if (keepFrom !== undefined) {
      // If the disk is full, free some space by deleting the oldest log file directly. PURGE BINARY
      // LOGS would block, because it first writes a list of the files to delete.
      const [first] = facts.logs;
      if (first !== undefined && facts.free < MIN_FREE_BYTES) {
        await volume.removeBinaryLog(first.number);
      }
      await this.#purgeBefore(session, keepFrom);
      const oldest = (await volume.binaryLogs())[0]?.number ?? keepFrom;
      const lost = readers.filter(({ name, needsFrom }) =>
        givenUp.includes(name) && needsFrom < oldest
      ).map(({ name }) => name);
      for (const name of lost) this.#neededLogPurgedAt.set(name, clock.monotonic());
      if (lost.length > 0) log.warn("purged binary logs that were still needed", { by: lost });
      if (oldest < keepFrom) return [binlogPurgeBlockedWarning(undefined)];
      log.debug("binary logs purged", { oldest });
    }
    return retention.retainedFor.map(binlogsStillNeededWarning);
  }

  /**
   * Purges the binary logs numbered below `number`. Falls back to root if the agent's account lacks
   * BINLOG_ADMIN. Stored data up to 0.2.0: the account was created without that privilege, and a
   * GRANT cannot run while the disk is full.
   */
  async #purgeBefore(session: Session, number: number): Promise<void> {
    const { clock, local, rootAccount } = this.#options;
    try {
      return await purgeBinlogsBefore(session, number);
    } catch (error) {
      const mayTryRoot = clock.monotonic() - this.#rootRefusedAt >= ROOT_LOGIN_RETRY_DELAY_MS;
      if (sqlErrno(error) !== MISSING_PRIVILEGE_ERRNO || !mayTryRoot) throw error;
    }
    using root = await local.open(rootAccount.login).catch((error: unknown) => {
      if (sqlErrno(error) === ACCESS_DENIED) this.#rootRefusedAt = clock.monotonic();
      throw error;
    });
    await purgeBinlogsBefore(root, number);
  }
}

/**
 * Finds the oldest binary log that each reader (a peer or the archive) still needs. A reader that
 * needs already purged logs is left out, because the remaining logs cannot help it. Instead, the
 * peer needs a clone, or the archive needs a new backup.
 */
async function findOldestNeededLogs(
  session: Session,
  { isInGroup, logs }: BinlogRetentionInput,
  positions: PeerAndArchiveGtidSets,
): Promise<BinlogConsumer[]> {
  const numbers = logs.filter(({ bytes }) => bytes > 0).map(({ number }) => number);
  const readers: BinlogConsumer[] = [];
  for (const [name, has] of positions) {
    const first = has === undefined ? 0 : await findOldestNeededBinlog(session, numbers, has);
    // `first` is undefined if this member has already purged transactions that the peer or archive
    // lacks. The remaining logs cannot fill that gap, so none is kept for that peer or archive. But
    // while this member is outside the group, it keeps all logs (from number 0). Its purged
    // transactions may then be errant ones that nothing needs, so the gap may not be real.
    const needsFrom = first ?? (isInGroup ? undefined : 0);
    if (needsFrom !== undefined) readers.push({ name, needsFrom });
  }
  return readers;
}

const AUTO_PURGE_VARIABLE = "binlog_expire_logs_auto_purge";

/** Returns the name of a binary log expiry variable that the user has set, if there is one. */
export async function readUserRetentionSetting(
  session: Session,
  myCnf: string,
): Promise<string | undefined> {
  const names = ["binlog_expire_logs_seconds", "expire_logs_days", AUTO_PURGE_VARIABLE];
  const set = await readExplicitVariables(session, myCnf, AGENT_USER);
  return names.find((name) =>
    name === AUTO_PURGE_VARIABLE ? set.get(name) === "OFF" : set.has(name)
  );
}
