// `kubectl mysql backup list`: a Cluster's Backups and its recovery window.

import { type Backup, isLogicalDump } from "../../api/backup/backup.ts";
import { describeLackOfUpload } from "../../api/backup/damage.ts";
import { snapshotClassOf } from "../../api/backup/volume-snapshot.ts";
import { formatTable } from "../../base/table.ts";
import type { PluginCommandResult } from "../cli/command.ts";
import { wrap } from "../cli/wrap.ts";
import { getCluster, resolveClusterName } from "../cluster-commands.ts";
import { createOptionalReader, type Kubectl, KubectlError } from "../kubectl.ts";
import { renderWindow } from "../status-text.ts";
import { BACKUP_RESOURCE } from "./now.ts";
import { classifyBackup } from "./state.ts";

function methodOf({ spec, status }: Pick<Backup, "spec" | "status">): string {
  if (snapshotClassOf(spec) !== undefined) return "snapshot";
  return isLogicalDump(spec ?? {}) ? "dump" : status?.base ? "differential" : "physical";
}

export function listBackups(kubectl: Kubectl, [given]: readonly string[]): PluginCommandResult {
  const name = resolveClusterName(kubectl, given);
  const createdAt = ({ metadata }: Backup): string => metadata.creationTimestamp ?? "";
  const timeOf = (one: Backup): string => one.status?.timeCompleted ?? createdAt(one);
  const items = kubectl.get<{ items: Backup[] }>(BACKUP_RESOURCE).items
    .filter(({ spec }) => spec?.cluster.name === name)
    .toSorted((a, b) => timeOf(a).localeCompare(timeOf(b)))
    .map((backup) => ({ ...backup, ...classifyBackup(backup) }));
  // Backups outlive their Cluster.
  const { notShown, optional } = createOptionalReader();
  const cluster = optional("Recovery window", () => getCluster(kubectl, name));
  if (cluster === undefined && items.length === 0) {
    throw new KubectlError([`No Backup names Cluster ${name}.`, ...notShown].join("\n"));
  }
  const recoveryWindow = cluster?.status?.recoveryWindow;
  const nameAt = (location: string): string =>
    items.find(({ status }) => status?.outcome?.location === location)?.metadata.name ?? location;
  const rows = items.map(({ metadata, spec, state, status }) => [
    metadata.name,
    state,
    methodOf({ spec, status }),
    status?.timeCompleted ?? "",
    status?.size ?? "",
    status?.storedSize ?? "",
    status?.volumeSnapshot
      ? `VolumeSnapshot/${status.volumeSnapshot.name}`
      : status?.outcome?.location ?? "",
    status?.base ? nameAt(status.base) : "",
  ]);
  const head = ["NAME", "STATE", "METHOD", "COMPLETED", "SIZE", "STORED", "LOCATION", "BASE"];
  const notes = items.flatMap(({ metadata, note }) =>
    note ? wrap(`${metadata.name}: ${note}`) : []
  );
  const cause = cluster?.spec?.archive ? "nothing is archived yet" : "spec.archive is not set";
  const hasSnapshot = items.some(({ status }) => status?.volumeSnapshot);
  const parts = [
    rows.length > 0 ? formatTable([head, ...rows]) : `Cluster ${name} has no Backup objects.`,
    notes.join("\n"),
    hasSnapshot && wrap(describeLackOfUpload(items) ?? ""),
    notShown[0] ?? (renderWindow(recoveryWindow) || `Recovery window: none, because ${cause}`),
  ];
  return {
    text: `${parts.filter(Boolean).join("\n\n")}\n`,
    data: { items, recoveryWindow, notShown },
  };
}
