// Replays the agent's calls in series K and L: before a cluster exists, creating one, adding
// members incrementally and by clone, refusals, switchover and removing a member.
import t from "tap";
import { USED } from "./mysqlsh-cases.ts";
import { agentFile } from "./mysqlsh-account.ts";
import { openStage, type Stage } from "./mysqlsh-stage.ts";

t.setTimeout(800_000);

await t.test("transcripts K and L: create, add, switchover and remove", async (t) => {
  const stage = await openStage(t, 10_110, true);
  await stage.file("full.cnf", `${agentFile()}protocol=TCP\n`);
  await stage.file("wrong.cnf", agentFile("wrong"));
  await Promise.all([4101, 4102, 4103].map((port) => stage.start(port)));
  await stage.play(t, USED.members, {
    K04: () => stage.start(4104),
    // A clone ends with offline_mode as the option file has it; the agent ends that.
    L06: () => stage.server(4103).query("SET GLOBAL offline_mode = OFF"),
    L09: () => ownTransaction(stage),
    L14: () => openTransaction(stage),
    L19: async () => {
      await stage.eventually(4103, "MEMBER_STATE = 'ONLINE'", 2, "= 2");
      await stage.server(4102).kill();
    },
  });
  t.strictSame(stage.replayed, USED.members);
});

/** L09: the fourth server has a transaction that the group does not know. */
async function ownTransaction(stage: Stage): Promise<void> {
  const writable = ["SET GLOBAL super_read_only = OFF", "SET GLOBAL read_only = OFF"];
  (await stage.server(4104).hold(...writable, "CREATE DATABASE own"))();
}

/** L14: a client of the primary does not end its transaction; it is disconnected when the time is over. */
async function openTransaction(stage: Stage): Promise<void> {
  const primary = stage.server(4102);
  await primary.query("CREATE DATABASE shop");
  await primary.query("CREATE TABLE shop.orders (id INT PRIMARY KEY)");
  await primary.hold("BEGIN", "INSERT INTO shop.orders VALUES (1)");
}
