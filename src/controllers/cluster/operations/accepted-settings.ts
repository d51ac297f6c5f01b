// Derives the ConfigMap's entry for the last accepted settings (api/agent/accepted-settings.ts).

import {
  ACCEPTED_SETTINGS_KEY,
  type AcceptedSettings,
  parseAcceptedSettings,
} from "../../../api/agent/accepted-settings.ts";
import { parseJson } from "../../../base/json.ts";
import { changePreventsRejoin, describeIgnoredMysqldSettings } from "../model/server-settings.ts";
import { type ClusterSnapshot, configMapDataOf, ownedStatefulSet } from "../model/snapshot.ts";
import { AGENT_SETTINGS_CONFIG_MAP_KEY } from "../render/objects.ts";
import { preflightHash } from "./preflight.ts";

/** A ConfigMap holds at most 1 MiB. */
const MAX_USER_TEXT_LENGTH = 100_000;

export function deriveAcceptedSettings(snapshot: ClusterSnapshot): AcceptedSettings | undefined {
  const { cluster, configHash, pods, reports, userText = "" } = snapshot;
  const data = configMapDataOf(snapshot);
  const [settings, statefulSet] = [data[AGENT_SETTINGS_CONFIG_MAP_KEY], ownedStatefulSet(snapshot)];
  const known = parseAcceptedSettings(data[ACCEPTED_SETTINGS_KEY]);
  if (!settings || !statefulSet || !configHash) return known;
  const { trial } = cluster.status ?? {};
  const isInEffect = trial === undefined && pods.length > 0 && pods.every(({ metadata }) => {
    const { pending = [], pendingBy, state } = reports.get(metadata.name) ?? {};
    return state === "Online" && pendingBy === configHash && pending.length === 0;
  });
  const isMalformed = describeIgnoredMysqldSettings(snapshot, true).length > 0;
  if (isInEffect && !isMalformed) {
    const { mysqld, serverVersion: version } =
      parseJson(settings) as Record<string, unknown> | undefined ?? {};
    return userText.length > MAX_USER_TEXT_LENGTH
      ? undefined
      : parseAcceptedSettings(JSON.stringify({ version, userText, mysqld }));
  }
  if (known === undefined) return undefined;
  const state = trial?.of === preflightHash(snapshot, statefulSet) ? trial.state : undefined;
  // The refusal outlasts the preflight check's status, which ends when all members are stopped.
  const isRefused = isMalformed || state === "Failed" ||
    known.refused === configHash && state !== "Passed" ||
    [...reports.values()].some(({ pending }) => pending?.some(changePreventsRejoin));
  return { ...known, refused: isRefused ? configHash : undefined };
}
