// Runs sysbench against a Cluster's Service, from the control plane's network.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { inNamespace } from "../../fixtures/kubernetes/network.ts";
import { read } from "./api.ts";
import { type Database, rootPassword } from "./database.ts";
import { ROOT, run } from "./kubectl.ts";

export type SysbenchRun = {
  /** A workload such as oltp_read_write. */
  readonly workload: string;
  readonly command?: "prepare" | "run" | "cleanup";
  readonly service?: "primary" | "replicas";
  /** sysbench's options without dashes, such as `threads` and `time`. */
  readonly options: Readonly<Record<string, string | number>>;
};

export type SysbenchResult = {
  readonly transactions: number;
  readonly perSecond: number;
  readonly p99Ms: number;
  readonly reconnects: number;
};

/** For the Cluster's spec. Debian's sysbench uses TLS only with a client certificate. */
export const ADMITS_SYSBENCH = { mysqld: { require_secure_transport: "OFF" } };

/** Installs Debian's sysbench if it is missing. */
export async function installSysbench(): Promise<void> {
  const script = `cd ${ROOT}/fixtures/kubernetes; . ./paths.sh; . ./say.sh; ` +
    "need_programs sysbench:sysbench";
  const { status, stderr } = await run(["bash", "-c", script], { limitMs: 600_000 });
  if (status !== 0) throw new Error(`cannot install sysbench: ${stderr}`);
}

/** Runs as root, in the database `sbtest` unless the options name another. @throws on any error */
export async function sysbench(database: Database, what: SysbenchRun): Promise<SysbenchResult> {
  const { command = "run", options, service = "primary", workload } = what;
  const { name, namespace } = database;
  const path = `/api/v1/namespaces/${namespace}/services/${name}-${service}`;
  const { spec } = await read<{ spec: { clusterIP: string } }>(path);
  const folder = mkdtempSync(join(tmpdir(), "sysbench-"));
  try {
    const file = join(folder, "login");
    writeFileSync(file, `mysql-password=${await rootPassword(database)}\n`, { mode: 0o600 });
    const all = { "mysql-host": spec.clusterIP, "mysql-user": "root", percentile: 99, ...options };
    const { status, stderr, stdout } = await run([
      ...inNamespace(`${process.env["PREFIX"] ?? "mo"}-cp`),
      ...["sysbench", `--config-file=${file}`],
      ...Object.entries(all).map(([option, value]) => `--${option}=${value}`),
      ...[workload, command],
    ], { limitMs: (Number(options["time"] ?? 0) + 900) * 1000 });
    if (status !== 0) throw new Error(`sysbench ${workload}: ${stdout.slice(-1500)}${stderr}`);
    return parseSysbenchOutput(stdout);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

export function parseSysbenchOutput(text: string): SysbenchResult {
  const number = (pattern: RegExp): number => Number(pattern.exec(text)?.[1]);
  return {
    transactions: number(/transactions: +(\d+)/),
    perSecond: number(/transactions: +\d+ +\(([\d.]+) per sec/),
    p99Ms: number(/99th percentile: +([\d.]+)/),
    reconnects: number(/reconnects: +(\d+)/),
  };
}
