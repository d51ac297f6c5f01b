// A new Cluster refuses clients without TLS, an existing one names them, and an empty member gets
// rows that no binary log has.

import { createConnection } from "mysql2/promise";
import t from "tap";
import { parseInstanceReport } from "../../src/api/agent/instance-report.ts";
import { clusters } from "../../src/api/group.ts";
import { configMaps, pods } from "../../src/api/kinds.ts";
import { AGENT_REPORT_ANNOTATION } from "../../src/api/labels.ts";
import { silentLogger } from "../../src/base/log.ts";
import { safety } from "../safety.ts";
import {
  actionsSince,
  FORM_MS,
  HEAL_MS,
  startInstances,
  untilHealthy,
  untilIdle,
  untilReady,
} from "./agent-cluster.ts";
import type { Instance } from "./agent-instance.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

const [namespace, port] = ["defaults", 15661];
const ref = { namespace, name: "main" };
const ACCOUNT = { user: "shop", password: "a password" };
const INSECURE_TRANSPORT = /insecure transport are prohibited/;

t.setTimeout(900_000);

t.test("a Cluster without settings", async (t) => {
  const world = await World.start(t);
  world.operator(t);
  const instances = await startInstances(t, world, { namespace, members: 2, port });
  const [primary, joiner] = instances as [Instance, Instance];
  await untilHealthy(world, namespace, 2 * FORM_MS);
  await untilReady(primary);
  t.notOk(actionsSince(joiner, 0).includes("clone"), "its creation needs no clone");
  await primary.sql(`CREATE USER ${ACCOUNT.user} IDENTIFIED BY '${ACCOUNT.password}'`);

  async function connectInClearText() {
    // MySQL accepts a password without TLS only once it has cached the login.
    (await primary.connection(ACCOUNT)).end();
    return await createConnection({ ...ACCOUNT, host: primary.host, port });
  }

  async function recreatePod(member: Instance, { losesVolume = false } = {}): Promise<void> {
    await member.stopServer();
    await member.stopAgent();
    if (losesVolume) await member.loseVolume();
    await member.initialise(silentLogger);
    await member.startAgent();
    member.startServer();
  }

  const untilWarning = (expected: RegExp) =>
    waitFor(`the warning matches ${expected}`, HEAL_MS, async () => {
      const text = (await world.list(pods, namespace))
        .flatMap(({ metadata }) =>
          parseInstanceReport(metadata.annotations?.[AGENT_REPORT_ANNOTATION])?.findings ?? []
        )
        .filter(({ reason }) => reason === "TlsNotRequired").map(({ message }) => message).join(
          "\n",
        );
      return expected.test(text) || text;
    });

  const untilSettings = (isExpected: (text: string) => boolean) =>
    waitFor("the operator has written the settings", HEAL_MS, async () => {
      const map = await world.client.of(configMaps).get({ namespace, name: "main-config" }, LIMIT);
      return isExpected(map?.data?.["cluster.json"] ?? "") || "not yet";
    });

  await t.test("a new Cluster requires TLS", async (t) => {
    await t.rejects(connectInClearText(), INSECURE_TRANSPORT);
    await untilWarning(/^$/);
  });

  await t.test("an empty member gets rows that were not logged", async (t) => {
    await primary.session([
      "CREATE DATABASE app",
      "CREATE TABLE app.t (id INT PRIMARY KEY)",
      "SET sql_log_bin = 0",
      "INSERT INTO app.t VALUES (1), (2), (3)",
    ]);
    await untilIdle(world, namespace);
    await recreatePod(joiner, { losesVolume: true });
    await untilReady(joiner);
    await untilHealthy(world, namespace, HEAL_MS);
    t.same(
      await joiner.sql("SELECT COUNT(*) n FROM app.t"),
      [{ n: 3 }],
      safety("it has every row"),
    );
  });

  await t.test("an existing Cluster admits clear text, and warns until its spec chooses", async (t) => {
    await untilIdle(world, namespace);
    const existing = { body: { status: { requiresTls: false } }, subresource: "status" };
    await world.client.of(clusters).patch(ref, existing, LIMIT);
    await untilSettings((text) => !text.includes("requiresTls"));
    await recreatePod(joiner);
    await untilReady(joiner);
    await untilIdle(world, namespace);
    await recreatePod(primary);
    await untilReady(primary);
    await untilWarning(/^clients may connect in clear text\. No account was seen/);

    const client = await connectInClearText();
    t.teardown(() => client.destroy());
    await untilWarning(/These accounts do: shop;/);

    const body = { spec: { mysqld: { require_secure_transport: "OFF" } } };
    await world.client.of(clusters).patch(ref, { body }, LIMIT);
    await untilSettings((text) => text.includes("require_secure_transport"));
    // A new agent mounts the changed settings.
    for (const member of instances) {
      await member.stopAgent();
      await member.startAgent();
    }
    await untilHealthy(world, namespace, HEAL_MS);
    await untilWarning(/^$/);
  });
});
