// Pure: SQL that fences a server, so that it rejects all clients except administrators.
//
// offline_mode alone is not enough, because MySQL Shell turns it off before it starts Group
// Replication on a member. Turning it on again during that start would kill Group Replication's
// threads.
//
// So the agent also puts an invalid statement, the fence marker, in front of the user's
// `init_connect`. The server runs `init_connect` for each new client without CONNECTION_ADMIN. When
// that fails, the server rejects the client's first statement and closes the connection. Existing
// connections and the server's own threads are not affected.

/**
 * A deliberately invalid statement that makes `init_connect` fail. It contains no quotes, so it can
 * be inserted into both quoted and unquoted option values.
 */
export const FENCE_MARKER = "CLOSED_BY_THE_AGENT;";

/**
 * An SQL expression that is true while `init_connect` starts with FENCE_MARKER, that is, while the
 * server rejects new clients.
 */
export const HAS_FENCE_MARKER_SQL =
  `LEFT(@@global.init_connect, ${FENCE_MARKER.length}) = '${FENCE_MARKER}'`;

const USER_INIT_CONNECT = `REPLACE(@@global.init_connect, '${FENCE_MARKER}', '')`;

/**
 * Two assignments for a SET statement. The first adds FENCE_MARKER to `init_connect`, so that the
 * server rejects new clients. The second removes it. Both are idempotent.
 */
export const ADD_FENCE_MARKER_SQL =
  `GLOBAL init_connect = CONCAT('${FENCE_MARKER}', ${USER_INIT_CONNECT})`;
export const REMOVE_FENCE_MARKER_SQL = `GLOBAL init_connect = ${USER_INIT_CONNECT}`;

/** Matches the statement of lag-fence.ts, in SQL and in JavaScript. */
export const LAG_FENCE_PATTERN = "/[*]lag[*]/[^;]*;";

/** Removes the statements that refuse clients from an `init_connect` value. */
export function withoutFenceMarker(value: string): string {
  return value.replace(FENCE_MARKER, "").replace(new RegExp(LAG_FENCE_PATTERN), "");
}

/**
 * Prepends FENCE_MARKER to an option file's `init_connect` value, so that the server rejects
 * clients from the moment it starts.
 */
export function withFenceMarker(value = ""): string {
  const [, quote = "", rest = ""] = /^(["']?)([\s\S]*)$/.exec(value.trim()) ?? [];
  return `${quote}${FENCE_MARKER}${rest}`;
}
