// Enforces the deadline of a switchover on the local server, if this agent does not run that
// switchover itself. MySQL continues a switchover after MySQL Shell or its agent has died. A
// switchover that a user has begun by hand keeps the timeout that the user chose.
//
// This task also publishes the warnings about the agent's own switchovers.

import type { Finding } from "../../api/agent/findings.ts";
import { ER_SWITCHOVER_IN_PROGRESS, isMysqlAccessError } from "../../mysql/session.ts";
import type { SwitchoverAndShutdownHandler } from "../act/drain.ts";
import {
  SwitchoverBlockerKiller,
  type SwitchoverBlockerKillerOptions,
} from "../act/switchover/blockers.ts";
import { ownEndpoint } from "../settings.ts";
import { isLostConnection, type Task, type TaskDeclaration, type TaskView } from "./task.ts";

type Options = SwitchoverBlockerKillerOptions & {
  readonly drainer: Pick<SwitchoverAndShutdownHandler, "isSwitching">;
};

export class SwitchoverDeadlineEnforcer implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "switchover-deadline",
    runsOn: "any",
    whilePaused: "skip",
    writes: ["the connections that hold up a switchover that this agent does not run"],
    intervalMs: 100,
    isEarly: true,
    activity: "closing the clients that hold up a switchover",
    remedy: {
      when: isMysqlAccessError,
      text: "Find them with SHOW PROCESSLIST, and close them with KILL",
    },
    testedBy: "integration/agent-switchover-deadline.test.ts",
  };
  readonly #options: Options;
  #killer: SwitchoverBlockerKiller | undefined;

  constructor(options: Options) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    return this.#options.switchoverWarnings.findings;
  }

  isNeeded({ local }: TaskView): boolean {
    const isRefusing = local.server === "unusable" && local.errno === ER_SWITCHOVER_IN_PROGRESS;
    return isRefusing && !this.#options.drainer.isSwitching;
  }

  readonly isExpected = isLostConnection;

  async run(): Promise<void> {
    const local = ownEndpoint(this.#options.identity);
    const killer = this.#killer ??= new SwitchoverBlockerKiller(this.#options, local);
    if (await killer.hasAgentBegunSwitchover()) await killer.enforceDeadline();
  }

  standDown(): void {
    this.#killer?.close();
    this.#killer = undefined;
  }

  close(): void {
    this.standDown();
  }
}
