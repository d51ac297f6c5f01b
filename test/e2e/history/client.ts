// The application: it sends one write at a time to the primary and records each committed one in the
// ledger. If an acknowledgement is lost, it reads the next primary to learn the outcome.

import type { Connection, ResultSetHeader } from "mysql2/promise";
import { Chance } from "../../model/random.ts";
import { waitFor } from "../wait.ts";
import { readContents, SCHEMA } from "./contents.ts";
import { type Contents, diffContents, type Ledger } from "./ledger.ts";
import type { MakeWrite, Write } from "./writes.ts";

/** The application's account. It is part of the data, so it also works on every restored server. */
export const LOGIN = { user: "ledger", password: "only-for-this-test" };

/** For root, before the first write. */
export const SETUP: readonly string[] = [
  `CREATE DATABASE ${SCHEMA}`,
  `CREATE USER ${LOGIN.user} IDENTIFIED BY '${LOGIN.password}'`,
  `GRANT ALL ON *.* TO ${LOGIN.user} WITH GRANT OPTION`,
  // The members would keep their logs for this account, and the test waits for purges.
  `REVOKE REPLICATION SLAVE ON *.* FROM ${LOGIN.user}`,
];

const PRIMARY_TIMEOUT_MS = 420_000;
const QUERY_TIMEOUT_MS = 60_000;

/** A write of an abandoned connection that is still running could commit after it was looked for. */
const READY_SQL = `SELECT @@super_read_only isReadOnly, COUNT(*) running
  FROM performance_schema.processlist
  WHERE USER = '${LOGIN.user}' AND ID <> CONNECTION_ID() AND COMMAND <> 'Sleep'`;

type Result = ResultSetHeader & { stateChanges?: { gtids: string[] } };

export class Client {
  /** How many writes lost their acknowledgement. */
  unacknowledged = 0;
  readonly #ledger: Ledger;
  readonly #connect: () => Promise<Connection>;
  #connection: Connection | undefined;
  #queue: Promise<unknown> = Promise.resolve();
  #count = 0;
  #isClosed = false;

  /** `connect` opens a connection to the current primary, as LOGIN and with multipleStatements. */
  constructor(ledger: Ledger, connect: () => Promise<Connection>) {
    this.#ledger = ledger;
    this.#connect = connect;
  }

  /** Resolves to undefined if the write committed, and otherwise to its error. */
  write(what: string, make: MakeWrite, chance = new Chance(0)): Promise<unknown> {
    return this.exclusively(async () => {
      const write = make({ contents: this.#ledger.contents, n: ++this.#count, chance });
      await this.#waitForPrimary();
      const entry = { what, changes: write.changes, sentAt: Date.now() };
      let gtid: string | undefined;
      try {
        gtid = await this.#send(write);
      } catch (error) {
        this.unacknowledged++;
        this.#disconnect();
        if (!await this.#hasCommitted(what, write)) return error;
      }
      // Date.now() rounds down.
      this.#ledger.record({ ...entry, gtid, settledAt: Date.now() + 1 });
      return undefined;
    });
  }

  /** How the primary differs from the ledger. */
  compare(): Promise<string[]> {
    return this.exclusively(async () => diffContents(this.#ledger.contents, await this.read()));
  }

  /** Runs `work` after the writes that were asked for so far, and holds back later ones. */
  exclusively<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#queue.then(work);
    this.#queue = done.catch(() => {}); // the caller gets the error
    return done;
  }

  /** What the primary holds. Call it inside exclusively(). */
  async read(): Promise<Contents> {
    let contents: Contents = new Map();
    await this.#waitForPrimary(async () => {
      contents = await readContents((sql) => this.#query(sql));
    });
    return contents;
  }

  close(): void {
    this.#isClosed = true;
    this.#disconnect();
  }

  /** Resolves to the write's GTID. */
  async #send({ session = {}, sql }: Write): Promise<string | undefined> {
    const statements = [
      ...Object.entries(session).map(([name, value]) => `SET SESSION ${name} = ${value}`),
      sql,
      ...Object.keys(session).map((name) => `SET SESSION ${name} = DEFAULT`),
    ];
    const results = [await this.#query<Result | Result[]>(statements.join("; "))].flat();
    return results.flatMap(({ stateChanges }) => stateChanges?.gtids ?? [])[0];
  }

  async #hasCommitted(what: string, { changes }: Write): Promise<boolean> {
    const found = await this.read();
    const keys = Object.keys(changes);
    if (keys.every((key) => found.get(key) === this.#ledger.contents.get(key))) return false;
    if (keys.every((key) => (found.get(key) ?? null) === changes[key])) return true;
    throw new Error(`the primary has only a part of the unacknowledged write "${what}"`);
  }

  /** Connects if necessary, until the server is writable and `use` has succeeded on it. */
  async #waitForPrimary(use?: () => Promise<void>): Promise<void> {
    await waitFor("a writable primary", PRIMARY_TIMEOUT_MS, async () => {
      if (this.#isClosed) return true;
      try {
        if (this.#connection === undefined) {
          this.#connection = await this.#connect();
          this.#connection.on("error", () => {}); // the next query reports it
          await this.#query("SET SESSION session_track_gtids = OWN_GTID");
        }
        const [{ isReadOnly, running } = {}] = await this.#query(READY_SQL);
        if (Number(isReadOnly) === 1) throw new Error("the server is read-only");
        if (Number(running) > 0) return "an earlier write is still running";
        await use?.();
        return true;
      } catch (error) {
        this.#disconnect();
        throw error;
      }
    });
    if (this.#isClosed) {
      this.#disconnect();
      throw new Error("the client is closed");
    }
  }

  async #query<T = Record<string, unknown>[]>(sql: string): Promise<T> {
    if (this.#connection === undefined) throw new Error("the client is not connected");
    const [result] = await this.#connection.query({ sql, timeout: QUERY_TIMEOUT_MS });
    return result as T;
  }

  #disconnect(): void {
    this.#connection?.destroy();
    this.#connection = undefined;
  }
}
