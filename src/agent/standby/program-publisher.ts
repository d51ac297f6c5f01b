// Tells the peer site the checksums of this site's triggers and events, while the peer compares its
// data with this site's. The peer reports it if no answer comes.

import {
  areProgramChecksumsRequested,
  publishProgramChecksums,
} from "../../mysql/source/program-checksums.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import type { RootPasswordRotation } from "../tasks/accounts/password-rotation.ts";
import type { Task, TaskInput, TaskScheduler } from "../tasks/task.ts";

type ProgramPublisherOptions = {
  readonly local: Pick<LocalServerObserver, "session">;
  readonly root: Pick<RootPasswordRotation, "openSession">;
};

const CHECK_INTERVAL_MS = 1_000;

export class ProgramPublisher implements Task {
  readonly name = "program-publisher";
  readonly #options: ProgramPublisherOptions;

  constructor(options: ProgramPublisherOptions) {
    this.#options = options;
  }

  poll({ actsForGroup, cluster }: TaskInput, scheduler: TaskScheduler): void {
    if (actsForGroup && cluster?.spec?.replica?.peer) scheduler.startIfDue(() => this.#answer());
  }

  async #answer(): Promise<number> {
    const { local: { session }, root } = this.#options;
    if (session !== undefined && await areProgramChecksumsRequested(session)) {
      const asRoot = await root.openSession();
      await publishProgramChecksums(asRoot, session).finally(() => asRoot.close());
    }
    return CHECK_INTERVAL_MS;
  }
}
