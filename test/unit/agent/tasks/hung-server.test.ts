// When the agent kills a mysqld that does not answer.

import { existsSync, readFileSync, rmSync } from "node:fs";
import t from "tap";
import { HungServerKiller } from "../../../../src/agent/tasks/hung-server.ts";
import { systemClock as clock } from "../../../../src/base/clock.ts";
import { silentLogger as log } from "../../../../src/base/log.ts";
import * as a from "../builders.ts";

const UP = { local: { server: "up", member: a.member(1) } };
const ALONE = { local: { server: "up", member: a.member(0) }, cluster: { members: 1 } };
const PRIMARY = { ...ALONE, cluster: { members: 3 } };
const SILENT = { local: { server: "unusable", isSlow: true } };
const STARTING = { local: { server: "starting" } };
const REFUSING = { local: { server: "unusable", errno: 1040 } };
const CLOSED = { local: { server: "down", detail: "the connection is closed" } };
const STALLED = { ...SILENT, disk: { type: "stalled" } };

/** Each observation is a state and its time in seconds. */
type Observations = [{ local: object }, number][];

const ROWS: [string, boolean, Observations][] = [
  ["silent for five minutes", true, [[UP, 0], [SILENT, 1], [SILENT, 300]]],
  ["silent for less", false, [[UP, 0], [SILENT, 1], [SILENT, 299]]],
  ["a primary, after two minutes", true, [[PRIMARY, 0], [SILENT, 1], [SILENT, 120]]],
  ["the only member", false, [[ALONE, 0], [SILENT, 1], [SILENT, 299]]],
  ["it answered in between", false, [[UP, 0], [SILENT, 100], [UP, 200], [SILENT, 400]]],
  ["a refusal is an answer", false, [[UP, 0], [REFUSING, 200], [SILENT, 400]]],
  ["silent since its start", false, [[UP, 0], [STARTING, 1], [SILENT, 2], [SILENT, 9000]]],
  ["the hang begins with a closed connection", true, [[UP, 0], [CLOSED, 3], [SILENT, 303]]],
  ["it is not running", false, [[UP, 0], [CLOSED, 3], [CLOSED, 900]]],
  ["it waits for its disk", false, [[UP, 0], [STALLED, 20], [STALLED, 900]]],
  ["its disk has just returned", false, [[UP, 0], [STALLED, 900], [SILENT, 910]]],
  ["silent for long after that", true, [[UP, 0], [STALLED, 900], [SILENT, 1200]]],
];

function afterSeeing(observations: Observations, runDirectory = "") {
  const task = new HungServerKiller({ clock, log, runDirectory });
  const views = observations.map(([view, at]) => ({
    ...view,
    local: { ...view.local, at: at * 1000 },
  } as never));
  for (const view of views) task.observe(view);
  return { task, view: views.at(-1) as never };
}

for (const [name, isKilled, observations] of ROWS) {
  const { task, view } = afterSeeing(observations);
  t.equal(task.isNeeded(view), isKilled, name);
}

t.test("the start script is asked once for SIGKILL", async (t) => {
  const folder = t.testdir();
  const { task, view } = afterSeeing([[UP, 0], [SILENT, 300]], folder);
  const running = task.run();
  t.equal(readFileSync(`${folder}/signal`, "utf8"), "KILL\n");
  rmSync(`${folder}/signal`);
  await running;
  t.notOk(task.isNeeded(view) || existsSync(`${folder}/signal`));
});
