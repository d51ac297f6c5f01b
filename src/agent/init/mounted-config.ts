// Identifies the version of the configuration that is mounted in this Pod. The kubelet mounts
// ConfigMaps from its cache, so even a new Pod can get an old version, for example after an outage
// of the API server.

import { readFile } from "node:fs/promises";
import {
  ACCEPTED_SETTINGS_KEY,
  type AcceptedSettings,
  parseAcceptedSettings,
} from "../../api/agent/accepted-settings.ts";
import { hashConfigTexts } from "../../api/agent/instance-report.ts";
import type { Clock } from "../../base/clock.ts";
import { StaleConfigError } from "../../base/errors.ts";
import { readOptionalFile } from "./files.ts";

type ConfigFiles = { readonly configDirectory: string; readonly userConfigFile: string };

export const SETTINGS_FILE = "cluster.json";
const POLL_INTERVAL_MS = 1_000;
/** The kubelet can take minutes to refresh a running Pod's volumes, so a new Pod is faster. */
const TIMEOUT_MS = 20_000;

export async function readMountedConfigHash(files: ConfigFiles): Promise<string> {
  return hashConfigTexts(
    await readFile(`${files.configDirectory}/${SETTINGS_FILE}`, "utf8"),
    await readOptionalFile(files.userConfigFile),
  );
}

/**
 * Waits until the mounted configuration has the hash `configHash`, unless that is "".
 * @throws StaleConfigError after the timeout, or if the signal is aborted
 */
export async function waitForMountedConfig(
  config: ConfigFiles & { readonly configHash: string },
  clock: Pick<Clock, "sleep">,
  signal: AbortSignal,
): Promise<void> {
  if (config.configHash === "") return;
  const stale = new StaleConfigError("The node still has an earlier version of the ConfigMaps");
  let waitedMs = 0;
  while (await readMountedConfigHash(config) !== config.configHash) {
    if (waitedMs >= TIMEOUT_MS) throw stale;
    await clock.sleep(POLL_INTERVAL_MS, signal).catch(() => Promise.reject(stale));
    waitedMs += POLL_INTERVAL_MS;
  }
}

/** The settings to start with instead of the mounted ones, if the operator has refused those. */
export async function readReplacementSettings(
  config: ConfigFiles & { readonly configHash: string },
  version: string,
): Promise<AcceptedSettings | undefined> {
  if (config.configHash !== "") return undefined; // the preflight check must see the change
  const accepted = parseAcceptedSettings(
    await readOptionalFile(`${config.configDirectory}/${ACCEPTED_SETTINGS_KEY}`),
  );
  const isNeeded = accepted?.version === version &&
    accepted.refused === await readMountedConfigHash(config);
  return isNeeded ? accepted : undefined;
}
