// The second part of bench.sh restore: the phases of backups and restores whose volume is throttled,
// with more data than the Job has memory. The member and the storage are on the machine's own disk.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, rmdirSync, rmSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import process from "node:process";
import { createInterface } from "node:readline";
import { Disk } from "../../fixtures/disk.ts";
import type { Mysqld } from "../../fixtures/mysqld/server.ts";
import type { Stage } from "../../test/contract/mysqlsh-stage.ts";
import { unpackReleasedSource } from "../../test/releases.ts";
import { NODE } from "./clients.ts";
import { table } from "./report.ts";

type Settings = { readonly folder: string; readonly mb: number; readonly mbPerSecond: number };
type Phase = { name: string; seconds: number; read: number; written: number };
type Run = {
  readonly phases: readonly Phase[];
  readonly location: string;
  readonly bytes: number;
  readonly storedBytes: number;
  readonly memoryMb: number;
};

const JOB = resolve(import.meta.dirname, "slow-disk-job.ts");
/** The default requests of a backup Job's two containers. */
const JOB_MEMORY_MB = 640 + 256;
const TABLES = 4;
const ROWS_PER_MB = 900;
/** The log message with which each phase begins. Release 0.5.0 logs only some of them. */
const PHASES: Readonly<Record<string, string>> = {
  "copying": "clone",
  "starting a server on the copy": "start",
  "checking tables": "check",
  "storing": "upload",
  "restoring": "download",
  "done": "",
};

const secondsOf = ({ phases }: Run): number => phases.reduce((sum, one) => sum + one.seconds, 0);

/** Two thirds of each row are repeated words, and the rest is random. */
async function fill(member: Mysqld, fromMb: number, toMb: number): Promise<void> {
  for (let row = fromMb * ROWS_PER_MB; row < toMb * ROWS_PER_MB; row += 1_000) {
    await member.query(
      `INSERT shop.t${row / 1_000 % TABLES} (town, words, code)
      WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 999)
      SELECT i % 97, REPEAT(CONCAT('some words of ', i, ' '), 35), RANDOM_BYTES(330) FROM n`,
    );
  }
}

async function runJob(disk: Disk, options: object): Promise<Run> {
  disk.remount();
  const [file = "", ...flags] = NODE;
  const child = spawn(file, [...flags, JOB, JSON.stringify(options)], {
    stdio: ["ignore", "pipe", "inherit"],
    env: { ...process.env, TMPDIR: disk.path },
  });
  const closed = once(child, "close");
  const marks: Phase[] = [];
  let result = {} as Omit<Run, "phases">;
  for await (const line of createInterface(child.stdout)) {
    const { step, ...rest } = JSON.parse(line);
    const name = PHASES[step];
    if (step === undefined) result = rest;
    if (name === undefined || name === marks.at(-1)?.name) continue;
    marks.push({ name, seconds: performance.now() / 1000, ...disk.traffic() });
  }
  const [code] = await closed;
  if (code !== 0) throw new Error(`the Job exited with code ${code}`);
  const phases = marks.slice(1).map((end, index) => {
    const { name, read, seconds, written } = marks[index]!;
    return {
      name,
      seconds: end.seconds - seconds,
      read: end.read - read,
      written: end.written - written,
    };
  });
  return { ...result, phases };
}

function describeRun(name: string, run: Run, bytes: number): string[] {
  const share = (kind: "read" | "written"): string =>
    (run.phases.reduce((sum, one) => sum + one[kind], 0) / bytes).toFixed(2);
  const phases = run.phases.map(({ name, read, seconds, written }) =>
    `${name} ${seconds.toFixed(1)} s (${((read + written) / bytes).toFixed(2)})`
  );
  return [
    name,
    secondsOf(run).toFixed(1),
    (secondsOf(run) / bytes * 1e12 / 3600).toFixed(1),
    share("read"),
    share("written"),
    run.storedBytes ? (run.storedBytes / bytes).toFixed(3) : "",
    run.memoryMb.toFixed(0),
    phases.join(", "),
  ];
}

