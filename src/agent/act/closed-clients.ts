// Remembers the clients that the agent has closed last, for the warning BlockingClientsClosed.

import type { Finding } from "../../api/agent/findings.ts";
import type { Clock } from "../../base/clock.ts";
import type { NamedClient } from "../../mysql/clients/applier-blockers.ts";
import { type ClosedClient, type ClosingCause, deriveClosedFinding } from "../decide/unblock.ts";

/** Connections that are closed within this time share a warning, because each causes an Event. */
const BATCH_MS = 10_000;
const WARNING_DURATION_MS = 5 * 60_000;

export class ClosedClients {
  readonly #clock: Clock;
  #batch: { at: number; clients: ClosedClient[] } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get findings(): readonly Finding[] {
    const batch = this.#batch;
    return batch !== undefined && this.#clock.monotonic() - batch.at < WARNING_DURATION_MS
      ? [deriveClosedFinding(batch.clients)]
      : [];
  }

  add(client: NamedClient, cause: ClosingCause): void {
    const at = this.#clock.monotonic();
    if (this.#batch === undefined || at - this.#batch.at >= BATCH_MS) {
      this.#batch = { at, clients: [] };
    }
    this.#batch.clients.push({ ...client, cause });
  }
}
