// The remedy for a table without a primary key.

import t from "tap";
import { SOURCE_CHANNEL } from "../../../../src/mysql/replication/channel.ts";
import type { Session } from "../../../../src/mysql/session.ts";
import { readGroupRebootBlockers } from "../../../../src/mysql/shell/reboot-check.ts";

function blockersWith(...channels: string[]): Promise<string[]> {
  const query = async (sql: string) =>
    (sql.includes("CHANNEL_NAME") ? channels : sql.includes("STATISTICS") ? ["shop.log"] : []).map((
      name,
    ) => ({ name }));
  return readGroupRebootBlockers({ query } as unknown as Session);
}

t.test("a standby's source is not told to add a column that its replicas would number", async (t) => {
  t.match(await blockersWith(), [/ALTER TABLE `shop`.`log` ADD COLUMN my_row_id/]);
  const [remedy] = await blockersWith(SOURCE_CHANNEL);
  t.match(remedy, "at the source");
  t.notMatch(remedy, "ALTER TABLE");
});
