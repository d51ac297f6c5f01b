// What mysqld.sh leaves for the agent when its whole container is killed, and where it puts
// temporary files. It runs with a real /bin/sh, and a script stands in for mysqld.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import process from "node:process";
import t, { type Test } from "tap";
import { isServerRunning, RUNNING_MARKER_FILE } from "../../src/agent/init/running-marker.ts";
import { KILLED_SHUTDOWN_FILE, SHUTDOWN_MARKER_FILE } from "../../src/agent/init/stop-signal.ts";
import {
  DAMAGE_MARK_FILE,
  renderMysqldWrapperScript,
} from "../../src/agent/init/wrapper-script.ts";
import { ABORTED_START_OPTION, DAMAGED_START_OPTION } from "../../src/mysql/pages/state.ts";
import { waitFor } from "../e2e/wait.ts";

t.setTimeout(180_000);

/** After SIGTERM, it writes to the disk while the file `slow` exists, and idles while `hung` does. */
const MYSQLD = `#!/bin/sh
stop() {
  while [ -f slow ]; do echo x >> flushed; sync flushed; sleep 0.05; done
  while [ -f hung ]; do sleep 0.05; done
  exit 0
}
trap stop TERM
echo "$@" > arguments.new && mv arguments.new arguments
while :; do sleep 0.05; done
`;

const HUNG_SECONDS = 2;

const until = (what: string, check: () => boolean | Promise<boolean>): Promise<void> =>
  waitFor(what, 60_000, async () => await check() || "not yet", 20);

function createPod(t: Test): string {
  const root = t.testdir({ mysqld: MYSQLD, run: {}, volume: { tmp: { leftover: "" } } });
  chmodSync(`${root}/mysqld`, 0o755);
  return root;
}

/** Starts the script in a process group of its own, which stands in for the container. */
async function startContainer(t: Test, root: string, volumeDirectory = `${root}/volume`) {
  rmSync(`${root}/arguments`, { force: true });
  const script = renderMysqldWrapperScript(
    { volumeDirectory, runDirectory: `${root}/run` },
    HUNG_SECONDS,
  );
  const env = { PATH: `${root}:/usr/bin:/bin` };
  const child = spawn("/bin/sh", ["-c", script], {
    cwd: root,
    env,
    detached: true,
    stdio: "ignore",
  });
  const exit = once(child, "exit");
  const kill = async (): Promise<void> => {
    if (child.exitCode === null && child.signalCode === null) {
      process.kill(-Number(child.pid), "SIGKILL");
    }
    await exit;
  };
  t.teardown(kill);
  await until("mysqld runs", () => existsSync(`${root}/arguments`));
  return { child, exit, kill, arguments: readFileSync(`${root}/arguments`, "utf8") };
}

t.test("mysqld does not count as running after its whole container was killed", async (t) => {
  const root = createPod(t);
  const isRunning = () => isServerRunning(`${root}/run`);
  t.equal(await isRunning(), false);
  for (const round of ["first", "restarted"]) {
    const container = await startContainer(t, root);
    t.equal(await isRunning(), true, `the ${round} container`);
    await container.kill();
    await until("the agent sees the kill", async () => !await isRunning());
  }
  t.notOk(existsSync(`${root}/run/${KILLED_SHUTDOWN_FILE}`), "no shutdown had begun");
  rmSync(`${root}/run/${RUNNING_MARKER_FILE}`);
  writeFileSync(`${root}/run/${RUNNING_MARKER_FILE}`, "");
  t.equal(await isRunning(), true, "the plain file of an image without mkfifo counts");
});

