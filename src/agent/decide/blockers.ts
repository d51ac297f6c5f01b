// Pure: finds the client connections that would block a switchover. A blocked switchover blocks all
// writes, because the primary refuses new transactions while it waits for the running ones. MySQL's
// timeout for that wait does not end every transaction. It ends only explicit transactions, and
// statements that have already written to the binary log.

import type { Client } from "../../mysql/clients.ts";

/**
 * A statement counts as long-running once MySQL reports this duration for it. MySQL counts whole
 * seconds, so a reported 2 s means an actual 1 to 2 s.
 */
const LONG_STATEMENT_SECONDS = 2;
/**
 * A transaction that has modified this many rows blocks a switchover, because applying it or
 * rolling it back takes about a second.
 */
const LARGE_TRANSACTION_ROWS = 100_000;
/** How long running transactions may continue once the primary refuses new ones. */
export const TRANSACTION_TIMEOUT_SECONDS = 2;
const MAX_LISTED_BLOCKERS = 3;

export type Blocker = Pick<Client, "id" | "user"> & { readonly kind: string };

/**
 * Returns the connections that block a switchover. If one is already in progress, `refusingMs` is
 * how long the primary has been refusing new transactions.
 */
export function findBlockers(clients: readonly Client[], refusingMs = 0): Blocker[] {
  const isOverdue = refusingMs >= TRANSACTION_TIMEOUT_SECONDS * 1_000;
  return clients.flatMap((client) => {
    const kind = blockingKind(client, isOverdue);
    return kind === undefined ? [] : [{ id: client.id, user: client.user, kind }];
  });
}

function blockingKind(client: Client, isOverdue: boolean): string | undefined {
  const { lock, rowsModified = 0, seconds, statement, writes } = client;
  if (lock !== undefined) return lock;
  // Normally a statement counts as a blocker only if it is a long-running write. Once MySQL's
  // timeout for running transactions has expired, every write and every long-running statement
  // counts.
  const isLong = seconds >= LONG_STATEMENT_SECONDS;
  if (statement !== undefined && (isOverdue ? writes || isLong : writes && isLong)) {
    return statement;
  }
  return rowsModified >= LARGE_TRANSACTION_ROWS ? "large transaction" : undefined;
}

/** Describes the connections that a switchover waits for, and the remedy. */
export function describeBlockers(blockers: readonly Blocker[], primary: string): string {
  const listed = blockers.slice(0, MAX_LISTED_BLOCKERS)
    .map(({ id, kind, user }) => `connection ${id} (user ${JSON.stringify(user)}, ${kind})`);
  const more = blockers.length > MAX_LISTED_BLOCKERS ? " and others" : "";
  return `the switchover waits for ${listed.join(", ")}${more} on ${primary}, because all writes ` +
    `would stop until that ends. Let it finish, or run KILL ${blockers[0]?.id} there`;
}
