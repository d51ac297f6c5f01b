// Publishes a Cluster's Databases and Users to its agents: creates the connection Secrets, writes the
// Role and the ConfigMap, and announces the revision on the Cluster.

import type { WantedApplications } from "../../api/agent/applications.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { clusters, users } from "../../api/group.ts";
import { APPLICATIONS_REVISION_ANNOTATION, CLUSTER_LABEL } from "../../api/labels.ts";
import { isControlledBy } from "../../api/owner.ts";
import type { KubeObject } from "../../kube/object.ts";
import { keyOf } from "../../kube/store.ts";
import { resourceTypeOf } from "../cluster/model/owned-objects.ts";
import type { RenderSettings } from "../cluster/render/context.ts";
import type { ControllerOptions } from "../options.ts";
import { type KubeWrite, performWrites, type WriteContext } from "../write/apply.ts";
import { describeFirstDifference } from "../write/difference.ts";
import { withAppliedHashAnnotation } from "../write/fingerprint.ts";
import { decideAcceptance } from "./accept.ts";
import { buildWantedApplications, renderAgentObjects } from "./render.ts";
import { type ApplicationsSnapshot, uidOf } from "./snapshot.ts";
import type { Publication } from "./status.ts";
import type { UserSecretTracker } from "./user-secrets.ts";

export type PublishContext = Pick<ControllerOptions, "stores"> & WriteContext & {
  readonly settings: RenderSettings;
  readonly tracker: UserSecretTracker;
  readonly signal: AbortSignal;
};

/** `previous` is the present content of the ConfigMap. @throws if a request fails */
export async function publishToAgents(
  snapshot: ApplicationsSnapshot & { readonly cluster: Cluster },
  previous: WantedApplications | undefined,
  context: PublishContext,
): Promise<Publication> {
  const { cluster, now, report } = snapshot;
  const { settings, signal, tracker } = context;
  await confirmDeletions(snapshot, previous, context);
  const acceptance = decideAcceptance(snapshot, previous);
  const secrets = await tracker.refresh(cluster, acceptance.users, signal);
  const passwords = new Map([...secrets].map(([uid, { password }]) => [uid, password]));
  const clusterUid = uidOf(cluster);
  const wanted = buildWantedApplications({
    clusterUid,
    restoreUid: cluster.status?.bootstrap?.restore?.uid,
    acceptance,
    passwords,
    previous,
    report,
    now,
  });
  const writes: KubeWrite[] = [];
  for (const object of renderAgentObjects({ cluster, settings }, wanted)) {
    writes.push(...await planApply(object, cluster, context));
  }
  const { failure } = await performWrites(writes, context, signal);
  if (failure !== undefined) throw failure.error;
  await announce(cluster, wanted, context);
  return { wanted, secrets, refusals: acceptance.refusals };
}

/** The agent locks the account of a User that is missing, so a lagging cache must not remove one. */
async function confirmDeletions(
  snapshot: ApplicationsSnapshot & { readonly cluster: Cluster },
  previous: WantedApplications | undefined,
  { client, signal }: PublishContext,
): Promise<void> {
  const known = new Set(snapshot.users.map(uidOf));
  const { namespace } = snapshot.cluster.metadata;
  for (const { object: name, uid } of previous?.users ?? []) {
    if (known.has(uid)) continue;
    const live = await client.of(users).get({ namespace, name }, signal);
    if (live?.metadata.uid === uid) throw new Error(`the User ${name} is not in the cache yet`);
  }
}

async function planApply(
  desired: KubeObject,
  cluster: Cluster,
  { client, recent, signal, stores }: PublishContext,
): Promise<KubeWrite[]> {
  const resource = resourceTypeOf(desired);
  const cached = stores.of(resource).get(keyOf(desired));
  // The cache holds only objects with the Cluster label.
  const live = cached
    ? recent.latest(cached)
    : await client.of(resource).get(desired.metadata, signal);
  if (live !== undefined && live.metadata.labels?.[CLUSTER_LABEL] !== cluster.metadata.name) {
    const { kind, metadata: { name } } = desired;
    throw new Error(`the ${kind} ${name} does not belong to the Cluster: delete or rename it`);
  }
  const object = withAppliedHashAnnotation(desired);
  const reason = live && isControlledBy(live, cluster)
    ? describeFirstDifference(object, live)
    : "missing";
  if (reason === undefined) return [];
  return [{ type: "apply", resource, object, reason, skipAfterFailure: true, live }];
}

async function announce(
  { metadata }: Cluster,
  { revision }: WantedApplications,
  { client, recent, signal }: PublishContext,
): Promise<void> {
  if (metadata.annotations?.[APPLICATIONS_REVISION_ANNOTATION] === String(revision)) return;
  const annotations = { [APPLICATIONS_REVISION_ANNOTATION]: String(revision) };
  const body = { metadata: { uid: metadata.uid, annotations } };
  recent.note(await client.of(clusters).patch(metadata, { body }, signal));
}
