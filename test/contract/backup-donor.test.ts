// No backup is taken from a member with errant transactions or shifted GTIDs.

import t from "tap";
import {
  confirmDonorNumbering,
  findCaughtUpDonor,
  reportDamagedCopy,
} from "../../src/backup/create/catch-up.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger } from "../../src/base/log.ts";
import { readPageState, setPageState } from "../../src/mysql/pages/state.ts";
import { safety } from "../safety.ts";
import { login, withSession } from "./mysql-session.ts";
import { openStage } from "./mysqlsh-stage.ts";
import { executed } from "./recovery-stage.ts";

t.setTimeout(600_000);
const UPDATE = "UPDATE app.t SET n = n + 1";

t.test("the donor of a backup", async (t) => {
  const stage = await openStage(t, 14_580);
  await stage.formCluster([4101, 4102]);
  const [primary, secondary] = [stage.server(4101), stage.server(4102)];
  await primary.query("CREATE DATABASE app");
  await primary.query("CREATE TABLE app.t (id INT KEY, n INT)");
  await primary.query("INSERT INTO app.t VALUES (1, 0)");
  const problems: string[] = [];
  const log = {
    ...silentLogger,
    warn: (_: string, fields?: { problem?: unknown }) => void problems.push(`${fields?.problem}`),
  };
  const options = { clock, log, login, members: [{ host: primary.host, port: primary.port }] };
  const donorPort = async (more = {}) =>
    (await findCaughtUpDonor({ ...options, ...more })).donor.port;
  const setReadOnly = (value: string) =>
    primary.query(`SET GLOBAL super_read_only = ${value}, read_only = ${value}`);

  await t.test("is a secondary, also if the primary is read-only", async (t) => {
    t.equal(await donorPort(), secondary.port);
    await setReadOnly("ON");
    const before = await executed(primary);
    t.equal(await donorPort(), secondary.port);
    t.equal(await executed(primary), before, "nothing is written then");
    await setReadOnly("OFF");
  });

  await t.test("is another member after a damaged copy, unless every member is suspect", async (t) => {
    const both = [primary, secondary];
    // Both servers have the same Pod name, so the request reaches one of them.
    await reportDamagedCopy(options, "127");
    const states = await Promise.all(both.map((one) => withSession(one, readPageState)));
    t.strictSame(states.toSorted(), ["pending", "requested"]);
    for (
      const [ofPrimary, ofSecondary, donor] of [
        ["checked", "requested", primary],
        ["checked", "damaged", primary],
        ["damaged", "damaged", secondary],
        ["checked", "pending", secondary],
      ] as const
    ) {
      await withSession(primary, (session) => setPageState(session, ofPrimary));
      await withSession(secondary, (session) => setPageState(session, ofSecondary));
      t.equal(await donorPort(), donor.port, `${ofPrimary} and ${ofSecondary}`);
    }
  });

  await t.test("is the primary if the secondary lags, which still confirms its GTIDs", async (t) => {
    t.teardown(await secondary.hold("LOCK INSTANCE FOR BACKUP"));
    await primary.query("CREATE TABLE app.late (id INT KEY)");
    for (const backlog of ["two relay logs", "three relay logs"]) {
      t.equal(await donorPort({ catchUpSeconds: 1 }), primary.port, backlog);
      t.strictSame(problems.splice(0), ["did not catch up with the primary"]);
    }
  });

  await t.test("is found among several primaries, and after a relay log rotation", async (t) => {
    const [{ uuid } = {}] = await primary.query("SELECT @@server_uuid uuid");
    await primary.query("SELECT group_replication_switch_to_multi_primary_mode()");
    await secondary.query("FLUSH LOCAL RELAY LOGS FOR CHANNEL 'group_replication_applier'");
    t.equal((await findCaughtUpDonor(options)).donor.role, "PRIMARY");
    t.strictSame(problems, []);
    await primary.query(`SELECT group_replication_switch_to_single_primary_mode('${uuid}')`);
  });

  await t.test(safety("is no member that the Cluster's status excludes"), async (t) => {
    // The Pod's name is the first label of the host, which both servers share.
    await t.rejects(donorPort({ unfitMembers: ["127"] }), {
      message: /no member can be copied: 127 has differing data, .*status\.plans/,
    });
  });

  await t.test(safety("is no member that has applied a transaction twice"), async (t) => {
    const chosen = await findCaughtUpDonor(options);
    await confirmDonorNumbering(options, chosen);
    // This provokes the MySQL bug that src/agent/act/join-heartbeat.ts describes.
    await secondary.query("STOP GROUP_REPLICATION");
    (await primary.hold("SET gtid_next = 'AUTOMATIC:app'", "CREATE TABLE app.u (id INT KEY)"))();
    const release = await secondary.hold("LOCK INSTANCE FOR BACKUP");
    await secondary.query("START GROUP_REPLICATION");
    await primary.query(UPDATE);
    await stage.eventuallySome(
      4102,
      `performance_schema.replication_connection_status WHERE CHANNEL_NAME = 'group_replication_recovery'
         AND GTID_SUBSET('${await executed(
           primary,
         )}', CONCAT_WS(',', RECEIVED_TRANSACTION_SET, @@gtid_executed))`,
    );
    release();
    await stage.eventually(4101, "MEMBER_STATE = 'ONLINE'", 2);

    await t.rejects(confirmDonorNumbering(options, chosen), {
      message: /the copy is discarded: .* applied a transaction twice/,
    }, "a rejoin during the copy is noticed");
    // Under load, the GTID sets look normal.
    let isWriting = true;
    const writer = (async () => {
      while (isWriting) await primary.query(UPDATE);
    })();
    t.equal(await donorPort().finally(() => isWriting = false), primary.port);
    await writer;
    await setReadOnly("ON");
    await t.rejects(donorPort(), { message: /no member can be copied: .*errant transactions/ });
    await setReadOnly("OFF");
  });
});
