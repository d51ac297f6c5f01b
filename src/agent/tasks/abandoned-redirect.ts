// Ends a connection hold that an interrupted switchover has left on the local server. Until then
// the primary Service may select this member, although it is not the primary. See
// act/switchover/redirect.ts.

import { startDeadline } from "../../base/clock.ts";
import { isRefused } from "../../kube/api-error.ts";
import { type ClientRedirectOptions, endRedirect } from "../act/switchover/redirect.ts";
import { primariesOf } from "../decide/facts.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import type { ServerView, Task, TaskDeclaration } from "./task.ts";

type AbandonedRedirectCleanerOptions = ClientRedirectOptions & {
  readonly local: Pick<LocalServerObserver, "withSession">;
};

const CLEANUP_TIMEOUT_MS = 20_000;

export class AbandonedRedirectCleaner implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "abandoned-redirect",
    runsOn: "online",
    whilePaused: "run",
    writes: ["the connection hold and Service selector that an interrupted switchover has left"],
    intervalMs: 500,
    retryMs: 1_000,
    activity: "pointing the primary Service to the primary after an interrupted switchover",
    remedy: { when: isRefused, text: "Check the admission webhooks for Services" },
    testedBy: "simulation",
  };
  readonly #options: AbandonedRedirectCleanerOptions;

  constructor(options: AbandonedRedirectCleanerOptions) {
    this.#options = options;
  }

  isNeeded({ local: { member } }: ServerView): boolean {
    return member.holdsClients === true && primariesOf(member).length > 0;
  }

  async run(): Promise<void> {
    const { clock, local } = this.#options;
    using deadline = startDeadline(clock, CLEANUP_TIMEOUT_MS);
    await local.withSession((session) => endRedirect(this.#options, session, deadline.signal));
  }
}
