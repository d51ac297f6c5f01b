import t from "tap";
import {
  changedSettingNames,
  PendingRestartChecker,
} from "../../../../../src/agent/tasks/settings/pending.ts";
import { FakeClock, settle } from "../../../base/fake-clock.ts";
import { pollTask } from "../../poll-task.ts";

const file = (text: string, own = "") => ({
  text: `[mysqld]\n${text}\n`,
  own: `[mysqld]\n${own}\n`,
});

t.test("changedSettingNames() names what differs, whatever the order", (t) => {
  const cases: [written: string, wanted: string, names: string[]][] = [
    ["a = 1\nb = 2", "b = 2\na = 1", []],
    ["a = 1", "a = 2", ["a"]],
    ["a = 1", "", ["a"]],
    ["", "loose_a = 1", ["a"]],
    ["p = x\np = y", "p = x", ["p"]],
    ["# enforced: one reason\na = 1", "# enforced: another\na = 1", []],
  ];
  for (const [written, wanted, names] of cases) {
    t.strictSame(changedSettingNames(file(written), file(wanted)), names, `${written} → ${wanted}`);
  }
  t.end();
});

t.test("a default that differs between operator versions is not a pending change", (t) => {
  const own = { v1: "a = 1\nold = 1", v2: "a = 2\nnew = 1" };
  const cases: [why: string, written: string, wanted: string, names: string[]][] = [
    ["the user sets nothing", own.v1, own.v2, []],
    ["the user sets a value", "a = 7\nold = 1", "a = 7\nnew = 1", []],
    ["and changes it", "a = 7\nold = 1", "a = 8\nnew = 1", ["a"]],
    ["and removes it", "a = 7\nold = 1", own.v2, ["a"]],
    ["and sets one for the first time", own.v1, "a = 7\nnew = 1", ["a"]],
    ["the agent's prefix of init_connect", "", "init_connect = CLOSED_BY_THE_AGENT;", []],
    [
      "the same prefix before the user's value",
      `${own.v1}\ninit_connect = SET @a = 1`,
      `${own.v2}\ninit_connect = CLOSED_BY_THE_AGENT;SET @a = 1`,
      [],
    ],
  ];
  for (const [why, written, wanted, names] of cases) {
    t.strictSame(changedSettingNames(file(written, own.v1), file(wanted, own.v2)), names, why);
  }
  t.end();
});

t.test("PendingRestartChecker rechecks after a delay, and keeps its result when a file is missing", async (t) => {
  const clock = new FakeClock();
  let wanted: string | undefined = "a = 1";
  const serverFiles = () =>
    wanted === undefined
      ? Promise.reject(new Error("gone"))
      : Promise.resolve({ written: file("a = 1"), wanted: file(wanted), by: wanted });
  const pending = new PendingRestartChecker({ serverFiles, clock });
  const poll = async () => {
    pollTask(pending, {}, clock);
    await settle();
    return pending.current?.names;
  };
  t.strictSame(await poll(), []);
  wanted = "a = 2";
  t.strictSame(await poll(), [], "not asked again at once");
  await clock.advance(15_000);
  t.strictSame(await poll(), ["a"]);
  wanted = undefined;
  await clock.advance(15_000);
  t.strictSame(await poll(), ["a"]);
});
