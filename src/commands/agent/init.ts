// `agent init`: writes the configuration files and scripts that mysqld and the agent need. Every
// Pod start waits for this command, so it does not load the rest of the agent.

import type { Clock } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import type { AgentConfig } from "./flags.ts";
import { readMyCnfInputs } from "./inputs.ts";
import { writeMysqldStartupFiles } from "../../agent/init/init.ts";
import { readReplacementSettings, waitForMountedConfig } from "../../agent/init/mounted-config.ts";
import { renewServerCertificate } from "../../agent/init/server-certificate.ts";
import { instanceIdentityOf } from "../../agent/settings.ts";

export async function runAgentInit(
  config: AgentConfig,
  { clock, log }: { readonly clock: Clock; readonly log: Logger },
  signal: AbortSignal,
): Promise<void> {
  await waitForMountedConfig(config, clock, signal);
  const inputs = await readMyCnfInputs(config, instanceIdentityOf(config));
  await renewServerCertificate(inputs, clock.now());
  const replacement = await readReplacementSettings(config, inputs.settings.serverVersion);
  if (replacement) {
    log.warn("the changed settings are refused, so mysqld gets the last accepted ones");
  }
  await writeMysqldStartupFiles({ ...inputs, log, replacement });
}
