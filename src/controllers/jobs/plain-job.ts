// The Job of a program that speaks to the storage and to the members, such as one that dumps databases. Pure. Unlike one
// with a copy of all files it needs neither a server nor a volume of its own.

import type { Job, PodTemplateSpec } from "../../api/kinds.ts";
import type { ObjectMeta } from "../../kube/object.ts";
import { containerOf } from "./job-pod.ts";
import { renderJob, storageContainer } from "./storage-job.ts";
import type { Storage } from "./storage-volumes.ts";

export function renderPlainJob(
  metadata: ObjectMeta,
  template: PodTemplateSpec,
  { args, name, storage }: {
    /** Of its container. */
    readonly name: string;
    readonly args: readonly string[];
    readonly storage: Storage;
  },
): Job {
  const shared = template.spec.volumes ?? [];
  const mounts = containerOf(template, "config").volumeMounts ?? [];
  const { container, volumes } = storageContainer(template, {
    ...{ name, args },
    mounts: mounts.filter((mount) => shared.some((volume) => volume.name === mount.name)),
  }, storage);
  const pod = { containers: [container], volumes: [...shared, ...volumes] };
  return renderJob(metadata, template, storage, pod);
}
