// Purges the local server's binary logs when they exceed their share of the volume (see
// mysql/binlog/retention.ts). It reports logs that it cannot purge, and logs that it had to purge
// although they were still needed. While the logs fit, a round only reads file sizes.

import type { Finding } from "../../../api/agent/findings.ts";
import { describeError } from "../../../base/errors.ts";
import {
  acquireTaskLock,
  findOldestNeededLog,
  purgeLogsBefore,
  rotateRelayLog,
} from "../../../mysql/binlog/binary-logs.ts";
import {
  decideRetention,
  type LogFile,
  type LogReader,
  type RetentionFacts,
} from "../../../mysql/binlog/retention.ts";
import { RELAY_LOG_BYTES } from "../../../mysql/config/my-cnf.ts";
import { ACCESS_DENIED, type Login, type Session, sqlErrno } from "../../../mysql/session.ts";
import { readVariables } from "../../../mysql/config/variables.ts";
import type { Uses } from "../../context.ts";
import {
  allMembersOnline,
  type ClusterFacts,
  isOnline,
  stateOf,
  type UpView,
} from "../../decide/facts.ts";
import type { GrantedResourcesObserver } from "./granted-resources.ts";
import { FULL_BYTES } from "../../observe/disk.ts";
import type { LocalObserver } from "../../observe/local.ts";
import type { LogReaders, Positions } from "./log-readers.ts";
import type { Volume } from "../../observe/volume.ts";
import {
  neededLogsPurgedFinding,
  purgeBlockedFinding,
  retainedBySettingFinding,
  retainedFor,
} from "./log-findings.ts";
import type { LogArchive } from "../archive/archive.ts";
import type { Task, TaskRounds, TaskView } from "../task.ts";

type PurgerOptions = Uses<"clock" | "log"> & {
  readonly local: Pick<LocalObserver, "open" | "withSession">;
  readonly resources: Pick<GrantedResourcesObserver, "poll">;
  readonly volume: Pick<Volume, "space" | "binaryLogs" | "relayLogBytes" | "removeBinaryLog">;
  readonly readers: Pick<LogReaders, "read">;
  readonly archive: Pick<LogArchive, "readArchived"> | undefined;
  readonly rootLogin: () => Promise<Login>;
};

const IDLE_MS = 5_000;
const BUSY_MS = 1_000;
/** If the logs grew by more than this since the last round, they are checked every BUSY_MS. */
const BUSY_BYTES = 2 ** 20;
/**
 * Retained logs are reported only after this long, because under load the archive always lags a
 * little.
 */
export const RETAINED_AFTER_MS = 30_000;
export const PURGE_REPORTED_MS = 3_600_000;
/**
 * How long root's login is not retried after a refusal. Repeated failed logins can lock an account.
 */
const ROOT_REFUSED_MS = 600_000;
const MISSING_PRIVILEGE = 1227;

export class LogPurger implements Task {
  readonly name = "binary-log-purge";
  readonly #options: PurgerOptions;
  #newest: LogFile | undefined;
  /** The newest log's number and the group's view ID when the readers' positions were last read. */
  #positionsReadFor = "";
  #retained: { readonly since: number; readonly findings: readonly Finding[] } | undefined;
  /** For each reader, when a log that it still needed was last purged. */
  readonly #neededLogPurgedAt = new Map<string, number>();
  #rootRefusedAt = -Infinity;

  constructor(options: PurgerOptions) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    const now = this.#options.clock.monotonic();
    const { findings = [], since = now } = this.#retained ?? {};
    const givenUp = [...this.#neededLogPurgedAt].filter(([, at]) => now - at < PURGE_REPORTED_MS);
    return [
      ...givenUp.map(([name]) => neededLogsPurgedFinding(name)),
      ...now - since >= RETAINED_AFTER_MS ? findings : [],
    ];
  }

