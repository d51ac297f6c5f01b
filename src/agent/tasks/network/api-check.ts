// Shows the operator whether this agent can reach the API server. If it can, it answers each change
// of its Pod's readiness (api/agent/report-age.ts). If it cannot, it holds a named lock on its own
// server, which the other agents see and report (peer-check.ts).

import { findUnansweredChange } from "../../../api/agent/report-age.ts";
import { type Pod, pods } from "../../../api/kinds.ts";
import { KeptSession } from "../../../mysql/kept-session.ts";
import type { ContextFields } from "../../context.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import { NO_API_LOCK } from "../../observe/reachability.ts";
import type { InstanceReportPublisher } from "../../publish/publish.ts";
import type { Task, TaskDeclaration, TaskView } from "../task.ts";

type Options = ContextFields<"client" | "identity"> & {
  readonly local: Pick<LocalServerObserver, "open">;
  readonly publisher: Pick<InstanceReportPublisher, "published" | "republish">;
};

export class ApiAccessChecker implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "api-access",
    runsOn: "any",
    whilePaused: "run",
    writes: [],
    intervalMs: 15_000,
    retryMs: 3_000,
    activity: "reading the agent's own Pod",
  };
  readonly #options: Options;
  readonly #closing = new AbortController();
  readonly #lockSession = new KeptSession();

  constructor(options: Options) {
    this.#options = options;
  }

  /**
   * The operator may be waiting for an answer if it shows this member as Unknown. Other changes of the
   * Cluster cause no request, which would compete with the requests of a failover.
   */
  rerunKey({ cluster }: TaskView): unknown {
    const isUnknown = cluster?.unknownPods.includes(this.#options.identity.podName);
    return isUnknown ? cluster?.resourceVersion : undefined;
  }

  /** The other agents and the operator report the failure. */
  isExpected(): boolean {
    return true;
  }

  async run(): Promise<void> {
    const { client, identity: { namespace, podName: name }, publisher } = this.#options;
    let pod: Pod | undefined;
    try {
      pod = await client.of(pods).get({ namespace, name }, this.#closing.signal);
    } catch (error) {
      await this.#takeLock();
      throw error;
    }
    this.#lockSession.close();
    const report = publisher.published;
    if (pod && report && findUnansweredChange(pod, report) !== undefined) publisher.republish();
  }

  close(): void {
    this.#closing.abort();
    this.#lockSession.close();
  }

  async #takeLock(): Promise<void> {
    if (this.#closing.signal.aborted || this.#lockSession.current !== undefined) return;
    const session = await this.#lockSession.get(() => this.#options.local.open());
    await session.query("DO GET_LOCK(?, 0)", [NO_API_LOCK]);
  }
}
