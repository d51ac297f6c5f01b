// Finds the agents whose token belongs to a deleted ServiceAccount. They cannot report this themselves,
// and their Pods stay Ready.

import { agentServiceAccountName } from "../../../api/names.ts";
import { parseTime } from "../../../base/clock.ts";
import { kindAndNameKey } from "../model/owned-objects.ts";
import type { ClusterSnapshot } from "../model/snapshot.ts";
import { TOKEN_LIFETIME_SECONDS } from "../render/volumes.ts";

/** The API server caches an accepted token briefly, and the nodes' clocks may differ. */
const REVOCATION_DELAY_MS = 30_000;

export function describeRevokedTokens(
  { cluster, live, now, pods, reports }: ClusterSnapshot,
): string[] {
  const account = agentServiceAccountName(cluster.metadata.name);
  const createdAt = parseTime(
    live.get(kindAndNameKey("ServiceAccount", account))?.metadata.creationTimestamp,
  );
  if (createdAt === undefined || now - createdAt > TOKEN_LIFETIME_SECONDS * 1000) return [];
  const names = pods.filter(({ metadata: { creationTimestamp, deletionTimestamp, name } }) => {
    const isOlder = (parseTime(creationTimestamp) ?? Infinity) < createdAt;
    const reportedAt = parseTime(reports.get(name)?.observedAt) ?? -Infinity;
    return isOlder && deletionTimestamp === undefined &&
      reportedAt < createdAt + REVOCATION_DELAY_MS;
  }).map(({ metadata }) => metadata.name).sort();
  if (names.length === 0) return [];
  return [
    `The ServiceAccount ${account} was recreated, which revoked the tokens of ${
      names.join(", ")
    }. ` +
    "For up to an hour, their agents can neither report nor move the primary Service. " +
    "Delete these Pods one at a time, the primary last",
  ];
}
