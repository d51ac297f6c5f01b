// Real agents whose accounts are gone, as after a dump of all databases and FLUSH PRIVILEGES: they
// report it while the servers run, and both remedies of the message work.

import t from "tap";
import { pods } from "../../../src/api/kinds.ts";
import { AGENT_REPORT_ANNOTATION } from "../../../src/api/labels.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { FORM_MS, startInstances, untilHealthy, untilIdle } from "../agent-cluster.ts";
import { PASSWORDS } from "../agent-instance.ts";
import { waitFor, World } from "../operator-world.ts";

t.setTimeout(900_000);

const ADMIN = { user: "admin", password: "admin-pw" };
const REPAIR_MS = 120_000;

t.test("locked-out agents report that, and both remedies repair their accounts", {
  timeout: 880_000,
}, async (t) => {
  const world = await World.start(t);
  world.operator(t);
  const namespace = "accounts";
  const instances = await startInstances(t, world, { namespace, members: 2, port: 15_281 });
  const asAdmin = async (pod: string, ...statements: string[]): Promise<void> => {
    const connection = await instances.find((one) => one.pod === pod)!.connection(ADMIN);
    try {
      for (const statement of statements) await connection.query(statement);
    } finally {
      connection.end();
    }
  };
  // Without a kubelet the operator takes no agent for running, so this reads the reports themselves.
  const until = (what: string, isSo: (reports: string) => boolean) =>
    waitFor(what, REPAIR_MS, async () => {
      const reports = (await world.list(pods, namespace))
        .map(({ metadata }) => metadata.annotations?.[AGENT_REPORT_ANNOTATION]).join("\n");
      return isSo(reports) || reports;
    });
  const isDamaged = (reports: string) => reports.includes("AccountsDamaged");
  const lockOut = async (pod: string): Promise<void> => {
    await untilIdle(world, namespace);
    const ours = "mysqlagent, mysql_innodb_cluster_1000, mysql_innodb_cluster_1001";
    await asAdmin(pod, "ALTER USER root IDENTIFIED BY 'of the source'", `DROP USER ${ours}`);
    await until("AccountsDamaged", isDamaged);
  };
  const repairRootAccount = `ALTER USER root IDENTIFIED BY ${JSON.stringify(PASSWORDS.root)}`;
  const accounts = async () => {
    const sql = "SELECT COUNT(*) n FROM mysql.user WHERE User REGEXP '^mysql(agent|_innodb_)'";
    return await Promise.all(instances.map(async (one) => (await one.sql(sql))[0]?.n));
  };
  const untilRepaired = async (): Promise<string> => {
    await waitFor("all three accounts on both members", REPAIR_MS, async () => {
      const counts = await accounts();
      return counts.every((count) => count === 3) || `${counts}`;
    });
    await until("no finding", (reports) => !isDamaged(reports));
    return await untilHealthy(world, namespace, REPAIR_MS);
  };

  let primary = await untilHealthy(world, namespace, FORM_MS);
  await instances.find(({ pod }) => pod === primary)!.session([
    `CREATE USER admin IDENTIFIED BY '${ADMIN.password}'`,
    "GRANT ALL ON *.* TO admin WITH GRANT OPTION",
  ]);

  await lockOut(primary);
  await asAdmin(primary, repairRootAccount);
  primary = await untilRepaired();
  t.same(await accounts(), [3, 3], "with root's password the agents repair the rest");

  await lockOut(primary);
  await Promise.all(instances.map(async (instance) => {
    await instance.stopServer();
    await instance.stopAgent();
  }));
  for (const instance of instances) {
    await instance.initialise(silentLogger);
    await instance.startAgent();
    instance.startServer();
  }
  await until("a group that only lacks root", (text) => text.includes("RootPasswordDiffers"));
  await asAdmin(await untilHealthy(world, namespace, REPAIR_MS), repairRootAccount);
  await untilRepaired();
  t.same(await accounts(), [3, 3], "and so do new Pods");
});
