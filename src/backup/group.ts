// Connects to the members of a Cluster from a Job's Pod.

import type { Clock } from "../base/clock.ts";
import { describeError, TerminalError } from "../base/errors.ts";
import type { Logger } from "../base/log.ts";
import { type OpenSession, STATEMENT_TIMEOUT_MS } from "../mysql/dump/session.ts";
import { type Login, openSession, type Session, SqlError } from "../mysql/session.ts";
import type { Endpoint } from "../mysql/shell/request.ts";
import type { GroupMemberRow } from "./create/donor.ts";
import { KEEP_IDLE_SESSION_SQL, SESSION_TIMEOUTS } from "./scratch-server.ts";

export type GroupConnectionOptions = {
  /** The addresses of the servers that are asked, in order, for the list of group members. */
  readonly members: readonly Endpoint[];
  readonly login: Login;
  readonly clock: Clock;
  readonly log: Logger;
};

const GROUP_MEMBERS_SQL = `
  SELECT MEMBER_HOST host, MEMBER_PORT port, MEMBER_STATE state, MEMBER_ROLE role, MEMBER_VERSION version
    FROM performance_schema.replication_group_members`;

/**
 * Asks each server in turn for the list of group members, and passes the list to `choose`. `choose`
 * returns a member, or a string that says why none is suitable. The search stops as soon as
 * `choose` returns a member. Of several primaries, `primary` is the coordinating one.
 * @throws if no member is chosen; the error lists the reason for each server
 */
export async function findMember(
  group: GroupConnectionOptions,
  choose: (rows: readonly GroupMemberRow[]) => GroupMemberRow | string,
): Promise<{ member: GroupMemberRow; primary: GroupMemberRow; online: GroupMemberRow[] }> {
  const failures: MemberFailure[] = [];
  for (const server of group.members) {
    try {
      const rows =
        (await withMemberSession(group, server, (session) => session.query(GROUP_MEMBERS_SQL)))
          .map((row): GroupMemberRow => ({
            host: String(row.host),
            port: Number(row.port),
            state: String(row.state),
            role: String(row.role),
            version: String(row.version),
          }));
      const member = choose(rows);
      if (typeof member !== "string") {
        const online = rows.filter(({ state }) => state === "ONLINE");
        const [primary = member] = online.filter(({ role }) => role === "PRIMARY")
          .toSorted((a, b) => Number(a.host > b.host) - Number(a.host < b.host));
        return { member, primary, online };
      }
      failures.push({ host: server.host, cause: member });
    } catch (error) {
      group.log.debug("cannot query member", { host: server.host, err: error });
      failures.push({ host: server.host, cause: error });
    }
  }
  throw new Error(`no suitable member is available. ${describeMemberFailures(failures)}`);
}

type MemberFailure = { readonly host: string; readonly cause: unknown };

/**
 * Pure. A Job does not know the Cluster's size, and tries every possible member's name. So the names
 * that do not resolve are not listed: most of them never were members.
 */
export function describeMemberFailures(failures: readonly MemberFailure[]): string {
  const reasons: string[] = [];
  const lookupCodes = new Set<string>();
  for (const { cause, host } of failures) {
    const socketError = cause instanceof SqlError ? cause.cause : undefined;
    const { code = "", syscall } = (socketError ?? {}) as { code?: string; syscall?: string };
    if (syscall === "getaddrinfo") lookupCodes.add(code);
    else reasons.push(`${host}: ${describeError(cause)}`);
  }
  const codes = [...lookupCodes].join(", ");
  if (reasons.length === 0) {
    return `No member's name resolves (${codes}): check that the Cluster's Pods run, and that DNS works`;
  }
  lookupCodes.delete("ENOTFOUND");
  if (lookupCodes.size > 0) reasons.push(`DNS lookups of further names failed (${codes})`);
  return reasons.join("; ");
}

/** Throws if the primary is read-only. Root could still write there, and a standby would diverge. */
export async function assertWritable(
  group: GroupConnectionOptions,
  primary: Endpoint,
): Promise<void> {
  const sql = "SELECT @@GLOBAL.read_only readOnly";
  const [row] = await withMemberSession(group, primary, (session) => session.query(sql));
  if (Number(row?.readOnly) === 0) return;
  throw new TerminalError(
    "the primary is read-only, so nothing was loaded. If the Cluster is a standby, load the " +
      "dump at its source; otherwise create the Restore again when the Cluster takes writes",
  );
}

/** @throws SqlError */
export async function openMemberSession(
  { clock, login }: GroupConnectionOptions,
  server: Endpoint,
): Promise<Session> {
  const session = await openSession({ server, login, ...SESSION_TIMEOUTS, clock });
  await session.query(KEEP_IDLE_SESSION_SQL).catch((error: unknown) => {
    session.close();
    throw error;
  });
  return session;
}

/** Opens an SQL session to a member, runs the callback and closes the session. @throws SqlError */
export async function withMemberSession<T>(
  group: GroupConnectionOptions,
  server: Endpoint,
  work: (session: Session) => Promise<T>,
): Promise<T> {
  using session = await openMemberSession(group, server);
  return await work(session);
}

export function dumpSessionsOn(
  { clock, login }: GroupConnectionOptions,
  server: Endpoint,
): OpenSession {
  const timeouts = { ...SESSION_TIMEOUTS, queryTimeoutMs: STATEMENT_TIMEOUT_MS };
  return () => openSession({ server, login, ...timeouts, clock, isBinary: true });
}
