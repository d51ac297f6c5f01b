// bench.sh backup: backs up and restores the same data physically and with mysqldump and zstd. A
// first backup of a tenth of the data shows how the cost scales. Last, it times the replay of
// archived binary logs (replay.ts).
//
// CPU time is the sum of all finished child processes and of the member's mysqld.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { parseArgs } from "node:util";
import { createMysqld, type Mysqld, startMysqld } from "../../fixtures/mysqld/mod.ts";
import { findServerRoot, programCommand } from "../../fixtures/mysqld/server-root.ts";
import { Stage } from "../../test/contract/mysqlsh-stage.ts";
import { NODE } from "./clients.ts";
import { measureReplay, TRANSACTIONS_PER_SECOND } from "./replay.ts";
import { table } from "./report.ts";
import { cpuSeconds } from "./usage.ts";

const { values: flags } = parseArgs({
  options: {
    mb: { type: "string", default: "200" },
    times: { type: "string", default: "10" },
    minutes: { type: "string", default: "60" },
  },
});
const MB = Number(flags.mb);
const TIMES = Number(flags.times);
const BACKUP_PROGRAM = new URL("../../test/contract/backup-process.ts", import.meta.url).pathname;
const SCRATCH_SERVER_OPTIONS = {
  "plugin-load-add": "mysql_clone.so",
  "event-scheduler": "OFF",
  "skip-log-bin": "",
  "innodb-redo-log-capacity": "64M",
};

type Cost = { readonly cpuS: number; readonly wallS: number; readonly memoryMb?: number };

/** Measures `work`. The CPU time includes that of `server`, which must run throughout. */
async function costOf(
  server: Mysqld | undefined,
  work: () => Promise<number | void>,
): Promise<Cost> {
  const used = () => cpuSeconds("self", "children") + (server?.pid ? cpuSeconds(server.pid) : 0);
  const cpu = used();
  const began = performance.now();
  const memoryMb = await work();
  const wallS = (performance.now() - began) / 1000;
  return { cpuS: used() - cpu, wallS, ...(typeof memoryMb === "number" && { memoryMb }) };
}

async function run(argv: readonly string[], meanwhile = async () => {}): Promise<string> {
  const [file = "", ...args] = argv;
  const child = spawn(file, args, { stdio: ["ignore", "pipe", "inherit"] });
  let text = "";
  child.stdout.on("data", (chunk) => text += chunk);
  const end = once(child, "close");
  const timer = setInterval(meanwhile, 100);
  const [code] = await end.finally(() => clearInterval(timer));
  if (code !== 0) throw new Error(`${file} ${args[0]} exited with code ${code}`);
  return text;
}

