// Pure: keeps a copy of the known differences on the members' volume claims. The claims outlive the
// Cluster's status, so a Cluster that is recreated on them still knows which data is wrong.

import { initialCopySchema } from "../../api/backup/initial-copy.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { parseSpecInEffect } from "../../api/cluster/last-valid-spec.ts";
import {
  describeVerdict,
  type DifferingServer,
  parseDifferingServers,
  parseTie,
  SOURCE_SERVER,
  type Tie,
  type Verification,
  verificationOf,
} from "../../api/cluster/verification.ts";
import type { PersistentVolumeClaim } from "../../api/kinds.ts";
import { DIFFERING_ANNOTATION, TIE_ANNOTATION } from "../../api/labels.ts";
import { dataClaimName } from "../../api/names.ts";
import { annotateClaim } from "../cluster/model/claims.ts";
import type { KubeWrite } from "../write/apply.ts";
import { listMembers } from "./verdict.ts";

export function namesOfDataClaims(cluster: Cluster): string[] {
  const parsed = parseSpecInEffect(cluster);
  const template = parsed.ok ? parsed.spec.volumeClaimTemplate : undefined;
  if (template === undefined) return [];
  return listMembers(cluster).map((pod) => dataClaimName(template.metadata.name, pod));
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

/** Gives each claim the tie, and the entries of its own member and of the source. */
export function planClaimRecords(
  claims: readonly PersistentVolumeClaim[],
  differing: readonly DifferingServer[],
  tie?: Tie,
): KubeWrite[] {
  return claims.flatMap((object): KubeWrite[] => {
    const own = differing.filter(({ name }) =>
      name === SOURCE_SERVER || object.metadata.name.endsWith(`-${name}`)
    );
    const changes = Object.entries({
      [DIFFERING_ANNOTATION]: own.length === 0 ? null : JSON.stringify(own),
      [TIE_ANNOTATION]: tie === undefined ? null : JSON.stringify(tie),
    }).filter(([key, value]) => value !== (object.metadata.annotations?.[key] ?? null));
    if (changes.length === 0) return [];
    const reason = "the known differences have changed";
    return [annotateClaim(object, Object.fromEntries(changes), reason)];
  });
}

/**
 * True until a new Cluster has a group or knows a difference. Its claims may be restored after it, so
 * a request that was answered meanwhile does not count. The agents may also adopt a group while no
 * operator runs, so such a Cluster inherits until it has a result of its own.
 */
export function mayInheritResult({ status }: Cluster): boolean {
  const { differing = [], job, state = "Undecided", tie } = verificationOf(status) ?? {};
  if (differing.length > 0 || tie || job) return false;
  const { at, intentAt } = status?.bootstrap ?? {};
  const isAdopted = intentAt === undefined;
  return at === undefined || isAdopted && state === "Undecided";
}

/**
 * The result with which a new Cluster starts, if its claims record a difference. It answers
 * `request`, the annotation with which the Cluster came back.
 */
export function deriveInheritedResult(
  claims: readonly PersistentVolumeClaim[],
  request?: string,
): Verification | undefined {
  const records = claims.filter(({ metadata }) => metadata.deletionTimestamp === undefined)
    .map(({ metadata }) => metadata.annotations ?? {});
  const [tie] = records.flatMap((record) => parseTie(record[TIE_ANNOTATION]) ?? []);
  // After an interrupted update, the claims can record both. The tie erases nothing.
  const entries = records.flatMap((record) => parseDifferingServers(record[DIFFERING_ANNOTATION]))
    .filter(({ name }) => tie === undefined || name === SOURCE_SERVER);
  const differing = [...new Map(entries.map((one) => [one.name, one])).values()]
    .toSorted((a, b) => a.name < b.name ? -1 : 1);
  if (differing.length === 0 && tie === undefined) return undefined;
  const completedAt = tie?.since ?? differing.map(({ since }) => since).sort().at(-1);
  return {
    state: "Different",
    differing,
    ...tie && { tie },
    ...request && { request },
    completedAt,
    message: describeVerdict({ differing, tie }),
  };
}
