// Records in the archive that the user has chosen this member's data (archive/choices.ts).

import { transactionHistoryId } from "../../../api/backup/log-archive.ts";
import { type DataChoice, recordChoice } from "../../../archive/choices.ts";
import type { ContextFields } from "../../context.ts";
import type { RunResult, Task, TaskDeclaration, TaskView } from "../task.ts";
import type { BinlogArchiveLocation } from "./archive-writer.ts";

type RecorderOptions = ContextFields<"archive" | "identity"> & {
  readonly place: () => Promise<BinlogArchiveLocation | undefined>;
};

export class ChoiceRecorder implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "archive-choice",
    runsOn: "any",
    whilePaused: "skip",
    writes: ["the archive's record of the members whose data was kept"],
    intervalMs: 5_000,
    activity: "recording the choice of this member's data in the archive",
    effect: "Take a Backup, because earlier ones may lack this member's rows",
    testedBy: "contract/replay-applier-errors.test.ts",
  };

  readonly #options: RecorderOptions;
  readonly #stop = new AbortController();
  /** Outlasts the repair, which removes the choice from the status. */
  #latest: DataChoice & { readonly epoch: string } | undefined;
  #recordedAt: string | undefined;

  constructor(options: RecorderOptions) {
    this.#options = options;
  }

  observe({ cluster }: TaskView): void {
    const member = this.#options.identity.podName;
    const at = cluster?.differing?.find(({ kept }) => kept === member)?.since;
    const epoch = at && transactionHistoryId(cluster);
    if (at && epoch) this.#latest = { at, member, epoch };
  }

  isNeeded(): boolean {
    return this.#options.archive !== undefined && this.#latest?.at !== this.#recordedAt;
  }

  async run(): Promise<RunResult> {
    const latest = this.#latest;
    const location = latest && await this.#options.place();
    if (latest === undefined || location === undefined) return "skipped";
    const { epoch, ...choice } = latest;
    await using store = location.store;
    await recordChoice({ ...location, store, epoch }, choice, this.#stop.signal);
    this.#recordedAt = choice.at;
  }

  close(): void {
    this.#stop.abort();
  }
}
