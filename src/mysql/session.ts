// The only module that imports mysql2. A session is one kept-alive connection to one server, with a
// timeout on every wait. Errors carry the server's error number.
//
// After a timeout or a lost connection a session is broken and can only be closed. The outcome of
// its last statement is unknown, so the caller must check it on a new session.

import type { Duplex } from "node:stream";
import mysql from "mysql2";
import type { Connection, ConnectionOptions, QueryError } from "mysql2";
import type { Clock } from "../base/clock.ts";
import type { Secret } from "../base/secret.ts";
import type { Endpoint } from "./shell/request.ts";
import { fromBinaryText, toBinaryText } from "./binary-text.ts";
import { NO_QUERY_LIMITS } from "./query-limits.ts";
import { pinEncoding } from "./pin-encoding.ts";
import { buildRawCommand } from "./raw-command.ts";
import { ResultStream, type RowBatch } from "./result-stream.ts";
import { withoutValues } from "./error-text.ts";
import {
  ACCESS_DENIED,
  ignoreErrno,
  sqlErrno,
  SqlError,
  TOO_MANY_CONNECTIONS,
} from "./sql-error.ts";

export * from "./sql-error.ts";

export type SqlValue = string | number | bigint | null;
export type Row = Readonly<Record<string, unknown>>;

export type Login = {
  readonly user: string;
  readonly password: Secret;
  /** Fallback passwords, tried in order if `password` is rejected, as during a rotation. */
  readonly others?: readonly Secret[];
  /** PEM of the CA that signed the servers' certificates. If unset, any certificate is accepted. */
  readonly ca?: string | undefined;
  /** Whether the certificate must also name the host. It needs `ca`. */
  readonly verifyIdentity?: boolean;
};

export type SessionOptions = {
  readonly server: Endpoint;
  readonly login: Login;
  readonly connectTimeoutMs: number;
  readonly queryTimeoutMs: number;
  readonly clock: Clock;
  /** Lets `stream` send any bytes, as binary text, and several statements at once. */
  readonly isBinary?: boolean | undefined;
  /** Whether errors omit the values that they quote. By default they do if `isBinary`. */
  readonly hidesValues?: boolean;
  /** Opens the connection, instead of TCP. */
  readonly tunnel?: () => Duplex;
};

const SESSION_SETTINGS = [
  // The user's wait_timeout must not end a session that waits for a storage or a peer.
  "autocommit = 1, sql_mode = '', lock_wait_timeout = 3, wait_timeout = 28800, " +
  `group_concat_max_len = 1048576, ${NO_QUERY_LIMITS}`,
  // With EVENTUAL consistency, this session's reads never wait for other members. The variable
  // exists only if the Group Replication plugin is loaded.
  "group_replication_consistency = 'EVENTUAL'",
];
const ER_UNKNOWN_SYSTEM_VARIABLE = 1193;

/** One connection to one server. */
export class Session {
  readonly #connection: Connection;
  readonly #options: SessionOptions;
  #broken = false;
  /**
   * For each pending statement, a function that rejects the statement's promise. After the
   * connection is destroyed, mysql2 never runs the statement's callback, so the promise would
   * otherwise hang.
   */
  readonly #abandon = new Set<(cause?: SqlError) => void>();

