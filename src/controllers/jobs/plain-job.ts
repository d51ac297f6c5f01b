// A single-container Job that connects to the backup storage and the members, for example to dump
// databases. Unlike a physical backup, it needs no temporary server or scratch volume. Pure.

import type { Job, PodTemplateSpec } from "../../api/kinds.ts";
import type { ObjectMeta } from "../../kube/object.ts";
import { containerOf } from "./job-pod.ts";
import { renderJob, storageContainer } from "./storage-job.ts";
import type { Storage } from "./storage-volumes.ts";

export function renderSingleContainerJob(
  metadata: ObjectMeta,
  template: PodTemplateSpec,
  { args, name, storage }: {
    /** The container's name. */
    readonly name: string;
    readonly args: readonly string[];
    readonly storage: Storage;
  },
): Job {
  const shared = template.spec.volumes ?? [];
  const mounts = containerOf(template, "config").volumeMounts ?? [];
  const { container, volumes } = storageContainer(template, {
    name,
    args,
    mounts: mounts.filter((mount) => shared.some((volume) => volume.name === mount.name)),
  }, storage);
  const pod = { containers: [container], volumes: [...shared, ...volumes] };
  return renderJob(metadata, template, storage, pod);
}
