// The agents report the drift that a careless import or SET PERSIST causes in a running Cluster,
// and the remedies remove it.

import { execFile } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { promisify } from "node:util";
import t from "tap";
import { EVERY_KIND } from "../../fixtures/mysqld/every-kind.ts";
import { findServerRoot, programCommand } from "../../fixtures/mysqld/server-root.ts";
import { clusters } from "../../src/api/group.ts";
import { parseInstanceReport } from "../../src/api/agent/instance-report.ts";
import { pods } from "../../src/api/kinds.ts";
import { AGENT_REPORT_ANNOTATION } from "../../src/api/labels.ts";
import { safety } from "../safety.ts";
import {
  FORM_MS,
  HEAL_MS,
  onlineIn,
  startInstances,
  untilApplied,
  untilHealthy,
  untilIdle,
} from "./agent-cluster.ts";
import { drain } from "./agent-drain.ts";
import { type Instance, PASSWORDS } from "./agent-instance.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

t.setTimeout(900_000);

const PORT = 15261;
const METADATA = "mysql_innodb_cluster_metadata";
const namespace = "drift";

t.test("drift is reported until it is repaired", async (t) => {
  const world = await World.start(t);
  world.operator(t);
  const spec = { mysqld: { max_connections: 200, tmp_table_size: "32M" } };
  const instances = await startInstances(t, world, { namespace, members: 2, port: PORT, spec });
  const [primary, secondary] = instances as [Instance, Instance];
  t.equal(await untilHealthy(world, namespace, FORM_MS), primary.pod);
  await untilIdle(world, namespace);

  const findings = async (): Promise<string[]> =>
    (await world.list(pods, namespace)).flatMap(({ metadata: { annotations, name } }) =>
      (parseInstanceReport(annotations?.[AGENT_REPORT_ANNOTATION])?.findings ?? [])
        .map(({ message, reason }) => `${name} ${reason}: ${message}`)
    );
  const untilFinding = (pattern: RegExp) =>
    waitFor(`a finding matches ${pattern}`, HEAL_MS, async () => {
      const text = (await findings()).join("\n");
      return pattern.test(text) || text;
    });
  const untilNoFinding = () =>
    waitFor("no member has a finding", HEAL_MS, async () => (await findings()).join("\n") || true);

  const pause = (paused: boolean) =>
    world.client.of(clusters).patch(
      { namespace, name: "main" },
      { body: { spec: { paused } } },
      LIMIT,
    );

  await t.test("older metadata is reported until it is upgraded", async () => {
    const setMinorVersion = (minor: number) =>
      primary.sql(
        `CREATE OR REPLACE SQL SECURITY INVOKER VIEW ${METADATA}.schema_version ` +
          `AS SELECT 2 major, ${minor} minor, 0 patch`,
      );
    await setMinorVersion(3);
    await untilFinding(/main-0 MetadataVersionDiffers: .*2\.3\.0.*dba\.upgradeMetadata/);
    await setMinorVersion(4);
    await untilNoFinding();
  });

  await t.test("SET PERSIST on one member is reported", async () => {
    await secondary.sql("SET PERSIST max_connections = 40");
    await untilFinding(
      /^main-1 SettingOverridden: max_connections is set to 40, but the spec says 200/,
    );
    await secondary.session(["RESET PERSIST max_connections", "SET GLOBAL max_connections = 200"]);
    await secondary.sql("SET PERSIST group_replication_exit_state_action = 'READ_ONLY'");
    await untilFinding(/^main-1 SettingOverridden: group_replication_exit_state_action .* fencing/);
    await secondary.sql("SET PERSIST group_replication_exit_state_action = 'OFFLINE_MODE'");
    await untilNoFinding();
  });

  await t.test("a dump loaded with sql_log_bin = 0 is reported, and concurrent DDL is not", async (t) => {
    await primary.session(["CREATE DATABASE app", "CREATE TABLE app.t (id SERIAL)"]);
    const seen = new Set<string>();
    let isBusy = true;
    const busy = (async () => {
      while (isBusy) {
        await primary.session([
          "CREATE TABLE app.job (id INT PRIMARY KEY)",
          "ALTER TABLE app.t ADD COLUMN c INT",
          "INSERT INTO app.t () VALUES ()",
          "DROP TABLE app.job",
          "ALTER TABLE app.t DROP COLUMN c",
          "DO SLEEP(0.2)",
        ]);
        for (const finding of await findings()) seen.add(finding);
      }
    })();
    try {
      await primary.session(["SET SESSION sql_log_bin = 0", ...EVERY_KIND.filter(isSchemaOrRows)]);
      await untilFinding(
        /^main-0 SchemasDiffer: .*\(on main-0 but not on main-1: database gröbe-Näme, database shop\)/,
      );
    } finally {
      isBusy = false;
      await busy;
    }
    t.notMatch([...seen].join("\n"), /app\./, "replicated DDL is never reported");
    const dump = await client("mysqldump", [
      "--set-gtid-purged=OFF",
      "--single-transaction",
      "--routines",
      "--events",
      "--databases",
      "shop",
      "gröbe-Näme",
    ]);
    await client("mysql", [], dump);
    await untilNoFinding();
    await untilApplied(primary, [secondary]);
    const rows = await secondary.sql("SELECT COUNT(*) n FROM shop.orders");
    t.same(rows, [{ n: 900 }], safety("the remedy has brought every row to the secondary"));
  });

  await t.test("metadata from another Cluster of the same name is reported, and its hosts are not contacted", async (t) => {
    let contacts = 0;
    const outsider = createServer((socket) => {
      contacts++;
      socket.destroy();
    }).listen(0, "127.0.0.1");
    await once(outsider, "listening");
    t.teardown(() => void outsider.close());
    const address = `127.0.0.1:${(outsider.address() as AddressInfo).port}`;
    const own = await client("mysqldump", ["--set-gtid-purged=OFF", "--databases", METADATA]);
    await primary.session([
      "BEGIN",
      `UPDATE ${METADATA}.clusters SET attributes = JSON_SET(attributes, '$.group_replication_group_name', UUID())`,
      `UPDATE ${METADATA}.instances SET mysql_server_uuid = UUID(), address = '${address}',
         addresses = JSON_OBJECT('mysqlClassic', '${address}', 'grLocal', '${address}') WHERE instance_id = 2`,
      "COMMIT",
    ]);
    await untilFinding(/^main-0 MetadataDamaged: .*overwritten by that of another Cluster/);
    await waitFor(
      "the secondary, which the metadata lacks, has tried to add itself",
      HEAL_MS,
      () =>
        Promise.resolve(
          JSON.stringify(secondary.lines).includes("MySQL Shell was not started") || contacts > 0 ||
            "not yet",
        ),
    );
    t.equal(contacts, 0, "neither an agent nor MySQL Shell has connected to the other Cluster");

    await pause(true);
    await untilIdle(world, namespace);
    await primary.sql(`DROP DATABASE ${METADATA}`);
    await untilFinding(/^main-0 MetadataDamaged: .*was dropped/);
    if (process.env.REAL_MYSQLSH) await adopt(primary, process.env.REAL_MYSQLSH);
    else await client("mysql", [], own);
    await pause(false);
    await untilNoFinding();
    await untilHealthy(world, namespace, HEAL_MS);
    await secondary.stopServer();
    secondary.startServer();
    await primary.sql("INSERT INTO app.t () VALUES ()");
    await waitFor(
      "the restarted member is back",
      HEAL_MS,
      async () =>
        (await fetch(await secondary.url("/ready"))).ok && await onlineIn(primary) === 2 ||
        "not yet",
    );
    t.strictSame(await findings(), []);
  });

  const shell = process.env.REAL_MYSQLSH;
  if (!shell) return;
  await t.test("the group can be adopted after its metadata is dropped and every member restarts", async (t) => {
    await primary.sql(`DROP DATABASE ${METADATA}`);
    await secondary.stopServer();
    await primary.stopServer();
    for (const instance of instances) instance.startServer();
    await waitFor("it has started", HEAL_MS, () => primary.sql("DO 0").then(() => true, String));
    await untilFinding(/^main-0 MetadataDamaged: .*was dropped/);
    await pause(true);
    await primary.session([
      "SET GLOBAL group_replication_bootstrap_group = ON",
      "START GROUP_REPLICATION",
      "SET GLOBAL group_replication_bootstrap_group = OFF",
    ]);
    await waitFor("it takes writes", HEAL_MS, async () => {
      const [row] = await primary.sql("SELECT @@super_read_only isReadOnly");
      return row?.isReadOnly === 0 || "not yet";
    });
    await adopt(primary, shell);
    await pause(false);
    await untilHealthy(world, namespace, HEAL_MS);
    await untilIdle(world, namespace);
    await untilNoFinding();
    t.equal(await drain(primary), "switched over to main-1");
  });
});

