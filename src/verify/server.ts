// One compared server: a read-only session that reconnects on demand, and the waits that bring two
// servers to the same transactions.

import { SOURCE_SERVER } from "../api/cluster/verification.ts";
import type { Clock } from "../base/clock.ts";
import { describeError } from "../base/errors.ts";
import { waitForExecutedGtids } from "../mysql/replication/applier.ts";
import { filterGtidsBySource, unionGtidSets } from "../mysql/replication/gtid.ts";
import { setSessionLimitsForChecksums } from "../mysql/schemas.ts";
import { KeptSession } from "../mysql/kept-session.ts";
import { type Login, openSession, type Row, type Session } from "../mysql/session.ts";
import type { Endpoint } from "../mysql/shell/request.ts";

export type ServerAccess = {
  readonly endpoint: Endpoint;
  /** Called for each connection, because a password may be rotated during a long comparison. */
  readonly login: () => Promise<Login>;
};

/** Something that keeps a step from reaching a verdict. It may pass, so the step is retried. */
export class Obstacle extends Error {
  override readonly name = "Obstacle";
  readonly code = "VERIFY_OBSTACLE";
  /** The server that cannot take part at all. */
  readonly unavailable: Server | undefined;

  constructor(message: string, unavailable?: Server) {
    super(message);
    this.unavailable = unavailable;
  }
}

/** The server itself ends a query after two minutes. */
const TIMEOUTS = { connectTimeoutMs: 10_000, queryTimeoutMs: 150_000 };
export const IDLE_TIMEOUT_SECONDS = 3_600;
/** A row's encoding has up to 400 KiB. Beyond max_allowed_packet, it would silently become NULL. */
const MIN_PACKET_BYTES = 1 << 20;

const SETUP_SQL =
  `SET SESSION transaction_isolation = 'REPEATABLE-READ', transaction_read_only = ON,
  sql_mode = 'ALLOW_INVALID_DATES', sql_auto_is_null = OFF, innodb_lock_wait_timeout = 1,
  range_optimizer_max_mem_size = 0, information_schema_stats_expiry = 0,
  group_concat_max_len = 4294967295, wait_timeout = ${IDLE_TIMEOUT_SECONDS}`;
const MEMBER_SQL = `SELECT MEMBER_STATE state, MEMBER_ROLE role
  FROM performance_schema.replication_group_members WHERE MEMBER_ID = @@server_uuid`;
const GROUP_NAME_SQL = `SELECT GROUP_NAME name FROM performance_schema.replication_connection_status
  WHERE CHANNEL_NAME = 'group_replication_applier'`;

export class Server {
  readonly name: string;
  readonly isSource: boolean;
  /** These three describe the server as of the last connection. */
  isPrimary = false;
  uuid = "";
  #groupName = "";
  readonly #access: ServerAccess;
  readonly #clock: Clock;
  readonly #session = new KeptSession();

  constructor(name: string, access: ServerAccess, clock: Clock) {
    this.name = name;
    this.isSource = name === SOURCE_SERVER;
    this.#access = access;
    this.#clock = clock;
  }

  /** @throws Obstacle */
  async use<T>(work: (session: Session) => Promise<T>): Promise<T> {
    const session = await this.#session.get(() => this.#connect()).catch((error: unknown) => {
      throw new Obstacle(`${this.name} is unavailable: ${describeError(error)}`, this);
    });
    return await work(session).catch((error: unknown) => {
      throw error instanceof Obstacle
        ? error
        : new Obstacle(`${this.name}: ${describeError(error)}`);
    });
  }

  /** @throws Obstacle */
  query(sql: string): Promise<Row[]> {
    return this.use((session) => session.query(sql));
  }

  close(): void {
    this.#session.close();
  }

  /**
   * The GTIDs of everything that a reader may have seen so far. A commit is visible before it
   * enters gtid_executed, so the GTIDs in progress are read first.
   * @throws Obstacle
   */
  async readVisibleGtids(): Promise<string> {
    const [before] = await this.query("SELECT @@GLOBAL.gtid_owned gtids");
    const [after] = await this.query("SELECT @@GLOBAL.gtid_executed gtids");
    return unionGtidSets(String(before?.gtids).replace(/#\d+/g, ""), String(after?.gtids));
  }

  /**
   * Waits until this server has executed `gtids`. A source never gets a standby's own transactions,
   * so it waits only for those of its group, which another of its members may have sent.
   * @throws Obstacle
   */
  async waitFor(gtids: string, seconds: number): Promise<void> {
    const hasThem = await this.use((session) => {
      const ofGroup = this.#groupName && filterGtidsBySource(gtids, this.#groupName);
      return waitForExecutedGtids(session, this.isSource ? ofGroup : gtids, seconds);
    });
    if (hasThem) return;
    throw new Obstacle(
      `${this.name} is more than ${seconds} s behind. Compare again when it has caught up`,
    );
  }

  async #connect(): Promise<Session> {
    const { endpoint: server, login } = this.#access;
    const options = { server, login: await login(), clock: this.#clock, ...TIMEOUTS };
    const session = await openSession({ ...options, hidesValues: true });
    try {
      await setSessionLimitsForChecksums(session);
      await session.query(SETUP_SQL);
      const [own] = await session.query("SELECT @@server_uuid uuid, @@max_allowed_packet packet");
      if (Number(own?.packet) < MIN_PACKET_BYTES) {
        throw new Error("its max_allowed_packet is below 1 MiB");
      }
      const [member] = await session.query(MEMBER_SQL);
      if (!this.isSource && member?.state !== "ONLINE") throw new Error("it is not ONLINE");
      this.uuid = String(own?.uuid);
      this.isPrimary = member?.role === "PRIMARY";
      this.#groupName = String((await session.query(GROUP_NAME_SQL))[0]?.name ?? "");
      return session;
    } catch (error) {
      session.close();
      throw error;
    }
  }
}

/** Asks all servers at once. Even after a failure, no query is left running. */
export async function onEach<T>(
  servers: readonly Server[],
  work: (server: Server) => Promise<T>,
): Promise<Map<Server, T>> {
  const results = servers.map(async (server) => [server, await work(server)] as const);
  await Promise.allSettled(results);
  return new Map(await Promise.all(results));
}

/** Splits off the server that gets writes first. Another choice is slower, but still correct. */
export function splitOffWriter(servers: readonly Server[]): [Server, Server[]] {
  const writer = servers.find(({ isSource }) => isSource) ??
    servers.find(({ isPrimary }) => isPrimary) ?? servers[0];
  if (writer === undefined) throw new Error("there is no server to compare");
  return [writer, servers.filter((server) => server !== writer)];
}

/** Waits until `followers` have everything that is visible on `leaders` now. @throws Obstacle */
export async function catchUp(
  followers: readonly Server[],
  leaders: readonly Server[],
  seconds: number,
): Promise<void> {
  const sets = await onEach(leaders, (leader) => leader.readVisibleGtids());
  const gtids = unionGtidSets(...sets.values());
  await onEach(followers, (follower) => follower.waitFor(gtids, seconds));
}

/** Waits until each server has everything that is visible on any of them now. @throws Obstacle */
export async function synchronize(servers: readonly Server[], seconds: number): Promise<void> {
  const [writer, others] = splitOffWriter(servers);
  await catchUp([writer], others, seconds);
  await catchUp(others, [writer], seconds);
}
