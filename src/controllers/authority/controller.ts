// The controller that replaces a Cluster's generated CA on request, and writes `status.caReplacement`.

import type { Cluster } from "../../api/cluster/cluster.ts";
import { describeDisabledFeature, listDisabledFeatures } from "../../api/disabled-features.ts";
import { clusters } from "../../api/group.ts";
import { configMaps, secrets } from "../../api/kinds.ts";
import { REPLACE_CA_ANNOTATION } from "../../api/labels.ts";
import { caSecretName } from "../../api/names.ts";
import { isControlledBy } from "../../api/owner.ts";
import { describeError } from "../../base/errors.ts";
import { sameJson } from "../../base/json.ts";
import { keyOf } from "../../kube/store.ts";
import { generateAuthority } from "../../pki/certificates.ts";
import { Controller } from "../../runtime/controller.ts";
import type { Stores } from "../../runtime/stores.ts";
import type { ControllerOptions } from "../options.ts";
import { hasPublished } from "../published.ts";
import { decodeSecret, encodeSecretPatch } from "../secret-data.ts";
import { findLoadedAuthorities } from "./loaded.ts";
import {
  planReplacement,
  type ReplacementFacts,
  type ReplacementPlan,
  waitingBecause,
} from "./plan.ts";

const POLL_INTERVAL_MS = 5_000;

const isReplacing = ({ metadata, status }: Cluster): boolean =>
  (metadata.annotations?.[REPLACE_CA_ANNOTATION] ?? status?.caReplacement) !== undefined;

export type AuthorityOptions = ControllerOptions & {
  /** By name, the hash of the ca.crt in the connection Secret of each of the Cluster's Users. */
  readonly findUserAuthorities?:
    | ((cluster: Cluster, stores: Stores) => ReplacementFacts["users"])
    | undefined;
};

export function createAuthorityController(options: AuthorityOptions): Controller {
  return new Controller({
    ...options,
    name: "authority",
    sources: [
      { type: clusters, keys: (cluster) => isReplacing(cluster) ? [keyOf(cluster)] : [] },
      // This only delays the first reconcile until the published Users are known.
      { type: configMaps, keys: () => [] },
    ],
    async reconcile(key, { retryWithin }, signal) {
      const stored = options.stores.of(clusters).get(key);
      // A stale annotation could withdraw the wrong CA.
      const cluster = stored && await options.client.of(clusters).get(stored.metadata, signal);
      if (cluster === undefined || !isReplacing(cluster)) return {};
      retryWithin(POLL_INTERVAL_MS);
      await reconcile(cluster, options, signal);
      return { requeueAfterMs: POLL_INTERVAL_MS };
    },
  });
}

async function reconcile(
  cluster: Cluster,
  { client, clock, features, findUserAuthorities, stores }: AuthorityOptions,
  signal: AbortSignal,
): Promise<void> {
  const { metadata, spec, status } = cluster;
  const ref = { namespace: metadata.namespace, name: caSecretName(metadata.name) };
  const found = status?.caSecret ? await client.of(secrets).get(ref, signal) : undefined;
  const isOwned = found !== undefined && isControlledBy(found, cluster);
  const plan = planReplacement({
    request: metadata.annotations?.[REPLACE_CA_ANNOTATION],
    isPaused: spec?.paused === true,
    secret: isOwned ? decodeSecret(found) : {},
    unowned: isOwned ? undefined : found?.metadata.name,
    members: findLoadedAuthorities(cluster, stores),
    users: findUserAuthorities?.(cluster, stores) ?? new Map(),
    whyUsersUnmanaged: hasPublished(["users"], cluster, stores.of(configMaps))
      ? describeDisabledFeature("applications", listDisabledFeatures(features))
      : undefined,
  }, () => generateAuthority(clock.now()));
  const report = async ({ status: next }: ReplacementPlan): Promise<void> => {
    if (sameJson(status?.caReplacement, next)) return;
    const body = { metadata: { uid: metadata.uid }, status: { caReplacement: next ?? null } };
    await client.of(clusters).patch(metadata, { body, subresource: "status" }, signal);
  };
  // The status comes first, because it keeps the work going once the annotation is removed.
  if (plan.change === undefined || status?.caReplacement?.phase !== "Waiting") {
    return await report(plan);
  }
  const body = {
    metadata: { resourceVersion: found?.metadata.resourceVersion },
    data: encodeSecretPatch(plan.change),
  };
  await client.of(secrets).patch(ref, { body }, signal).catch(async (error: unknown) => {
    await report(waitingBecause(`its Secret cannot be changed: ${describeError(error)}`));
    throw error;
  });
}
