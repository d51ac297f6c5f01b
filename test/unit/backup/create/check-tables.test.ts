// The time limit of a backup's table check.

import t from "tap";
import { waitForStall } from "../../../../src/backup/create/check-tables.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import { createProgressLogger } from "../../../../src/base/progress.ts";
import { Chance, ModelClock } from "../../../model/random.ts";

const HOUR_MS = 3_600_000;

t.test("a check may take days, and has stalled an hour after its last page", async (t) => {
  const clock = new ModelClock(new Chance(1));
  const hours = (): number => Math.round(clock.now() / HOUR_MS);
  const session = { query: async () => [{ count: Math.min(clock.now(), 72 * HOUR_MS) }] };
  let loggedAt = 0;
  const log = { ...silentLogger, info: () => loggedAt = hours() };
  const report = createProgressLogger({ clock, log, activity: "", unit: "bytes" });
  const onPoll = (requests: number): void => report(0, requests);
  await waitForStall(session as never, { clock, onPoll }, new AbortController().signal);
  t.equal(hours(), 73);
  t.equal(loggedAt, 72, "the log moves the Job's deadline only while pages are read");
});
