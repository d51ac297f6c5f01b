// How many Pods there are while the spec asks for fewer members. Pure.
//
// The agents take the highest ordinals out of the group, one after the other; a Pod goes when its member is neither in the
// group nor in its metadata any more. Its volume stays: a member that comes back needs no clone.
// Why this matters: a Pod that goes earlier is a member that the group has lost, and may be one that it needs.

import { podName } from "../../../api/names.ts";
import type { ClusterSnapshot } from "../model/snapshot.ts";

export type Leaving = {
  readonly members: number;
  /** Who is to leave, and what it waits for; undefined: nobody. */
  readonly message?: string;
};

export function membersWhileLeaving(
  { cluster, reports }: Pick<ClusterSnapshot, "cluster" | "reports">,
  wanted: number,
  running: number,
): Leaving {
  const { name } = cluster.metadata;
  // Whoever spoke for the group before may be dead, and its report still there.
  const [speaker] = [...reports.values()].filter((report) => report.quorum && report.registered)
    .toSorted((a, b) => a.observedAt > b.observedAt ? -1 : 1);
  // What it says of the metadata may be half a minute old: a member that is new is in the group all the same.
  const isMember = (pod: string) =>
    speaker?.members.some(({ host, serverUuid }) =>
      host.split(".")[0] === pod || serverUuid === reports.get(pod)?.serverUuid
    );
  const hasLeft = (pod: string): boolean =>
    speaker?.registered?.includes(pod) === false && !isMember(pod);
  let members = running;
  while (members > wanted && hasLeft(podName(name, members - 1))) members--;
  if (members <= wanted) return { members: wanted };
  const leavers = Array.from(
    { length: members - wanted },
    (_, n) => podName(name, members - 1 - n),
  );
  const how = speaker === undefined
    ? "once a primary with an agent of this version says who is in the group"
    : "one after the other, while all who stay are ONLINE";
  const message =
    `spec.members is ${wanted}: ${leavers.join(", ")} ${leavers.length > 1 ? "leave" : "leaves"} ` +
    `the group, ${how}. Their volumes stay`;
  return { members, message };
}
