// Pure: keeps a copy of the known differences on the members' volume claims. The claims outlive the
// Cluster's status, so a Cluster that is recreated on them still knows which data is wrong.

import { initialCopySchema } from "../../api/backup/initial-copy.ts";
import { type Cluster, parseClusterSpec } from "../../api/cluster/cluster.ts";
import {
  describeDifferingServers,
  type DifferingServer,
  parseDifferingServers,
  SOURCE_SERVER,
  type Verification,
} from "../../api/cluster/verification.ts";
import { type PersistentVolumeClaim, persistentVolumeClaims } from "../../api/kinds.ts";
import { DIFFERING_ANNOTATION } from "../../api/labels.ts";
import { dataClaimName, podName } from "../../api/names.ts";
import type { KubeWrite } from "../write/apply.ts";

export function namesOfDataClaims({ metadata, spec }: Cluster): string[] {
  const parsed = parseClusterSpec(spec);
  const template = parsed.ok ? parsed.spec.volumeClaimTemplate : undefined;
  if (!parsed.ok || template === undefined) return [];
  return Array.from(
    { length: parsed.spec.members },
    (_, ordinal) => dataClaimName(template.metadata.name, podName(metadata.name, ordinal)),
  );
}

/** What the claims must record. Values that a standby's first copy changed differ from the source. */
export function listDifferencesToRecord(
  { metadata, status }: Cluster,
  verification: Verification | undefined,
): DifferingServer[] {
  const { differing = [] } = verification ?? {};
  const { changedColumns = [] } = initialCopySchema.safeParse(status?.initialCopy).data ?? {};
  const isUnlisted = changedColumns.length > 0 && status?.replica?.role === "Standby" &&
    differing.every(({ name }) => name !== SOURCE_SERVER);
  const source = { name: SOURCE_SERVER, since: metadata.creationTimestamp ?? "" };
  return isUnlisted ? [...differing, source] : differing;
}

/** Gives each claim the entries of its own member and of the source. */
export function planClaimRecords(
  claims: readonly PersistentVolumeClaim[],
  differing: readonly DifferingServer[],
): KubeWrite[] {
  return claims.flatMap((object): KubeWrite[] => {
    const own = differing.filter(({ name }) =>
      name === SOURCE_SERVER || object.metadata.name.endsWith(`-${name}`)
    );
    const value = own.length === 0 ? null : JSON.stringify(own);
    if (value === (object.metadata.annotations?.[DIFFERING_ANNOTATION] ?? null)) return [];
    const body = { metadata: { annotations: { [DIFFERING_ANNOTATION]: value } } };
    const reason = "the known differences have changed";
    return [{ type: "patch", resource: persistentVolumeClaims, object, body, reason }];
  });
}

/** The result with which a new Cluster starts, if its claims record a difference. */
export function deriveInheritedResult(
  claims: readonly PersistentVolumeClaim[],
): Verification | undefined {
  const entries = claims.filter(({ metadata }) => metadata.deletionTimestamp === undefined)
    .flatMap(({ metadata }) => parseDifferingServers(metadata.annotations?.[DIFFERING_ANNOTATION]));
  const differing = [...new Map(entries.map((one) => [one.name, one])).values()]
    .toSorted((a, b) => a.name < b.name ? -1 : 1);
  if (differing.length === 0) return undefined;
  const completedAt = differing.map(({ since }) => since).sort().at(-1);
  return {
    state: "Different",
    differing,
    completedAt,
    message: describeDifferingServers(differing),
  };
}
