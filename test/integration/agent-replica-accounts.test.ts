// A standby of two members ends the access that its source withdraws, and still cuts over unaided.

import t from "tap";
import { startMysqld } from "../../fixtures/mysqld/mod.ts";
import { quoteSql } from "../../src/mysql/accounts/accounts.ts";
import { hashPassword } from "../../src/mysql/accounts/password-hash.ts";
import { FORM_MS, HEAL_MS, startInstances, untilHealthy } from "./agent-cluster.ts";
import type { Instance } from "./agent-instance.ts";
import { MOVER, siteIn, sourceAt, untilRow } from "./agent-replica.ts";
import { waitFor, World } from "./operator-world.ts";

t.setTimeout(600_000);

const ER_ACCOUNT_LOCKED = 3118;
const create = (name: string): string =>
  `CREATE USER ${name} IDENTIFIED WITH caching_sha2_password AS ${
    quoteSql(hashPassword("pw", name))
  }`;

t.test("a standby locks the accounts that its source locks or drops", async (t) => {
  const world = await World.start(t);
  world.operator(t);
  const source = await startMysqld({ port: 15_919, serverId: 7 });
  t.teardown(() => source.destroy());
  const atSource = async (...statements: string[]) => {
    for (const statement of statements) await source.query(statement);
  };
  const copied = ["dropped", "kept", "paused"];
  await atSource(
    "SET GLOBAL read_only = OFF, GLOBAL offline_mode = OFF",
    `CREATE USER mover IDENTIFIED BY ${quoteSql(MOVER.password)}`,
    "GRANT REPLICATION SLAVE, REPLICATION CLIENT, SELECT, SHOW VIEW, TRIGGER, EVENT ON *.* TO mover",
    "CREATE DATABASE app",
    "CREATE TABLE app.t (id INT PRIMARY KEY)",
    ...copied.map(create),
  );
  const namespace = "accounts";
  const spec = { replica: { enabled: true, source: sourceAt(source.port) } };
  const instances = await startInstances(t, world, { namespace, members: 2, port: 15_911, spec });
  const [primary, secondary] = instances as [Instance, Instance];
  const site = siteIn(world, namespace);
  await site.createSecret();
  await untilHealthy(world, namespace, FORM_MS);
  await site.until(/Standby Following/);
  await primary.session([...copied, "local"].map(create));

  const untilEqual = (what: string, expected: string, read: () => Promise<unknown>) =>
    waitFor(what, HEAL_MS, async () => {
      const found = String(await read());
      return found === expected || found;
    });
  const valueOf = async (sql: string) => (await secondary.sql(sql))[0]?.value;
  const untilLocked = (names: string) =>
    untilEqual(
      `only ${names} is locked`,
      names,
      () =>
        valueOf(`SELECT GROUP_CONCAT(User ORDER BY User) value FROM mysql.user
                WHERE account_locked = 'Y' AND User NOT LIKE 'mysql.%'`),
    );
  await untilEqual(
    "the standby has seen the accounts",
    "1",
    () =>
      valueOf(
        `SELECT attributes LIKE '%paused@%' value FROM mysql_innodb_cluster_metadata.clusters`,
      ),
  );
  for (const instance of instances) {
    for (const user of [...copied, "local"]) {
      const connection = await instance.connection({ user, password: "pw" });
      t.teardown(() => connection.end());
    }
  }

  await atSource("DROP USER dropped", "ALTER USER paused ACCOUNT LOCK");
  await untilLocked("dropped,paused");
  for (const instance of instances) {
    await untilEqual(`${instance.pod} has closed their connections`, "kept,local", async () => {
      const rows = await instance.sql(`SELECT USER user FROM performance_schema.processlist
        WHERE USER IN ('dropped', 'kept', 'local', 'paused') ORDER BY 1`);
      return rows.map(({ user }) => user);
    });
    const refusal = await instance.connection({ user: "dropped", password: "pw" })
      .then((connection) => connection.end(), ({ errno }) => errno);
    t.equal(refusal, ER_ACCOUNT_LOCKED, "and refuses a new one");
  }

  await atSource("ALTER USER paused ACCOUNT UNLOCK", "INSERT INTO app.t VALUES (1)");
  await untilLocked("dropped");
  await untilRow(instances, 1);

  await primary.session(["DROP USER dropped, local"]);
  await atSource("SET GLOBAL super_read_only = ON");
  await site.setReplica({ enabled: false });
  const { findings = [] } = await site.until(/Active Active/);
  t.notOk(findings.some(({ reason }) => reason === "ErrantTransactions"), "no approval was needed");
});
