// `kubectl mysql top` with the real mysql client, on a group whose writes hang in several ways.

import { spawnSync } from "node:child_process";
import t, { type Test } from "tap";
import { keep, type KeptConnection } from "../../fixtures/mysqld/client.ts";
import { ROOT_PASSWORD } from "../../fixtures/mysqld/mod.ts";
import { findServerRoot, programCommand } from "../../fixtures/mysqld/server-root.ts";
import type { Cluster } from "../../src/api/cluster/cluster.ts";
import { Kubectl, KubectlError } from "../../src/plugin/kubectl.ts";
import { parseResults, renderScript } from "../../src/plugin/top/results.ts";
import { top } from "../../src/plugin/top/top.ts";
import { waitFor } from "../e2e/wait.ts";
import { openStage } from "./mysqlsh-stage.ts";

const timeout = 400_000;
t.setTimeout(timeout);
const ADMIN_PORT = 17_959;

t.test("top on a real group", { timeout }, async (t) => {
  const stage = await openStage(t, 17_950);
  const [primary, secondary] = [
    await stage.start(4101, {
      options: { admin_address: "127.0.0.1", admin_port: `${ADMIN_PORT}` },
    }),
    await stage.start(4102),
  ];
  await stage.shell(4101, "dba", "create-cluster", "c1");
  await stage.shell(
    4101,
    "cluster",
    "add-instance",
    "127.0.0.1:4102",
    "--recoveryMethod=incremental",
  );
  for (
    const sql of [
      "CREATE USER app IDENTIFIED BY 'pw'",
      "CREATE DATABASE shop",
      "GRANT ALL ON shop.* TO app",
      "GRANT RELOAD, CREATE USER ON *.* TO app",
      "CREATE TABLE shop.t (id INT PRIMARY KEY, n INT)",
      "INSERT shop.t VALUES (1, 0)",
      "CREATE TABLE shop.Wide (id SERIAL, pad TEXT) PARTITION BY HASH (id) PARTITIONS 2",
      "INSERT shop.Wide (pad) SELECT REPEAT('x', 4000) FROM information_schema.COLUMNS LIMIT 500",
      "ANALYZE TABLE shop.Wide",
    ]
  ) await primary.query(sql);

  /** Runs here what kubectl would run in a member's Pod. */
  class LocalKubectl extends Kubectl {
    override withTimeout = (): Kubectl => this;
    override run(args: readonly string[], input = ""): string {
      if (args[0] === "get") return '{"data":{}}';
      if (!args.includes("--force")) return "login";
      const { port } = stage.server(4101 + Number(args[2]?.at(-1)));
      const options = args.slice(args.indexOf("login") + 1).map((one) =>
        one.replace(/=main-\d$/, "=127.0.0.1").replace("33062", `${ADMIN_PORT}`)
      );
      const [program = "", ...rest] = programCommand(findServerRoot(), "usr/bin/mysql");
      const login = ["--no-defaults", "--user=root", `--port=${port}`];
      const { status, stderr, stdout } = spawnSync(program, [...rest, ...login, ...options], {
        input,
        encoding: "utf8",
        env: { MYSQL_PWD: ROOT_PASSWORD },
        timeout: 60_000,
      });
      if (status !== 0) throw new KubectlError(stderr, stdout);
      return stdout;
    }
  }
  const instances = [{ name: "main-0", role: "primary" }, { name: "main-1", role: "secondary" }];
  const cluster = { metadata: { name: "main" }, status: { instances } } as Cluster;
  const show = (): string => top(new LocalKubectl([]), cluster, {}).text;
  const until = async (pattern: string): Promise<string> => {
    let text = "";
    await waitFor(pattern, 20_000, async () => RegExp(pattern).test(text = show()) || text);
    return text;
  };
  /** A row of a section. */
  const row = (heading: string, cells: string): string => `${heading}:\n(.+\n)*${cells}`;
  type Client = KeptConnection & { readonly id: unknown; start(sql: string): void };
  const connect = async (t: Test, { host, port } = primary, ...done: string[]): Promise<Client> => {
    const client = await keep({ host, port, user: "app", password: "pw" });
    t.teardown(() => client.end());
    const [{ id } = {}] = await client.query("SELECT CONNECTION_ID() id");
    for (const sql of done) await client.query(sql);
    return { ...client, id, start: (sql) => void client.query(sql).catch(() => {}) };
  };
  const untilFree = () => until("lock waits, on main-0:\nnone[^]*main-1 has no client activity");

  await t.test("sizes, and no statements of the administration", async (t) => {
    const text = await untilFree();
    t.match(text, /Largest databases, on main-0:\nNAME .*\nshop +\d.\d+ MiB .*\n\n/);
    t.match(text, /Largest tables, on main-0:\nNAME .*\nshop.Wide +\d.\d+ MiB .*\nshop.t /);
    t.match(text, "CREATE TABLE `shop` . `t`");
    t.notMatch(text, /GROUP_REPLICATION|not available/);
  });

  await t.test("a row lock, and a queue for a metadata lock", async (t) => {
    // InnoDB records no lock for this row until another transaction waits for it.
    const holder = await connect(t, primary, "BEGIN", "INSERT shop.t VALUES (2, 0)");
    const writer = await connect(t, primary, "BEGIN");
    writer.start("UPDATE shop.t SET n = 424242");
    await until(`row +shop.t +${holder.id} +app +UPDATE`);
    (await connect(t)).start("ALTER TABLE shop.t COMMENT 'secret'");
    await until(`metadata +shop.t +${holder.id} +app +ALTER`);
    (await connect(t)).start("SELECT * FROM shop.t");
    const text = await until(`metadata +shop.t +${holder.id} +app +SELECT`);
    t.match(text, RegExp(row("Running statements, on main-0", `${writer.id} +app .* UPDATE`)));
    t.match(text, RegExp(row("Open transactions, on main-0", `${holder.id} +app .* INSERT`)));
    t.notMatch(text, /424242|secret|not available/);
  });

  await t.test("a global read lock, behind which a password waits", async (t) => {
    await untilFree();
    const holder = await connect(t, primary, "FLUSH TABLES WITH READ LOCK");
    (await connect(t)).start("CREATE USER other IDENTIFIED BY 'secret'");
    const text = await until(`metadata +GLOBAL +${holder.id} +app +CREATE`);
    t.notMatch(text, /secret|not available/);
  });

  const blockedApplier = (pod: string, lock: string, { id }: Client): string =>
    row(`Blocked appliers, on ${pod}`, `\\d+ +\\d+ +Waiting for ${lock}[^]*`) +
    row(`lock waits, on ${pod}`, `\\d+ +applier .* ${id} +app`);

  await t.test("a secondary's applier waits for a client", async (t) => {
    await untilFree();
    const holder = await connect(t, secondary, "FLUSH TABLES WITH READ LOCK");
    await primary.query("UPDATE shop.t SET n = n + 1");
    const text = await until(blockedApplier("main-1", "global read lock", holder));
    t.match(text, "Blocked appliers, on main-0:\nnone");
  });

  // A group's applier rolls such a client back, but a standby's waits.
  await t.test("a replica's applier waits for a row lock", async (t) => {
    const replica = await stage.start(4103);
    t.teardown(() => replica.kill());
    t.teardown(() => void instances.pop());
    instances.push({ name: "main-2", role: "secondary" });
    await replica.query(`CHANGE REPLICATION SOURCE TO SOURCE_HOST = '${primary.host}',
      SOURCE_PORT = ${primary.port}, SOURCE_SSL = 1, SOURCE_AUTO_POSITION = 1`);
    await replica.query(`START REPLICA USER = 'root' PASSWORD = '${ROOT_PASSWORD}'`);
    const [{ gtids } = {}] = await primary.query("SELECT @@gtid_executed gtids");
    await replica.query(`SELECT WAIT_FOR_EXECUTED_GTID_SET('${gtids}', 60)`);
    const holder = await connect(t, replica, "BEGIN", "SELECT * FROM shop.t FOR SHARE");
    await primary.query("UPDATE shop.t SET n = n + 1");
    t.notMatch(await until(blockedApplier("main-2", "row lock", holder)), "not available");
  });

  await t.test("all connections are in use", async (t) => {
    await untilFree();
    const { host, port } = primary;
    const root = { host, port, user: "root", password: ROOT_PASSWORD };
    const administrator = await keep(root);
    const clients = [administrator];
    await administrator.query("SET GLOBAL max_connections = 10");
    await t.rejects(async () => {
      for (;;) clients.push(await keep(root));
    }, /Too many connections/);
    const text = show();
    await administrator.query("SET GLOBAL max_connections = 100");
    clients.forEach((client) => client.end());
    t.match(text, /^Running statements, on main-0[^]*shop.Wide/);
  });

  await t.test("a query that waits ends at its time limit", async (t) => {
    await connect(t, primary, "LOCK TABLES shop.t WRITE");
    const sections = [{ key: "", heading: "", queries: ["TABLE shop.t", "SELECT 1 n"] }];
    const args = ["exec", "--stdin", "main-0", "login", "--host=main-0", "--force"];
    t.match(parseResults(sections, new LocalKubectl([]).run(args, renderScript(sections))), [
      { error: /^error (3024|1205)/, rows: [{ n: "1" }] },
    ]);
  });

  await t.test("a switchover waits for a transaction with a failed statement", async (t) => {
    const idle = await connect(t, primary, "BEGIN");
    await t.rejects(idle.query("INSERT shop.t VALUES (1, 0)"), /Duplicate entry/);
    const moveTo = async (server: typeof primary): Promise<void> => {
      const [{ uuid } = {}] = await server.query("SELECT @@server_uuid uuid");
      await secondary.query(`SELECT group_replication_set_as_primary('${uuid}', 1)`);
    };
    const switchover = moveTo(secondary);
    const text = await until("error 4094");
    t.match(text, "Blocked appliers, on main-0:\nnone");
    t.match(text, RegExp(row("Open transactions, on main-0", `${idle.id} +app .* INSERT`)));
    idle.end();
    await switchover;
    await moveTo(primary);
  });

  await t.test("a commit waits for a lost quorum", async (t) => {
    await primary.query("SET GLOBAL group_replication_consistency = 'BEFORE'");
    const writer = await connect(t, primary, "SET group_replication_consistency = 'EVENTUAL'");
    await secondary.kill();
    writer.start("UPDATE shop.t SET n = n + 1");
    const text = await until(
      row("Running statements, on main-0", `${writer.id} .* commit +UPDATE`),
    );
    t.match(text, /shop.Wide[^]*main-1 cannot be queried: ERROR 2003/);
    await primary.kill();
  });
});
