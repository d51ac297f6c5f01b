// Scale-down: computes how many Pods must stay while members are being removed.
//
// The agents remove members from the group one at a time, highest ordinal first. A Pod is deleted
// only after its member has left both the group and the InnoDB Cluster metadata. An earlier
// deletion would look like a member failure, and the group could lose its quorum. The member's
// volume is kept, so that the member needs no clone if it is added again.

import { findRefusal, trustEvidenceOf } from "../../../api/agent/fitness.ts";
import { losesSide, tieOf } from "../../../api/cluster/verification.ts";
import { podName } from "../../../api/names.ts";
import type { ClusterSnapshot } from "../model/snapshot.ts";

export type ScaleDownPlan = {
  readonly members: number;
  /**
   * A status message that names the members still to be removed, and says what the removal waits
   * for. Undefined once all of them have been removed.
   */
  readonly message?: string;
};

export function planScaleDown(
  { cluster, reports }: Pick<ClusterSnapshot, "cluster" | "reports">,
  wanted: number,
  running: number,
): ScaleDownPlan {
  const { name } = cluster.metadata;
  // Find the current primary's report. Only a primary reports `registered`, the list of members in
  // the InnoDB Cluster metadata. Take the newest such report, because a former primary that died
  // may have left an old one.
  const [primaryReport] = [...reports.values()].filter((report) =>
    report.quorum && report.registered
  )
    .toSorted((a, b) => a.observedAt > b.observedAt ? -1 : 1);
  // The reported InnoDB Cluster metadata can be 30 s old and miss a new member, so check the Group
  // Replication member list too.
  const isMember = (pod: string) =>
    primaryReport?.members.some(({ host, serverUuid }) =>
      host.split(".")[0] === pod || serverUuid === reports.get(pod)?.serverUuid
    );
  const hasLeft = (pod: string): boolean =>
    primaryReport?.registered?.includes(pod) === false && !isMember(pod);
  let members = running;
  while (members > wanted && hasLeft(podName(name, members - 1))) members--;
  if (members <= wanted) return { members: wanted };
  const membersToRemove = Array.from(
    { length: members - wanted },
    (_, n) => podName(name, members - 1 - n),
  );
  const evidence = trustEvidenceOf(cluster.status);
  const staying = Array.from({ length: wanted }, (_, n) => podName(name, n));
  const keepsOnlyWrongData = staying.every((pod) => findRefusal("backup", pod, evidence));
  const precondition = primaryReport === undefined
    ? "Waiting for a primary with an up-to-date agent to report the group's members"
    : losesSide(tieOf(cluster.status), staying)
    ? "They stay, because the last comparison ended in a tie and they may have the right data. " +
      `Choose with kubectl mysql verify ${name} --keep POD`
    : keepsOnlyWrongData
    ? "The data of every remaining member differs or is damaged, so the intact members stay. " +
      "Set spec.members back, and repair the others first"
    : "Members are removed one at a time, while all remaining members are ONLINE";
  const message =
    `spec.members is ${wanted}: removing ${membersToRemove.join(", ")} from the group. ` +
    `${precondition}. The volumes are kept`;
  return { members, message };
}
