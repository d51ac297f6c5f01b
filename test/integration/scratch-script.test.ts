// The script of a Job's temporary server with a real /bin/sh, and what the program beside it reports.

import { spawn } from "node:child_process";
import { chmodSync, existsSync, readFileSync } from "node:fs";
import process from "node:process";
import t from "tap";
import { POD_PATHS } from "../../src/api/agent/pod-paths.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { temporaryServerContainer } from "../../src/controllers/jobs/job-pod.ts";
import { type BackupOptions, runBackupSubcommand } from "../../src/commands/backup/run.ts";
import { waitFor } from "../e2e/wait.ts";
import { statefulSet } from "../unit/controllers/restore/builders.ts";

/** Asks for one restart, then refuses the data. */
const MYSQLD = `#!/bin/sh
[ "$MYSQLD_PARENT_PID" = "$PPID" ] || exit 99
[ -f restarted ] || { : > restarted; exit 16; }
echo "0 [System] [MY-010116] [Server] starting with $*" >&2
echo "1 [ERROR] [MY-011087] [Server] Different lower_case_table_names settings" >&2
echo "0 [ERROR] [MY-010119] [Server] Aborting" >&2
exit 1
`;

t.test("a server that cannot start fails the restore with its own reason", async (t) => {
  const root = t.testdir({ mysqld: MYSQLD });
  chmodSync(`${root}/mysqld`, 0o755);
  const script = temporaryServerContainer(statefulSet.spec.template, ["--more"]).command?.at(-1) ??
    "";
  t.notMatch(script, /\$[$(]/, "Kubernetes has nothing to expand");
  const env = { PATH: `${root}:/usr/bin:/bin` };
  const args = ["-c", script.replaceAll(POD_PATHS.run, root).replaceAll(POD_PATHS.volume, root)];
  const child = spawn("/bin/sh", args, { cwd: root, env, detached: true });
  t.teardown(() => process.kill(-Number(child.pid), "SIGKILL"));
  let logged = "";
  child.stderr.on("data", (chunk) => logged += chunk);
  await waitFor("the exit code and the log", 20_000, async () => {
    return existsSync(`${root}/scratch-ended`) && logged.includes("Aborting") || logged;
  }, 20);
  t.match(logged, /starting with --defaults-file=.* --more\n/);
  t.ok(logged.includes(`--tmpdir=${root}/tmp `) && existsSync(`${root}/tmp`), "on the volume");

  // The program fails for lack of a password here; the server's failure is the cause that it names.
  const resultFile = `${root}/result`;
  const options = { runDirectory: root, volumeDirectory: root, resultFile } as BackupOptions;
  const replay = runBackupSubcommand(
    "replay",
    options,
    { clock, log },
    AbortSignal.timeout(20_000),
  );
  await t.rejects(replay, { code: "TERMINAL" });
  t.match(
    readFileSync(resultFile, "utf8"),
    /code 1: MY-011087 Different lower_case_table_names settings MY-010119 Aborting$/,
  );
});
