// Waits for replication between the servers of a stage.

import type { Stage } from "./mysqlsh-stage.ts";

/** Waits until the member at `port` has executed everything that the primary at 4101 has now. */
export async function caughtUp(stage: Stage, port: number): Promise<void> {
  const [row] = await stage.server(4101).query("SELECT @@global.gtid_executed gtids");
  await stage.eventuallySome(
    port,
    `(SELECT 1) one WHERE GTID_SUBSET('${row?.gtids}', @@global.gtid_executed)`,
  );
}
