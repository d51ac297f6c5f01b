// Pure: decides which clients to close once a switchover has made the primary refuse new
// transactions, and describes a switchover that still does not end.
//
// MySQL's own timeout does not limit that wait. It misses a transaction in which a statement has
// failed, and statements that have not written to the binary log yet. The last step here therefore
// closes clients without looking at their state.

import { PEER_USER } from "../../api/cluster/replica-fields.ts";
import type { Client, OpenTransaction } from "../../mysql/clients/activity.ts";
import { findBlockers, listBlockers, type SwitchoverBlocker } from "./blockers.ts";

/** How long running transactions may continue. */
const TRANSACTION_DEADLINE_MS = 2_000;
/** After this long, the remaining clients are closed too. */
const CLIENT_DEADLINE_MS = 2_500;
/** A switchover that takes longer is reported. */
const STALLED_MS = 5_000;
/** Later than the agent's deadline, because MySQL does not tell which clients it has closed. */
export const MYSQL_TRANSACTION_TIMEOUT_SECONDS = 3;

/** The state of a primary that refuses new transactions. */
export type Refusal = {
  readonly elapsedMs: number;
  readonly clients: readonly Client[];
  readonly transactions: readonly OpenTransaction[];
  /** The clients that were connected when the refusal was first seen. */
  readonly earlierIds: ReadonlySet<number>;
  /** Undefined if they could not be read before the refusal. Any user may then be one. */
  readonly administrators: readonly string[] | undefined;
};

/** Returns the clients to close now. Those that are known to block come first. */
export function decideOverdueClients(refusal: Refusal): SwitchoverBlocker[] {
  const { clients, elapsedMs } = refusal;
  const blockers = findBlockers(clients);
  if (elapsedMs < TRANSACTION_DEADLINE_MS) return blockers;
  const remaining = clients.filter((client) =>
    !blockers.some(({ id }) => id === client.id) && !isLateAdministrator(client, refusal)
  );
  const inTransaction = new Set(refusal.transactions.map(({ id }) => id));
  const others: SwitchoverBlocker[] = [];
  for (const { id, statement, user, writes } of remaining) {
    if (writes || inTransaction.has(id)) {
      blockers.push({ id, user, kind: statement ?? "open transaction" });
    } else if (elapsedMs >= CLIENT_DEADLINE_MS && user !== PEER_USER) {
      others.push({ id, user, kind: statement ?? "idle" });
    }
  }
  return [...blockers, ...others];
}

// Such a client cannot have begun a transaction, and may be investigating the switchover.
function isLateAdministrator({ id, user }: Client, refusal: Refusal): boolean {
  return !refusal.earlierIds.has(id) && (refusal.administrators?.includes(user) ?? true);
}

/** What a slow switchover waits for, and the remedy. Undefined while it is not slow. */
export function describeStalledSwitchover(
  { elapsedMs, transactions }: Refusal,
  { closedIds, member }: { readonly closedIds: ReadonlySet<number>; readonly member: string },
): string | undefined {
  if (elapsedMs < STALLED_MS) return undefined;
  const waits = `${member} refuses writes, because the switchover waits for`;
  const caution = "Do not kill the connection that runs group_replication_set_as_primary, " +
    "because the member would leave the group";
  const older = transactions.filter(({ id, seconds }) =>
    closedIds.has(id) || seconds * 1_000 >= TRANSACTION_DEADLINE_MS
  ).map(({ id, user }) => ({ id, user, kind: closedIds.has(id) ? "closed" : "open transaction" }));
  const open = older.filter(({ id }) => !closedIds.has(id));
  if (open[0] !== undefined) {
    return `${waits} ${listBlockers(open)}, which the agent has not closed. ` +
      `Run KILL ${open[0].id} there. ${caution}`;
  }
  if (older.length > 0) {
    return `${waits} the rollback of ${listBlockers(older)}. Let it finish. ${caution}`;
  }
  return `${waits} Group Replication, usually until the new primary has applied its backlog. ` +
    `Check that member's lag and error log. ${caution}`;
}
