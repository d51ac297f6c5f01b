// Pure: how a server turns away everybody but administrators, also while its offline_mode is off. MySQL Shell ends that
// mode before it starts a member, and setting it again at that moment would end threads of Group Replication.
//
// `init_connect` is run for each client without CONNECTION_ADMIN. If it fails, the server refuses the client's first
// statement and ends the connection; who is connected already, and the server's own threads, notice nothing. So what
// is no statement stands in front of what the user has there.

/** Not SQL on purpose; without quotes, so that it fits into a value with or without them. */
export const REFUSAL = "CLOSED_BY_THE_AGENT;";

/** Selects whether the server turns clients away by this. */
export const REFUSES_SQL = `LEFT(@@global.init_connect, ${REFUSAL.length}) = '${REFUSAL}'`;

const USERS_OWN = `REPLACE(@@global.init_connect, '${REFUSAL}', '')`;

/** Assignments for SET; each may be repeated. */
export const REFUSE = `GLOBAL init_connect = CONCAT('${REFUSAL}', ${USERS_OWN})`;
export const ADMIT = `GLOBAL init_connect = ${USERS_OWN}`;

/** What of such a value is the user's. */
export function withoutRefusal(value: string): string {
  return value.replace(REFUSAL, "");
}

/** The user's `init_connect` of an option file as the server starts with it: closed. */
export function closedFromTheStart(value = ""): string {
  const [, quote = "", rest = ""] = /^(["']?)([\s\S]*)$/.exec(value.trim()) ?? [];
  return `${quote}${REFUSAL}${rest}`;
}
