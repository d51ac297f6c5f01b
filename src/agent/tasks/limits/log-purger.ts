// Keeps the local server's binary logs to their share of the volume (mysql/binlog/retention.ts), and
// reports logs that it has to keep or to give up. While the logs fit, a round only reads file sizes.

import type { Finding } from "../../../api/agent/findings.ts";
import { describeError } from "../../../base/errors.ts";
import { Rounds } from "../../../base/rounds.ts";
import {
  excludeOtherRounds,
  firstLogBeyond,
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
import { type ClusterFacts, isOnline, isWhole, stateOf, type UpView } from "../../decide/facts.ts";
import type { AllowanceObserver } from "./granted-resources.ts";
import { FULL_BYTES } from "../../observe/disk.ts";
import type { LocalObserver } from "../../observe/local.ts";
import type { LogReaders, Positions } from "./log-readers.ts";
import type { Task, TaskView } from "../../observe/task.ts";
import type { Volume } from "../../observe/volume.ts";
import { blockedBy, givenUpBy, retainedBySetting, retainedFor } from "./log-findings.ts";
import type { LogArchive } from "../archive/archive.ts";

type PurgerOptions = Uses<"clock" | "log"> & {
  readonly local: Pick<LocalObserver, "open" | "withSession">;
  readonly allowance: Pick<AllowanceObserver, "look">;
  readonly volume: Pick<Volume, "space" | "binaryLogs" | "relayLogBytes" | "removeBinaryLog">;
  readonly readers: Pick<LogReaders, "read">;
  readonly archive: Pick<LogArchive, "readArchived"> | undefined;
  readonly rootLogin: () => Promise<Login>;
};

const IDLE_MS = 5_000;
const BUSY_MS = 1_000;
/** Logs that grew by more since the last round are checked every BUSY_MS. */
const BUSY_BYTES = 2 ** 20;
/** Under heavy writes the archive is always some seconds behind. That is no finding. */
export const RETAINED_AFTER_MS = 30_000;
export const GIVEN_UP_REPORTED_MS = 3_600_000;
/** Wrong passwords can lock an account. */
const ROOT_REFUSED_MS = 600_000;
const MISSING_PRIVILEGE = 1227;

export class LogPurger implements Task {
  readonly #options: PurgerOptions;
  readonly #rounds: Rounds;
  #newest: LogFile | undefined;
  /** The newest log and the group's view at the time when the readers were last asked. */
  #askedAt = "";
  #retained: { readonly since: number; readonly findings: readonly Finding[] } | undefined;
  /** By reader, when it last lost a log. */
  readonly #givenUpAt = new Map<string, number>();
  #rootRefusedAt = -Infinity;

  constructor(options: PurgerOptions) {
    this.#options = options;
    this.#rounds = new Rounds(options.clock);
  }

  get findings(): readonly Finding[] {
    const now = this.#options.clock.monotonic();
    const { findings = [], since = now } = this.#retained ?? {};
    const givenUp = [...this.#givenUpAt].filter(([, at]) => now - at < GIVEN_UP_REPORTED_MS);
    return [
      ...givenUp.map(([name]) => givenUpBy(name)),
      ...now - since >= RETAINED_AFTER_MS ? findings : [],
    ];
  }

  look({ cluster, local }: TaskView): void {
    if (local.server === "up") this.#rounds.begin(() => this.#round(local, cluster));
  }

  async #round(local: UpView, cluster: ClusterFacts | undefined): Promise<number> {
    const { clock, log } = this.#options;
    const before = this.#newest;
    const findings = await this.#keepShare(local, cluster).catch((error: unknown) => {
      const err = describeError(error);
      if (this.#retained === undefined) log.warn("binary logs not purged", { err });
      return [blockedBy(error)];
    });
    const since = this.#retained?.since ?? clock.monotonic();
    this.#retained = findings.length === 0 ? undefined : { since, findings };
    await this.#rotateRelayLog(local).catch((error: unknown) => {
      log.warn("relay log not rotated", { err: describeError(error) });
    });
    const { bytes = 0, number } = this.#newest ?? {};
    const isBusy = number !== before?.number || bytes - (before?.bytes ?? 0) > BUSY_BYTES;
    return isBusy ? BUSY_MS : IDLE_MS;
  }

  /** Returns why logs stay above their share. */
  async #keepShare(view: UpView, cluster: ClusterFacts | undefined): Promise<Finding[]> {
    const { archive, local, readers } = this.#options;
    const facts = await this.#observe(view);
    this.#newest = facts.logs.at(-1);
    const isDue = decideRetention(facts).keepFrom !== undefined;
    // A reader that goes away can no longer be asked, so its position is noted for each new log.
    const askedAt = `${this.#newest?.number} ${isWhole(view) && view.member.viewId}`;
    if (!isDue && (askedAt === this.#askedAt || !facts.isInGroup)) return [];
    this.#askedAt = askedAt;
    const positions = await readers.read(view, archive && (() => archive.readArchived(cluster)));
    if (!isDue) return [];
    return await local.withSession(async (session) => {
      await excludeOtherRounds(session, "purge");
      const setting = await readUsersRetention(session);
      if (setting === undefined) return await this.#purge(session, view, positions);
      const everything = [{ name: setting, needsFrom: 0 }];
      const { givenUp } = decideRetention({ ...facts, readers: everything });
      return givenUp.map(retainedBySetting);
    });
  }

  async #observe({ member }: UpView): Promise<RetentionFacts> {
    const { allowance, volume } = this.#options;
    const [logs, { free, total }] = await Promise.all([volume.binaryLogs(), volume.space()]);
    return {
      logs,
      capacity: Math.min(total, allowance.look().volumeBytes),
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
      // PURGE writes a list of its files first, and would wait for space like a commit.
      const [first] = facts.logs;
      if (first !== undefined && facts.free < FULL_BYTES) {
        await volume.removeBinaryLog(first.number);
      }
      await this.#purgeBefore(session, keepFrom);
      const oldest = (await volume.binaryLogs())[0]?.number ?? keepFrom;
      const lost = readers.filter(({ name, needsFrom }) =>
        givenUp.includes(name) && needsFrom < oldest
      ).map(({ name }) => name);
      for (const name of lost) this.#givenUpAt.set(name, clock.monotonic());
      if (lost.length > 0) log.warn("purged binary logs that were still needed", { by: lost });
      if (oldest < keepFrom) return [blockedBy(undefined)];
      log.debug("binary logs purged", { oldest });
    }
    return retention.retainedFor.map(retainedFor);
  }

  /** On data of earlier releases the agent lacks BINLOG_ADMIN, and on a full disk no GRANT commits. */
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

  /** For a server that started without max_relay_log_size: the group's channel ignores a later SET. */
  async #rotateRelayLog({ member }: UpView): Promise<void> {
    const { local, volume } = this.#options;
    if (!isOnline(member) || await volume.relayLogBytes() <= RELAY_LOG_BYTES) return;
    await local.withSession(async (session) => {
      await excludeOtherRounds(session, "relay-log");
      const variables = await readVariables(session, ["max_relay_log_size"]);
      if (variables.get("max_relay_log_size")?.isUsers === false) await rotateRelayLog(session);
    });
  }
}

/** Leaves out a reader that lacks purged transactions: it needs a clone or a backup, not these logs. */
async function locateReaders(
  session: Session,
  { isInGroup, logs }: RetentionFacts,
  positions: Positions,
): Promise<LogReader[]> {
  const numbers = logs.filter(({ bytes }) => bytes > 0).map(({ number }) => number);
  const readers: LogReader[] = [];
  for (const [name, has] of positions) {
    const first = has === undefined ? 0 : await firstLogBeyond(session, numbers, has);
    // Outside the group, what the reader lacks may be errant transactions of this member.
    const needsFrom = first ?? (isInGroup ? undefined : 0);
    if (needsFrom !== undefined) readers.push({ name, needsFrom });
  }
  return readers;
}

const AUTO_PURGE = "binlog_expire_logs_auto_purge";

/** The variable by which the user has chosen how long logs are kept. */
async function readUsersRetention(session: Session): Promise<string | undefined> {
  const names = ["binlog_expire_logs_seconds", "expire_logs_days", AUTO_PURGE];
  const variables = await readVariables(session, names);
  return names.find((name) => {
    const variable = variables.get(name);
    return name === AUTO_PURGE ? variable?.value === "OFF" : variable?.isUsers;
  });
}
