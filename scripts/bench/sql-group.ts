// One replication group of `bench.sh sql`, without Pods. Each configuration has its own, so it can have
// settings that need a restart and still take turns with the others every few seconds.

import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { cpSync, mkdirSync, rmdirSync, rmSync, writeFileSync } from "node:fs";
import { promisify } from "node:util";
import { ROOT_PASSWORD } from "../../fixtures/mysqld/accounts.ts";
import { sizeOptions } from "../../fixtures/mysqld/my-cnf.ts";
import { createMysqld, type Mysqld, startMysqld } from "../../fixtures/mysqld/server.ts";
import { alignWorkersAsAgent } from "../../test/contract/application-sql/stage.ts";
import { cgroupFolder, limitDisks } from "../../test/e2e/processes.ts";
import { parseSysbenchOutput, type SysbenchResult } from "../../test/e2e/sysbench.ts";
import { waitFor } from "../../test/e2e/wait.ts";
import type { Variables } from "./sql-rules.ts";

export type Data = { readonly "tables": number; readonly "table-size": number };

const FIRST_PORT = 18_100;
const TIMEOUT_MS = 3_600_000;
let started = 0;

export async function runSysbench(
  server: Mysqld,
  command: readonly string[],
  options: Variables,
): Promise<SysbenchResult> {
  const file = `${server.directory}/sysbench.cnf`;
  writeFileSync(file, `mysql-password=${ROOT_PASSWORD}\n`, { mode: 0o600 });
  const all = {
    "config-file": file,
    "mysql-host": server.host,
    "mysql-port": server.port,
    "mysql-user": "root",
    "percentile": 99,
    ...options,
  };
  const flags = Object.entries(all).map(([name, value]) => `--${name}=${value}`);
  return parseSysbenchOutput(
    (await promisify(execFile)("sysbench", [...flags, ...command], { timeout: TIMEOUT_MS })).stdout,
  );
}

/** Returns a stopped server whose files every member copies. */
export async function loadData(data: Data, hasCascade = false): Promise<Mysqld> {
  const options = {
    "skip-log-bin": "",
    "innodb-buffer-pool-size": "1G",
    "innodb-ddl-buffer-size": "256M",
  };
  const server = await startMysqld({ port: FIRST_PORT, serverId: 1, options });
  await server.query("ALTER INSTANCE DISABLE INNODB REDO_LOG");
  await server.query("CREATE DATABASE sbtest");
  await runSysbench(server, ["oltp_read_write", "prepare"], { ...data, threads: 2 });
  if (hasCascade) {
    await server.query(`CREATE TABLE sbtest.tree (id INT PRIMARY KEY, up INT,
      FOREIGN KEY (up) REFERENCES sbtest.tree (id) ON DELETE CASCADE)`);
  }
  await server.query("ALTER INSTANCE ENABLE INNODB REDO_LOG");
  await server.stop();
  rmSync(`${server.directory}/data/auto.cnf`);
  return server;
}

export class Group {
  readonly members: Mysqld[] = [];
  readonly #name = randomUUID();

  get primary(): Mysqld {
    return this.members[0]!;
  }

  get pids(): number[] {
    return this.members.map(({ pid }) => pid ?? NaN);
  }

  async addMember(source: Mysqld, variables: Variables, decidesWorkers = false): Promise<void> {
    const port = FIRST_PORT + ++started;
    const options = {
      ...Object.fromEntries(Object.keys(sizeOptions()).map((name) => [name, undefined])),
      plugin_load_add: "group_replication.so",
      skip_name_resolve: "ON",
      // A waiting group would otherwise write its pages at the expense of the next one.
      innodb_idle_flush_pct: "0",
      group_replication_communication_stack: "MYSQL",
      group_replication_group_name: this.#name,
      group_replication_group_seeds: `127.0.0.1:${this.members[0]?.port ?? port}`,
      group_replication_local_address: `127.0.0.1:${port}`,
      group_replication_recovery_use_ssl: "ON",
      group_replication_ssl_mode: "REQUIRED",
      group_replication_start_on_boot: "OFF",
      group_replication_bootstrap_group: this.members.length === 0 ? "ON" : "OFF",
      ...Object.fromEntries(
        Object.entries(variables).map(([name, value]) => [name, String(value)]),
      ),
    };
    const server = await createMysqld({ port, serverId: port, options });
    this.members.push(server);
    rmSync(`${server.directory}/data`, { recursive: true });
    cpSync(`${source.directory}/data`, `${server.directory}/data`, { recursive: true });
    await server.start();
    if (decidesWorkers) await alignWorkersAsAgent(server);
    await server.query(`START GROUP_REPLICATION USER = 'root', PASSWORD = '${ROOT_PASSWORD}'`);
    await waitFor("the new member", 120_000, async () => {
      const rows = await server.query(
        "SELECT 1 FROM performance_schema.replication_group_members WHERE MEMBER_STATE = 'ONLINE'",
      );
      return rows.length === this.members.length || `${rows.length} are ONLINE`;
    });
  }

  /** Reads the data into each buffer pool, as far as it fits. */
  async warmUp({ tables }: Data): Promise<void> {
    await Promise.all(this.members.map(async (server) => {
      for (let table = 1; table <= tables; table++) {
        await server.query(`SELECT SUM(id) FROM sbtest.sbtest${table} FORCE INDEX (PRIMARY)`);
        await server.query(`SELECT SUM(k) FROM sbtest.sbtest${table} FORCE INDEX (k_${table})`);
      }
    }));
  }

  /** Returns the seconds until every member has the primary's transactions. */
  async catchUp(): Promise<number> {
    const start = performance.now();
    const [{ gtids } = {}] = await this.primary.query("SELECT @@gtid_executed gtids");
    await Promise.all(
      this.members.slice(1).map(async (server) => {
        const [{ late } = {}] = await server.query(
          `SELECT WAIT_FOR_EXECUTED_GTID_SET('${gtids}', 60) late`,
        );
        if (Number(late) !== 0) throw new Error(`${server.address} does not catch up`);
      }),
    );
    return (performance.now() - start) / 1000;
  }

  /** Needs cgroup v1. Returns the function that lifts the limit. */
  slowDisks(iops: number): () => void {
    const parent = cgroupFolder(this.primary.pid ?? NaN, "blkio");
    const { pids } = this;
    for (const pid of pids) {
      mkdirSync(`${parent}/bench-${pid}`);
      writeFileSync(`${parent}/bench-${pid}/cgroup.procs`, String(pid));
    }
    limitDisks(pids, iops, this.primary.directory);
    return () => {
      for (const pid of pids) {
        writeFileSync(`${parent}/cgroup.procs`, String(pid));
        rmdirSync(`${parent}/bench-${pid}`);
      }
    };
  }
}
