// Kills a mysqld that has stopped answering for good. It has no liveness probe, and a group cannot be
// rebooted without it. A server that has not answered since its start is left alone, because a crash
// recovery or an upgrade would only start over.

import type { ContextFields } from "../context.ts";
import { isPrimary } from "../decide/facts.ts";
import { signalServer } from "./signal-server.ts";
import type { Task, TaskDeclaration, TaskView } from "./task.ts";

type Options = ContextFields<"clock" | "log"> & { readonly runDirectory: string };

/** Far longer than a loaded or leaving server stays silent. */
const HUNG_AFTER_MS = 300_000;
/** The group may still see such a primary ONLINE, and elect no other. */
const PRIMARY_HUNG_AFTER_MS = 120_000;

export class HungServerKiller implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "hung-server",
    runsOn: "any",
    whilePaused: "skip",
    writes: ["kills a mysqld that has not answered for minutes"],
    intervalMs: 10_000,
    activity: "restarting a mysqld that does not answer",
    testedBy: "unit/agent/tasks/hung-server.test.ts",
  };

  readonly #options: Options;
  /** Undefined if the server has not answered since its start. */
  #silentSince: number | undefined;
  #limitMs = HUNG_AFTER_MS;

  constructor(options: Options) {
    this.#options = options;
  }

  observe({ cluster, disk, local }: TaskView): void {
    if (local.server === "up") {
      const hasSuccessor = isPrimary(local.member) && (cluster?.members ?? 1) > 1;
      this.#limitMs = hasSuccessor ? PRIMARY_HUNG_AFTER_MS : HUNG_AFTER_MS;
    }
    if (local.server === "up" || local.errno !== undefined) this.#silentSince = local.at;
    else if (local.server === "starting") this.#silentSince = undefined;
    // A hang can begin with another error than a timeout. A restart does not help against a disk.
    else if (this.#silentSince !== undefined && (!local.isSlow || disk !== undefined)) {
      this.#silentSince = local.at;
    }
  }

  isNeeded({ local }: TaskView): boolean {
    return this.#silentSince !== undefined && local.at - this.#silentSince >= this.#limitMs;
  }

  async run(): Promise<void> {
    this.#options.log.warn("killing mysqld, because it has not answered for minutes");
    await signalServer("KILL", this.#options);
    this.#silentSince = undefined;
  }
}
