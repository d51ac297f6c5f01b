// Pure: decides when the agent closes clients whose locks block the local server.

import type { Finding } from "../../api/agent/findings.ts";
import { describeClients, type NamedClient } from "../../mysql/clients/applier-blockers.ts";
import type { MemberFacts } from "../../mysql/queries.ts";
import { isOnline, isPrimary, rejectsClients } from "./facts.ts";

export type UnblockingInput = {
  readonly member: MemberFacts;
  /** True from an election of this member until the read Services have dropped it. */
  readonly isNewlyElected: boolean;
  /** True while this member's agent or a scale-down removes it from the group. */
  readonly isLeaving: boolean;
  /** True while a standby is being promoted, or an active site is being demoted. */
  readonly isSiteChanging: boolean;
  /** True while the group has other members than the spec asks for, or this agent changes it. */
  readonly isGroupChanging: boolean;
  /** The limit of spec.replicationLag. Undefined while no applier can be blocked. */
  readonly limitSeconds: number | undefined;
};

/** What a blocked server would delay, and for how long it may be blocked. */
export type Unblocking = { readonly cause: keyof typeof CAUSES; readonly afterMs: number };

export type ClosingCause = Unblocking["cause"] | "switchover";
export type ClosedClient = NamedClient & { readonly cause: ClosingCause };

const CAUSES = {
  election: "kept this new primary from accepting writes",
  recovery: "kept this member from leaving, rejoining or rebooting the group",
  fencing: "kept this secondary from becoming read-only",
  cutover: "delayed the cut-over",
  membership: "blocked this primary while a member was missing, joining or leaving",
  join: "blocked replication while another member was joining",
  limit: "blocked replication for longer than spec.replicationLag allows",
};

/** Lets a short lock end by itself. The agent's statements wait for a lock for three seconds. */
const GRACE_MS = 1_000;
/** A joining member may have chosen this one as its donor. Otherwise it is usually ONLINE by then. */
const DONOR_GRACE_MS = 5_000;

/** Returns undefined if there is no need to look for blocking clients. */
export function decideUnblocking(input: UnblockingInput): Unblocking | undefined {
  const { isLeaving, isNewlyElected, isSiteChanging, limitSeconds, member } = input;
  if (isLeaving || !isOnline(member)) return { cause: "recovery", afterMs: GRACE_MS };
  if (isPrimary(member)) {
    if (member.superReadOnly || isNewlyElected) return { cause: "election", afterMs: 0 };
    if (isSiteChanging) return { cause: "cutover", afterMs: GRACE_MS };
  } else if (!member.superReadOnly) return { cause: "fencing", afterMs: GRACE_MS };
  if (rejectsClients(member)) return { cause: "recovery", afterMs: GRACE_MS };
  const limitMs = (limitSeconds ?? Infinity) * 1_000;
  // MySQL Shell changes accounts and metadata on the primary, and waits for locks without a limit.
  if (input.isGroupChanging && isPrimary(member)) {
    return { cause: "membership", afterMs: Math.min(limitMs, DONOR_GRACE_MS) };
  }
  if (limitMs > DONOR_GRACE_MS && member.members.some(({ state }) => state === "RECOVERING")) {
    return { cause: "join", afterMs: DONOR_GRACE_MS };
  }
  return limitSeconds === undefined ? undefined : { cause: "limit", afterMs: limitMs };
}

export function deriveClosedFinding(closed: readonly ClosedClient[]): Finding {
  const clauses = [...Map.groupBy(closed, ({ cause }) => cause)].map(([cause, clients]) => {
    const why = cause === "switchover"
      ? "so that a switchover could finish"
      : `whose locks ${CAUSES[cause]}`;
    return `${describeClients(clients)}, ${why}`;
  });
  return {
    reason: "BlockingClientsClosed",
    message: `the agent closed ${clauses.join(", and then ")}. ` +
      "Make these clients end their transactions and release their locks sooner",
  };
}