function isSchemaOrRows(statement: string): boolean {
  return !/^(CREATE (ROLE|USER)|GRANT)/.test(statement);
}

/** Runs a client program as root against the first member. */
async function client(program: string, args: readonly string[], input = ""): Promise<string> {
  const [file = "", ...prefix] = programCommand(findServerRoot(), `usr/bin/${program}`);
  const login = [
    "--no-defaults",
    "-h127.0.0.1",
    `-P${PORT}`,
    "-uroot",
    "--default-character-set=utf8mb4",
  ];
  const running = promisify(execFile)(file, [...prefix, ...login, ...args], {
    env: { MYSQL_PWD: PASSWORDS.root },
    encoding: "latin1",
    maxBuffer: 2 ** 26,
    timeout: HEAL_MS,
  });
  running.child.stdin?.end(input, "latin1");
  return (await running).stdout;
}

/** The command of deploy/docs/troubleshooting.md. */
async function adopt(primary: Instance, shell: string): Promise<void> {
  const [row] = await primary.sql("SELECT @@port port");
  await promisify(execFile)(shell, [
    `--defaults-file=${primary.pathOf("agent/client.cnf")}`,
    "--no-wizard",
    "--mysql",
    "--host=127.0.0.1",
    `--port=${row?.port}`,
    ..."-- dba create-cluster main --adoptFromGR=true --manualStartOnBoot=true".split(" "),
  ], { env: { HOME: primary.pathOf("agent/shell") }, timeout: HEAL_MS });
}
