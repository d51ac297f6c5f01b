// Reads the mounted settings that both `agent init` and `agent run` start from.

import { readFile } from "node:fs/promises";
import { SETTINGS_FILE } from "../../agent/init/mounted-config.ts";
import { type AgentSettings, type Identity, parseAgentSettings } from "../../agent/settings.ts";
import type { AgentConfig } from "./flags.ts";

const TEMPORARY_DIRECTORY = "/tmp";

/** Reads the inputs from which the server's option files are rendered. */
export async function readMyCnfInputs(config: AgentConfig, identity: Identity) {
  return {
    ...config,
    identity,
    settings: await readAgentSettings(config),
    temporaryDirectory: TEMPORARY_DIRECTORY,
    userConfigFiles: [config.userConfigFile],
  };
}

export async function readAgentSettings(config: AgentConfig): Promise<AgentSettings> {
  const file = `${config.configDirectory}/${SETTINGS_FILE}`;
  try {
    return parseAgentSettings(await readFile(file, "utf8"));
  } catch (cause) {
    throw new Error(`Cannot read the operator's settings from ${file}`, { cause });
  }
}
