// When the primary checks for obstacles, and what it reports while a check is unfinished.

import t from "tap";
import {
  type CheckState,
  deriveObstacles,
  RebootAndUpgradeChecker,
} from "../../../../src/agent/tasks/obstacles.ts";
import { silentLogger as log } from "../../../../src/base/log.ts";
import { type Session, SqlError } from "../../../../src/mysql/session.ts";
import { FakeClock } from "../../base/fake-clock.ts";
import { member, row, up } from "../builders.ts";
import { pollTask } from "../poll-task.ts";

t.test("only a finished check finds no obstacle", async (t) => {
  const rows: [CheckState, restart: RegExp, upgrade: RegExp][] = [
    [{ found: [] }, /^$/, /^$/],
    [{ found: ["x"] }, /^x$/, /^x$/],
    [{}, /^$/, /unknown until/],
    [{ failure: "timed out" }, /unknown, because the check timed out/, /unknown, because/],
    [{ found: ["x"], failure: "timed out" }, /^x,.*unknown/, /^x,.*unknown/],
  ];
  for (const [state, restart, upgrade] of rows) {
    const obstacles = deriveObstacles(state, state);
    t.match([obstacles.restart.join(), obstacles.upgrade.join()], [restart, upgrade]);
  }
});

/** How the search for tables without a primary key goes. */
type Server = { scanMs?: number; error?: SqlError | undefined; isLarge?: boolean };

function start(server: Server) {
  const clock = new FakeClock();
  const scans: number[] = [];
  const query = async (sql: string) => {
    if (sql.includes("OFFSET")) return server.isLarge ? [{}] : [];
    if (sql.includes("@@server_uuid")) return [{ version: "9.7.4" }];
    if (!sql.includes("STATISTICS")) return [];
    scans.push(clock.monotonic());
    await new Promise<void>((resolve) => clock.setTimer(server.scanMs ?? 0, resolve));
    if (server.error) throw server.error;
    return [];
  };
  const withSession = <T>(work: (session: Session) => Promise<T>) =>
    work({ query } as unknown as Session);
  const checker = new RebootAndUpgradeChecker({ clock, log, local: { withSession } });
  const run = async (seconds: number, role: "primary" | "busy" | "secondary" = "primary") => {
    const local = up(member(role === "secondary" ? 1 : 0, { members: [row(0), row(1)] }));
    const input = { actsForGroup: role === "primary", local };
    for (let second = 0; second < seconds; second++) {
      pollTask(checker, input, clock);
      await clock.advance(1_000);
    }
    pollTask(checker, { ...input, ...seconds === 0 && { actsForGroup: false } }, clock);
    return checker.report.obstacles ?? NONE;
  };
  return { run, scans };
}

const NONE = { restart: [], upgrade: [] };

t.test("a new primary's upgrade obstacles are unknown until it has checked", async (t) => {
  const { run } = start({});
  t.match((await run(0)).upgrade, [/unknown/]);
  t.strictSame(await run(2), NONE);
  t.strictSame(await run(2, "busy"), NONE, "the result outlasts an action");
  t.strictSame(await run(2, "secondary"), NONE);
  t.match((await run(0)).upgrade, [/unknown/], "but not a switchover");
});

t.test("a new primary with many tables scans only after a minute", async (t) => {
  const { run, scans } = start({ isLarge: true });
  t.match((await run(55)).upgrade, [/unknown/]);
  t.equal(scans.length, 0);
  t.strictSame(await run(10), NONE);
  t.equal(scans.length, 1);
});

t.test("a timeout is reported at once, and followed by a pause that nothing shortens", async (t) => {
  const server: Server = { scanMs: 20_000, error: new SqlError("no answer", { timedOut: true }) };
  const { run, scans } = start(server);
  t.match((await run(25)).restart, [/unknown, because the check timed out/]);
  server.error = undefined;
  await run(5, "busy");
  await run(5, "secondary");
  t.match((await run(150)).restart, [/unknown/]);
  t.equal(scans.length, 1);
  t.strictSame(await run(65), NONE);
});

t.test("other failures are reported from the third on", async (t) => {
  const { run } = start({ error: new SqlError("denied", { errno: 1142 }) });
  t.strictSame(await run(15), NONE);
  t.match((await run(15)).restart, [/unknown, because the check fails with MySQL error 1142/]);
});
