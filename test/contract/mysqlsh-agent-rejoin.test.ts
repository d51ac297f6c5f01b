// Replays the agent's calls in series M and the rest of L: every kind of rejoin, replacing a lost
// member, missed recovery passwords, and removing the primary and the last member. The recordings
// that verify the servers' certificates create the cluster.
import { join } from "node:path";
import t, { type Test } from "tap";
import { USED } from "./mysqlsh-cases.ts";
import { agentFile } from "./mysqlsh-account.ts";
import { openStage, type Stage } from "./mysqlsh-stage.ts";

t.setTimeout(800_000);

await t.test("transcripts K10 to K14, M and L: TLS, rejoins and replacements", async (t) => {
  const stage = await openStage(t, 10_120, true);
  await Promise.all([4101, 4102, 4103, 4104].map((port) => stage.start(port)));
  const certificates = join(stage.server(4101).directory, "data");
  await stage.file("ca.cnf", agentFile(undefined, join(certificates, "ca.pem")));
  await stage.file("other.cnf", agentFile(undefined, join(certificates, "client-cert.pem")));
  await stage.file("none.cnf", agentFile(undefined, "/none/ca.pem"));
  const third = () => stage.server(4103);
  await stage.play(t, USED.returns, {
    M01: async () => {
      await stage.shell(4101, "cluster", "add-instance", "127.0.0.1:4103", "--label=main-2");
      await third().restart();
    },
    M04: () => third().restart(),
    M05: () => third().restart(),
    M07: async () => {
      await third().restart();
      await ownTransaction(stage);
    },
    M12: async () => {
      await third().restart();
      await third().query("START GROUP_REPLICATION");
      await stage.eventually(4101, "MEMBER_STATE = 'ONLINE'", 3);
    },
    L20: () => third().kill(),
    L21: () => stage.eventually(4101, "MEMBER_STATE = 'ONLINE'", 2, "= 2"),
    M20: async () => {
      await stage.start(4103);
      await stage.server(4102).stop();
    },
    // A plain START would fail here after a minute: 4102 has missed the new passwords.
    M21: () => stage.server(4102).start(),
    M23: () => recoverSlowly(t, stage),
    L51: async () => {
      await third().stop();
      await stage.server(4101).query("INSERT INTO shop.orders VALUES (2)");
      await third().start();
    },
    L52: () => third().query("STOP GROUP_REPLICATION"),
  });
  t.strictSame(stage.replayed, USED.returns);
});

/** M07: a transaction that the group does not know. */
async function ownTransaction(stage: Stage): Promise<void> {
  const writable = ["SET GLOBAL super_read_only = OFF", "SET GLOBAL read_only = OFF"];
  (await stage.server(4103).hold(...writable, "CREATE DATABASE own"))();
}

/** M23: clients are let in before the recovery is over, and read what was. Seen while the call runs. */
async function recoverSlowly(t: Test, stage: Stage): Promise<void> {
  const [primary, second] = [stage.server(4101), stage.server(4102)];
  await primary.query("CREATE DATABASE shop");
  await primary.query("CREATE TABLE shop.orders (id INT PRIMARY KEY)");
  await primary.query("CREATE USER app IDENTIFIED BY 'app'");
  await primary.query("GRANT SELECT ON shop.* TO app");
  await stage.eventuallySome(4102, "mysql.db WHERE User = 'app'");
  await second.restart();
  await primary.query("INSERT INTO shop.orders VALUES (1)");
  const release = await second.hold("LOCK TABLES shop.orders READ");
  const seen = async () => {
    await stage.eventually(4101, "MEMBER_STATE = 'RECOVERING'");
    const [row] = await second.query("SELECT @@offline_mode closed, COUNT(*) n FROM shop.orders");
    t.strictSame({ ...row }, { closed: 0, n: 0 }, "open, and behind");
  };
  void seen().finally(release);
}
