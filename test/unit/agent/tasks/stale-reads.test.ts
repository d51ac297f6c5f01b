// When a lagging member is closed to applications. integration/agent-lag.test.ts runs the SQL.

import t from "tap";
import { NO_LAG, UNMEASURED_LAG } from "../../../../src/agent/decide/lag.ts";
import { StaleReadFence } from "../../../../src/agent/tasks/stale-reads.ts";
import { AGENT_USER, EXPORTER_USER } from "../../../../src/api/names.ts";
import { silentLogger as log } from "../../../../src/base/log.ts";
import { FakeClock, settle } from "../../base/fake-clock.ts";
import * as a from "../builders.ts";
import { pollTask } from "../poll-task.ts";

const CLIENTS = ["app", "root", AGENT_USER, EXPORTER_USER]
  .map((user, id) => ({ id, user, administrator: Number(user === "root") }));

function start(hasLagFence = false) {
  const clock = new FakeClock();
  const lag = { state: NO_LAG };
  const closed = new Set<string | undefined>();
  const query = async (sql: string) => {
    if (sql.startsWith("SET")) hasLagFence = sql.includes("CONCAT");
    if (sql.startsWith("KILL")) closed.add(CLIENTS[Number(sql.at(-1))]?.user);
    return CLIENTS;
  };
  const local = { withSession: (work: (session: object) => unknown) => work({ query }) };
  const task = new StaleReadFence({ clock, lag, local, log } as never);
  /** Without `cluster`, the API server is unreachable. */
  const pass = async (seconds: number, view: object = {}): Promise<boolean> => {
    for (let second = 0; second < seconds; second++) {
      const local = a.up(a.member(1, { hasLagFence }));
      pollTask(task, { local, cluster: undefined, ...view }, clock);
      await settle();
      await clock.advance(1_000);
    }
    return hasLagFence;
  };
  const exceedLimit = () => lag.state = { ...NO_LAG, staleSince: clock.monotonic() };
  return { closed, exceedLimit, lag, pass };
}

t.test("applications lose a stale member after 10 s, and get it back", async (t) => {
  const { closed, exceedLimit, lag, pass } = start();
  exceedLimit();
  t.equal(await pass(10), false);
  t.equal(await pass(1), true);
  t.strictSame([...closed], ["app"]);
  lag.state = NO_LAG;
  t.equal(await pass(1), false);
});

t.test("a pause admits clients, also while the API server is unreachable", async (t) => {
  const { exceedLimit, pass } = start(true);
  exceedLimit();
  t.equal(await pass(1), true);
  t.equal(await pass(1, { cluster: a.cluster({ paused: true }) }), false);
  t.equal(await pass(30), false);
  t.equal(await pass(1, { cluster: a.cluster() }), true);
});

t.test("a restarted agent changes nothing until it has measured the lag", async (t) => {
  for (const isFenced of [true, false]) {
    const { lag, pass } = start(isFenced);
    lag.state = UNMEASURED_LAG;
    t.equal(await pass(30), isFenced);
    lag.state = NO_LAG;
    t.equal(await pass(1), false);
  }
});
