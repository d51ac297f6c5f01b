// Kills a primary that cannot leave the group after its disk has failed. A stalled commit that changes
// an account blocks all logins and privilege checks, and with them STOP GROUP_REPLICATION.

import { readMemberFacts } from "../../mysql/queries.ts";
import { SqlError } from "../../mysql/session.ts";
import type { ContextFields } from "../context.ts";
import type { ClusterFacts } from "../decide/cluster-facts.ts";
import { DISK_FAILOVER_DELAY_MS, mayKillStalledPrimary } from "../decide/disk.ts";
import type { ClusterResourceClient } from "../observe/cluster.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import { signalServer } from "./signal-server.ts";
import { isLostConnection, type Task, type TaskDeclaration, type TaskView } from "./task.ts";

type Options = ContextFields<"clock" | "log"> & {
  readonly local: Pick<LocalServerObserver, "anySession" | "withSession">;
  readonly cluster: Pick<ClusterResourceClient, "read">;
  readonly runDirectory: string;
};

export class StalledPrimaryKiller implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "stalled-primary",
    runsOn: "any",
    whilePaused: "skip",
    writes: ["kills a primary whose failed disk blocks all logins"],
    intervalMs: 2_000,
    activity: "stopping a primary whose disk has failed",
    testedBy: "e2e/disk.test.ts",
  };

  readonly isExpected = isLostConnection;
  readonly #options: Options;

  constructor(options: Options) {
    this.#options = options;
  }

  isNeeded({ disk }: TaskView): boolean {
    return disk !== undefined &&
      this.#options.clock.monotonic() - disk.since >= 2 * DISK_FAILOVER_DELAY_MS;
  }

  async run(): Promise<void> {
    const { cluster, local, log } = this.#options;
    const isDue = async (facts?: ClusterFacts): Promise<boolean> =>
      !facts?.paused && !!local.anySession &&
      mayKillStalledPrimary(await readMemberFacts(local.anySession), facts);
    if (!await isDue()) return;
    const isBlocked = await local.withSession(() => Promise.resolve(false)).catch((error) =>
      error instanceof SqlError && error.timedOut
    );
    if (!isBlocked || !await isDue(await cluster.read(new AbortController().signal))) return;
    log.warn("killing mysqld, because its disk has failed and it accepts no login");
    await signalServer("KILL", this.#options);
  }
}
