// Pure: adds a failed action to the history, and chooses when to try again.

import { backoffDelay } from "../../base/backoff.ts";
import { describeError } from "../../base/errors.ts";
import type { ActionType } from "../decide/actions.ts";
import type { ActionFailureHistory } from "../decide/facts.ts";
import { ApplyCrash } from "./apply-received.ts";
import { ActionError } from "./call.ts";

const RETRY_BACKOFF = { baseMs: 1_000, maxMs: 60_000, jitter: 0.3 };
/** Initial backoff for failures that a retry is unlikely to fix. */
const PERSISTENT_BACKOFF_MS = 30_000;
/**
 * Backoff after an action could not reach a server. Repeated failures of this kind do not lengthen
 * the backoff.
 */
const UNREACHABLE_BACKOFF_MS = 2_000;
const PERSISTENT_FAILURE_KINDS: ReadonlySet<string> = new Set([
  "incompatible",
  "denied",
  "usage",
  "diverged",
]);

export type ActionFailure = {
  readonly type: ActionType;
  readonly error: unknown;
  /** False if the action failed before its first step. */
  readonly hasStarted: boolean;
  readonly now: number;
  readonly random: () => number;
};

export function classifyActionFailure(error: unknown): ActionError["kind"] {
  return error instanceof ActionError ? error.kind : "other";
}

export function deriveFailureHistory(
  history: ActionFailureHistory,
  { error, hasStarted, now, random, type }: ActionFailure,
): ActionFailureHistory {
  const kind = classifyActionFailure(error);
  const { needsClone, unsupportedTables } = error instanceof ActionError ? error.diagnosis : {};
  // Counted failures lengthen the backoff and change the way to join. Neither helps against an
  // unreachable API server, or a primary without free connections.
  const isCounted = hasStarted && kind !== "unreachable";
  const failures = (history.failures[type] ?? 0) + (isCounted ? 1 : 0);
  let { baseMs } = RETRY_BACKOFF;
  if (PERSISTENT_FAILURE_KINDS.has(kind)) baseMs = PERSISTENT_BACKOFF_MS;
  if (kind === "unreachable") baseMs = UNREACHABLE_BACKOFF_MS;
  return {
    ...history,
    failures: { ...history.failures, [type]: failures },
    retryAt: now + backoffDelay(failures - 1, { ...RETRY_BACKOFF, baseMs }, random),
    lastFailure: describeError(error),
    unsupportedTables,
    ...needsClone && type === "rejoin-instance" &&
      { rejoinsNeedingClone: (history.rejoinsNeedingClone ?? 0) + 1 },
    ...error instanceof ApplyCrash && { applyCrashes: (history.applyCrashes ?? 0) + 1 },
    streak: (history.streak ?? 0) + 1,
  };
}
