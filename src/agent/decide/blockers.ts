// Pure: which clients would turn a switchover into an outage. From the start of a switchover the
// primary refuses new transactions, and it waits for the running ones. After its timeout MySQL ends
// only explicit transactions and statements that have already written to the binary log.

import type { Client } from "../../mysql/clients.ts";

/** MySQL counts whole seconds, so a statement with this many has run for 1 to 2 s. */
const LONG_STATEMENT_SECONDS = 2;
/** Applying or rolling back this many rows takes about a second. */
const LARGE_TRANSACTION_ROWS = 100_000;
/** How long running transactions may continue once the primary refuses new ones. */
export const TRANSACTIONS_SECONDS = 2;
const MAX_LISTED_BLOCKERS = 3;

export type Blocker = Pick<Client, "id" | "user"> & { readonly kind: string };

/** `refusingMs`: for how long a running switchover has refused new transactions. */
export function findBlockers(clients: readonly Client[], refusingMs = 0): Blocker[] {
  const isOverdue = refusingMs >= TRANSACTIONS_SECONDS * 1_000;
  return clients.flatMap((client) => {
    const kind = blockingKind(client, isOverdue);
    return kind === undefined ? [] : [{ id: client.id, user: client.user, kind }];
  });
}

function blockingKind(client: Client, isOverdue: boolean): string | undefined {
  const { lock, rowsModified = 0, seconds, statement, writes } = client;
  if (lock !== undefined) return lock;
  // After the timeout, any statement that is still running may be blocking the switchover.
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
