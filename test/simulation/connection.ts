// Replaces the MySQL driver, so that real sessions reach simulated servers. A response may be late,
// and none arrives over a cut link or from a frozen server.

import type { Connection } from "mysql2";
import { AGENT_USER } from "../../src/api/names.ts";
import { CATCH_UP_CHANNEL } from "../../src/mysql/replication/catch-up-channel.ts";
import { Session, type SessionOptions, SqlError } from "../../src/mysql/session.ts";
import type { Chance } from "../model/random.ts";
import type { Process } from "./clock.ts";
import type { Network } from "./network.ts";
import type { Listener, Mysqld } from "./server.ts";
import { Refusal, type Row } from "./answer.ts";
import { execute, type SqlWorld } from "./sql.ts";

export type Dialler = {
  /** Who connects, and from where. */
  readonly process: Process;
  readonly place: string;
  readonly world: SqlWorld & {
    readonly chance: Chance;
    readonly network: Network;
  };
  /** The server that listens on the endpoint, if any. */
  readonly find: (endpoint: { host: string; port: number }) => Mysqld | undefined;
};

type Callback = (error: object | null, rows?: Row[]) => void;
const LATE = 0.05;
const WAIT_TIMEOUT_MS = 15_000;
const ACCESS_DENIED = 1045;

class SimulatedConnection implements Listener {
  readonly #dialler: Dialler;
  readonly #server: Mysqld;
  #open = true;
  readonly #generation: number;
  readonly #lost: (() => void)[] = [];
  #asked: Callback[] = [];

  constructor(dialler: Dialler, server: Mysqld) {
    this.#dialler = dialler;
    this.#server = server;
    this.#generation = dialler.world.network.generation;
    server.listeners.add(this);
  }

  on(event: string, listener: () => void): void {
    if (event === "end") this.#lost.push(listener);
  }

  query(sql: string, values: readonly unknown[], callback: Callback): void {
    const { process, world } = this.#dialler;
    this.#asked.push(callback);
    const ask = (): void =>
      process.act(() => {
        if (!this.#connected) return;
        const server = this.#server;
        const isCopy = sql.includes(CATCH_UP_CHANNEL);
        if (sql.startsWith("START") && !isCopy) world.starts(server, sql.includes("GROUP"));
        if (sql.startsWith("STOP") && !isCopy) world.stops(server);
        const answer = (rows: Row[] | Refusal): void => this.#answer(callback, rows);
        const run = (): void =>
          server.process.deliver(() => {
            if (sql.startsWith("SELECT GET_LOCK")) return answer([{ locked: +this.#tryLock() }]);
            if (!sql.startsWith("DO GET_LOCK")) {
              return execute(server, world, { sql, values, answer });
            }
            const isHeld = (): boolean => this.#open && !process.dead;
            server.crashLock = { executed: server.volume.executed.text, isHeld };
            answer([]);
          });
        if (server.slowMs === 0) return run();
        world.clock.setTimer(server.slowMs, run);
      }, () => sql);
    this.#late(ask);
  }

  destroy(): void {
    this.#open = false;
    this.#server.listeners.delete(this);
  }

  lost(): void {
    const { process } = this.#dialler;
    process.deliver(() => {
      if (!this.#open) return;
      for (const callback of this.#asked) {
        callback({ message: "Connection lost: The server closed the connection.", code: "GONE" });
      }
      for (const listener of this.#lost) listener();
    });
  }

  // A lock ends with its session, its process, or the session's wait_timeout.
  #tryLock(): boolean {
    const { process, world: { clock } } = this.#dialler;
    const { holdLock } = this.#server;
    if (holdLock?.isHeld() && holdLock.session !== this) return false;
    const expiry = clock.monotonic() + WAIT_TIMEOUT_MS;
    const isHeld = (): boolean => this.#open && !process.dead && clock.monotonic() < expiry;
    this.#server.holdLock = { session: this, isHeld };
    return true;
  }

  get #connected(): boolean {
    const { place, world } = this.#dialler;
    const isForgotten = this.#generation !== world.network.generation &&
      place !== this.#server.place;
    return this.#open && this.#server.status === "up" && !isForgotten &&
      world.network.connects(place, this.#server.place);
  }

  #answer(callback: Callback, rows: Row[] | Refusal): void {
    this.#late(() => {
      const place = this.#asked.indexOf(callback);
      if (!this.#connected || place < 0) return;
      if (place === this.#asked.length - 1) this.#asked.pop();
      else this.#asked.splice(place, 1);
      this.#dialler.process.deliver(() => {
        if (!(rows instanceof Refusal)) return callback(null, rows);
        const { errno, message } = rows;
        callback({ message, errno, sqlState: "HY000", code: "ER" });
      });
    });
  }

  #late(run: () => void): void {
    const { world: { chance, clock } } = this.#dialler;
    if (!chance.is(LATE)) return run();
    clock.setTimer(1 + chance.below(80), run);
  }
}

// The agents' own account is always right, the group's may have a new password.
function isRefused({ volume }: Mysqld, { login }: SessionOptions): boolean {
  return login.user !== AGENT_USER && login.password.reveal() !== String(volume.passwords);
}

/** What openSession of src/mysql does, to a simulated server. */
export async function openSimulated(dialler: Dialler, options: SessionOptions): Promise<Session> {
  const { network } = dialler.world;
  const server = dialler.find(options.server);
  const connection = await new Promise<SimulatedConnection>((resolve, reject) => {
    const cancel = options.clock.setTimer(options.connectTimeoutMs, () => {
      reject(new SqlError(`no connection within ${options.connectTimeoutMs} ms`, {}));
    });
    dialler.process.act(() => {
      if (server === undefined || !network.dials(dialler.place, server.place)) return;
      if (server.status !== "up") {
        return dialler.process.deliver(() => {
          cancel();
          reject(new SqlError("connect ECONNREFUSED", { refused: true }));
        });
      }
      server.process.deliver(() =>
        dialler.process.deliver(() => {
          cancel();
          if (isRefused(server, options)) {
            return reject(new SqlError("Access denied", { errno: ACCESS_DENIED }));
          }
          resolve(new SimulatedConnection(dialler, server));
        })
      );
    });
  });
  const session = new Session(connection as unknown as Connection, options);
  await session.query("SET SESSION autocommit = 1");
  return session;
}
