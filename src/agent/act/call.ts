// Shared parts of all actions: the Lease check, the MySQL Shell call and the error types.

import type { Finding } from "../../api/agent/findings.ts";
import type { Clock } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import { suspendEventScheduler } from "../../mysql/event-scheduler.ts";
import type { ShellCall } from "../../mysql/shell/request.ts";
import type { Diagnosis, ShellFailureKind } from "../../mysql/shell/failure.ts";
import type { Session } from "../../mysql/session.ts";
import type { LeaseLock } from "../../runtime/lease.ts";
import type { ContextFields } from "../context.ts";
import type { AgentAction } from "../decide/actions.ts";
import type { Facts, RunningServer } from "../decide/facts.ts";
import type { ClusterResourceClient } from "../observe/cluster.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import { parseAddress, type PeerConnectionOptions } from "../observe/peers.ts";
import type { AgentMetrics } from "../publish/metrics.ts";
import { withNoOpWritesDuringJoin } from "./join-heartbeat.ts";
import type { DataToDiscard } from "./save-errant.ts";

export type ActionRunnerOptions = {
  readonly lease: LeaseLock;
  /**
   * Observes the local server and the peers again. "withApi" also reads the Cluster again, and
   * "withoutApi" uses the cached Cluster.
   * @throws with "withApi", if the API server does not answer
   */
  readonly observeAgain: (how: "withApi" | "withoutApi", signal: AbortSignal) => Promise<Facts>;
  readonly decide: (facts: Facts) => AgentAction;
  readonly perform: (action: AgentAction, facts: Facts, permit: ActionPermit) => Promise<void>;
  /** Called after every action, to invalidate cached observations. */
  readonly ended: () => void;
  readonly metrics: AgentMetrics;
  readonly clock: Clock;
  readonly log: Logger;
};

export type RunningAction = {
  readonly type: string;
  readonly since: string;
  readonly attempt: number;
};

export type ActionDependencies =
  & PeerConnectionOptions
  & ContextFields<"identity" | "shell" | "log">
  & {
    readonly local: LocalServerObserver;
    readonly cluster: ClusterResourceClient;
    /** Saves the transactions that a clone will discard, and returns the directory. */
    readonly saveErrant: (session: Session, discarded: DataToDiscard) => Promise<string>;
    /** Makes the member at the address `request.to` the primary. @throws SwitchoverPostponed */
    readonly switchOver: (request: SwitchoverRequest, signal: AbortSignal) => Promise<void>;
    /** Closes the clients' connections between their transactions, and refuses new ones. */
    readonly prepareToLeave: (signal: AbortSignal) => Promise<void>;
    readonly serverFiles: () => Promise<{ readonly written: { readonly text: string } }>;
    /** Removes a standby's state where it would make MySQL Shell fail. Precedes every action. */
    readonly prepareForGroupAction: (
      action: AgentAction,
      facts: Facts,
      local: LocalServerObserver,
    ) => Promise<void>;
    /** Records whether a new group may take writes. Must precede status.bootstrap.at. */
    readonly writeFirstSiteRecord: (facts: Facts, local: LocalServerObserver) => Promise<void>;
  };

export type SwitchoverRequest = { readonly to: string; readonly force?: boolean };

/** Thrown when a switchover is postponed because it would block writes. It is not a failure. */
export class SwitchoverPostponed extends Error {
  override readonly name = "SwitchoverPostponed";
  readonly code = "AGENT_ACTION";
}

/**
 * Thrown when an action fails. The action may have been partly applied, so the agent observes the
 * servers again before it retries.
 */
export class ActionError extends Error {
  override readonly name = "ActionError";
  readonly code = "AGENT_ACTION";
  readonly kind: ShellFailureKind | "lost";
  readonly diagnosis: Diagnosis;

  constructor(kind: ShellFailureKind | "lost", message: string, diagnosis: Diagnosis = {}) {
    super(message);
    this.kind = kind;
    this.diagnosis = diagnosis;
  }
}

/** Tells a running action whether it may continue. */
export type ActionLeaseHandle = {
  /** False once the Lease is lost or the agent is stopping. No further step may start then. */
  readonly isStillHeld: () => boolean;
  /**
   * Interrupts the action's current step. Aborted only when the agent's process must exit, and not
   * when the Lease is lost.
   */
  readonly signal: AbortSignal;
};

export type ActionProgress = { readonly progress?: string; readonly findings: readonly Finding[] };

export type ActionPermit = ActionLeaseHandle & {
  /** Gives up the Lease early. `isStillHeld` then stays true until the agent is stopping. */
  readonly release: () => Promise<void>;
  /** Publishes the action's progress until it ends. */
  readonly report: (progress: ActionProgress) => void;
};

/** The permit of an action that runs without the Lease and reports no progress. */
export function permitWithoutLease(isStillHeld: () => boolean, signal: AbortSignal): ActionPermit {
  return { isStillHeld, signal, release: () => Promise.resolve(), report: () => {} };
}

export type ActionContext = { options: ActionDependencies; permit: ActionPermit };

/**
 * The MySQL Shell operations that make servers join a group. The agent always runs them on the
 * primary or, in a reboot from complete outage, on the future primary.
 */
const JOINING_CALLS = new Set<string>(["add-instance", "rejoin-instance", "reboot-cluster"]);

/** Runs a MySQL Shell operation on the server whose `host:port` is `via`. @throws ActionError */
export async function callMysqlShell(
  shellCall: ShellCall,
  via: string,
  { options, permit }: ActionContext,
): Promise<void> {
  const joins = JOINING_CALLS.has(shellCall.type);
  if (joins) await options.local.withSession(suspendEventScheduler);
  const server = parseAddress(via);
  const run = () => {
    assertLeaseHeld(permit);
    return options.shell.run(shellCall, server, permit.signal);
  };
  const outcome = await (joins ? withNoOpWritesDuringJoin(options, server, run) : run());
  if (outcome.ok || outcome.failure.kind === "alreadyMember") return;
  const { code, kind, message, ...diagnosis } = outcome.failure;
  const number = code === undefined ? "" : ` (${code})`;
  throw new ActionError(
    kind,
    `${shellCall.type} through ${via} failed${number}: ${message}`,
    diagnosis,
  );
}

/** @throws ActionError when the Lease is lost */
export function assertLeaseHeld(permit: ActionLeaseHandle): void {
  if (!permit.isStillHeld()) {
    throw new ActionError("lost", "the Lease was lost, so the agent has abandoned the action");
  }
}

export function requireServerUp(facts: Facts): RunningServer {
  if (facts.local.server === "up") return facts.local;
  throw new ActionError("other", "mysqld no longer answers");
}
