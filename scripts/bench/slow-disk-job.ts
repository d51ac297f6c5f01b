// One backup or restore of slow-disk.ts, in a process that has a Job's memory limit and its temporary
// folder on the slow disk. It prints each step's log message as a line of JSON, and then its result.

import { writeFileSync } from "node:fs";
import process from "node:process";
import { startMysqld } from "../../fixtures/mysqld/mod.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger } from "../../src/base/log.ts";
import { preferSpeed } from "../../src/commands/prefer-speed.ts";
import { login } from "../../test/contract/mysql-session.ts";

/** Like a Job's server; `undefined` restores MySQL's default. */
const SERVER_OPTIONS = {
  "plugin-load-add": "mysql_clone.so",
  "event-scheduler": "OFF",
  "skip-log-bin": "",
  "innodb-buffer-pool-size": "128M",
  "innodb-redo-log-capacity": "64M",
  "innodb-doublewrite": undefined,
  "innodb-use-native-aio": undefined,
};

const { cgroup, isReleased, source, verb, ...given } = JSON.parse(process.argv[2] ?? "");
writeFileSync(`${cgroup}/cgroup.procs`, String(process.pid));
const print = (line: object): void => void process.stdout.write(`${JSON.stringify(line)}\n`);
const log = { ...silentLogger, info: (step: string) => print({ step }) };
const options = { ...given, clock, log, login, env: {} };
const signal = AbortSignal.timeout(3_600_000);

async function create(): Promise<object> {
  const { createBackup } = await import(`${source}/src/backup/create/create.ts`);
  if (!isReleased) preferSpeed();
  const scratch = await startMysqld({ port: 17_950, serverId: 99, options: SERVER_OPTIONS });
  try {
    const result = await createBackup({
      ...options,
      server: { host: scratch.host, port: scratch.port },
      exitCode: () => Promise.resolve(scratch.pid === undefined ? "0" : undefined),
      dataDirectory: `${scratch.directory}/data`,
    }, signal);
    log.info("done");
    return result;
  } finally {
    await scratch.destroy();
  }
}

async function restore(): Promise<object> {
  const { restoreBackup } = await import(`${source}/src/backup/restore.ts`);
  await restoreBackup(options, signal);
  log.info("done");
  return {};
}

const result = verb === "create" ? await create() : await restore();
print({ ...result, memoryMb: process.resourceUsage().maxRSS / 1024 });
