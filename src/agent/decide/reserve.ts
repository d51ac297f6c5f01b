// Pure: when the connection reserve (mysql/config/connection-limits.ts) is opened and closed.

import { RESERVE_PER_ACCOUNT } from "../../mysql/config/connection-limits.ts";

export type ReserveInput = {
  readonly isOpen: boolean;
  /** max_connections without the reserve. */
  readonly limit: number;
  readonly connected: number;
  /** Time since the server was last seen full, or last refused a connection. */
  readonly sinceFullMs: number;
};

/** Long enough for an action that was refused a connection to be retried. */
const KEEP_OPEN_MS = 10_000;

/**
 * While open, the reserve limits each account's new connections, which would throttle an
 * application whose load has dropped. So it is closed as soon as the server has as many free
 * connections without it.
 */
export function needsReserve({ connected, isOpen, limit, sinceFullMs }: ReserveInput): boolean {
  if (connected <= limit - RESERVE_PER_ACCOUNT) return false;
  return isOpen ? sinceFullMs < KEEP_OPEN_MS : sinceFullMs === 0;
}
