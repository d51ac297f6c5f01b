// Has mysqld.sh signal mysqld, which runs in another container. This needs no login.

import { existsSync, rmSync, writeFileSync } from "node:fs";
import { type Clock, pollUntil } from "../../base/clock.ts";
import { SIGNAL_REQUEST_FILE } from "../init/wrapper-script.ts";

/** Returns once the signal is sent. @throws if the script ignores the request */
export async function signalServer(
  name: "KILL" | "TERM",
  { clock, runDirectory }: { readonly clock: Clock; readonly runDirectory: string },
): Promise<void> {
  const file = `${runDirectory}/${SIGNAL_REQUEST_FILE}`;
  // A stalled disk may have blocked all threads for asynchronous file access.
  writeFileSync(file, `${name}\n`);
  const poll = { clock, intervalMs: 500, timeoutMs: 15_000, signal: new AbortController().signal };
  if (await pollUntil(() => Promise.resolve(!existsSync(file)), poll)) return;
  rmSync(file, { force: true });
  throw new Error("the start script ignores the request; delete the Pod");
}
