// Pure: client fencing that rejects everyone but administrators even while offline_mode is off.
// MySQL Shell turns offline_mode off before it starts a member, and turning it on again at that
// moment would kill threads of Group Replication.
//
// The server runs `init_connect` for each client without CONNECTION_ADMIN. If it fails, the server
// rejects the client's first statement and closes the connection. Existing connections and the
// server's threads are not affected. So the agent fences a server by putting an invalid statement,
// the fence marker, in front of the user's `init_connect`.

/** Deliberately invalid SQL. It has no quotes, so it fits into both quoted and unquoted values. */
export const FENCE_MARKER = "CLOSED_BY_THE_AGENT;";

/** An SQL expression that is true while `init_connect` starts with the fence marker. */
export const IS_FENCED_SQL =
  `LEFT(@@global.init_connect, ${FENCE_MARKER.length}) = '${FENCE_MARKER}'`;

const USER_INIT_CONNECT = `REPLACE(@@global.init_connect, '${FENCE_MARKER}', '')`;

/** Idempotent assignments for a SET statement. */
export const ADD_FENCE_MARKER =
  `GLOBAL init_connect = CONCAT('${FENCE_MARKER}', ${USER_INIT_CONNECT})`;
export const REMOVE_FENCE_MARKER = `GLOBAL init_connect = ${USER_INIT_CONNECT}`;

/** Returns the user's part of an `init_connect` value. */
export function withoutFenceMarker(value: string): string {
  return value.replace(FENCE_MARKER, "");
}

/** Adds the marker to an option file's `init_connect` value, so that the server starts fenced. */
export function withFenceMarker(value = ""): string {
  const [, quote = "", rest = ""] = /^(["']?)([\s\S]*)$/.exec(value.trim()) ?? [];
  return `${quote}${FENCE_MARKER}${rest}`;
}
