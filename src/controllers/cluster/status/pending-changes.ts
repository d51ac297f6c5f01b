// Finds the configuration changes that have not reached every member yet, and describes what is
// needed to apply them.
//
// A change is pending until the agent has set the variable or the member has restarted
// (operations/rolling-restart.ts). Settings that the operator ignores never count as pending.

import { isOnEmptyDir } from "../../../api/cluster/volume-move.ts";
import type { Pod } from "../../../api/kinds.ts";
import {
  classifySettingChange,
  isAppliedByRestart,
  type SettingChangeKind,
  VARIABLES_THAT_MUST_MATCH_FOR_CLONE,
} from "../model/server-settings.ts";
import { deriveInstances } from "../model/instances.ts";
import { hasEarlierRootSecret } from "../model/maintenance.ts";
import { type ClusterSnapshot, ownedStatefulSet } from "../model/snapshot.ts";
import { classifyPodChange } from "../operations/in-place/pod-change.ts";
import { differsFromPodTemplate } from "../operations/replace-stuck-pods.ts";
import type { Rollout } from "../operations/rolling-restart.ts";

export type PendingChanges = {
  /** The changed items, mostly server variable names, sorted. */
  readonly changes: readonly string[];
  /** The members that lack at least one of the changes. */
  readonly members: readonly string[];
};

/** Advice for the changes that a restart does not apply. */
const ADVICE_BY_CHANGE_KIND: readonly {
  readonly kind: SettingChangeKind;
  readonly text: string;
}[] = [
  {
    kind: "fixedAtInitialization",
    text: "A server with existing data cannot start with the new value: revert the change",
  },
  {
    kind: "fixedForGroup",
    text: "The group would reject a member with the new value: revert the change",
  },
  {
    kind: "rootPassword",
    text: "The server keeps the old root password. " +
      "Run ALTER USER 'root'@'%' to set the password that is in the Secret",
  },
];

export function findPendingChanges(snapshot: ClusterSnapshot): PendingChanges {
  // A desired member count of 0 makes deriveInstances return only the members that have a Pod.
  const instances = deriveInstances(snapshot.cluster.metadata.name, 0, snapshot);
  const outdated = instances.flatMap(({ name, pod, report }) => {
    if (pod === undefined || pod.metadata.deletionTimestamp !== undefined) return [];
    const changes = [...report?.pending ?? [], ...describeTemplateChange(pod, snapshot)];
    return changes.length === 0 ? [] : [{ name, changes }];
  });
  return {
    changes: [...new Set(outdated.flatMap(({ changes }) => changes))].sort(),
    members: outdated.map(({ name }) => name),
  };
}

function describeTemplateChange(pod: Pod, snapshot: ClusterSnapshot): string[] {
  const template = ownedStatefulSet(snapshot)?.spec.template;
  if (template === undefined || !differsFromPodTemplate(pod, snapshot)) return [];
  const change = classifyPodChange(pod, template);
  return change === "resize" ? [] : [change === "settings" ? "spec.mysqld" : "the Pod template"];
}

/**
 * Returns the first sentence of the RestartNeeded message. That sentence lists the changes but not
 * the members, so it stays the same during a rolling restart.
 */
export function describeChangedSettings({ changes }: PendingChanges): string {
  return `Changed: ${changes.join(", ")}. `;
}

/** The RestartNeeded message of the condition Applied; undefined if no change is pending. */
export function describePendingChanges(
  snapshot: ClusterSnapshot,
  rollout: Rollout | undefined,
): string | undefined {
  const pending = findPendingChanges(snapshot);
  const { changes, members } = pending;
  if (members.length === 0) return undefined;
  const kinds = new Set(changes.map(classifySettingChange));
  const sentences = [
    `Not yet applied to ${withUnresizedMembers(members, snapshot).join(", ")}`,
    ...ADVICE_BY_CHANGE_KIND.filter(({ kind }) => kinds.has(kind)).map(({ text }) => text),
  ];
  if (hasEarlierRootSecret(snapshot)) {
    sentences.push("Root's new password takes effect when a restarted member becomes the primary");
  }
  const needRestart = findSettingsThatNeedRestart(snapshot);
  if (needRestart.length > 0) {
    sentences.push(`A restart is needed for ${needRestart.join(", ")}`);
  }
  if (rollout !== undefined) sentences.push(describeRollout(rollout));
  else if (changes.some(isAppliedByRestart)) sentences.push(describeManualRestart(snapshot));
  const cloneSettings = changes.filter((change) => VARIABLES_THAT_MUST_MATCH_FOR_CLONE.has(change));
  if (cloneSettings.length > 0) {
    sentences.push(
      `Until every member has the same ${cloneSettings.join(" and ")}, members cannot be cloned ` +
        "from each other: do not delete a volume during that time",
    );
  }
  return describeChangedSettings(pending) + sentences.join(". ");
}

/** A member that waits for an in-place resize needs no restart, but also lacks the change. */
function withUnresizedMembers(members: readonly string[], snapshot: ClusterSnapshot): string[] {
  const template = ownedStatefulSet(snapshot)?.spec.template;
  const unresized = snapshot.pods.filter((pod) =>
    pod.metadata.deletionTimestamp === undefined && classifyPodChange(pod, template) === "resize"
  );
  return [...new Set([...members, ...unresized.map(({ metadata }) => metadata.name)])].sort();
}

/** The changed settings that an agent could not set at run time. */
function findSettingsThatNeedRestart({ reports }: ClusterSnapshot): string[] {
  const names = [...reports.values()].flatMap(({ liveSettings, needRestart = [] }) =>
    liveSettings === "impossible" ? needRestart : []
  );
  return [...new Set(names)].filter(isAppliedByRestart).sort();
}

export function describeRollout({ blocker, isLive, members, rejoin }: Rollout): string {
  const names = members.map(({ pod }) => pod.metadata.name).join(", ");
  let summary = `Rolling restart of ${names}`;
  if (isLive) summary = `Changing server variables on ${names}, if possible without a restart`;
  if (rejoin) summary = `Rejoining ${names}, because ${members[0]?.why}`;
  return blocker === undefined ? summary : `${summary}. ${blocker.message}`;
}

function describeManualRestart({ cluster, parsed, pods }: ClusterSnapshot): string {
  const { name, namespace } = cluster.metadata;
  if (pods.length === 1 && pods.some(isOnEmptyDir)) {
    return "The change takes effect when the Pod is recreated, but without " +
      "a volume, recreating the Pod deletes the data";
  }
  if (parsed.ok && parsed.spec.stopped) return "The change takes effect when the Cluster starts";
  return "The change takes effect when each Pod is recreated. To start a rolling restart: " +
    `kubectl -n ${namespace} rollout restart statefulset ${name}`;
}
