// Uses `mysqladmin ping` to distinguish a server that is down from one that rejects the agent's
// login. Each ping starts a process, so the agent pings only while it has no SQL session. A ping
// says nothing about Group Replication. Pings also fail during crash recovery, and during the
// restart that follows a clone.

import type { Exec, ExecRequest, ExecResult } from "./exec.ts";
import type { Endpoint } from "./shell/request.ts";

export type PingResult =
  | "alive" // the server answers, even if only with an error
  | "down" // the connection fails or times out
  | "unusable"; // mysqladmin failed for another reason

/** Pure: builds the command line of mysqladmin. */
export function buildPingCommand(
  server: Endpoint,
  paths: { file: string; optionFile: string; path: string },
): ExecRequest {
  return {
    file: paths.file,
    args: [
      `--defaults-file=${paths.optionFile}`,
      "--connect-timeout=3",
      `--host=${server.host}`,
      `--port=${server.port}`,
      "ping",
    ],
    env: { PATH: paths.path, LC_ALL: "C.UTF-8" },
    timeoutMs: 10_000,
    killAfterMs: 2_000,
  };
}

/**
 * Pure: interprets the result of `mysqladmin ping`. Exit code 0 means that the server answered,
 * even if with an error. For other exit codes, the client's error number shows whether the server
 * is down.
 */
export function parsePingResult(result: ExecResult): PingResult {
  if (result.code === 0) return "alive";
  // 2002 and 2003: no listener. 2005: unknown host. 2013: connection lost before the handshake.
  const down = /\b(2002|2003|2005|2013)\b|Can't connect|Lost connection/.test(result.stderr);
  return down || result.timedOut ? "down" : "unusable";
}

/** Runs `mysqladmin ping` to find out whether the server answers. */
export async function pingServer(
  exec: Exec,
  server: Endpoint,
  paths: { file: string; optionFile: string; path: string },
  signal: AbortSignal,
): Promise<PingResult> {
  return parsePingResult(await exec(buildPingCommand(server, paths), signal));
}
