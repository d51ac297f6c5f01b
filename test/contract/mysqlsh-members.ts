// Reads each server's view of its group.
import type { Mysqld } from "../../fixtures/mysqld/mod.ts";

const MEMBERS = "performance_schema.replication_group_members";

/** Whether at least `count` members match, and the group size satisfies `total`, such as "= 2". */
export async function sees(
  server: Mysqld,
  condition: string,
  { count, total }: { count: number; total: string },
): Promise<boolean> {
  const sql = `SELECT SUM(${condition}) n, COUNT(*) ${total} whole FROM ${MEMBERS}`;
  const [row] = await server.query(sql);
  return Number(row?.n) >= count && row?.whole === 1;
}

/**
 * Whether every active member reports the same state for itself as this server reports for it.
 * Members learn of a change at different moments, and MySQL Shell's status shows both views.
 */
export async function agree(server: Mysqld, all: Iterable<Mysqld>): Promise<boolean> {
  const working = "MEMBER_STATE IN ('ONLINE', 'RECOVERING')";
  const seen = await server.query(
    `SELECT MEMBER_PORT port, MEMBER_STATE state FROM ${MEMBERS} WHERE ${working}`,
  );
  for (const member of all) {
    const state = seen.find((row) => Number(row.port) === member.port)?.state;
    if (state === undefined) continue;
    const own = `SELECT MEMBER_STATE state FROM ${MEMBERS} WHERE MEMBER_ID = @@server_uuid`;
    if ((await member.query(own))[0]?.state !== state) return false;
  }
  return true;
}

const SETTLE_SECONDS = 3;

/**
 * Waits briefly until all ONLINE members have applied the same transactions, so that the writes of
 * an earlier call are not attributed to the next.
 */
export async function settle(all: Iterable<Mysqld>): Promise<void> {
  const own =
    `SELECT MEMBER_STATE state, @@gtid_executed gtids FROM ${MEMBERS} WHERE MEMBER_ID = @@server_uuid`;
  const seen = await Promise.all([...all].map(async (server) => {
    const [row] = server.pid === undefined ? [] : await server.query(own).catch(() => []);
    return row?.state === "ONLINE" ? { server, gtids: String(row.gtids) } : undefined;
  }));
  const members = seen.filter((one) => one !== undefined);
  await Promise.all(members.flatMap(({ server }) =>
    members.map(({ gtids }) => {
      const wait = `SELECT WAIT_FOR_EXECUTED_GTID_SET('${gtids}', ${SETTLE_SECONDS})`;
      return server.query(wait).catch(() => {}); // some recordings have a member that cannot catch up
    })
  ));
}