  poll({ cluster, local }: TaskView, rounds: TaskRounds): void {
    if (local.server === "up") rounds.startIfDue(() => this.#round(local, cluster));
  }

  async #round(local: UpView, cluster: ClusterFacts | undefined): Promise<number> {
    const { clock, log } = this.#options;
    const before = this.#newest;
    const findings = await this.#enforceRetention(local, cluster).catch((error: unknown) => {
      const err = describeError(error);
      if (this.#retained === undefined) log.warn("cannot purge binary logs", { err });
      return [purgeBlockedFinding(error)];
    });
    const since = this.#retained?.since ?? clock.monotonic();
    this.#retained = findings.length === 0 ? undefined : { since, findings };
    await this.#rotateRelayLog(local).catch((error: unknown) => {
      log.warn("cannot rotate the relay log", { err: describeError(error) });
    });
    const { bytes = 0, number } = this.#newest ?? {};
    const isBusy = number !== before?.number || bytes - (before?.bytes ?? 0) > BUSY_BYTES;
    return isBusy ? BUSY_MS : IDLE_MS;
  }

  /** Purges logs above their share. Returns findings that explain why some had to stay. */
  async #enforceRetention(view: UpView, cluster: ClusterFacts | undefined): Promise<Finding[]> {
    const { archive, local, readers } = this.#options;
    const facts = await this.#observe(view);
    this.#newest = facts.logs.at(-1);
    const isDue = decideRetention(facts).keepFrom !== undefined;
    // Read the readers' positions at each new log, because a reader that fails later cannot be
    // queried.
    const state = `${this.#newest?.number} ${allMembersOnline(view) && view.member.viewId}`;
    if (!isDue && (state === this.#positionsReadFor || !facts.isInGroup)) return [];
    this.#positionsReadFor = state;
    const positions = await readers.read(view, archive && (() => archive.readArchived(cluster)));
    if (!isDue) return [];
    return await local.withSession(async (session) => {
      await acquireTaskLock(session, "purge");
      const setting = await readUserRetentionSetting(session);
      if (setting === undefined) return await this.#purge(session, view, positions);
      const everything = [{ name: setting, needsFrom: 0 }];
      const { givenUp } = decideRetention({ ...facts, readers: everything });
      return givenUp.map(retainedBySettingFinding);
    });
  }

  async #observe({ member }: UpView): Promise<RetentionFacts> {
    const { resources, volume } = this.#options;
    const [logs, { free, total }] = await Promise.all([volume.binaryLogs(), volume.space()]);
    return {
      logs,
      capacity: Math.min(total, resources.poll().volumeBytes),
      free,
      readers: [],
      isInGroup: isOnline(member) || stateOf(member) === "RECOVERING",
    };
  }

  async #purge(session: Session, view: UpView, positions: Positions): Promise<Finding[]> {
    const { clock, log, volume } = this.#options;
    const facts = await this.#observe(view);
    const readers = await locateReaders(session, facts, positions);
    const { givenUp, keepFrom, ...retention } = decideRetention({ ...facts, readers });
    if (keepFrom !== undefined) {
      // PURGE first writes a list of its files, and would block on a full disk. So free some space
      // by deleting the oldest log directly.
      const [first] = facts.logs;
      if (first !== undefined && facts.free < FULL_BYTES) {
        await volume.removeBinaryLog(first.number);
      }
      await this.#purgeBefore(session, keepFrom);
      const oldest = (await volume.binaryLogs())[0]?.number ?? keepFrom;
      const lost = readers.filter(({ name, needsFrom }) =>
        givenUp.includes(name) && needsFrom < oldest
      ).map(({ name }) => name);
      for (const name of lost) this.#neededLogPurgedAt.set(name, clock.monotonic());
      if (lost.length > 0) log.warn("purged binary logs that were still needed", { by: lost });
      if (oldest < keepFrom) return [purgeBlockedFinding(undefined)];
      log.debug("binary logs purged", { oldest });
    }
    return retention.retainedFor.map(retainedFor);
  }

  /**
   * Falls back to root: in data from earlier releases the agent lacks BINLOG_ADMIN, and a GRANT
   * cannot commit on a full disk.
   */
  async #purgeBefore(session: Session, number: number): Promise<void> {
    const { clock, local, rootLogin } = this.#options;
    try {
      return await purgeLogsBefore(session, number);
    } catch (error) {
      const mayTryRoot = clock.monotonic() - this.#rootRefusedAt >= ROOT_REFUSED_MS;
      if (sqlErrno(error) !== MISSING_PRIVILEGE || !mayTryRoot) throw error;
    }
    const root = await local.open(rootLogin).catch((error: unknown) => {
      if (sqlErrno(error) === ACCESS_DENIED) this.#rootRefusedAt = clock.monotonic();
      throw error;
    });
    await purgeLogsBefore(root, number).finally(() => root.close());
  }

  /**
   * Rotates a relay log that has grown too large. This is needed if the server started without
   * max_relay_log_size, because the group's applier channel ignores a later SET.
   */
  async #rotateRelayLog({ member }: UpView): Promise<void> {
    const { local, volume } = this.#options;
    if (!isOnline(member) || await volume.relayLogBytes() <= RELAY_LOG_BYTES) return;
    await local.withSession(async (session) => {
      await acquireTaskLock(session, "relay-log");
      const variables = await readVariables(session, ["max_relay_log_size"]);
      if (variables.get("max_relay_log_size")?.isUsers === false) await rotateRelayLog(session);
    });
  }
}

/**
 * Finds the oldest log that each reader needs. A reader that lacks already purged transactions is
 * left out, because it needs a clone or a backup instead.
 */
async function locateReaders(
  session: Session,
  { isInGroup, logs }: RetentionFacts,
  positions: Positions,
): Promise<LogReader[]> {
  const numbers = logs.filter(({ bytes }) => bytes > 0).map(({ number }) => number);
  const readers: LogReader[] = [];
  for (const [name, has] of positions) {
    const first = has === undefined ? 0 : await findOldestNeededLog(session, numbers, has);
    // Outside the group, what the reader lacks may be errant transactions of this member.
    const needsFrom = first ?? (isInGroup ? undefined : 0);
    if (needsFrom !== undefined) readers.push({ name, needsFrom });
  }
  return readers;
}

const AUTO_PURGE = "binlog_expire_logs_auto_purge";

/** Returns the variable with which the user has configured log retention, if there is one. */
async function readUserRetentionSetting(session: Session): Promise<string | undefined> {
  const names = ["binlog_expire_logs_seconds", "expire_logs_days", AUTO_PURGE];
  const variables = await readVariables(session, names);
  return names.find((name) => {
    const variable = variables.get(name);
    return name === AUTO_PURGE ? variable?.value === "OFF" : variable?.isUsers;
  });
}
