// The agent's own calls against the recorded O, Y and Z series: names and settings of one member, calls while
// the primary changes or a member rejoins, an account with two passwords, a mode that was changed by SQL.
import t from "tap";
import { USED } from "./mysqlsh-cases.ts";
import { agentFile } from "./mysqlsh-account.ts";
import { openStage, type Stage } from "./mysqlsh-stage.ts";

t.setTimeout(800_000);

await t.test("transcripts O, Y and Z: member options, concurrent calls and dual passwords", async (t) => {
  const stage = await openStage(t, 10_140, true);
  await stage.file("agentpw.cnf", agentFile());
  await stage.file("second.cnf", agentFile("second"));
  await Promise.all([4101, 4102, 4103, 4104].map((port) => stage.start(port)));
  await formCluster(stage);
  let background = Promise.resolve();
  let release = () => {};
  const states: Record<string, () => unknown> = {
    O25: async () => {
      await stage.server(4102).query("SET PERSIST group_replication_member_weight = 60");
      await stage.server(4103).query("SET PERSIST group_replication_exit_state_action = READ_ONLY");
    },
    Y01: async () => {
      const back = ["set-instance-option", "127.0.0.1:4102", "label", "main-1"];
      await stage.shell(4101, "cluster", ...back);
      release = await openTransaction(stage, 4101);
    },
    Y02: () => blocked(stage, 4101),
    Y11: async () => {
      release();
      await background;
      release = await openTransaction(stage, 4102);
    },
    Y13: async () => {
      release();
      await stage.eventually(4101, "MEMBER_ROLE = 'PRIMARY' AND MEMBER_ID = @@server_uuid");
    },
    Y20: async () => release = await fallBehind(stage),
    Y21: () => stage.eventually(4101, "MEMBER_STATE = 'RECOVERING'"),
    Y32: async () => {
      release();
      await background;
    },
    Z01: () => alterAgent(stage, "IDENTIFIED BY 'second' RETAIN CURRENT PASSWORD"),
    Z05: () => stage.server(4103).restart(),
    Z10: () => alterAgent(stage, "DISCARD OLD PASSWORD"),
    O65: async () => {
      await stage.file("pw.cnf", agentFile("second"));
      await stage.server(4101).query("SELECT group_replication_switch_to_multi_primary_mode()");
    },
  };
  for (const name of USED.busy) {
    const id = name.split("-")[0]!;
    await states[id]?.();
    if (id === "Y01" || id === "Y20") background = stage.replay(t, name);
    else if (id === "Y11") await stage.replay(t, name, { killWhen: blocked(stage, 4102) });
    else await stage.replay(t, name);
  }
  t.strictSame(stage.replayed, USED.busy);
});

async function formCluster(stage: Stage): Promise<void> {
  const create = ["create-cluster", "main", "--manualStartOnBoot", "--gtidSetIsComplete"];
  await stage.shell(4101, "dba", ...create);
  for (const [port, label] of [[4102, "main-1"], [4103, "main-2"]]) {
    const join = [`127.0.0.1:${port}`, "--recoveryMethod=incremental", `--label=${label}`];
    await stage.shell(4101, "cluster", "add-instance", ...join);
  }
  const primary = stage.server(4101);
  await primary.query("CREATE DATABASE shop");
  await primary.query("CREATE TABLE shop.orders (id INT AUTO_INCREMENT PRIMARY KEY)");
}

/** A client of the primary that does not end its transaction until the release. */
function openTransaction(stage: Stage, primary: number): Promise<() => void> {
  return stage.server(primary).hold("BEGIN", "INSERT INTO shop.orders VALUES ()");
}

/** The primary waits for that client, and refuses every table meanwhile. */
async function blocked(stage: Stage, primary: number): Promise<void> {
  await stage.until(`4094 at ${primary}`, async () => {
    const error = await stage.server(primary).query("SELECT * FROM shop.orders").catch((error) =>
      error
    );
    return (error as { errno?: number }).errno === 4094;
  });
}

/** Y20: the third member is out, has missed a row, and a client locks the table there. */
async function fallBehind(stage: Stage): Promise<() => void> {
  await stage.server(4103).restart();
  await stage.server(4101).query("INSERT INTO shop.orders VALUES ()");
  return await stage.server(4103).hold("LOCK TABLES shop.orders READ");
}

async function alterAgent(stage: Stage, change: string): Promise<void> {
  await stage.server(4101).query(`ALTER USER 'mysqlagent'@'%' ${change}`);
  for (const port of [4102, 4103]) {
    const gtids = await stage.server(4101).query("SELECT @@gtid_executed gtids");
    await stage.server(port).query(`SELECT WAIT_FOR_EXECUTED_GTID_SET('${gtids[0]!.gtids}', 30)`);
  }
}
