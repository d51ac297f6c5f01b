import t from "tap";
import { EventSchedulerSuspender } from "../../../../src/agent/tasks/event-scheduler.ts";
import type { LocalServerState } from "../../../../src/agent/decide/facts.ts";
import type { Session } from "../../../../src/mysql/session.ts";
import { FakeClock } from "../../base/fake-clock.ts";
import { cluster, member, outside, up } from "../builders.ts";
import { pollTask } from "../poll-task.ts";

t.test("the event scheduler is off while the server is outside the group", async (t) => {
  const clock = new FakeClock();
  let state = "ON";
  const query = (sql: string) => {
    state = /^SET GLOBAL event_scheduler = (\w+)/.exec(sql)?.[1] ?? state;
    return Promise.resolve(sql.includes("variables_info") && state === "ON" ? [] : [{ state }]);
  };
  const withSession = <T>(work: (session: Session) => Promise<T>) =>
    work({ query } as unknown as Session);
  const task = new EventSchedulerSuspender({ local: { withSession } });
  const after = async (local: LocalServerState, paused = false) => {
    pollTask(task, { local, cluster: cluster({ paused }) }, clock);
    await clock.advance(100);
    return state;
  };
  t.equal(await after(up(member(0))), "ON");
  t.equal(await after(up(outside(0)), true), "ON", "a paused Cluster is left alone");
  t.equal(await after(up(outside(0))), "OFF");
  t.equal(await after(up(member(0))), "ON");
  t.equal(await after(up(outside(0))), "OFF", "at once, also the second time");
});
