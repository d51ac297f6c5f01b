// Pure: SQL that makes a server reject all clients except administrators, even while offline_mode
// is off. offline_mode alone is not enough, because MySQL Shell turns it off before starting a
// member. Turning it on again at that moment would kill threads of Group Replication.
//
// The server runs `init_connect` for each client without CONNECTION_ADMIN. If `init_connect` fails,
// the server rejects the client's first statement and closes the connection. Existing connections
// and the server's threads are not affected. So the agent fences a server by putting an invalid
// statement, the fence marker, in front of the user's `init_connect`.

/**
 * A deliberately invalid statement that makes `init_connect` fail. It contains no quotes, so it can
 * be inserted into both quoted and unquoted option values.
 */
export const FENCE_MARKER = "CLOSED_BY_THE_AGENT;";

/** An SQL expression that is true while `init_connect` starts with the fence marker. */
export const HAS_FENCE_MARKER_SQL =
  `LEFT(@@global.init_connect, ${FENCE_MARKER.length}) = '${FENCE_MARKER}'`;

const USER_INIT_CONNECT = `REPLACE(@@global.init_connect, '${FENCE_MARKER}', '')`;

/** Assignments for a SET statement that add or remove the fence marker. Both are idempotent. */
export const ADD_FENCE_MARKER_SQL =
  `GLOBAL init_connect = CONCAT('${FENCE_MARKER}', ${USER_INIT_CONNECT})`;
export const REMOVE_FENCE_MARKER_SQL = `GLOBAL init_connect = ${USER_INIT_CONNECT}`;

/** Removes the fence marker from an `init_connect` value, which leaves the user's own SQL. */
export function withoutFenceMarker(value: string): string {
  return value.replace(FENCE_MARKER, "");
}

/** Adds the marker to an option file's `init_connect` value, so that the server starts fenced. */
export function withFenceMarker(value = ""): string {
  const [, quote = "", rest = ""] = /^(["']?)([\s\S]*)$/.exec(value.trim()) ?? [];
  return `${quote}${FENCE_MARKER}${rest}`;
}
