// Starts mysql and mysqldump against a Cluster's members, through `kubectl exec`.

import { text } from "node:stream/consumers";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { podName, primaryServiceName } from "../../api/names.ts";
import { DumpError } from "../../mysql/dump/statement-reader.ts";
import type { StreamingProcess } from "../../mysql/pipe.ts";
import { NO_QUERY_LIMITS_FLAG } from "../../mysql/query-limits.ts";
import type { Kubectl } from "../kubectl.ts";
import { findOnlinePod, prepareMysqlClient, readRootLogin } from "../mysql-client.ts";
import type { Progress } from "./progress.ts";

/** The API server applies this default to a Cluster that has a spec. */
const DEFAULT_MEMBERS = 3;

export interface Members {
  /** Every member that the Cluster should have. */
  list(): readonly { readonly name: string; readonly isOnline: boolean }[];
  /** Starts mysql as root, connected to the named member or else to the primary. */
  startClient(flags: readonly string[], member?: string): StreamingProcess;
  /** Starts mysqldump as root, connected to the primary. */
  startDump(flags: readonly string[]): StreamingProcess;
}

export type TransferOptions = {
  readonly file: string;
  readonly database: string | undefined;
  readonly definer: string | undefined;
  readonly progress: Progress;
};

export const CLIENT_FLAGS: readonly string[] = [
  // Passes every byte unchanged, and disables the client's commands that run programs or read files.
  "--binary-mode",
  "--local-infile=0",
  "--comments",
  "--skip-force",
  "--skip-reconnect",
  "--connect-timeout=30",
  "--max-allowed-packet=1G",
  "--batch",
  "--raw",
  "--skip-column-names",
  NO_QUERY_LIMITS_FLAG,
];

export function connectThroughKubectl(kubectl: Kubectl, getCluster: () => Cluster): Members {
  const noMemberOnline = ({ metadata: { name } }: Cluster): DumpError =>
    new DumpError(`no member of ${name} is ONLINE; run kubectl mysql status ${name}`);
  return {
    list() {
      const { metadata, spec, status } = getCluster();
      return Array.from({ length: spec?.members ?? DEFAULT_MEMBERS }, (_, ordinal) => {
        const name = podName(metadata.name, ordinal);
        const instance = status?.instances?.find((candidate) => candidate.name === name);
        return { name, isOnline: instance?.state === "Online" };
      });
    },
    startClient(flags, member) {
      const cluster = getCluster();
      const args = prepareMysqlClient(kubectl, cluster, { flags, member });
      if (args === undefined) throw noMemberOnline(cluster);
      return kubectl.start(args, /^ERROR \d+/);
    },
    startDump(flags) {
      const cluster = getCluster();
      const pod = findOnlinePod(cluster);
      if (pod === undefined) throw noMemberOnline(cluster);
      const login = readRootLogin(kubectl, cluster);
      // The operator's image always has mysqldump, but a server image may lack it.
      const program = kubectl.start([
        ...["exec", "--stdin", pod, "--container=agent", "--", "mysqldump"],
        ...[
          "--defaults-file=/dev/stdin",
          `--host=${primaryServiceName(cluster.metadata.name)}`,
          ...flags,
        ],
      ]);
      sendInput(program, login);
      return program;
    },
  };
}

/** Runs a query with a small result, and returns one line for each row. @throws DumpError */
export async function queryLines(
  members: Members,
  sql: string,
  member?: string,
): Promise<string[]> {
  const client = members.startClient(CLIENT_FLAGS, member);
  sendInput(client, `${sql};\n`);
  const [output, { code, stderr }] = await Promise.all([text(client.stdout), client.end]);
  if (code !== 0) throw new DumpError(stderr.trim() || "the mysql client was killed");
  return output.split("\n").filter((line) => line !== "");
}

function sendInput({ stdin }: StreamingProcess, input: string): void {
  stdin.on("error", () => {}); // The exit code reports a program that ended without reading.
  stdin.end(input);
}
