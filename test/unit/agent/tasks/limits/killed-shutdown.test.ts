// How long a killed shutdown is reported.

import { utimesSync, writeFileSync } from "node:fs";
import t from "tap";
import { KILLED_SHUTDOWN_FILE } from "../../../../../src/agent/init/stop-signal.ts";
import { KilledShutdownObserver } from "../../../../../src/agent/tasks/limits/killed-shutdown.ts";

t.test("a killed shutdown is reported for an hour after the next start", async (t) => {
  const directory = t.testdir();
  const reasonsAt = async (seconds: number) => {
    const task = new KilledShutdownObserver({
      runDirectory: directory,
      clock: { now: () => seconds * 1000 },
    });
    await task.run();
    return task.findings.map(({ reason }) => reason);
  };
  t.strictSame(await reasonsAt(1000), []);
  writeFileSync(`${directory}/${KILLED_SHUTDOWN_FILE}`, "");
  utimesSync(`${directory}/${KILLED_SHUTDOWN_FILE}`, 1000, 1000);
  t.strictSame(await reasonsAt(4599), ["ShutdownKilled"]);
  t.strictSame(await reasonsAt(4600), []);
});
