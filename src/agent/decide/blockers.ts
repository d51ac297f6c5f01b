// Pure: finds the client connections that would block a switchover, before it has begun. During a
// switchover, the primary refuses new transactions and waits for the running ones. So one slow
// connection can block all writes. switchover-deadline.ts limits that wait.

import type { Client } from "../../mysql/clients/activity.ts";

/**
 * A statement counts as long-running once MySQL reports that it has run for this many seconds.
 * MySQL counts in whole seconds, so it can report 2 s after little more than 1 s.
 */
const LONG_STATEMENT_SECONDS = 2;
/**
 * A transaction that has modified this many rows blocks a switchover, because applying it or
 * rolling it back takes about a second.
 */
const LARGE_TRANSACTION_ROWS = 100_000;
const MAX_LISTED_BLOCKERS = 3;

export type SwitchoverBlocker = Pick<Client, "id" | "user"> & { readonly kind: string };

export function findBlockers(clients: readonly Client[]): SwitchoverBlocker[] {
  return clients.flatMap((client) => {
    const kind = blockingKind(client);
    return kind === undefined ? [] : [{ id: client.id, user: client.user, kind }];
  });
}

function blockingKind(client: Client): string | undefined {
  const { lock, rowsModified = 0, seconds, statement, writes } = client;
  if (lock !== undefined) return lock;
  if (writes && seconds >= LONG_STATEMENT_SECONDS) return statement;
  return rowsModified >= LARGE_TRANSACTION_ROWS ? "large transaction" : undefined;
}

/** Names the first few connections in a message. */
export function listBlockers(blockers: readonly SwitchoverBlocker[]): string {
  const listed = blockers.slice(0, MAX_LISTED_BLOCKERS)
    .map(({ id, kind, user }) => `connection ${id} (user ${JSON.stringify(user)}, ${kind})`);
  return listed.join(", ") + (blockers.length > MAX_LISTED_BLOCKERS ? " and others" : "");
}

/** Describes the connections that a switchover waits for, and the remedy. */
export function describeBlockers(blockers: readonly SwitchoverBlocker[], member: string): string {
  return `the switchover waits for ${listBlockers(blockers)} on ${member}, because all writes ` +
    `would be blocked meanwhile. Let that work finish, or run KILL ${blockers[0]?.id} there`;
}
