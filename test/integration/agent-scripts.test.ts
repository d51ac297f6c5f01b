// Runs initialize.sh and mysqld.sh with a real /bin/sh. mysqld is a stub script that files control.

import { spawn } from "node:child_process";
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { waitFor } from "../e2e/wait.ts";
import {
  renderDataDirectoryInitScript,
  renderVolumeOwnerFile,
} from "../../src/agent/init/scripts.ts";
import {
  AGENT_WILL_DRAIN_MARKER_FILE,
  DRAIN_REQUEST_MARKER_FILE,
} from "../../src/agent/init/stop-signal.ts";
import { renderMysqldWrapperScript } from "../../src/agent/init/wrapper-script.ts";

const MARK = { cluster: "db/main", clusterUid: "uid", pod: "main-0" };
const LIMIT_MS = 20_000;

/** `--version`, or `--initialize-insecure` that makes a folder, or the next line of the file `ends`. */
const MYSQLD = `#!/bin/sh
[ "$1" = --version ] && { echo "/usr/sbin/mysqld  Ver $(cat version) for Linux on x86_64"; exit 0; }
echo "run parent=$MYSQLD_PARENT_PID $$" >> runs
for arg; do case "$arg" in --datadir=*) mkdir "\${arg#--datadir=}" && exit "$(cat initialize)";; esac; done
end=$(head -n 1 ends)
sed -i 1d ends
case "$end" in
  kill-*) kill "-\${end#kill-}" $$ ;;
  oom-*) sed -i 's/oom_kill 1/oom_kill 2/' "\${end#oom-}"; kill -9 $$ ;;
  wait) trap 'echo stopped >> runs; exit 0' TERM; : > waiting; while :; do sleep 0.05; done ;;
  *) exit "$end" ;;
esac
`;

function place(t: Tap): { root: string; run(script: string): ReturnType<typeof start> } {
  const root = t.testdir({
    bin: { mysqld: MYSQLD },
    volume: {},
    run: { "init.sql": "SELECT 1;\n" },
    version: "9.7.4",
    initialize: "0",
    ends: "",
  });
  chmodSync(join(root, "bin/mysqld"), 0o755);
  const places = { volumeDirectory: join(root, "volume"), runDirectory: join(root, "run") };
  writeFileSync(join(root, "initialize.sh"), renderDataDirectoryInitScript(places, MARK));
  writeFileSync(join(root, "mysqld.sh"), renderMysqldWrapperScript(places));
  return { root, run: (script) => start(root, script) };
}

type Tap = Pick<typeof t, "testdir">;

function start(root: string, script: string) {
  const child = spawn("/bin/sh", [join(root, script)], {
    cwd: root,
    env: { PATH: `${join(root, "bin")}:/usr/bin:/bin` },
    timeout: LIMIT_MS,
  });
  let stderr = "";
  child.stderr.on("data", (chunk) => stderr += chunk);
  const ended = new Promise<{ code: number | null; stderr: string }>((resolve) => {
    // Not "exit": what was written last may not have been read yet then.
    child.once("close", (code) => resolve({ code, stderr }));
  });
  return { child, ended };
}

const read = (root: string, file: string): string => readFileSync(join(root, file), "utf8");

t.test("initialize.sh creates the data directory only once", async (t) => {
  const { root, run } = place(t);
  mkdirSync(join(root, "volume/data.initializing"));
  t.match(await run("initialize.sh").ended, { code: 0 });
  t.ok(existsSync(join(root, "volume/data")));
  t.notOk(existsSync(join(root, "volume/data.initializing")), "the remains are gone");
  t.equal(read(root, "volume/instance"), renderVolumeOwnerFile(MARK));
  t.match(await run("initialize.sh").ended, { code: 0 });
  t.equal(read(root, "runs").trim().split("\n").length, 1, "the second run does nothing");
});

t.test("initialize.sh flushes only its own volume, unless sync lacks -f", async (t) => {
  for (const [code, fallback] of [[0, ""], [1, "sync\n"]] as const) {
    const { root, run } = place(t);
    const sync = `#!/bin/sh\necho sync "$@" >> syncs\n[ $# = 0 ] || exit ${code}\n`;
    writeFileSync(join(root, "bin/sync"), sync, { mode: 0o755 });
    t.match(await run("initialize.sh").ended, { code: 0 });
    t.equal(read(root, "syncs"), `sync -f ${root}/volume\n${fallback}`.repeat(2));
  }
});

t.test("initialize.sh starts over after a failure", async (t) => {
  const { root, run } = place(t);
  writeFileSync(join(root, "initialize"), "1");
  const failed = await run("initialize.sh").ended;
  t.match(failed, { code: 1, stderr: /mysqld --initialize-insecure failed with exit code 1/ });
  t.notOk(existsSync(join(root, "volume/data")), "no partial data directory is left");
  writeFileSync(join(root, "initialize"), "0");
  t.match(await run("initialize.sh").ended, { code: 0 });
});