  constructor(connection: Connection, options: SessionOptions) {
    this.#connection = connection;
    this.#options = options;
    // Without an "error" listener, a connection error between two statements would crash the
    // process.
    connection.on("error", (error) => this.#break(toSqlError(error, options)));
    connection.on("end", () => this.#break());
  }

  /** True after a timeout, a lost connection or `close`. No more statements can run. */
  get broken(): boolean {
    return this.#broken;
  }

  /** True if a statement would start at once. */
  get isIdle(): boolean {
    return !this.#broken && this.#abandon.size === 0;
  }

  /** Runs one statement; `values` replace its question marks. @throws SqlError */
  query(sql: string, values: readonly SqlValue[] = [], timeoutMs?: number): Promise<Row[]> {
    const encode = <T>(one: T): T | string =>
      this.#options.isBinary && typeof one === "string" ? toBinaryText(one) : one;
    // With an empty array instead of null, mysql2 would still parse placeholders.
    const given = values.length === 0 ? null : values.map(encode);
    return this.#run((done) => this.#connection.query(encode(sql), given, done), timeoutMs);
  }

  /** Sends a command of the protocol. A packet is valid only during its call. @throws SqlError */
  async command(request: Buffer, onPacket: (payload: Buffer) => void): Promise<void> {
    const driver = this.#connection as Connection & { addCommand(command: object): void };
    await this.#run((done) => driver.addCommand(buildRawCommand(request, onPacket, done)));
  }

  async #run(
    start: (done: (error: QueryError | null, rows?: unknown) => void) => void,
    timeoutMs: number = this.#options.queryTimeoutMs,
  ): Promise<Row[]> {
    if (this.#broken) throw new SqlError("the connection is closed", {});
    return await new Promise<Row[]>((resolve, reject) => {
      const finish = (failure?: SqlError): void => {
        cancel();
        this.#abandon.delete(abandon);
        if (failure === undefined) return;
        if (failure.errno === undefined) this.#break();
        reject(failure);
      };
      const abandon = (): void => finish(new SqlError("the connection is closed", {}));
      const cancel = this.#options.clock.setTimer(timeoutMs, () => {
        finish(new SqlError(`no answer within ${Math.round(timeoutMs)} ms`, { timedOut: true }));
      });
      this.#abandon.add(abandon);
      start((error, rows) => {
        if (error !== null) return finish(toSqlError(error, this.#options));
        finish();
        resolve(Array.isArray(rows) ? rows : []);
      });
    });
  }

  /**
   * Yields the results as they arrive. The timeout limits each wait for more. Leaving the loop
   * before the server has finished closes the session.
   * @throws SqlError
   */
  async *stream(sql: string, timeoutMs = this.#options.queryTimeoutMs): AsyncGenerator<RowBatch> {
    if (this.#broken) throw new SqlError("the connection is closed", {});
    const { clock } = this.#options;
    const results = new ResultStream();
    const fail = (error: SqlError): void => {
      results.end(error);
      if (error.errno === undefined) this.#break();
    };
    const abandon = (cause?: SqlError): void =>
      results.end(cause ?? new SqlError("the connection is closed", {}));
    const expire = (): void => fail(new SqlError("no row in time", { timedOut: true }));
    this.#abandon.add(abandon);
    this.#connection.query({ sql, rowsAsArray: true, typeCast: false })
      .on(
        "fields",
        (all?: { name: string }[]) => results.startResult(all?.map(({ name }) => name) ?? []),
      )
      .on("result", (row) => Array.isArray(row) && !results.addRow(row) && this.#connection.pause())
      .on("error", (error) => fail(toSqlError(error, this.#options)))
      .on("end", () => results.end());
    try {
      for (;;) {
        const batches = await results.take().finally(clock.setTimer(timeoutMs, expire));
        if (batches.length === 0) return;
        yield* batches;
        if (!this.#broken) this.#connection.resume();
      }
    } finally {
      this.#abandon.delete(abandon);
      if (!results.hasEnded) this.#break();
    }
  }

  close(): void {
    this.#break();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #break(cause?: SqlError): void {
    if (this.#broken) return;
    this.#broken = true;
    this.#connection.destroy();
    for (const abandon of this.#abandon) abandon(cause);
  }
}

/** Sets session variables, except those that the server lacks. @throws SqlError */
export async function setSessionVariables(
  session: Session,
  assignments: readonly string[],
): Promise<void> {
  for (const assignment of assignments) {
    await session.query(`SET SESSION ${assignment}`).catch(ignoreErrno(ER_UNKNOWN_SYSTEM_VARIABLE));
  }
}

/** Connects and logs in. @throws SqlError */
export async function openSession(options: SessionOptions): Promise<Session> {
  const { others = [], ...login } = options.login;
  try {
    return await logIn({ ...options, login });
  } catch (error) {
    const [password, ...rest] = others;
    if (password === undefined || sqlErrno(error) !== ACCESS_DENIED) throw error;
    return await openSession({ ...options, login: { ...login, password, others: rest } });
  }
}

async function logIn(options: SessionOptions): Promise<Session> {
  const connection = mysql.createConnection(connectionOptions(options));
  pinEncoding(connection);
  const session = new Session(connection, options);
  await new Promise<void>((resolve, reject) => {
    const cancel = options.clock.setTimer(options.connectTimeoutMs, () => {
      session.close();
      reject(
        new SqlError(`no connection within ${options.connectTimeoutMs} ms`, { timedOut: true }),
      );
    });
    connection.connect((error: QueryError | null) => {
      cancel();
      if (error === null) return resolve();
      session.close();
      reject(toSqlError(error, options));
    });
  });
  try {
    if (options.isBinary) await session.query("SET NAMES utf8mb4");
    await setSessionVariables(session, SESSION_SETTINGS);
  } catch (error) {
    session.close();
    throw error;
  }
  return session;
}

/**
 * TLS options that accept any server certificate. All sessions share this object, so that mysql2
 * creates only one TLS context. The empty CA list keeps the runtime from loading its built-in CAs.
 */
const TLS_WITHOUT_VERIFICATION = { rejectUnauthorized: false, ca: [] };

function connectionOptions(options: SessionOptions): ConnectionOptions {
  const { isBinary = false, login, server, tunnel } = options;
  return {
    host: server.host,
    port: server.port,
    user: isBinary ? toBinaryText(login.user) : login.user,
    password: login.password.reveal(),
    connectTimeout: options.connectTimeoutMs,
    // By default the host name is not verified, because a user's certificate need not list the
    // Pods' DNS names.
    ssl: login.ca === undefined
      ? TLS_WITHOUT_VERIFICATION
      : { ca: login.ca, rejectUnauthorized: true, verifyIdentity: login.verifyIdentity ?? false },
    dateStrings: true,
    supportBigNumbers: true,
    enableKeepAlive: true,
    stream: tunnel,
    multipleStatements: isBinary,
    // With session tracking, mysql2 would encode statements in the character set of SET NAMES.
    ...(isBinary &&
      { charset: "BINARY", flags: ["-SESSION_TRACK", "-FOUND_ROWS", "-LOCAL_FILES"] }),
    // Shrink mysql2's cache of prepared statements, which is never used. At its default size the
    // cache takes half a megabyte per session, which only a full garbage collection frees.
    maxPreparedStatements: 1,
  };
}

function toSqlError(error: QueryError, options: SessionOptions): SqlError {
  const { isBinary, hidesValues = isBinary } = options;
  // Keep `errno` only if the error came from the server, rather than from the driver or the
  // network. Server errors are recognised by their sqlState. "Too many connections" is an
  // exception: the server sends it before the handshake, without an sqlState.
  const hasState = typeof error.sqlState === "string" && error.sqlState !== "";
  const errno = hasState || error.errno === TOO_MANY_CONNECTIONS ? error.errno : undefined;
  const message = (isBinary ? fromBinaryText(error.message) : error.message) || error.code;
  // The driver's error has the whole message and the statement, so it must not be the cause.
  if (hidesValues && errno) return new SqlError(withoutValues(message, errno), { errno });
  return new SqlError(message, {
    cause: error,
    refused: error.code === "ECONNREFUSED",
    timedOut: error.code === "ETIMEDOUT",
    alive: errno !== undefined || error.code === "HANDSHAKE_SSL_ERROR",
    ...(errno === undefined ? {} : { errno }),
  });
}
