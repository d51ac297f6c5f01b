// The lag fence makes `init_connect` fail, so that a lagging member refuses new clients. Unlike the
// fence of fencing.ts, it admits the exporter, and it ends by itself when a secondary has become
// the only primary and has applied its backlog.

import type { Session } from "../session.ts";
import { HAS_FENCE_MARKER_SQL, LAG_FENCE_PATTERN } from "./fencing.ts";

export const HAS_LAG_FENCE_SQL = "LOCATE('/*lag*/', @@global.init_connect) > 0";
const WITHOUT_LAG_FENCE_SQL = `REGEXP_REPLACE(@@global.init_connect, '${LAG_FENCE_PATTERN}', '')`;

/** Does nothing on a fenced server, whose marker must stay in front. @throws SqlError */
export async function addLagFence(session: Session, admittedUser: string): Promise<void> {
  // Adding 1 to the largest integer is an error.
  const fence = `/*lag*/DO ~0 + (CURRENT_USER() NOT LIKE '${admittedUser}@%' AND ` +
    "(@@global.super_read_only OR NOT @@global.group_replication_single_primary_mode));";
  await session.query(
    `SET @@global.init_connect =
       IF(${HAS_FENCE_MARKER_SQL} OR ${HAS_LAG_FENCE_SQL}, @@global.init_connect,
          CONCAT(?, @@global.init_connect))`,
    [fence],
  );
}

/** @throws SqlError */
export async function removeLagFence(session: Session): Promise<void> {
  await session.query(`SET @@global.init_connect = ${WITHOUT_LAG_FENCE_SQL}`);
}
