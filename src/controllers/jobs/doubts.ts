// The doubts about a backup or clone of a distrusted member. Pure.

import { type DistrustCause, listDistrust, trustEvidenceOf } from "../../api/agent/fitness.ts";
import type { BackupVerdict } from "../../api/backup/distrust.ts";
import type { RecoveryPoint } from "../../api/backup/recovery-point.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";

export const STANDBY_DIFFERS = "this standby differs from its source";
const TIE = "a comparison found that the members differ without a majority";
const SCHEMAS =
  "the Cluster reported SchemasDiffer, so it lacks any tables that only other members had";

/** What distrust of a member means for a backup that it does not reject. */
const DOUBTS: Record<DistrustCause, string | undefined> = {
  differs: "a later comparison found that this member's data differs",
  tie: TIE,
  tieOtherSide: TIE,
  schemas: SCHEMAS,
  schemasOtherSide: SCHEMAS,
  source: `a comparison found that ${STANDBY_DIFFERS}`,
  sourceUnverified: "the standby reported SourceUnverified, so it may differ from its source",
  // A physical backup checks its pages, and a dump fails at a bad one.
  damaged: undefined,
  damagedAlone: undefined,
  // The Job checks both when it copies the member.
  errant: undefined,
  unchecked: undefined,
};

export function doubtful(
  instance: string,
  cause: DistrustCause | undefined,
): BackupVerdict | undefined {
  const doubt = cause && DOUBTS[cause];
  return doubt
    ? { level: "doubtful", cause: `it is a copy of ${instance}, and ${doubt}` }
    : undefined;
}

/** Adds the doubts about a Cluster as a whole to the result of its clone. */
export function withCloneWarning(point: RecoveryPoint, source: Cluster | undefined): RecoveryPoint {
  const [found] = listDistrust("", trustEvidenceOf(source?.status));
  const doubt = doubtful(`Cluster ${source?.metadata.name}`, found?.cause)?.cause;
  return doubt ? { ...point, warning: [doubt, point.warning].filter(Boolean).join("; ") } : point;
}
