// Clients hold locks through elections, joins and a reboot, and the agents close them.

import t from "tap";
import { clusters } from "../../src/api/group.ts";
import { events } from "../../src/api/kinds.ts";
import { assessCluster } from "../../src/plugin/status-verdict.ts";
import { safety } from "../safety.ts";
import { groupStart, HEAL_MS, untilApplied, untilRestarted } from "./agent-cluster.ts";
import type { Instance } from "./agent-instance.ts";
import { NAMESPACE, type Running, SwitchoverStage, type User } from "./agent-switchover.ts";
import { LIMIT, waitFor } from "./operator-world.ts";

t.setTimeout(1_200_000);

const LOCK = "LOCK TABLES app.t READ";

t.test("blocking clients", async (t) => {
  const stage = await SwitchoverStage.start(t, 15_611, { runsPods: true });
  const { instances, world } = stage;
  const roles = async (): Promise<[Instance, Instance, Instance]> => {
    const primary = await stage.primary();
    return [primary, stage.after(primary), stage.after(stage.after(primary))];
  };
  const ref = { namespace: NAMESPACE, name: "main" };
  type Read = () => Promise<readonly { reason?: string; message?: string }[]>;
  const untilNamedIn = (read: Read) => ({ pod }: Instance, id: number | undefined, cause: string) =>
    waitFor(`a message names connection ${id} on ${pod}`, HEAL_MS, async () => {
      const messages = (await read())
        .filter(({ reason }) => reason === "BlockingClientsClosed").map(({ message }) => message);
      const expected = new RegExp(`${pod}: .*connection ${id} \\(user .*${cause}`);
      return messages.some((message) => expected.test(message ?? "")) || messages.join("\n");
    });
  const untilEvent = untilNamedIn(() => world.list(events, NAMESPACE));
  // The later cases exceed the rate limit of ten Events for each reason.
  const untilWarning = untilNamedIn(async () =>
    (await world.client.of(clusters).get(ref, LIMIT))?.status?.warnings ?? []
  );
  const untilManyWritten = (): Promise<void> => {
    const enough = stage.acknowledged.length + 200;
    return waitFor(
      "200 writes",
      HEAL_MS,
      async () => stage.acknowledged.length > enough || "fewer",
    );
  };
  const crash = async (primary: Instance): Promise<Instance> => {
    await primary.killServer();
    await stage.untilWritten();
    t.comment(`no write for ${Math.round(stage.longestPauseMs)} ms`);
    return await stage.primary();
  };
  /** Locks again as soon as it is closed, while the member is read-only. */
  const keepLocking = async (member: Instance, user: User): Promise<() => void> => {
    let isStopped = false;
    let end = (): void => {};
    const lock = async (): Promise<void> => {
      const connection = await stage.connect(member, user);
      end = () => connection.destroy();
      if (isStopped) return end();
      await connection.query(LOCK);
      const [rows] = await connection.query("SELECT 1 FROM DUAL WHERE @@super_read_only");
      if ((rows as unknown[]).length === 0) return end();
      connection.once("error", again);
    };
    const again = (): void => void (isStopped || lock().catch(again));
    await lock();
    return () => {
      isStopped = true;
      end();
    };
  };

  await t.test("idle readers and an ALTER TABLE do not hold up an election", async (t) => {
    const [primary, ...secondaries] = await roles();
    const clients = await Promise.all(secondaries.map(async (member) => {
      const [reader, other] = [
        await stage.connect(member, "app"),
        await stage.connect(member, "app"),
      ];
      for (const [client, table] of [[reader, "updated"], [other, "t"]] as const) {
        await client.query("SET autocommit = 0");
        await client.query(`SELECT COUNT(*) FROM app.${table}`);
      }
      return { member, other, reader };
    }));
    const xa = await stage.connect(primary, "app");
    for (
      const sql of [
        "XA START 'x'",
        "INSERT app.loaded VALUES (1, 1)",
        "XA END 'x'",
        "XA PREPARE 'x'",
      ]
    ) {
      await xa.query(sql);
    }
    await primary.sql("ALTER TABLE app.updated ADD price INT");
    const elected = await crash(primary);
    const own = clients.find(({ member }) => member === elected);
    await untilEvent(elected, own?.reader.threadId, "new primary");
    await t.resolves(own!.other.ping(), "a reader that blocks nothing stays");
    await t.resolves(elected.sql("XA COMMIT 'x'"), safety("the XA transaction is still prepared"));
    await stage.settle();
    for (const { other, reader } of clients) [other, reader].forEach((one) => one.destroy());
    await untilApplied(elected, instances);
  });

  await t.test("nor do clients that lock again, or a lock that nothing waits for yet", async (t) => {
    await stage.settle();
    const [primary, ...secondaries] = await roles();
    const unused = new Map<Instance, Running>();
    for (const member of secondaries) {
      unused.set(member, await stage.run(member, "LOCK TABLES app.locked READ"));
      t.teardown(await keepLocking(member, "root"));
    }
    await stage.untilWritten();
    const elected = await crash(primary);
    await untilEvent(elected, unused.get(elected)?.id, "new primary");
    await t.resolves(elected.sql("INSERT app.locked VALUES (1, 1)"));
    // The other secondary may be the donor of the former primary.
    await stage.settle();
    const other = secondaries.find((member) => member !== elected)!;
    if (!unused.get(other)?.isOver()) {
      await other.sql(`KILL ${unused.get(other)?.id}`).catch(() => {});
    }
  });

  await t.test("the global read lock does not hold up a rejoin", async () => {
    const [primary, member] = await roles();
    await untilApplied(primary, instances);
    await member.stopAgent();
    await member.sql("STOP GROUP_REPLICATION");
    const { id } = await stage.run(member, "FLUSH TABLES WITH READ LOCK", "root");
    await stage.untilWritten();
    await member.startAgent();
    await untilWarning(member, id, "rejoining");
    await stage.settle();
  });

  await t.test("backup locks hold up neither a catch-up nor a join through MySQL Shell", async () => {
    const [primary, member] = await roles();
    await member.stopAgent();
    await member.sql("STOP GROUP_REPLICATION");
    // Only MySQL Shell's rejoin replaces a recovery account.
    const [{ id } = {}] = await member.sql("SELECT @@server_id id");
    await primary.sql(`ALTER USER mysql_innodb_cluster_${id} IDENTIFIED BY RANDOM PASSWORD`);
    const own = await stage.run(member, "LOCK INSTANCE FOR BACKUP", "root");
    const onPrimary = await stage.run(primary, "LOCK INSTANCE FOR BACKUP", "root");
    await untilManyWritten();
    await member.startAgent();
    await untilWarning(member, own.id, "rejoining");
    await untilWarning(primary, onPrimary.id, "a member was missing");
    await stage.settle();
  });

  await t.test("locks do not hold up a reboot", async () => {
    const [primary, second, third] = await roles();
    const before = await groupStart(primary);
    await Promise.all(instances.map((one) => one.stopAgent()));
    for (const one of [third, second, primary]) await one.sql("STOP GROUP_REPLICATION");
    await stage.run(primary, "FLUSH TABLES WITH READ LOCK", "root");
    await stage.run(second, "FLUSH TABLES WITH READ LOCK", "root");
    await stage.run(third, LOCK, "root");
    await Promise.all(instances.map((one) => one.startAgent()));
    await untilRestarted(world, { namespace: NAMESPACE, instances, before });
    await stage.settle();
  });

  await t.test("a secondary's client is closed sooner with the option", async (t) => {
    const [primary, member] = await roles();
    const lock = await stage.run(member, LOCK);
    await untilManyWritten();
    t.notOk(lock.isOver());
    await patchSpec({ replicationLag: { closeBlockingClientsAfterSeconds: 2 } });
    await untilWarning(member, lock.id, "spec.replicationLag allows");
    await untilApplied(primary, [member]);
  });

  await t.test("status says so if a client blocks the primary's writes", async (t) => {
    const [primary] = await roles();
    const untilVerdict = (expected: RegExp) =>
      waitFor(String(expected), HEAL_MS, async () => {
        const cluster = (await world.client.of(clusters).get(ref, LIMIT))!;
        const unread = { pods: undefined, events: [], schedules: [], leases: [] };
        const { problems, summary } = assessCluster(cluster, { ...unread, now: Date.now() });
        const text = `${summary} ${problems.map(({ message }) => message)}`;
        return expected.test(text) || text;
      });
    const admin = await stage.connect(primary, "root");
    for (
      const [block, advice, unblock] of [
        ["SET GLOBAL read_only = ON", "read_only = OFF", "SET GLOBAL read_only = OFF"],
        ["SET GLOBAL super_read_only = ON", "user root has set", "SET GLOBAL read_only = OFF"],
        ["FLUSH TABLES WITH READ LOCK", `KILL ${admin.threadId} `, "UNLOCK TABLES"],
      ] as const
    ) {
      await admin.query(block);
      await t.resolves(untilVerdict(RegExp(`^Writes fail. Action needed.*${advice}`)), block);
      await admin.query(unblock);
      await t.resolves(untilVerdict(/^Writes work/), unblock);
    }
  });

  t.strictSame(await stage.lostRows(), [], safety("no acknowledged row is missing"));

  function patchSpec(spec: object): Promise<unknown> {
    return world.client.of(clusters).patch(ref, { body: { spec } }, LIMIT);
  }
});
