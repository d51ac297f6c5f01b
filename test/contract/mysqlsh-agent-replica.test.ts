// Replays series X: the agent's calls while the primary follows an outside source on an
// asynchronous channel, and while a disabled member action keeps each new primary super_read_only.
import t from "tap";
import { ROOT_PASSWORD, ROOT_USER } from "../../fixtures/mysqld/accounts.ts";
import { USED } from "./mysqlsh-cases.ts";
import { openStage } from "./mysqlsh-stage.ts";

const CHANNEL = "FOR CHANNEL 'mysql_operator_source'";
const REMOVE_CHANNEL = `RESET REPLICA ALL ${CHANNEL}`;
const DISABLE_ACTION = "SELECT group_replication_disable_member_action(" +
  "'mysql_disable_super_read_only_if_primary', 'AFTER_PRIMARY_ELECTION')";

t.setTimeout(800_000);

await t.test("transcripts X: a primary that replicates from an external source", async (t) => {
  const stage = await openStage(t, 10_170, true);
  const [first, second, source] = await Promise.all([
    stage.start(4101),
    stage.start(4102),
    stage.start(4104, { options: { "offline-mode": "OFF" } }),
  ]);
  const addChannel = "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', " +
    `SOURCE_PORT = ${source.port}, SOURCE_AUTO_POSITION = 1, SOURCE_SSL = 1 ${CHANNEL}`;
  await stage.play(t, USED.following, {
    X01: () => first.query(addChannel),
    X02: async () => {
      await first.query(REMOVE_CHANNEL);
      const options = ["--manualStartOnBoot=true", "--expelTimeout=0"];
      await stage.shell(4101, "dba", "create-cluster", "main", ...options);
      await first.query(DISABLE_ACTION);
      await second.query(addChannel);
    },
    X03: async () => {
      await second.query(REMOVE_CHANNEL);
      await first.query("SET GLOBAL super_read_only = ON");
    },
    X04: async () => {
      await first.query("SET GLOBAL super_read_only = OFF");
      await first.query(addChannel);
      await first.query(`START REPLICA USER='${ROOT_USER}' PASSWORD='${ROOT_PASSWORD}' ${CHANNEL}`);
    },
    X05: async () => {
      await stage.eventually(4101, "MEMBER_STATE = 'ONLINE'", 2);
      await stage.eventuallyRegistered(4102);
      await second.query("SET GLOBAL offline_mode = OFF");
    },
    X07: () => first.query(`STOP REPLICA ${CHANNEL}`),
    X10: () =>
      Promise.all([first, second].map(async (member) => {
        await member.query("STOP GROUP_REPLICATION");
        await member.query(REMOVE_CHANNEL);
      })),
  });
  t.strictSame(stage.replayed, USED.following);
});
