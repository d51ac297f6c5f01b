// The agent's watches, by which it notices a switchover request or an edited primary Service at once.
// It also polls both objects, because a watch can stop delivering events without an error.

import type { ContextFields } from "../../agent/context.ts";
import type { ClusterResourceClient } from "../../agent/observe/cluster.ts";
import type { RoleLabelWriter } from "../../agent/publish/roles.ts";
import { clusters } from "../../api/group.ts";
import { services } from "../../api/kinds.ts";
import type { KubeObject } from "../../kube/object.ts";
import { watch, type WatchOptions } from "../../kube/watch.ts";

type Options = ContextFields<"client" | "clock" | "identity" | "log" | "primaryService"> & {
  readonly cluster: Pick<ClusterResourceClient, "facts" | "noteChange">;
  readonly roles: Pick<RoleLabelWriter, "noteService">;
};

export function startWatches(options: Options, signal: AbortSignal): void {
  const { client, clock, cluster, identity, log, primaryService, roles } = options;
  const watchOne = <T extends KubeObject>(
    name: string,
    how: Pick<WatchOptions<T>, "deferred" | "take" | "type">,
  ): void => {
    const target = { namespace: identity.namespace, fieldSelector: `metadata.name=${name}` };
    // A watch rejects only when `signal` is aborted.
    watch({ client, clock, log, ...target, ...how }, signal).catch(() => {});
  };
  watchOne(identity.clusterName, {
    type: clusters,
    deferred: true,
    take: ({ type }) => type === "apply" && cluster.noteChange(),
  });
  if (primaryService === null) return;
  watchOne(primaryService, {
    type: services,
    take: (event) =>
      event.type === "apply" && !event.unreadable &&
      roles.noteService(event.object, cluster.facts?.upgradeCandidate),
  });
}
