// Computes the responses to the agent's HTTP probes, without any I/O. The readiness probe fails if
// the last poll of mysqld is too old, so the Pod becomes unready if mysqld or the agent freezes.
// Each probe returns 200 under this condition:
//
//   /live     the agent's main loop is running, even if MySQL or the API server is down
//   /startup  mysqld has answered since the Pod started
//   /ready    the member is ONLINE, has quorum and accepts clients, and is not a former primary whose
//             agent cannot report that. The kubelet then tells the operator (api/agent/report-age.ts)
//
// The response body is `{}`. With ?full=1, the body maps each check to "OK" or to a description of
// the problem, as in oracle/mysql-operator.

import { instanceState } from "./report.ts";
import {
  isOnline,
  isPrimary,
  type LocalServerState,
  MAX_OBSERVATION_AGE_MS,
  primariesOf,
  rejectsClients,
} from "../decide/facts.ts";

/**
 * The /live probe fails if the agent's main loop completes no iteration for this long. The limit is
 * generous because an iteration is slow while connections to peers time out.
 */
export const LIVENESS_TIMEOUT_MS = 30_000;

export type HealthProbeInput = {
  readonly now: number;
  /** When the agent's main loop last completed an iteration. */
  readonly tickAt: number;
  /** The latest observation of the local server; undefined before the first one. */
  readonly local: LocalServerState | undefined;
  /** True if mysqld has answered the agent at least once. */
  readonly answered: boolean;
  /** True if the last published report says "primary", and the agent has failed to replace it. */
  readonly isFrozenAsPrimary: boolean;
  readonly hidesFailingWrites?: boolean;
};

export type ProbeResponse = { readonly status: number; readonly body: string };

const OK = "OK";

/** Returns the response to a probe; undefined if `path` is not a probe. */
export function buildProbeResponse(
  path: string,
  state: HealthProbeInput,
  full = false,
): ProbeResponse | undefined {
  const checks = runChecks(path, state);
  if (checks === undefined) return undefined;
  const status = Object.values(checks).every((text) => text === OK) ? 200 : 503;
  return { status, body: `${full ? JSON.stringify(checks, null, 4) : "{}"}\n` };
}

function runChecks(path: string, state: HealthProbeInput): Record<string, string> | undefined {
  switch (path) {
    case "/live":
      return { "agent-loop": checkMainLoop(state) };
    case "/startup":
      return { "agent-loop": checkMainLoop(state), "mysqld-answered": checkServerAnswered(state) };
    case "/ready":
      return { "agent-loop": checkMainLoop(state), "node-in-cluster": checkMemberReady(state) };
    default:
      return undefined;
  }
}

export function isMainLoopStuck({ now, tickAt }: HealthProbeInput): boolean {
  return now - tickAt > LIVENESS_TIMEOUT_MS;
}

function checkMainLoop(state: HealthProbeInput): string {
  return isMainLoopStuck(state) ? "the agent's loop is stuck" : OK;
}

function checkServerAnswered({ answered }: HealthProbeInput): string {
  return answered ? OK : "mysqld has not answered yet";
}

function checkMemberReady(state: HealthProbeInput): string {
  const { hidesFailingWrites, isFrozenAsPrimary, local, now } = state;
  if (local === undefined) return "mysqld has not been observed yet";
  if (now - local.at > MAX_OBSERVATION_AGE_MS) {
    return "the agent's last observation of mysqld is too old to be trusted";
  }
  if (local.server === "up" && isOnline(local.member)) {
    if (rejectsClients(local.member)) return "the member is fenced and does not accept clients yet";
    // In multi-primary mode, the primary Service selects every ready member.
    if (local.member.hasLagFence && primariesOf(local.member).length > 1) {
      return "the member lags, and refuses clients until it has caught up";
    }
    if (isFrozenAsPrimary && !isPrimary(local.member)) {
      return "the member is no longer the primary, and its agent cannot tell the API server";
    }
    if (hidesFailingWrites) return "writes fail, and the agent cannot tell the API server";
    return OK;
  }
  return `the member is ${instanceState(local)}, not ONLINE in a partition with quorum`;
}
