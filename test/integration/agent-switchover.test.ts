// A switchover among long statements and full servers. Only outcomes are asserted here;
// `scripts/bench.sh switchover` measures how long writes pause.

import t from "tap";
import { SET_PRIMARY_ANNOTATION } from "../../src/api/labels.ts";
import { ER_NO_SUCH_THREAD } from "../../src/mysql/session.ts";
import { safety } from "../safety.ts";
import { HEAL_MS } from "./agent-cluster.ts";
import { runDirectoryOf } from "./agent-drain.ts";
import type { Instance } from "./agent-instance.ts";
import { abandonRedirect, sendHeldWrite, untilNoHold } from "./agent-redirect.ts";
import { MAX_CONNECTIONS, type Running, STATEMENTS, SwitchoverStage } from "./agent-switchover.ts";
import { waitFor } from "./operator-world.ts";

t.setTimeout(800_000);

const untilOver = (running: readonly Running[]) =>
  waitFor(
    "the statements are ended",
    HEAL_MS,
    () => Promise.resolve(running.every((one) => one.isOver()) || "not yet"),
  );

/** Kills the connection, unless an agent has done so. */
const kill = (instance: Instance, { id }: Running) =>
  instance.sql(`KILL ${id}`).catch((error: { errno?: number }) => {
    if (error.errno !== ER_NO_SUCH_THREAD) throw error;
  });

t.test("switchovers with long statements and exhausted connections cause no outage", async (t) => {
  const stage = await SwitchoverStage.start(t, 15_201);
  const runAll = async (
    primary: Instance,
  ): Promise<(Running & { kind: string; user: string })[]> => {
    const running = [];
    for (const [kind, sql] of Object.entries(STATEMENTS)) {
      const user = kind === "DELETE" ? "root" : "app";
      running.push({ ...await stage.run(primary, sql, user), kind, user });
    }
    return running;
  };

  await t.test("a request waits for each long statement, and names its connection", async (t) => {
    const primary = await stage.primary();
    const running = await runAll(primary);
    await stage.request(stage.after(primary));
    for (const { id, isOver, kind, user } of running) {
      const named = `connection ${id} (user "${user}", ${kind})`;
      const message = await stage.untilFinding(primary, "SwitchoverBlocked", named);
      t.notMatch(message, /app\./, `${kind} is named without its text`);
      await stage.untilWritten();
      t.ok(!isOver() && await stage.primary() === primary, "it runs on, and so do other writes");
      await primary.sql(`KILL ${id}`);
    }
    await stage.untilPrimary(stage.after(primary));
    await stage.settle();
  });

  await t.test("a statement that starts after the last check is ended", async (t) => {
    const primary = await stage.primary();
    const running = await stage.beforeShell(primary, {
      begin: () => stage.request(stage.after(primary)),
      between: () => stage.retry(primary, STATEMENTS.DELETE, "root"),
    });
    await stage.untilPrimary(stage.after(primary));
    await t.resolves(untilOver([running]));
    await stage.settle();
  });

  await t.test("new clients wait at the target, and write once it is the primary", async (t) => {
    const primary = await stage.primary();
    const target = stage.after(primary);
    const { outcome } = await stage.beforeShell(primary, {
      begin: () => stage.request(target),
      between: async () => {
        t.equal((await stage.primary()).pod, target.pod, "the Service has moved first");
        return await sendHeldWrite(stage, target);
      },
    });
    t.equal(await outcome, "written");
    await stage.untilPrimary(target);
    await untilNoHold(target);
    await stage.settle();
  });

  await t.test("a failed switchover moves the Service back, and leaves no client on the target", async (t) => {
    const primary = await stage.primary();
    const target = stage.after(primary);
    const { outcome } = await stage.beforeShell(primary, {
      begin: () => stage.request(target),
      between: async (killShell) => {
        const held = await sendHeldWrite(stage, target);
        await stage.annotate({ [SET_PRIMARY_ANNOTATION]: null });
        killShell();
        return held;
      },
    });
    t.equal(await outcome, "closed");
    t.equal((await stage.primary()).pod, primary.pod);
    await untilNoHold(target);
    await stage.settle();
  });

  await t.test("the target's agent undoes the redirect of an agent that has died", async (t) => {
    const primary = await stage.primary();
    await primary.stopAgent();
    await abandonRedirect(stage, stage.after(primary));
    await untilNoHold(stage.after(primary));
    t.equal((await stage.primary()).pod, primary.pod);
    await primary.startAgent();
    await stage.settle();
  });

  await t.test("a drain ends all long statements and switches over", async (t) => {
    const primary = await stage.primary();
    const running = await runAll(primary);
    t.match(await stage.reportOf(primary), { switchover: "unchecked" }, "none is wanted yet");
    t.match(await stage.drain(primary), /^switched over to/);
    await untilOver(running);
    t.not(await stage.primary(), primary);
    await stage.settle();
  });

  await t.test("a lock on the future primary is named, and a drain ends it", async (t) => {
    const primary = await stage.primary();
    const [second, third] = [stage.after(primary), stage.after(stage.after(primary))];
    const snapshot = await stage.run(second, "FLUSH TABLES WITH READ LOCK", "root");
    const reader = await stage.run(second, "SELECT SLEEP(1000) FROM app.t");
    const report = await stage.run(third, "SELECT SLEEP(1000) FROM app.updated");
    await primary.sql("ALTER TABLE app.updated COMMENT 'waits for the report'");
    const locks = [
      {
        member: second,
        named: `connection ${snapshot.id} (user "root", FLUSH TABLES WITH READ LOCK)`,
      },
      { member: third, named: `connection ${report.id} (user "app", metadata lock)` },
    ];
    for (const { member, named } of locks) {
      await stage.request(member);
      await stage.untilFinding(primary, "SwitchoverBlocked", `for ${named} on ${member.pod}`);
    }
    await stage.annotate({ [SET_PRIMARY_ANNOTATION]: null });
    t.match(await stage.drain(primary), /^switched over to/);
    const isSecond = await stage.primary() === second;
    await untilOver([isSecond ? snapshot : report]);
    t.notOk(reader.isOver(), "a reader that blocks nothing is left alone");
    await kill(second, reader);
    await kill(second, snapshot);
    await kill(third, report);
    await stage.settle();
  });

  await t.test("a switchover works when all connections are in use, even by root", async (t) => {
    const first = await stage.primary();
    const [second, third] = [stage.after(first), stage.after(stage.after(first))];
    const directory = await runDirectoryOf(second);
    await Promise.all([second.stopAgent(), third.stopAgent()]);
    const pools = await Promise.all(
      stage.instances.map((instance) => stage.fill(instance, instance === third ? "app" : "root")),
    );
    await Promise.all([second.startAgent(), third.startAgent()]);
    for (const instance of stage.instances) {
      const message = await stage.untilFinding(instance, "ConnectionsExhausted");
      t.match(message, `all ${MAX_CONNECTIONS} connections`, `${instance.pod}'s agent gets in`);
    }
    await stage.request(second);
    await stage.untilPrimary(second);
    t.match(await stage.drain(second, directory), /^switched over to/);
    for (const end of pools) await end();
    for (const instance of stage.instances) {
      await waitFor(`${instance.pod} has its limits again`, HEAL_MS, async () => {
        const [row] = await instance.sql(
          "SELECT @@max_connections a, @@global.max_user_connections b",
        );
        return row?.a === MAX_CONNECTIONS && row.b === 0 || JSON.stringify(row);
      });
    }
    await stage.settle();
  });

  t.strictSame(await stage.lostRows(), [], safety("no acknowledged row is missing"));
});