t.test("a killed shutdown is noted at the next start, and a finished one is not", async (t) => {
  const root = createPod(t);
  const isNoted = () => existsSync(`${root}/run/${KILLED_SHUTDOWN_FILE}`);
  const first = await startContainer(t, root);
  first.child.kill("SIGTERM");
  await first.exit;
  const second = await startContainer(t, root);
  t.equal(isNoted(), false);
  writeFileSync(`${root}/slow`, "");
  second.child.kill("SIGTERM");
  await until("the shutdown begins", () => existsSync(`${root}/volume/${SHUTDOWN_MARKER_FILE}`));
  await second.kill();
  await startContainer(t, root);
  t.equal(isNoted(), true);
  t.notOk(existsSync(`${root}/volume/${SHUTDOWN_MARKER_FILE}`), "it is noted only once");
});

t.test("a shutdown may be slow, but is killed once it stops using the disk", async (t) => {
  const root = createPod(t);
  for (const file of ["slow", "hung", "flushed"]) writeFileSync(`${root}/${file}`, "");
  const container = await startContainer(t, root);
  container.child.kill("SIGTERM");
  // 120 writes take at least six seconds.
  await until("a long flush", () => readFileSync(`${root}/flushed`, "utf8").length > 240);
  rmSync(`${root}/slow`);
  t.strictSame(await container.exit, [137, null]);
  await startContainer(t, root);
  t.ok(existsSync(`${root}/run/${KILLED_SHUTDOWN_FILE}`));
});

t.test("temporary files go to an emptied directory on the data volume", async (t) => {
  const root = createPod(t);
  const container = await startContainer(t, root);
  t.match(container.arguments, `--tmpdir=${root}/volume/tmp `);
  t.strictSame(["tmp", "tmp/leftover"].map((path) => existsSync(`${root}/volume/${path}`)), [
    true,
    false,
  ]);
  await container.kill();
  const unwritable = await startContainer(t, root, `${root}/missing`);
  t.notMatch(
    unwritable.arguments,
    "--tmpdir",
    "mysqld also starts if the volume takes no directory",
  );
});

t.test("only mysqld's own report of a corrupt page marks the volume", async (t) => {
  const root = createPod(t);
  mkdirSync(`${root}/volume/data`);
  const isMarkedAfter = async (line: string): Promise<boolean> => {
    const logs = `echo "2027-01-01T00:00:00.000000Z 9 ${line}" >&2\ntrap stop`;
    writeFileSync(`${root}/mysqld`, MYSQLD.replace("trap stop", logs));
    const { child, exit } = await startContainer(t, root);
    child.kill("SIGTERM");
    await exit;
    return existsSync(`${root}/volume/data/${DAMAGE_MARK_FILE}`);
  };
  const corrupt = "[ERROR] [MY-011906] [InnoDB] Database page corruption on disk";
  t.notOk(await isMarkedAfter("[ERROR] [MY-013183] [InnoDB] Assertion failure: buf0lru.cc"));
  t.notOk(await isMarkedAfter("[ERROR] [MY-012640] [InnoDB] Error number 28"));
  t.notOk(await isMarkedAfter(`[Note] [MY-010926] [Server] Access denied for user ' ${corrupt}'`));
  for (const text of ["[MY-013183] [InnoDB] Assertion failure: btr0pcur.cc", "[MY-012153] Try"]) {
    t.ok(await isMarkedAfter(`[ERROR] ${text}`), text);
    rmSync(`${root}/volume/data/${DAMAGE_MARK_FILE}`);
  }
  t.ok(await isMarkedAfter(corrupt));
  t.match((await startContainer(t, root)).arguments, DAMAGED_START_OPTION);
});

t.test("only the start after an abort asks for a page check", async (t) => {
  const root = createPod(t);
  writeFileSync(`${root}/mysqld`, MYSQLD.replace(/while :.*/, "exit 2"));
  await (await startContainer(t, root)).exit;
  writeFileSync(`${root}/mysqld`, MYSQLD);
  for (const isRequested of [true, false]) {
    const { arguments: given, child, exit } = await startContainer(t, root);
    t.equal(given.includes(ABORTED_START_OPTION), isRequested);
    child.kill("SIGTERM");
    await exit;
  }
});
