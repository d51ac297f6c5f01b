// The members of a Cluster, asked from a Pod that is none of them.

import type { Clock } from "../base/clock.ts";
import { describeError } from "../base/errors.ts";
import type { Logger } from "../base/log.ts";
import { type Login, openSession, type Session } from "../mysql/session.ts";
import type { Endpoint } from "../mysql/shell/request.ts";
import type { GroupRow } from "./create/donor.ts";
import { LIMITS } from "./scratch-server.ts";

export type Group = {
  /** Where members may be; who is in the group, one of them tells. */
  readonly members: readonly Endpoint[];
  readonly login: Login;
  readonly clock: Clock;
  readonly log: Logger;
};

const GROUP_SQL = `
  SELECT MEMBER_HOST host, MEMBER_PORT port, MEMBER_STATE state, MEMBER_ROLE role, MEMBER_VERSION version
    FROM performance_schema.replication_group_members`;

/** The one that `choose` takes, which otherwise says why it takes none. @throws with what each of them said */
export async function findMember(
  group: Group,
  choose: (rows: readonly GroupRow[]) => GroupRow | string,
): Promise<{ member: GroupRow; primary: GroupRow }> {
  const seen: string[] = [];
  for (const server of group.members) {
    try {
      const rows = (await withMember(group, server, (session) => session.query(GROUP_SQL)))
        .map((row): GroupRow => ({
          host: String(row.host),
          port: Number(row.port),
          state: String(row.state),
          role: String(row.role),
          version: String(row.version),
        }));
      const member = choose(rows);
      if (typeof member !== "string") {
        return { member, primary: rows.find(({ role }) => role === "PRIMARY") ?? member };
      }
      seen.push(`${server.host}: ${member}`);
    } catch (error) {
      group.log.debug("member not asked", { host: server.host, err: error });
      seen.push(`${server.host}: ${describeError(error)}`);
    }
  }
  throw new Error(`no member can be used now. ${seen.join("; ")}`);
}

/** @throws SqlError */
export async function withMember<T>(
  { clock, login }: Group,
  server: Endpoint,
  work: (session: Session) => Promise<T>,
): Promise<T> {
  const session = await openSession({ server, login, ...LIMITS, clock });
  return await work(session).finally(() => session.close());
}
