// Pure: decides when to raise max_connections temporarily, so that the agents and MySQL Shell can
// connect to a server that has reached its limit. The extra connections are called the reserve (see
// mysql/config/connection-limits.ts).

import { RESERVE_PER_ACCOUNT } from "../../mysql/config/connection-limits.ts";

export type ConnectionUsage = {
  readonly isOpen: boolean;
  /** The normal value of max_connections, without the extra connections of the reserve. */
  readonly limit: number;
  readonly connected: number;
  /** Time since the server was last seen at max_connections, or last refused a connection. */
  readonly sinceFullMs: number;
};

/**
 * How long max_connections stays raised after the server was last at its limit. This gives an
 * action that was refused a connection time to retry.
 */
const RESERVE_DURATION_MS = 10_000;

/**
 * Whether max_connections should be above its normal value now. While it is raised, the agent also
 * limits each account's new connections, which can slow down applications. So the raise ends as
 * soon as the connection count is at least RESERVE_PER_ACCOUNT below the normal limit.
 */
export function shouldRaiseMaxConnections(
  { connected, isOpen, limit, sinceFullMs }: ConnectionUsage,
): boolean {
  if (connected <= limit - RESERVE_PER_ACCOUNT) return false;
  return isOpen ? sinceFullMs < RESERVE_DURATION_MS : sinceFullMs === 0;
}
