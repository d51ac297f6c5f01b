// Replays the agent's calls in series N and L30 to L32: loss of quorum, complete outage, and the
// obstacles to a reboot or a rejoin (tables without a primary key, an unmanaged replication
// channel).
import t from "tap";
import { USED } from "./mysqlsh-cases.ts";
import { openStage, type Stage } from "./mysqlsh-stage.ts";

t.setTimeout(800_000);

await t.test("transcripts L30 to L32 and N: loss of quorum and complete outage", async (t) => {
  const stage = await openStage(t, 10_130, true);
  const [first, second, third] = await Promise.all(
    [4101, 4102, 4103].map((port) => stage.start(port)),
  );
  const restartAll = async (ports: number[]) => {
    for (const port of ports.toReversed()) await stage.server(port).stop();
    await Promise.all(ports.map((port) => stage.server(port).start()));
  };
  await stage.play(t, USED.outage, {
    L30: async () => {
      await stage.shell(4101, "cluster", "add-instance", "127.0.0.1:4103", "--label=main-2");
      await first!.query("CREATE DATABASE shop");
      // MySQL gives this one an invisible key, with which the check passes.
      (await first!.hold(
        "SET sql_generate_invisible_primary_key = ON",
        "CREATE TABLE shop.notes (text VARCHAR(9))",
      ))();
      await stage.eventuallySome(4102, "information_schema.TABLES WHERE TABLE_NAME = 'notes'");
      await stage.eventuallySome(4103, "information_schema.TABLES WHERE TABLE_NAME = 'notes'");
      await Promise.all([second!.kill(), third!.kill()]);
      await stage.eventually(4101, "MEMBER_STATE = 'UNREACHABLE'", 2);
    },
    L32: () => stage.eventually(4101, "MEMBER_STATE = 'ERROR'"),
    N01: async () => {
      await first!.restart();
      await Promise.all([second!.start(), third!.start()]);
    },
    N05: async () => {
      await third!.stop();
      await first!.query("CREATE DATABASE later");
      await stage.eventuallySome(4102, "information_schema.SCHEMATA WHERE SCHEMA_NAME = 'later'");
      await restartAll([4101, 4102]);
      await third!.start();
    },
    N08: () => third!.stop(),
    N11: async () => {
      await third!.start();
      const join = ["rejoin-instance", "127.0.0.1:4103", "--recoveryMethod=clone"];
      await stage.shell(4101, "cluster", ...join);
      await first!.query("CREATE TABLE shop.log (text VARCHAR(9))");
      await stage.eventuallySome(4102, "information_schema.TABLES WHERE TABLE_NAME = 'log'");
      await restartAll([4101, 4102, 4103]);
      await aside(stage, "CREATE TABLE shop.log2 (text VARCHAR(9))");
    },
    N14: async () => {
      await aside(stage, "DROP TABLE shop.log2");
      await startAlone(stage);
    },
    N15: async () => {
      await stage.shell(4101, "cluster", "remove-instance", "127.0.0.1:4103", "--force");
      await stage.start(4103);
    },
    N22: () => stage.shell(4101, "cluster", "remove-instance", "127.0.0.1:4103"),
    N23: async () => {
      await second!.restart();
      const column = "my_row_id BIGINT AUTO_INCREMENT INVISIBLE PRIMARY KEY";
      await first!.query(`ALTER TABLE shop.log ADD COLUMN ${column}`);
    },
    N24: async () => {
      await second!.query("START GROUP_REPLICATION");
      await stage.eventually(4101, "MEMBER_STATE = 'ONLINE'", 2);
    },
    N19: async () => {
      await restartAll([4101, 4102]);
      await addChannel(stage, 4101);
    },
    N26: async () => {
      await first!.query("RESET REPLICA ALL FOR CHANNEL 'old'");
      await addChannel(stage, 4102);
    },
  });
  t.strictSame(stage.replayed, USED.outage);
});

/** Changes the first server alone. */
async function aside(stage: Stage, statement: string): Promise<void> {
  const first = stage.server(4101);
  const writable = ["SET GLOBAL super_read_only = OFF", "SET SESSION sql_log_bin = 0"];
  (await first.hold(...writable, statement, "SET GLOBAL super_read_only = ON"))();
}

/** N14: the first server is a group again, started by SQL. */
async function startAlone(stage: Stage): Promise<void> {
  const server = stage.server(4101);
  (await server.hold(
    "SET GLOBAL group_replication_bootstrap_group = ON",
    "START GROUP_REPLICATION",
    "SET GLOBAL group_replication_bootstrap_group = OFF",
    "SET GLOBAL offline_mode = OFF",
  ))();
  await stage.eventually(4101, "MEMBER_STATE = 'ONLINE' AND MEMBER_ROLE = 'PRIMARY'");
}

/** A replication channel as a migration leaves it; it does not run. */
async function addChannel(stage: Stage, port: number): Promise<void> {
  await stage.server(port).query(
    "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_USER = 'old' FOR CHANNEL 'old'",
  );
}
