// What every action is made of: the Lease that permits it, a call of MySQL Shell, the error that says what went wrong.

import { suspendEventScheduler } from "../../mysql/event-scheduler.ts";
import type { ShellCall } from "../../mysql/shell/request.ts";
import type { ShellFailureKind } from "../../mysql/shell/failure.ts";
import type { Session } from "../../mysql/session.ts";
import type { Uses } from "../context.ts";
import type { Facts, UpView } from "../decide/facts.ts";
import type { ClusterReader } from "../observe/cluster.ts";
import type { LocalObserver } from "../observe/local.ts";
import { parseAddress, type PeerOptions } from "../observe/peers.ts";
import { whilePulsing } from "./join-heartbeat.ts";
import type { Discarded } from "./save-errant.ts";

export type PerformOptions = Uses<"identity" | "shell" | "log"> & {
  readonly local: LocalObserver;
  readonly cluster: ClusterReader;
  /** Keeps what a re-clone is going to discard; resolves to where. */
  readonly saveErrant: (session: Session, discarded: Discarded) => Promise<string>;
  readonly pulse: PeerOptions;
  /** Makes the member at that address the primary. @throws SwitchoverHeld */
  readonly handOver: (request: SwitchoverRequest, signal: AbortSignal) => Promise<void>;
};

export type SwitchoverRequest = { readonly to: string; readonly force?: boolean };

/** A switchover that can wait was not started. That is no failure. */
export class SwitchoverHeld extends Error {
  override readonly name = "SwitchoverHeld";
  readonly code = "AGENT_ACTION";
}

/** An action that did not succeed; its effect may be partial, the next observation tells. */
export class ActionError extends Error {
  override readonly name = "ActionError";
  readonly code = "AGENT_ACTION";
  readonly kind: ShellFailureKind | "lost";

  constructor(kind: ShellFailureKind | "lost", message: string) {
    super(message);
    this.kind = kind;
  }
}

/** How an action is allowed to go on. */
export type Permit = {
  /** False once the Lease is lost, or the agent is to stop: no further effect. */
  readonly stillMine: () => boolean;
  /** Aborted only when the process must end; never because the Lease was lost in the middle of a step. */
  readonly signal: AbortSignal;
};

export type How = { options: PerformOptions; permit: Permit };

/** What brings members into a group that is running; `via` is its primary. */
const JOINS = new Set<string>(["add-instance", "rejoin-instance", "reboot-cluster"]);

/** Runs MySQL Shell in a session at `via`. @throws ActionError */
export async function call(
  shellCall: ShellCall,
  via: string,
  { options, permit }: How,
): Promise<void> {
  const joins = JOINS.has(shellCall.type);
  if (joins) await options.local.withSession(suspendEventScheduler);
  assertMine(permit);
  const server = parseAddress(via);
  const run = () => options.shell.run(shellCall, server, permit.signal);
  const outcome = await (joins ? whilePulsing(options.pulse, server, run) : run());
  if (outcome.ok || outcome.failure.kind === "alreadyMember") return;
  const { code, kind, message } = outcome.failure;
  const number = code === undefined ? "" : ` (${code})`;
  throw new ActionError(kind, `${shellCall.type} through ${via} failed${number}: ${message}`);
}

/** @throws ActionError when the Lease is lost */
export function assertMine(permit: Permit): void {
  if (!permit.stillMine()) throw new ActionError("lost", "the Lease was lost before the next step");
}

export function upView(facts: Facts): UpView {
  if (facts.local.server === "up") return facts.local;
  throw new ActionError("other", "mysqld went away");
}