const REFUSED: readonly [name: string, mark: string | undefined, message: RegExp][] = [
  ["data without an owner file", undefined, /was not made by this operator/],
  [
    "another Cluster's data",
    renderVolumeOwnerFile({ ...MARK, cluster: "db/other" }),
    /another Cluster: *cluster=db\/other.*original namespace.*spec\.initFrom\.location/,
  ],
  [
    "another instance's data",
    renderVolumeOwnerFile({ ...MARK, pod: "main-1" }),
    /another instance/,
  ],
];

for (const [name, mark, message] of REFUSED) {
  // Guarantee: foreign-data
  t.test(`initialize.sh refuses ${name}`, async (t) => {
    const { root, run } = place(t);
    mkdirSync(join(root, "volume/data"));
    if (mark !== undefined) writeFileSync(join(root, "volume/instance"), mark);
    t.match(await run("initialize.sh").ended, { code: 65, stderr: message });
  });
}

t.test("initialize.sh adopts the data of an earlier Cluster of the same name, only once", async (t) => {
  const { root, run } = place(t);
  mkdirSync(join(root, "volume/data"));
  const earlier = renderVolumeOwnerFile({ ...MARK, clusterUid: "earlier" });
  writeFileSync(join(root, "volume/instance"), earlier);
  writeFileSync(join(root, "ends"), "7\n0\n");
  t.match(await run("initialize.sh").ended, {
    code: 1,
    stderr: /could not take over.*exit code 7/,
  });
  t.equal(read(root, "volume/instance"), earlier, "it is tried again");
  t.match(await run("initialize.sh").ended, { code: 0 });
  t.equal(read(root, "volume/instance"), renderVolumeOwnerFile(MARK));
  t.match(await run("initialize.sh").ended, { code: 0 });
  t.equal(read(root, "runs").trim().split("\n").length, 2, "the third run does nothing");
});

t.test("initialize.sh adopts restored data, even after an interruption", async (t) => {
  const { root, run } = place(t);
  mkdirSync(join(root, "volume/data.restored/shop"), { recursive: true });
  writeFileSync(join(root, "ends"), "137\n0\n");
  t.match(await run("initialize.sh").ended, { code: 1, stderr: /could not take over/ });
  t.notOk(existsSync(join(root, "volume/data")), "nothing has its final name");
  t.match(await run("initialize.sh").ended, { code: 0, stderr: /the data of a backup/ });
  t.equal(read(root, "volume/instance"), renderVolumeOwnerFile(MARK));
  t.ok(existsSync(join(root, "volume/data/shop")));
  t.match(await run("initialize.sh").ended, { code: 0 });
  t.equal(read(root, "runs").trim().split("\n").length, 2, "the third run does nothing");
});

const persisted = (group: string): string =>
  `{"Version": 2, "mysql_static_variables": {"group_replication_group_name": {"Value": "${group}", "Metadata": {}}, ` +
  `"x": {"Value": "y"}}}`;

t.test("initialize.sh keeps the data of a group that the Restore did not end", async (t) => {
  const { root, run } = place(t);
  const places = { volumeDirectory: join(root, "volume"), runDirectory: join(root, "run") };
  const restore = { ...MARK, restoreUid: "1a2b3c4d-5e6f", endedGroup: "old" };
  writeFileSync(join(root, "initialize.sh"), renderDataDirectoryInitScript(places, restore));
  mkdirSync(join(root, "volume/data"));
  writeFileSync(join(root, "volume/data/mysqld-auto.cnf"), persisted("new"));
  writeFileSync(join(root, "volume/instance"), renderVolumeOwnerFile(MARK)); // as an earlier version marks it
  t.match(await run("initialize.sh").ended, { code: 0 });
  t.ok(existsSync(join(root, "volume/data")));
});

const SET_ASIDE = [["Keep", true], ["Delete", false]] as const;