const folder = await mkdtemp(join(tmpdir(), "bench-backup-"));
const stage = new Stage(13_810, folder, false);
try {
  await stage.file("pw.cnf", "[client]\nuser=root\npassword=rootpw\n");
  await stage.formCluster([4101]);
  const member = stage.server(4101);
  await member.query("CREATE DATABASE shop");
  await member.query(
    "CREATE TABLE shop.t (id INT AUTO_INCREMENT PRIMARY KEY, town INT, card JSON, words TEXT, code VARBINARY(300), KEY (town))",
  );
  let rows = 0;
  const fill = async (mb: number): Promise<void> => {
    for (; rows < mb * 1000; rows += 10_000) {
      await member.query(
        `INSERT INTO shop.t (town, card, words, code) WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 10000)
          SELECT /*+ SET_VAR(cte_max_recursion_depth = 10000) */ i % 97, JSON_OBJECT('mail', CONCAT(i, '@example.com')),
            REPEAT(CONCAT('some words of ', i, ' '), 25), RANDOM_BYTES(300) FROM n`,
      );
    }
  };
  const place = {
    storage: { persistentVolumeClaim: { claimName: "backups" } },
    keysDirectory: "",
    encryptionDirectory: "/nowhere",
    backupsDirectory: `${folder}/store`,
  };
  let made = 0;
  let location = "";
  const physical = (checkTables: boolean) =>
    costOf(member, async () => {
      const scratch = await startMysqld({
        port: 17_950,
        serverId: 99,
        options: SCRATCH_SERVER_OPTIONS,
      });
      const ended = `${folder}/ended`;
      await rm(ended, { force: true });
      const options = {
        ...place,
        ended,
        path: `b/backups/${made++}`,
        attempt: "a",
        madeBy: "",
        epoch: "",
        namespace: "db",
        clusterName: "main",
        backupName: "b",
        checkTables,
        dataDirectory: `${scratch.directory}/data`,
        server: { host: scratch.host, port: scratch.port },
        members: [{ host: member.host, port: member.port }],
      };
      const text = await run([
        ...NODE,
        BACKUP_PROGRAM,
        "create",
        JSON.stringify(options),
      ], async () => {
        if (scratch.pid === undefined) await writeFile(ended, "0");
      });
      await scratch.destroy();
      const { memoryMb, result } = JSON.parse(text);
      location = result.location;
      return memoryMb;
    });

  const program = (name: string) => programCommand(findServerRoot(), `usr/bin/${name}`).join(" ");
  const login = (server: Mysqld) =>
    `--defaults-file=${folder}/pw.cnf --protocol=TCP --host=${server.host} --port=${server.port}`;
  const dump = () =>
    costOf(member, async () => {
      const command = `${program("mysqldump")} ${
        login(member)
      } --single-transaction --hex-blob --set-gtid-purged=OFF --databases shop`;
      await run([
        "bash",
        "-c",
        `set -o pipefail; ${command} | zstd -q -1 -f -o ${folder}/dump.zst`,
      ]);
    });

  await fill(MB);
  const costs: [string, Cost][] = [];
  const add = async (name: string, cost: Promise<Cost>): Promise<Cost> => {
    costs.push([name, await cost]);
    process.stderr.write(`${name}: done\n`);
    return await cost;
  };
  const small = await add(`physical, verify: Start, ${MB} MB`, physical(false));
  await fill(MB * TIMES);
  const dumped = await add("mysqldump and zstd", dump());
  const started = await add("physical, verify: Start", physical(false));
  const checked = await add("physical, verify: Check", physical(true));

  const target = await startMysqld({ port: 17_951, serverId: 5 });
  const loaded = await add(
    "load of the dump",
    costOf(target, async () => {
      await run([
        "bash",
        "-c",
        `set -o pipefail; zstd -dc ${folder}/dump.zst | ${program("mysql")} ${login(target)}`,
      ]);
    }),
  );
  await target.destroy();
  const server = await createMysqld({ port: 17_951, serverId: 5 });
  const restored = await add(
    "physical restore, until a server runs",
    costOf(undefined, async () => {
      const volume = `${folder}/volume`;
      const options = { ...place, path: location, volumeDirectory: volume, until: "" };
      const text = await run([
        ...NODE,
        BACKUP_PROGRAM,
        "restore",
        JSON.stringify(options),
      ]);
      await rm(`${server.directory}/data`, { recursive: true });
      await rename(`${volume}/data.restored`, `${server.directory}/data`);
      await server.start();
      return JSON.parse(text).memoryMb;
    }),
  );
  await server.destroy();

  const replayed = await measureReplay(stage, {
    folder: `${folder}/replay`,
    minutes: Number(flags.minutes),
  });
  const share = replayed.seconds / (replayed.transactions / TRANSACTIONS_PER_SECOND);

  const show = (value: number | undefined) => value === undefined ? "" : value.toFixed(1);
  const cells = costs.map((
    [name, { cpuS, memoryMb, wallS }],
  ) => [name, ...[cpuS, wallS, memoryMb].map(show)]);
  const targets: [string, number, number][] = [
    ["CPU: physical backup (Start) / mysqldump with zstd", started.cpuS / dumped.cpuS, 1],
    ["time: physical restore / loading the dump", restored.wallS / loaded.wallS, 0.2],
    [`CPU for ${TIMES} × the data`, started.cpuS / small.cpuS, TIMES * 1.05],
    ["memory of the program in MB", Math.max(started.memoryMb ?? 0, checked.memoryMb ?? 0), 250],
  ];
  const verdicts = targets.map((
    [what, seen, most],
  ) => [what, seen.toFixed(2), `≤ ${most}`, seen <= most ? "met" : "MISSED"]);
  process.stdout.write(`${MB * TIMES} MB of rows\n\n`);
  process.stdout.write(`${table([["", "CPU s", "wall s", "peak RSS MB"], ...cells])}\n\n`);
  process.stdout.write(`${table([["", "measured", "target", ""], ...verdicts])}\n`);
  process.stdout.write(
    `\nreplay of ${replayed.transactions} transactions: ${show(replayed.seconds)} s, ` +
      `${Math.round(replayed.transactions / replayed.seconds)} a second, ${share.toFixed(3)} of ` +
      `their time at ${TRANSACTIONS_PER_SECOND} a second (target ≤ 0.1: ${
        share <= 0.1 ? "met" : "missed"
      })\n`,
  );
  process.exitCode = targets.every(([, seen, most]) => seen <= most) ? 0 : 1;
} finally {
  await stage.strike();
  await rm(folder, { recursive: true, force: true });
}
