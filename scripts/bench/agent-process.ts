// The agent of an instance without a Pod, in a process of its own. It starts like `agent run`, but
// finds its peers on ports of 127.0.0.1. Without an argument, it only fills the compile cache.

import process from "node:process";
import { setFlagsFromString } from "node:v8";
import { loadConnection } from "../../src/access/connection.ts";
import { readAgentSettings } from "../../src/commands/agent/inputs.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { createLogger } from "../../src/base/log.ts";
import { connect } from "../../src/kube/client.ts";
import { API_REQUEST_TIMEOUT_MS, startAgent } from "../../src/commands/agent/run.ts";
import type { AgentLaunch } from "../../test/integration/agent-instance.ts";

const [launch] = process.argv.slice(2);
if (launch !== undefined) {
  const { config, firstPort, identity, kubeconfig } = JSON.parse(launch) as AgentLaunch;
  for (const flag of ["--no-opt", "--no-maglev", "--no-sparkplug"]) setFlagsFromString(flag);
  const write = (line: string) => void process.stderr.write(`${identity.podName} ${line}\n`);
  const log = createLogger({ level: "warn", format: "json", write, clock });
  const connection = await loadConnection({ kubeconfig, env: {}, log, clock });
  const endpointOf = (ordinal: number) => ({ host: "127.0.0.1", port: firstPort + ordinal });
  await startAgent({
    config,
    settings: await readAgentSettings(config),
    identity: { ...identity, endpointOf },
    client: connect(connection, {
      userAgent: "agent",
      limitMs: API_REQUEST_TIMEOUT_MS,
      log,
      clock,
    }),
    log,
    clock,
  }, new AbortController().signal);
}
