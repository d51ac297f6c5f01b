// Detects when the local server has applied every transaction that the group committed before the
// server came ONLINE. MySQL reports ONLINE while some of these transactions are still queued, so a
// client could miss its own committed writes. The check runs in the background, because it blocks
// until the queue is applied.

import type { MemberFacts } from "../../mysql/queries.ts";
import type { Session } from "../../mysql/session.ts";
import { waitUntilCaughtUpWithGroup } from "../../mysql/statements.ts";
import { isOnline, rejectsClients } from "../decide/facts.ts";

type Attempt = { done: boolean; session?: Session | undefined };

/**
 * Checks whether a server that has just come ONLINE has applied its backlog of transactions. The
 * agent refuses clients until it has.
 */
export class ApplierBacklogCheck {
  readonly #open: () => Promise<Session>;
  /** The current check, running or finished. A new check starts each time the server rejoins. */
  #attempt: Attempt | undefined;

  constructor(open: () => Promise<Session>) {
    this.#open = open;
  }

  /**
   * Returns true once the member has applied its backlog. Never blocks, because the check runs in
   * the background. Returns false if the member is not ONLINE or already admits clients.
   */
  check(member: MemberFacts): boolean {
    if (!isOnline(member) || !rejectsClients(member)) {
      this.close();
      return false;
    }
    if (this.#attempt === undefined) void this.#run(this.#attempt = { done: false });
    return this.#attempt?.done === true;
  }

  /** Cancels the check. */
  close(): void {
    if (this.#attempt !== undefined) closeSession(this.#attempt);
    this.#attempt = undefined;
  }

  // Never throws. After a failure, the next call of `check` starts a new attempt.
  async #run(attempt: Attempt): Promise<void> {
    try {
      attempt.session = await this.#open();
      if (this.#attempt === attempt) await waitUntilCaughtUpWithGroup(attempt.session);
      attempt.done = true;
    } catch {
      if (this.#attempt === attempt) this.#attempt = undefined;
    }
    closeSession(attempt);
  }
}

function closeSession(attempt: Attempt): void {
  attempt.session?.close();
  attempt.session = undefined;
}
