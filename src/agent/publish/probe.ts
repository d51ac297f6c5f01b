// Computes the responses to the HTTP probes. Pure. A 200 is never based on a stale observation, so
// the Pod becomes unready if mysqld or the agent freezes.
//
//   /live     the loop is running; an outage of MySQL or the API server causes no restart
//   /startup  mysqld has answered since the Pod started
//   /ready    the member is ONLINE, has quorum and accepts clients
//
// The body is `{}`. With ?full=1 it maps each check to "OK" or to the problem, as in
// oracle/mysql-operator.

import { instanceState } from "./report.ts";
import { isOnline, type LocalView, MAX_AGE_MS, rejectsClients } from "../decide/facts.ts";

/** /live fails after this long without a tick. A tick can be slow while peers time out. */
export const LIVE_LIMIT_MS = 30_000;

export type ProbeState = {
  readonly now: number;
  /** When the loop last completed a tick. */
  readonly tickAt: number;
  /** The latest observation of the local server; undefined before the first one. */
  readonly local: LocalView | undefined;
  /** mysqld has answered at least once. */
  readonly answered: boolean;
};

export type ProbeAnswer = { readonly status: number; readonly body: string };

const OK = "OK";

/** Returns the response to a probe; undefined if `path` is not a probe. */
export function probe(path: string, state: ProbeState, full = false): ProbeAnswer | undefined {
  const checks = checksOf(path, state);
  if (checks === undefined) return undefined;
  const status = Object.values(checks).every((text) => text === OK) ? 200 : 503;
  return { status, body: `${full ? JSON.stringify(checks, null, 4) : "{}"}\n` };
}

function checksOf(path: string, state: ProbeState): Record<string, string> | undefined {
  switch (path) {
    case "/live":
      return { "agent-loop": loopCheck(state) };
    case "/startup":
      return { "agent-loop": loopCheck(state), "mysqld-answered": answeredCheck(state) };
    case "/ready":
      return { "agent-loop": loopCheck(state), "node-in-cluster": memberCheck(state) };
    default:
      return undefined;
  }
}

function loopCheck({ now, tickAt }: ProbeState): string {
  return now - tickAt <= LIVE_LIMIT_MS ? OK : "the agent's loop is stuck";
}

function answeredCheck({ answered }: ProbeState): string {
  return answered ? OK : "mysqld has not answered yet";
}

function memberCheck({ local, now }: ProbeState): string {
  if (local === undefined) return "mysqld has not been observed yet";
  if (now - local.at > MAX_AGE_MS) return "the last observation of mysqld is too old";
  if (local.server === "up" && isOnline(local.member)) {
    return rejectsClients(local.member)
      ? "the member is fenced and does not accept clients yet"
      : OK;
  }
  return `the member is ${instanceState(local)}, not ONLINE in a partition with quorum`;
}
