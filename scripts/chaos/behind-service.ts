// Watches the EndpointSlices of the primary Service for moments with more than one ready Pod.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import type { Database } from "../../test/e2e/database.ts";
import { kubectlArgv } from "../../test/e2e/kubectl.ts";

/** Watches until the teardown. The returned function reports how often that has happened. */
export function watchPrimaryService(
  t: { teardown(end: () => Promise<void>): void },
  { namespace, name }: Database,
): () => { twoBehind: number } {
  const ready = "{.endpoints[?(@.conditions.ready==true)].addresses[*]}";
  const selector = ["-l", `kubernetes.io/service-name=${name}-primary`];
  const watch = ["get", "endpointslices", ...selector, "-w", "-o", `jsonpath=${ready}{"\\n"}`];
  const [program = "", ...argv] = [...kubectlArgv(), "-n", namespace, ...watch];
  let twoBehind = 0;
  let ended = false;
  let child: ChildProcess;
  const start = () => {
    child = spawn(program, argv, { stdio: ["ignore", "pipe", "ignore"] });
    let rest = "";
    child.stdout?.on("data", (chunk) => {
      const lines = `${rest}${chunk}`.split("\n");
      rest = lines.pop() ?? "";
      twoBehind += lines.filter((line) => line.trim().split(/\s+/).length > 1).length;
    });
    // Restart the watch, because it ends when the connection to the API server breaks.
    child.on("exit", () => ended || setTimeout(start, 1000));
  };
  start();
  t.teardown(async () => {
    ended = true;
    const gone = once(child, "exit");
    if (child.exitCode === null && child.signalCode === null && child.kill("SIGKILL")) await gone;
  });
  return () => ({ twoBehind });
}
