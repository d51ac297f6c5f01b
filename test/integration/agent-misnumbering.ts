// Makes a member apply a transaction twice while it joins.

import { HEAL_MS, onlineIn } from "./agent-cluster.ts";
import { type Instance, PASSWORDS } from "./agent-instance.ts";
import { waitFor } from "./operator-world.ts";

/** Provokes the MySQL bug described in src/agent/act/join-heartbeat.ts. `update` is applied twice. */
export async function joinWrongly(
  primary: Instance,
  joiner: Instance,
  update: string,
): Promise<void> {
  const size = await onlineIn(primary);
  await joiner.sql("STOP GROUP_REPLICATION");
  await primary.session(["SET gtid_next = 'AUTOMATIC:app'", "CREATE TABLE app.u (id INT KEY)"]);
  const lock = await joiner.connection({ user: "root", password: PASSWORDS.root });
  await lock.query("LOCK INSTANCE FOR BACKUP");
  await joiner.sql("START GROUP_REPLICATION");
  await primary.sql(update);
  const [{ gtids } = {}] = await primary.sql("SELECT @@gtid_executed gtids");
  await waitFor("the joiner has fetched the update", HEAL_MS, async () => {
    const rows = await joiner.sql(
      `SELECT 1 FROM performance_schema.replication_connection_status
        WHERE CHANNEL_NAME = 'group_replication_recovery'
          AND GTID_SUBSET('${gtids}', CONCAT_WS(',', RECEIVED_TRANSACTION_SET, @@gtid_executed))`,
    );
    return rows.length > 0 || "not yet";
  });
  lock.end();
  await waitFor(
    "the joiner is ONLINE",
    HEAL_MS,
    async () => await onlineIn(joiner) === size || "no",
  );
}
