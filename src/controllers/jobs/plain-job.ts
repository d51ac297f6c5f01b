// A single-container Job that connects to the backup storage and the members, for example to dump
// databases. Unlike a physical backup, it needs no temporary server or scratch volume. Pure.

import type { Job, PodTemplateSpec } from "../../api/kinds.ts";
import type { ObjectMeta } from "../../kube/object.ts";
import { containerInTemplate } from "../member-template.ts";
import { containerWithBackupStorage, renderJob } from "./storage-job.ts";
import type { BackupStorageSettings } from "../storage-volumes.ts";
import { withUnfitMembers } from "./unfit-members.ts";

export function renderSingleContainerJob(
  metadata: ObjectMeta,
  template: PodTemplateSpec,
  { args, name, storage, unfitMembers = [] }: {
    /** The container's name. */
    readonly name: string;
    readonly args: readonly string[];
    readonly storage: BackupStorageSettings;
    readonly unfitMembers?: readonly string[];
  },
): Job {
  const shared = template.spec.volumes ?? [];
  const mounts = containerInTemplate(template, "config").volumeMounts ?? [];
  const { container, volumes } = containerWithBackupStorage(template, {
    name,
    args,
    mounts: mounts.filter((mount) => shared.some((volume) => volume.name === mount.name)),
  }, storage);
  const pod = {
    containers: [withUnfitMembers(container, unfitMembers)],
    volumes: [...shared, ...volumes],
  };
  return renderJob(metadata, template, storage, pod);
}