for (const [previousData, isKept] of SET_ASIDE) {
  t.test(`initialize.sh replaces the data with a backup, with previousData: ${previousData}`, async (t) => {
    const { root, run } = place(t);
    const volume = (name: string) => join(root, "volume", name);
    const restore = { ...MARK, restoreUid: "1a2b3c4d-5e6f", endedGroup: "old", previousData };
    const script = (mark: typeof MARK) => {
      const places = { volumeDirectory: join(root, "volume"), runDirectory: join(root, "run") };
      writeFileSync(join(root, "initialize.sh"), renderDataDirectoryInitScript(places, mark));
      return run("initialize.sh").ended;
    };
    mkdirSync(volume("data/before"), { recursive: true });
    writeFileSync(volume("data/mysqld-auto.cnf"), persisted("old"));
    mkdirSync(volume("data.restored/shop"), { recursive: true });
    writeFileSync(volume("instance"), renderVolumeOwnerFile(MARK));
    writeFileSync(join(root, "ends"), "137\n0\n");
    t.match(await script(restore), { code: 1, stderr: /could not take over/ });
    t.ok(existsSync(volume("data.before-1a2b3c4d/before")), "no server has run on the backup yet");
    t.match(await script(restore), { code: 0 }, "it resumes after an interruption");
    t.ok(existsSync(volume("data/shop")));
    t.equal(existsSync(volume("data.before-1a2b3c4d/before")), isKept);
    t.equal(read(root, "volume/instance"), renderVolumeOwnerFile(restore));

    mkdirSync(volume("data.restored"));
    t.match(await script(restore), { code: 0 }, "it starts again");
    t.notOk(existsSync(volume("data.restored")), "nothing is left of a Restore that was ended");
    t.ok(existsSync(volume("data/shop")), "what it has now stays");
    t.match(await script(MARK), { code: 0 }, "so it does for an operator that knows of no Restore");
    t.ok(existsSync(volume("data/shop")));
  });
}

t.test("initialize.sh gives a member without restored data an empty directory", async (t) => {
  const { root, run } = place(t);
  const places = { volumeDirectory: join(root, "volume"), runDirectory: join(root, "run") };
  const restore = { ...MARK, restoreUid: "1a2b3c4d-5e6f" };
  writeFileSync(join(root, "initialize.sh"), renderDataDirectoryInitScript(places, restore));
  mkdirSync(join(root, "volume/data/before"), { recursive: true });
  writeFileSync(join(root, "volume/instance"), renderVolumeOwnerFile(MARK));
  t.match(await run("initialize.sh").ended, { code: 0 });
  t.notOk(existsSync(join(root, "volume/data/before")));
  t.ok(existsSync(join(root, "volume/data.before-1a2b3c4d/before")));
});

t.test("initialize.sh with previousData: Delete", async (t) => {
  const rows: [name: string, mark: object, hasBackup: boolean, left: string[]][] = [
    ["the first member keeps its previous data if the restored data is missing", {}, false, [
      "data.before-1a2b3c4d/before",
    ]],
    ["another member deletes its data before it is cloned", { pod: "main-1" }, false, []],
    [
      "another member deletes its data even if the ended group is unknown",
      { pod: "main-1", endedGroup: "" },
      false,
      [],
    ],
    ["the backup replaces data of any group", { endedGroup: "other" }, true, ["data/shop"]],
  ];
  for (const [name, more, hasBackup, left] of rows) {
    await t.test(name, async (t) => {
      const { root, run } = place(t);
      const volume = (path: string) => join(root, "volume", path);
      const places = { volumeDirectory: volume(""), runDirectory: join(root, "run") };
      const restoreUid = "1a2b3c4d-5e6f";
      const mark = {
        ...MARK,
        restoreUid,
        endedGroup: "old",
        previousData: "Delete" as const,
        ...more,
      };
      writeFileSync(join(root, "initialize.sh"), renderDataDirectoryInitScript(places, mark));
      writeFileSync(join(root, "ends"), "0\n");
      mkdirSync(volume("data/before"), { recursive: true });
      mkdirSync(volume("data.replaying"));
      writeFileSync(volume("data/mysqld-auto.cnf"), persisted("old"));
      writeFileSync(volume("instance"), renderVolumeOwnerFile({ ...MARK, pod: mark.pod }));
      writeFileSync(volume("restored.json"), JSON.stringify({ beside: restoreUid }));
      if (hasBackup) mkdirSync(volume("data.restored/shop"), { recursive: true });
      t.match(await run("initialize.sh").ended, { code: 0 });
      const paths = ["data/before", "data/shop", "data.before-1a2b3c4d/before"];
      t.strictSame(paths.filter((path) => existsSync(volume(path))), left);
      if (hasBackup) return;
      t.notOk(existsSync(volume("data.replaying")), "a failed restore's files are removed");
      t.notOk(existsSync(volume("restored.json")), "and so is its record");
    });
  }
});

const VERSIONS: readonly [ran: string, runs: string, code: number][] = [
  ["9.7.4", "9.7.4", 0],
  ["9.7.5", "9.7.4", 0],
  ["8.4.6", "9.7.4", 0],
  ["9.7.4", "8.4.6", 1],
  ["8.4.0", "8.0.45", 1],
  ["9.10.0", "9.7.4", 1],
];