/** Prints the tables, and returns whether the targets are met. */
export async function measureSlowDisk(stage: Stage, settings: Settings): Promise<boolean> {
  const { folder, mb, mbPerSecond } = settings;
  const fast = { "innodb-buffer-pool-size": "1G", "innodb-redo-log-capacity": "256M" };
  const member = await stage.start(4101, { options: fast });
  await stage.shell(4101, "dba", "create-cluster", "c1");
  await member.query("CREATE DATABASE shop");
  for (let number = 0; number < TABLES; number++) {
    await member.query(`CREATE TABLE shop.t${number}
      (id INT AUTO_INCREMENT PRIMARY KEY, town INT, words TEXT, code VARBINARY(330), KEY (town))`);
  }
  unpackReleasedSource("0.5.0", `${folder}/released`);
  const cgroup = `/sys/fs/cgroup/memory/bench-restore-${process.pid}`;
  mkdirSync(cgroup);
  const disk = new Disk(2 * mb + 1000);
  try {
    writeFileSync(`${cgroup}/memory.limit_in_bytes`, `${JOB_MEMORY_MB}M`);
    disk.throttle(mbPerSecond * 1e6);
    const common = {
      cgroup,
      source: resolve(import.meta.dirname, "../.."),
      storage: { persistentVolumeClaim: { claimName: "backups" } },
      keysDirectory: "",
      encryptionDirectory: "/nowhere",
      backupsDirectory: `${folder}/slow-disk`,
    };
    const released = { source: `${folder}/released`, isReleased: true };
    let made = 0;
    const backUp = (more: object): Promise<Run> =>
      runJob(disk, {
        ...common,
        ...{ verb: "create", path: `b/backups/${made++}`, attempt: "a", madeBy: "", epoch: "" },
        ...{ namespace: "db", clusterName: "main", backupName: "b", checkTables: false },
        members: [{ host: member.host, port: member.port }],
        ...more,
      });
    const restore = ({ location: path }: Run, more = {}): Promise<Run> => {
      const volumeDirectory = `${disk.path}/volume`;
      return runJob(disk, { ...common, verb: "restore", path, until: "", volumeDirectory, ...more })
        .finally(() => rmSync(volumeDirectory, { recursive: true, force: true }));
    };

    await fill(member, 0, mb / 10);
    const small = await backUp({ base: "new" });
    await fill(member, mb / 10, mb);
    const before = await backUp({ ...released, checkTables: true });
    const checked = await backUp({ checkTables: true });
    const started = await backUp({});
    const base = await backUp({ base: "new" });
    // A page holds about 15 rows.
    for (let number = 0; number < TABLES; number++) {
      await member.query(`UPDATE shop.t${number} SET code = RANDOM_BYTES(330) WHERE id % 1500 = 0`);
    }
    const differential = await backUp({ base: base.location });
    const runs: [string, Run][] = [
      ["backup, 0.5.0", before],
      ["backup", checked],
      ["verify: Start", started],
      ["verify: Start, a base", base],
      ["verify: Start, 1 % differential", differential],
      ["restore, 0.5.0", await restore(base, released)],
      ["restore", await restore(base)],
      ["restore, 1 % differential", await restore(differential)],
    ];
    const head = ["", "s", "h/TB", "read", "written", "stored", "RSS MB", "phases (passes)"];
    const rows = runs.map(([name, run]) => describeRun(name, run, base.bytes));
    const targets: [string, number, number][] = [
      ["time of verify: Start / the default", secondsOf(started) / secondsOf(checked), 0.6],
      ["time of the default / 0.5.0", secondsOf(checked) / secondsOf(before), 1.05],
      // The garbage collector's timing moves the peak by up to a tenth.
      ["memory for all the rows / a tenth", base.memoryMb / small.memoryMb, 1.1],
      ["bytes of the differential / its base", differential.storedBytes / base.storedBytes, 0.05],
    ];
    const verdicts = targets.map((
      [what, seen, most],
    ) => [what, seen.toFixed(3), `≤ ${most}`, seen <= most ? "met" : "MISSED"]);
    process.stdout.write(
      `${
        (base.bytes / 1e6).toFixed(0)
      } MB of files, ${mbPerSecond} MB/s, ${JOB_MEMORY_MB} MiB of memory. ` +
        `Bytes are per byte of data.\n\n${table([head, ...rows])}\n\n` +
        `${table([["", "measured", "target", ""], ...verdicts])}\n`,
    );
    return targets.every(([, seen, most]) => seen <= most);
  } finally {
    disk.destroy();
    rmdirSync(cgroup);
  }
}
