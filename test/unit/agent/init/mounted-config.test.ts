// `agent init` in a preflight Pod accepts only the configuration that the operator wants checked.

import { writeFile } from "node:fs/promises";
import t, { type Test } from "tap";
import { SETTINGS_FILE, waitForMountedConfig } from "../../../../src/agent/init/mounted-config.ts";
import { hashConfigTexts } from "../../../../src/api/agent/instance-report.ts";
import { systemClock } from "../../../../src/base/clock.ts";

const { signal } = new AbortController();
const STALE = { code: "STALE_CONFIG" };
const noDelay = { sleep: () => Promise.resolve() };

function mounted(t: Test, configHash: string) {
  const configDirectory = t.testdir({ [SETTINGS_FILE]: "settings", "my.cnf": "\ufefftext" });
  return { configDirectory, userConfigFile: `${configDirectory}/my.cnf`, configHash };
}

const CASES = [
  ["no hash is expected", "", true],
  ["both files are current", hashConfigTexts("settings", "text"), true],
  ["the operator's settings are stale", hashConfigTexts("new", "text"), false],
  ["the user's my.cnf is stale", hashConfigTexts("settings", "new"), false],
] as const;
for (const [name, hash, isAccepted] of CASES) {
  t.test(name, async (t) => {
    const wait = waitForMountedConfig(mounted(t, hash), noDelay, signal);
    await (isAccepted ? t.resolves(wait) : t.rejects(wait, STALE));
  });
}

t.test("a refresh of the volume ends the wait", async (t) => {
  const config = mounted(t, hashConfigTexts("settings", "new"));
  const sleep = () => writeFile(config.userConfigFile, "new");
  await t.resolves(waitForMountedConfig(config, { sleep }, signal));
});

t.test("a Pod that is evicted while it waits does not fail the check", async (t) => {
  await t.rejects(waitForMountedConfig(mounted(t, "x"), systemClock, AbortSignal.abort()), STALE);
});
