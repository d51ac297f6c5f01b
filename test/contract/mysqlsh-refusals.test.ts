// Refusals that no transcript has: what keeps the Shell from a reboot although the seed holds
// everything, and a joiner with other settings. A real MySQL Shell must pass the same assertions.
import t from "tap";
import { AGENT_USER, purgeBinaryLogs } from "../../fixtures/mysqld/mod.ts";
import { openStage, type Stage } from "./mysqlsh-stage.ts";

t.setTimeout(800_000);

const APPLIER = "FOR CHANNEL 'group_replication_applier'";
const REBOOT = ["dba", "reboot-cluster-from-complete-outage", "c1", "--primary=127.0.0.1:4102"];
const REJOIN = ["cluster", "rejoin-instance", "127.0.0.1:4101"];

/** The exit code and the output of a command in a session at the seed. */
async function run(stage: Stage, ...command: string[]): Promise<string> {
  const usual = ["--defaults-extra-file=/t/pw.cnf", "--no-wizard", "--json=raw"];
  const outcome = await stage.run([...usual, `${AGENT_USER}@127.0.0.1:4102`, "--", ...command]);
  return `exit ${outcome.exitCode}\n${outcome.stdout}`;
}

const incompatible = (reason: string): RegExp =>
  new RegExp(
    "^exit 1\n[^]*RuntimeError: The instance '127.0.0.1:4101' has an incompatible GTID set with " +
      `the seed instance '127.0.0.1:4102' \\(${reason}\\)`,
  );

await t.test("the Shell refuses unsafe reboots from an up-to-date seed, and a joiner with other settings", async (t) => {
  const stage = await openStage(t, 13_730, true);
  await Promise.all([4101, 4102].map((port) => stage.start(port)));
  const [other, seed] = [stage.server(4101), stage.server(4102)];
  await stage.shell(4101, "dba", "create-cluster", "c1", "--manualStartOnBoot=true");
  const add = ["add-instance", "127.0.0.1:4102", "--recoveryMethod=incremental"];
  await stage.shell(4101, "cluster", ...add);
  (await other.hold("CREATE DATABASE app", "CREATE TABLE app.t (id INT PRIMARY KEY)"))();
  await stage.eventuallySome(4102, "information_schema.TABLES WHERE TABLE_SCHEMA = 'app'");
  const unlock = await seed.hold("LOCK TABLES app.t READ");
  await other.query("INSERT INTO app.t VALUES (1)");
  const [all] = await other.query("SELECT @@gtid_executed gtids");
  await stage.eventuallySome(
    4102,
    `performance_schema.replication_connection_status WHERE CHANNEL_NAME = 'group_replication_applier'
        AND GTID_SUBSET('${all?.gtids}', CONCAT(@@gtid_executed, ',', RECEIVED_TRANSACTION_SET))`,
  );
  await Promise.all([other.kill(), seed.kill()]);
  unlock();
  await Promise.all([other.start(), seed.start()]);
  t.match(await run(stage, ...REBOOT), incompatible("GTIDs diverged"), "it has not applied it");

  await seed.query(`START REPLICA SQL_THREAD ${APPLIER}`);
  await stage.eventuallySome(4102, "app.t");
  await seed.query(`STOP REPLICA SQL_THREAD ${APPLIER}`);
  t.match(await run(stage, ...REBOOT, "--dryRun"), /^exit 0/, "it has applied it");

  (await seed.hold("SET GLOBAL super_read_only = OFF", "INSERT INTO app.t VALUES (2)"))();
  await purgeBinaryLogs((sql) => seed.query(sql));
  t.match(await run(stage, ...REBOOT), incompatible("former has missing transactions"), "purged");

  await seed.query(`RESET REPLICA ALL ${APPLIER}`);
  t.match(await run(stage, ...REBOOT), /^exit 1\n[^]*it has a lower GTID/, "no applier channel");
  const forced = await run(stage, ...REBOOT, "--force");
  t.match(forced, /^exit 0\n[^]*Not rejoining instance '127.0.0.1:4101'/, "forced");

  await other.query("SET GLOBAL default_table_encryption = ON");
  t.match(
    await run(stage, ...REJOIN, "--recoveryMethod=clone"),
    /^exit 1\n[^]*The 'default_table_encryption' value 'ON' of the instance '127.0.0.1:4101' is different/,
  );

  await Promise.all([seed.query("STOP GROUP_REPLICATION"), stage.start(4101)]);
  const stranger = "The instance '127.0.0.1:4101' doesn't belong to the Cluster";
  t.match(await run(stage, ...REBOOT), new RegExp(`^exit 1\n[^]*LogicError: ${stranger}\\. Use`));
  t.match(
    await run(stage, ...REBOOT, "--force", "--dryRun"),
    new RegExp(`^exit 0\n[^]*${stranger} and will be ignored`),
  );
});
