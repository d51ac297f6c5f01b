// Pure: applies the verdict of api/agent/fitness.ts to the local member, and derives the labels by
// which the read Services select it.

import {
  type DataUse,
  type Distrust,
  findRefusal,
  type TrustEvidence,
} from "../../api/agent/fitness.ts";
import type { ReadableValue } from "../../api/labels.ts";
import { type Identity, podNameOfMember } from "../settings.ts";
import {
  isOnline,
  isPrimary,
  type LocalServerState,
  primariesOf,
  type RunningServer,
} from "./facts.ts";

export type TrustInput = {
  readonly identity: Identity;
  /** From the last Cluster that was read, however old it is. */
  readonly evidence: TrustEvidence | undefined;
};

export type ReadPlan = {
  /** Null removes the label. */
  readonly value: ReadableValue | null;
  /** A "spare" member serves NAME-readable while none of these Pods does. */
  readonly relief: readonly string[];
};

/** Why the local member is refused for this use. The agent's own checks need no operator. */
export function findLocalRefusal(
  use: DataUse,
  local: RunningServer,
  input: TrustInput,
): Distrust | undefined {
  const { data, drift } = local;
  const checked = drift?.isNumberingUnchecked ? "unchecked" : "passed";
  return findRefusal(use, input.identity.podName, withCurrentView(local, input), {
    findings: drift?.errant ? [{ reason: "ErrantTransactions" }] : [],
    isDamaged: data?.damage !== undefined,
    gtidNumbering: data?.isMisnumbered ? "failed" : checked,
  });
}

export function decideReads(
  local: LocalServerState,
  input: TrustInput & { readonly multiPrimary: boolean },
): ReadPlan {
  if (local.server !== "up" || !isOnline(local.member)) return { value: null, relief: [] };
  if (findLocalRefusal("read", local, input)) return { value: "false", relief: [] };
  if (input.multiPrimary) return { value: "true", relief: [] };
  const evidence = withCurrentView(local, input);
  // Only the primary is known to have the right values in unsafe generated columns.
  if (evidence.hasUnsafeColumns && !isPrimary(local.member)) {
    return { value: "spare", relief: evidence.primary ? [evidence.primary] : [] };
  }
  if (evidence.hasUnsafeColumns || !isPrimary(local.member)) return { value: "true", relief: [] };
  const relief = listOnlinePods(local, input.identity)
    .filter((pod) => pod !== input.identity.podName && !findRefusal("read", pod, evidence));
  return { value: relief.length === 0 ? "true" : "spare", relief };
}

/** The values of READABLE_LABEL and REPLICA_READS_LABEL. Null is an absent label. */
export type ReadLabels = {
  readonly readable: ReadableValue | null;
  readonly replicas: "true" | null;
};

export type Membership = {
  /** Whether NAME-readable selects the Pod, or would if it were ready. */
  readonly inReadable: boolean;
  /** Whether the Pod reports MemberLagging. */
  readonly lags: boolean;
};

export type StaleReadsInput = {
  readonly own: Membership;
  /** Whether NAME-readable has another ready member that does not lag. Read after `own`. */
  readonly isRelieved: boolean;
  readonly staleForMs: number;
};

/** Longer than the primary's agent needs to notice that it must serve reads. */
const FALLBACK_WAIT_MS = 9_000;

/**
 * The labels of a trusted member that lags beyond the limit. It leaves NAME-readable after another
 * member has entered, so that no connection is refused.
 */
export function decideStaleReads({ isRelieved, own, staleForMs }: StaleReadsInput): ReadLabels {
  // It first publishes its lag, or two members that exceed the limit together would rely on each
  // other.
  const stays = own.inReadable && staleForMs < FALLBACK_WAIT_MS && !(own.lags && isRelieved);
  return { readable: stays ? "true" : "spare", replicas: null };
}

/** The labels of any other member. NAME-replicas leaves out the only primary by its role. */
export function deriveReadLabels(readable: ReadableValue | null): ReadLabels {
  return { readable, replicas: readable === "true" || readable === "spare" ? "true" : null };
}

export function listOnlinePods({ member }: RunningServer, identity: Identity): string[] {
  return member.members.filter(({ state }) => state === "ONLINE")
    .flatMap((row) => podNameOfMember(identity, row) ?? []);
}

/** The status is out of date after a failover, for as long as the operator is down. */
function withCurrentView(
  local: RunningServer,
  { evidence, identity }: TrustInput,
): TrustEvidence {
  const [first] = primariesOf(local.member);
  const intactMembers = listOnlinePods(local, identity)
    .filter((pod) => !evidence?.damagedMembers?.includes(pod));
  return {
    ...evidence,
    ...(first && { primary: podNameOfMember(identity, first) }),
    ...(isOnline(local.member) && { intactMembers }),
  };
}
