// Tells the peer site the checksums of this site's triggers and events, while the peer compares its
// data with this site's. The peer reports it if no answer comes.

import {
  areProgramChecksumsRequested,
  publishProgramChecksums,
} from "../../mysql/standby/program-checksums.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import type { RootPasswordRotation } from "../tasks/accounts/password-rotation.ts";
import type { RunResult, Task, TaskDeclaration, TaskView } from "../tasks/task.ts";

type ProgramPublisherOptions = {
  readonly local: Pick<LocalServerObserver, "session">;
  readonly root: Pick<RootPasswordRotation, "openSession">;
};

export class ProgramPublisher implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "program-publisher",
    runsOn: "primary",
    whilePaused: "skip",
    writes: [],
    intervalMs: 1_000,
    retryMs: 5_000,
    activity: "showing triggers and events to the peer site",
  };
  readonly #options: ProgramPublisherOptions;

  constructor(options: ProgramPublisherOptions) {
    this.#options = options;
  }

  isNeeded({ spec }: TaskView): boolean {
    return spec?.replica?.peer === true;
  }

  async run(): Promise<RunResult> {
    const { local: { session }, root } = this.#options;
    if (session === undefined) return "skipped";
    if (await areProgramChecksumsRequested(session)) {
      using asRoot = await root.openSession();
      await publishProgramChecksums(asRoot, session);
    }
  }
}
