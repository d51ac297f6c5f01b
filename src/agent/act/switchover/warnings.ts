// The warnings about the switchovers that this agent runs or completes.

import type { Finding } from "../../../api/agent/findings.ts";
import type { Clock } from "../../../base/clock.ts";
import { ClosedClients } from "../closed-clients.ts";

export class SwitchoverWarnings {
  readonly closed: ClosedClients;
  /** What the running switchover waits for, if it is slow. */
  stall: string | undefined;

  constructor(clock: Clock) {
    this.closed = new ClosedClients(clock);
  }

  get findings(): readonly Finding[] {
    if (this.stall === undefined) return this.closed.findings;
    return [{ reason: "SwitchoverBlocked", message: this.stall }, ...this.closed.findings];
  }
}
