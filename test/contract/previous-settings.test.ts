// The settings that a recreated Pod starts with: the agent's task, `agent init` and initialize.sh
// with the real `mysqld --validate-config`.

import { execFileSync } from "node:child_process";
import { chmodSync, readFileSync, writeFileSync } from "node:fs";
import t from "tap";
import { findServerRoot, programCommand } from "../../fixtures/mysqld/server-root.ts";
import { writeMysqldStartupFiles } from "../../src/agent/init/init.ts";
import { renderVolumeOwnerFile } from "../../src/agent/init/scripts.ts";
import { parseAgentSettings } from "../../src/agent/settings.ts";
import { SettingsSaver } from "../../src/agent/tasks/settings/settings-saver.ts";
import { systemClock } from "../../src/base/clock.ts";
import { silentLogger } from "../../src/base/log.ts";
import { identity, member, outside, up } from "../unit/agent/builders.ts";
import { pollTask } from "../unit/agent/poll-task.ts";

const MYSQLD = programCommand(findServerRoot(), "usr/sbin/mysqld").join(" ");
const shell = (args: string[], bin = "/bin") =>
  execFileSync("/bin/sh", args, { env: { PATH: bin }, stdio: "pipe", timeout: 60_000 }).toString();
const [, version = ""] = /Ver (\S+)/.exec(shell(["-c", `${MYSQLD} --version`])) ?? [];

const [PREVIOUS, CURRENT] = [77, 78];
const TYPO = { max_conections: 1 };
const DEFAULTS = {
  before: {},
  after: TYPO as object,
  server: member(0, { version }),
  names: [] as string[],
  damage: "",
  myCnf: "",
};
const CASES: [string, Partial<typeof DEFAULTS>, number][] = [
  ["an unknown variable", {}, PREVIOUS],
  ["an invalid value", { after: { sql_mode: "NO_SUCH_MODE" } }, PREVIOUS],
  ["a version with a suffix", { server: member(0, { version: `${version}-1.el9` }) }, PREVIOUS],
  ["a syntax error", { after: {}, myCnf: "[mysqld\n" }, PREVIOUS],
  ["an ignored setting", { after: { server_id: 5 } }, CURRENT],
  ["a valid change", { after: {} }, CURRENT],
  ["previous settings that are invalid too", { before: TYPO }, CURRENT],
  ["another MySQL version", { server: member(0, { version: "8.0.11" }) }, CURRENT],
  ["settings that were still pending", { names: ["back_log"] }, CURRENT],
  ["a member that was never ONLINE", { server: { ...outside(0), version } }, CURRENT],
  ["a damaged file", { damage: '{"version":' }, CURRENT],
];

for (const [title, changes, expected] of CASES) {
  const used = expected === PREVIOUS ? "previous" : "current";
  t.test(`with ${title}, a recreated Pod uses the ${used} settings`, async (t) => {
    const { after, before, damage, myCnf, names, server } = { ...DEFAULTS, ...changes };
    const instance = renderVolumeOwnerFile({ cluster: "db/main", clusterUid: "", pod: "main-0" });
    const root = t.testdir({
      bin: { mysqld: `#!/bin/sh\nexec ${MYSQLD} "$@"\n` },
      run: {},
      volume: { data: {}, instance },
      password: "password",
      myCnf,
    });
    chmodSync(`${root}/bin/mysqld`, 0o755);
    const volumeDirectory = `${root}/volume`;
    const user = { userText: `[mysqld]\nback_log=${PREVIOUS}\n`, mysqld: before };
    const pending = { current: { names, user, by: "", written: "", wanted: "" } };
    await pollTask(
      new SettingsSaver({ pending, volumeDirectory }),
      { local: up(server) },
      systemClock,
    ).settle();
    if (damage) writeFileSync(`${volumeDirectory}/settings.json`, damage);

    const mysqld = { back_log: CURRENT, ...after };
    await writeMysqldStartupFiles({
      identity: identity(0),
      settings: parseAgentSettings(JSON.stringify({ leaseName: "main-agent", mysqld })),
      runDirectory: `${root}/run`,
      agentDirectory: root,
      volumeDirectory,
      temporaryDirectory: root,
      userConfigFiles: [`${root}/myCnf`],
      rootPasswordFile: `${root}/password`,
      agentPasswordFile: `${root}/password`,
      tlsDirectory: root,
      log: silentLogger,
    });
    shell([`${root}/run/initialize.sh`], `${root}/bin`);
    t.match(readFileSync(`${root}/run/my.cnf`, "utf8"), `\nback_log = ${expected}\n`);
  });
}
