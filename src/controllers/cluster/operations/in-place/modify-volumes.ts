// Applies the spec's volumeAttributesClassName to the existing data claims. Their storage driver
// then changes the disks' speed, while the members keep running.

import { isInOtherClass } from "../../../../api/cluster/volume-move.ts";
import { type PersistentVolumeClaim, persistentVolumeClaims } from "../../../../api/kinds.ts";
import type { KubeWrite } from "../../../write/apply.ts";
import { listDataClaims } from "../../model/claims.ts";
import type { ClusterSnapshot, PendingOperation } from "../../model/snapshot.ts";
import { wantedVolumeOf } from "../move-volumes.ts";

type Modification = { readonly claim: PersistentVolumeClaim; readonly wanted: string | undefined };

function listModifications(snapshot: ClusterSnapshot): Modification[] {
  const template = wantedVolumeOf(snapshot);
  if (template === undefined) return [];
  const wanted = template.spec.volumeAttributesClassName || undefined;
  return listDataClaims(snapshot).filter((claim) => {
    const { currentVolumeAttributesClassName: current, modifyVolumeStatus, phase } = claim.status ??
      {};
    const requested = claim.spec.volumeAttributesClassName;
    // An attributes class belongs to one driver, so it may not fit a volume that awaits a move.
    if (phase !== "Bound" || isInOtherClass(claim, template)) return false;
    if (wanted !== undefined) return requested !== wanted || current !== wanted;
    // A volume cannot lose its class, but a request that has had no effect can be withdrawn.
    return !!requested && !current && modifyVolumeStatus?.status !== "InProgress";
  }).map((claim) => ({ claim, wanted }));
}

export function planVolumeModification(snapshot: ClusterSnapshot): KubeWrite[] {
  return listModifications(snapshot)
    .filter(({ claim, wanted }) => claim.spec.volumeAttributesClassName !== wanted)
    .map(({ claim, wanted }) => ({
      type: "patch",
      resource: persistentVolumeClaims,
      object: claim,
      body: { spec: { volumeAttributesClassName: wanted ?? null } },
      reason: `attributes class ${claim.spec.volumeAttributesClassName ?? "none"} → ${
        wanted ?? "none"
      }`,
    }));
}

export function pendingVolumeModifications(snapshot: ClusterSnapshot): PendingOperation[] {
  return listModifications(snapshot).flatMap(({ claim, wanted }): PendingOperation[] => {
    if (wanted === undefined) return [];
    const message = `Volume claim ${claim.metadata.name} lacks the attributes class ${wanted}: ` +
      describeDelay(claim, wanted);
    return [{ reason: "VolumeExpansionPending", message }];
  });
}

function describeDelay({ spec, status }: PersistentVolumeClaim, wanted: string): string {
  if (spec.volumeAttributesClassName !== wanted) {
    return "the claim does not request it yet. If this persists, check that Kubernetes has " +
      "VolumeAttributesClasses, as it does from 1.34";
  }
  const { conditions = [], modifyVolumeStatus: progress } = status ?? {};
  const state = progress?.targetVolumeAttributesClassName === wanted ? progress.status : undefined;
  const error = conditions.find(({ type }) => type === "ModifyVolumeError")?.message;
  const words = error === undefined ? "" : ` (${error})`;
  if (state === "Infeasible") return `the storage driver refuses it${words}. Name another class`;
  if (state === "Pending") return "the storage driver waits for that class. Check that it exists";
  return `the storage driver has not modified the volume yet${words}. ` +
    "If this persists, see the claim's Events, and check that the driver can modify volumes";
}
