// Prepares a Cluster for being created again without its status, and completes one that was
// (api/agent/recreation.ts).

import {
  findInheritedRecord,
  type GroupRecord,
  listInheritedWaivers,
} from "../../../api/agent/recreation.ts";
import type { Cluster } from "../../../api/cluster/cluster.ts";
import { GROUP_ANNOTATION } from "../../../api/labels.ts";
import type { KubeWrite } from "../../write/apply.ts";
import { clusterStatusPatch } from "../../write/status.ts";
import { annotationPatch } from "./switchover.ts";

export function planRecreationWrites(cluster: Cluster): KubeWrite[] {
  const waivers = listInheritedWaivers(cluster);
  if (waivers.length === 0) return planGroupRecord(cluster);
  const reason = `an earlier Cluster has left ${waivers.join(", ")}`;
  return [annotationPatch(cluster, Object.fromEntries(waivers.map((one) => [one, null])), reason)];
}

function planGroupRecord(cluster: Cluster): KubeWrite[] {
  const { metadata, status: { bootstrap, caSecret, restoredTo, warnings } = {} } = cluster;
  const groupName = bootstrap?.groupName;
  // Without volumes, no data outlives the Pods.
  const isEphemeral = warnings?.some(({ reason }) => reason === "EphemeralStorage");
  if (groupName === undefined || isEphemeral) return [];
  const inherited = findInheritedRecord(cluster);
  if (inherited?.groupName === groupName && inherited.restoredTo && restoredTo === undefined) {
    const reason = "the data still comes from a restore that has a warning";
    return [clusterStatusPatch(cluster, { restoredTo: inherited.restoredTo }, reason)];
  }
  const record: GroupRecord = {
    clusterUid: metadata.uid ?? "",
    groupName,
    caSecret,
    ...(restoredTo?.warning !== undefined && { restoredTo }),
  };
  const value = JSON.stringify(record);
  if (metadata.annotations?.[GROUP_ANNOTATION] === value) return [];
  const reason = "its annotations do not record its group";
  return [annotationPatch(cluster, { [GROUP_ANNOTATION]: value }, reason)];
}
