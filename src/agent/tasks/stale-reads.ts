// Fences a member against applications while it lags beyond the limit. This needs neither the API
// server nor kube-proxy, so it bounds stale reads whatever becomes of the labels
// (read-endpoints.ts).

import { AGENT_USER, EXPORTER_USER } from "../../api/names.ts";
import { closeClients } from "../../mysql/clients/connections.ts";
import { addLagFence, removeLagFence } from "../../mysql/clients/lag-fence.ts";
import type { ContextFields } from "../context.ts";
import { decideLagFence, type LagState } from "../decide/lag.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import { isLostConnection, type Task, type TaskDeclaration, type TaskView } from "./task.ts";

type Options = ContextFields<"clock" | "log"> & {
  readonly lag: { readonly state: LagState };
  readonly local: Pick<LocalServerObserver, "withSession">;
};

export class StaleReadFence implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "stale-reads",
    runsOn: "any",
    whilePaused: "run",
    writes: ["the lag fence in `init_connect`", "the connections of a lagging member"],
    intervalMs: 1_000,
    isEarly: true,
    activity: "fencing this lagging member",
    testedBy: "integration/agent-lag.test.ts",
  };
  readonly isExpected = isLostConnection;
  readonly #options: Options;
  #isFenced = false;
  #isPaused = false;

  constructor(options: Options) {
    this.#options = options;
  }

  observe({ cluster, local }: TaskView): void {
    this.#isPaused = cluster?.paused ?? this.#isPaused;
    if (local.server === "up") this.#isFenced = local.member.hasLagFence === true;
  }

  isNeeded(): boolean {
    return this.#isFenced || this.#mustFence();
  }

  run(): Promise<void> {
    return this.#options.local.withSession(async (session) => {
      if (!this.#mustFence()) return await removeLagFence(session);
      await addLagFence(session, EXPORTER_USER);
      // Each run closes clients again, because a login may have been under way.
      const { length: closed } = await closeClients(
        session,
        (one) => !one.isAdministrator && ![AGENT_USER, EXPORTER_USER].includes(one.user),
      );
      if (closed > 0) this.#options.log.info("closed a lagging member's clients", { closed });
    });
  }

  #mustFence(): boolean {
    const { clock, lag } = this.#options;
    return !this.#isPaused && decideLagFence(lag.state, clock.monotonic(), this.#isFenced);
  }
}
