// bench.sh snapshots: a backup, a restore of three members and an undo, from a volume snapshot and
// from an upload, with some data and with ten times as much. Every data volume is throttled.

import { globSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import process from "node:process";
import type { Test } from "tap";
import { backup, getBackup, waitUntilComplete } from "../../test/e2e/backups.ts";
import {
  type Database,
  getCluster,
  manifest,
  sql,
  waitUntilRight,
} from "../../test/e2e/database.ts";
import { apply, kubectl } from "../../test/e2e/kubectl.ts";
import { createSharedClaim } from "../../test/e2e/shared-volume.ts";
import {
  makeMistake,
  runToSuccess,
  snapshotBackup,
  storageProvider,
} from "../../test/e2e/volume-snapshots.ts";
import { waitFor } from "../../test/e2e/wait.ts";
import { table } from "./report.ts";
import { readFlags, remove, runWithExitCode } from "./stage.ts";
import { dayAndMachine } from "./usage.ts";

type Method = "snapshot" | "upload";
type Seconds = { backup: number; restore: number; undo: number };

const flags = readFlags("mb", "mb-per-second");
const SMALL_MB = Number(flags["mb"] ?? 1000);
const BYTES_PER_SECOND = Number(flags["mb-per-second"] ?? 125) * 1e6;
const MAX_GROWTH = 1.5;
const MIN_SPEEDUP = 5;
const STEP_MS = 3_600_000;
const ROWS_PER_MB = 900;
const BATCH_ROWS = 9_000;
const TABLES = 4;
const THROTTLE_INTERVAL_MS = 100;

const main: Database = { namespace: "bench-snapshots", name: "main" };
const { namespace } = main;
const requests = { storage: `${Math.ceil(SMALL_MB * 13 / 1000) + 2}Gi` };
const volumeClaimTemplate = { spec: { accessModes: ["ReadWriteOnce"], resources: { requests } } };

const plugin = (words: string, input = ""): Promise<string> =>
  runToSuccess(namespace, words, input);

/**
 * Limits each volume's reads and writes until the result is disposed. In cgroup v1 a limit is not
 * inherited, and writeback counts for the root, so every cgroup gets it.
 */
function throttleVolumes(): Disposable {
  const limited = new Set<string>();
  const write = (rule: string, bytes: number): void => {
    const [folder, device] = rule.split(" ");
    for (const kind of ["read", "write"]) {
      writeFileSync(`${folder}/blkio.throttle.${kind}_bps_device`, `${device} ${bytes}`);
    }
  };
  const ignoringRemoved = (work: () => void): void => {
    try {
      work();
    } catch (error) {
      if (!["ENOENT", "ENODEV"].includes((error as NodeJS.ErrnoException).code ?? "")) throw error;
    }
  };
  const timer = setInterval(() => {
    const root = "/sys/fs/cgroup/blkio";
    const cgroups = [root, ...globSync(`${root}/${process.env["PREFIX"]}-*/kubepods/*/pod*/*/`)];
    for (const name of readdirSync("/sys/block").filter((one) => one.startsWith("loop"))) {
      ignoringRemoved(() => {
        const image = readFileSync(`/sys/block/${name}/loop/backing_file`, "utf8");
        if (!image.includes("/pvc-")) return;
        const device = readFileSync(`/sys/block/${name}/dev`, "utf8").trim();
        for (const rule of cgroups.map((folder) => `${folder} ${device}`)) {
          if (!limited.has(rule)) ignoringRemoved(() => write(rule, BYTES_PER_SECOND));
          limited.add(rule);
        }
      });
    }
  }, THROTTLE_INTERVAL_MS);
  return {
    [Symbol.dispose]() {
      clearInterval(timer);
      for (const rule of limited) ignoringRemoved(() => write(rule, 0));
    },
  };
}

/** The rows are not logged, so that the archive stays small. A third of each is random. */
async function fill(fromMb: number, toMb: number): Promise<void> {
  const statements = ["SET sql_log_bin = 0, cte_max_recursion_depth = 100000"];
  for (let row = fromMb * ROWS_PER_MB; row < toMb * ROWS_PER_MB; row += BATCH_ROWS) {
    statements.push(`INSERT shop.t${row / BATCH_ROWS % TABLES} (town, words, code)
      WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${BATCH_ROWS})
      SELECT i % 97, REPEAT(CONCAT('some words of ', i % 1000, ' '), 35), RANDOM_BYTES(330) FROM n`);
  }
  await plugin("connect main", statements.join(";\n"));
}

async function timed(what: string, work: () => Promise<unknown>): Promise<number> {
  const start = performance.now();
  await work();
  const seconds = (performance.now() - start) / 1000;
  process.stderr.write(`${what}: ${seconds.toFixed(1)} s\n`);
  return seconds;
}

async function measure(method: Method, mb: number): Promise<Seconds> {
  const name = `${method}-${mb}`;
  const object = method === "snapshot"
    ? snapshotBackup(main, name, { verify: "Start" })
    : backup(main, name, { storageProvider, executor: { physical: { verify: "Start" } } });
  using _throttle = throttleVolumes();
  const backupSeconds = await timed(`${name}, backup`, async () => {
    await apply(object);
    await waitUntilComplete(main, ["mysqlbackups", name], STEP_MS);
  });
  await kubectl(["-n", namespace, "delete", "jobs", "--all", "--cascade=foreground"]);

  const gtid = await makeMistake(main, "DELETE FROM shop.t0 ORDER BY id LIMIT 100");
  const undo = await timed(`${name}, undo`, () => plugin(`undo main ${gtid} --apply --yes`));

  const copy = { namespace, name: "copy" };
  const spec = { members: 3, volumeClaimTemplate, deletionPolicy: "Delete" };
  const restore = await timed(`${name}, restore`, async () => {
    await apply(manifest(copy, { ...spec, initFrom: { backup: { name } } }));
    await waitFor("three ONLINE members", STEP_MS, async () => {
      const { onlineMembers } = (await getCluster(copy)).status as { onlineMembers?: number } ?? {};
      return onlineMembers === 3 || `${onlineMembers}`;
    });
  });
  const count = ({ name }: Database) =>
    sql({ namespace, name }, `${name}-0`, "SELECT COUNT(*) FROM shop.t0");
  if (String(await count(copy)) !== String(await count(main))) {
    throw new Error(`${name}: the restored or the repaired table lacks rows`);
  }
  await kubectl(["-n", namespace, "delete", "mysqlcluster", "copy"], { limitMs: STEP_MS });
  await waitFor("the copy's volumes to go", STEP_MS, async () => {
    const claims = await kubectl(["-n", namespace, "get", "pvc", "-o", "name"]);
    return !claims.includes("-copy-") || claims;
  });
  // Without a Backup and its snapshot, the next undo takes an upload.
  const snapshot = (await getBackup(main, name)).status?.volumeSnapshot?.name;
  const objects = [`mysqlbackup/${name}`, ...snapshot ? [`volumesnapshot/${snapshot}`] : []];
  await kubectl(["-n", namespace, "delete", ...objects]);
  return { backup: backupSeconds, restore, undo };
}

await runWithExitCode(async () => {
  const cleanups: (() => unknown)[] = [];
  const t = { teardown: (end: () => unknown) => cleanups.push(end) } as unknown as Test;
  await kubectl(["create", "namespace", namespace]);
  await createSharedClaim(t, namespace, "backups");
  const archive = { storageProvider, intervalSeconds: 1 };
  await apply(manifest(main, { members: 1, volumeClaimTemplate, archive }));
  await waitUntilRight(main, 1, STEP_MS);
  const tables = Array.from(
    { length: TABLES },
    (
      _,
      number,
    ) => `CREATE TABLE shop.t${number} (id INT AUTO_INCREMENT PRIMARY KEY, town INT, words TEXT,
      code VARBINARY(330), KEY (town))`,
  );
  await plugin("connect main", ["CREATE DATABASE shop", ...tables].join(";\n"));
  await timed("filling", () => fill(0, SMALL_MB));
  const small = await measure("snapshot", SMALL_MB);
  await timed("filling", () => fill(SMALL_MB, 10 * SMALL_MB));
  const large = await measure("snapshot", 10 * SMALL_MB);
  const upload = await measure("upload", 10 * SMALL_MB);
  await remove(main);
  for (const end of cleanups) await end();

  const steps = ["backup", "restore", "undo"] as const;
  const rows = steps.map((step) => [
    step,
    ...[small, large, upload].map((seconds) => seconds[step].toFixed(1)),
    (large[step] / small[step]).toFixed(2),
    (upload[step] / large[step]).toFixed(1),
  ]);
  const head = [
    "seconds",
    `snapshot, ${SMALL_MB} MB`,
    "snapshot, ten times",
    "upload, ten times",
    `growth (at most ${MAX_GROWTH})`,
    `times faster (target ${MIN_SPEEDUP})`,
  ];
  process.stdout.write(`${dayAndMachine()}\n\n${table([head, ...rows])}\n`);
  return steps.every((step) =>
    large[step] <= MAX_GROWTH * small[step] && upload[step] >= MIN_SPEEDUP * large[step]
  );
});
