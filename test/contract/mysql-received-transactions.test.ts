// A member's relay log may hold the only copy of a transaction. The member must still report it
// after a crash, because the seed of a reboot is chosen by the received transactions.

import t from "tap";
import { enforcedSettings } from "../../src/mysql/config/enforced-settings.ts";
import { dataOf } from "./mysql-session.ts";
import { openStage, type Stage } from "./mysqlsh-stage.ts";

t.setTimeout(800_000);

const enforced = enforcedSettings.find(({ name }) => name === "relay_log_recovery")?.value;

async function received(stage: Stage, port: number): Promise<string> {
  return (await dataOf(stage.server(port))).received;
}

for (const mode of [String(enforced), "ON"]) {
  const fate = mode === "ON" ? "forgets" : "keeps";
  await t.test(`with relay_log_recovery = ${mode}, a killed member ${fate} its received transactions`, async (t) => {
    const stage = await openStage(t, mode === "ON" ? 12_110 : 12_010);
    const options = { "relay-log-recovery": mode };
    await Promise.all([4101, 4102].map((port) => stage.start(port, { options })));
    await stage.shell(4101, "dba", "create-cluster", "c1");
    await stage.shell(
      4101,
      "cluster",
      "add-instance",
      "127.0.0.1:4102",
      "--recoveryMethod=incremental",
    );
    await stage.manualStart(4102);
    await stage.server(4101).query("CREATE DATABASE app");
    await stage.eventuallySome(4102, "information_schema.SCHEMATA WHERE SCHEMA_NAME = 'app'");
    const before = await received(stage, 4102);
    t.not(before, "");
    await stage.server(4102).kill();
    await stage.server(4102).start();
    const after = await received(stage, 4102);
    t.equal(after, mode === "ON" ? "" : before, "this is why it is enforced");
  });
}
