// The error of a session, and what its error numbers mean.

/** A failed connect or statement. `errno` is the server's error number, if the server answered. */
export class SqlError extends Error {
  override readonly name = "SqlError";
  readonly code = "MYSQL_SQL";
  readonly errno: number | undefined;
  /** True if the TCP connection was refused. */
  readonly refused: boolean;
  /** True if a server answered, even if it rejected the login or its certificate is not trusted. */
  readonly alive: boolean;
  /** The login or the statement got no answer in time. */
  readonly timedOut: boolean;

  constructor(
    message: string,
    options: {
      errno?: number;
      refused?: boolean;
      alive?: boolean;
      timedOut?: boolean;
      cause?: unknown;
    },
  ) {
    super(message, { cause: options.cause });
    this.errno = options.errno;
    this.refused = options.refused ?? false;
    this.alive = options.alive ?? options.errno !== undefined;
    this.timedOut = options.timedOut ?? false;
  }
}

/** The server's error number of a failed statement or connect, if there is one. */
export function sqlErrno(error: unknown): number | undefined {
  return error instanceof SqlError ? error.errno : undefined;
}

export function hasErrno(errnos: readonly number[]): (error: unknown) => boolean {
  return (error) => errnos.includes(sqlErrno(error) ?? 0);
}

/** Returns a handler for `catch` that rethrows every error but the server errors with these numbers. */
export function ignoreErrno(...errnos: readonly number[]): (error: unknown) => undefined {
  return (error) => {
    if (!hasErrno(errnos)(error)) throw error;
  };
}

export const ACCESS_DENIED = 1045;
export const ACCOUNT_LOCKED = 3118;
/** The MySQL error for a server that has reached max_connections. */
export const TOO_MANY_CONNECTIONS = 1040;
/** The MySQL error for an account that has reached max_user_connections. */
export const TOO_MANY_USER_CONNECTIONS = 1203;
/**
 * The MySQL error with which the old primary refuses statements during a switchover. Statements
 * that read only performance_schema still work.
 */
export const ER_SWITCHOVER_IN_PROGRESS = 4094;
/** MySQL's error when KILL targets a connection that has already closed. */
export const ER_NO_SUCH_THREAD = 1094;
/** XA RECOVER fails with this error if the account lacks the privilege. */
export const ER_XAER_RMERR = 1401;

/** Whether the error number means that a connection limit is reached. */
export function isConnectionLimitError(errno: number | undefined): boolean {
  return errno === TOO_MANY_CONNECTIONS || errno === TOO_MANY_USER_CONNECTIONS;
}

/** MySQL error numbers for access denied, password expired, offline mode and account locked. */
export const ACCESS_ERRORS = [1044, 1045, 1142, 1143, 1227, 1820, 1862, 3032, 3118];

export const isMysqlAccessError = hasErrno(ACCESS_ERRORS);

/**
 * MySQL errors after which a retry can succeed: server shutdown (1053), lock wait timeout (1205),
 * read-only server (1290), interrupted query (1317), commit rejected by the group (3100 and 3101),
 * and switchover in progress (4094).
 */
const TRANSIENT_ERRORS = [1053, 1205, 1290, 1317, 3100, 3101, 4094];

/** True if the server rejects the statement itself, so that a retry is useless. */
export function isRejection(error: unknown): boolean {
  const errno = sqlErrno(error);
  return errno !== undefined && !TRANSIENT_ERRORS.includes(errno);
}