for (const [ran, runs, code] of VERSIONS) {
  const verdict = code === 0 ? "accepts" : "refuses";
  t.test(`initialize.sh ${verdict} data of MySQL ${ran} on a ${runs} server`, async (t) => {
    const { root, run } = place(t);
    mkdirSync(join(root, "volume/data"));
    writeFileSync(join(root, "volume/instance"), renderVolumeOwnerFile(MARK));
    const history = `{"file_format":"1","upgrade_history":[{"version":"8.0.1","x":1},` +
      `{"date":"d","version":"${ran}","maturity":"LTS"}]}`;
    writeFileSync(join(root, "volume/data/mysql_upgrade_history"), history);
    writeFileSync(join(root, "version"), runs);
    t.equal((await run("initialize.sh").ended).code, code);
  });
}

const ENDS: readonly [name: string, ends: string[], code: number, restarts: number][] = [
  ["ends normally", ["0"], 0, 0],
  ["fails", ["1"], 1, 0],
  ["asks for a restart", ["16", "16", "1"], 1, 2],
  ["is killed", ["kill-9", "kill-11", "7"], 7, 2],
  ["is killed too often", Array(9).fill("kill-9"), 137, 5],
  ["asks for more restarts than the crash limit", [...Array(7).fill("16"), "kill-9", "3"], 3, 8],
];

for (const [name, ends, code, restarts] of ENDS) {
  t.test(`mysqld.sh exits with ${code} after ${restarts} restarts when mysqld ${name}`, async (t) => {
    const { root, run } = place(t);
    writeFileSync(join(root, "ends"), `${ends.join("\n")}\n`);
    const { child, ended } = run("mysqld.sh");
    t.equal((await ended).code, code);
    const lines = existsSync(join(root, "run/restarts")) ? read(root, "run/restarts") : "";
    t.equal(lines.split("\n").length - 1, restarts, "restarts noted");
    const runs = read(root, "runs").trim().split("\n");
    t.equal(runs.length, restarts + 1);
    t.ok(runs.every((line) => line.includes(`parent=${child.pid} `)), "mysqld knows its parent");
    t.notOk(existsSync(join(root, "run/mysqld.running")));
  });
}

t.test("mysqld.sh forwards SIGTERM and waits for mysqld", async (t) => {
  const { root, run } = place(t);
  writeFileSync(join(root, "ends"), "wait\n");
  const { child, ended } = run("mysqld.sh");
  await waitFor("mysqld runs", LIMIT_MS, () => {
    return Promise.resolve(existsSync(join(root, "waiting")) || "not yet");
  });
  t.ok(existsSync(join(root, "run/mysqld.running")));
  child.kill("SIGTERM");
  t.equal((await ended).code, 0);
  t.match(read(root, "runs"), /stopped/);
  t.notOk(existsSync(join(root, "run/restarts")), "not started again");
});

t.test("mysqld.sh forwards SIGTERM only after the agent has drained the Pod", async (t) => {
  const { root, run } = place(t);
  const exists = (file: string) => () => Promise.resolve(existsSync(join(root, file)) || "not yet");
  writeFileSync(join(root, "ends"), "wait\n");
  writeFileSync(join(root, "run", AGENT_WILL_DRAIN_MARKER_FILE), "");
  const { child, ended } = run("mysqld.sh");
  await waitFor("mysqld runs", LIMIT_MS, exists("waiting"));
  child.kill("SIGTERM");
  await waitFor("the request to drain", LIMIT_MS, exists(`run/${DRAIN_REQUEST_MARKER_FILE}`));
  t.notMatch(read(root, "runs"), /stopped/);
  rmSync(join(root, "run", DRAIN_REQUEST_MARKER_FILE));
  t.equal((await ended).code, 0);
  t.match(read(root, "runs"), /stopped/);
});

for (const file of ["memory.events", "memory/memory.oom_control"]) {
  t.test(`mysqld.sh distinguishes an OOM kill from another SIGKILL by ${file}`, async (t) => {
    const { root, run } = place(t);
    mkdirSync(join(root, "memory"));
    writeFileSync(join(root, file), "oom_kill_disable 0\noom_kill 1\n");
    const places = {
      volumeDirectory: root,
      runDirectory: join(root, "run"),
      cgroupDirectory: root,
    };
    writeFileSync(join(root, "mysqld.sh"), renderMysqldWrapperScript(places));
    writeFileSync(join(root, "ends"), `kill-9\noom-${file}\nkill-9\n0\n`);
    t.match(await run("mysqld.sh").ended, { code: 0, stderr: /it was out of memory/ });
    t.match(read(root, "run/restarts"), /^\d+ signal-9\n\d+ out-of-memory\n\d+ signal-9\n$/);
  });
}
