// Records a gap in the archive for a transaction that the secondaries cannot apply, because a replay
// would stop there too. The binary log alone does not show this, so the failed member writes the
// record, and the primary reports it. A restore ignores the record, and still tries the transaction.

import { binlogArchiveFolder, transactionHistoryId } from "../../../api/backup/log-archive.ts";
import type { ApplierError } from "../../../mysql/replication/applier.ts";
import { GtidSet } from "../../../mysql/replication/gtid.ts";
import type { ContextFields } from "../../context.ts";
import type { RunResult, Task, TaskDeclaration, TaskView } from "../task.ts";
import type { BinlogArchiveLocation } from "./archive-writer.ts";
import { recordReplayGap } from "./log-inspector.ts";

type RecorderOptions = ContextFields<"archive" | "clock" | "log"> & {
  readonly place: () => Promise<BinlogArchiveLocation | undefined>;
};

export class ApplierGapRecorder implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "applier-gap",
    runsOn: "any",
    whilePaused: "run",
    writes: ["the archive's gap for a transaction that no secondary can apply"],
    intervalMs: 30_000,
    retryMs: 5_000,
    activity: "recording an applier error in the archive",
    effect: "Take a Backup, because earlier ones may not be restorable past that error",
    testedBy: "contract/replay-applier-errors.test.ts",
  };

  readonly #options: RecorderOptions;
  readonly #stop = new AbortController();
  /** Kept until it is stored, because a clone can repair the member before that. */
  #pending: ApplierError & { readonly epoch: string } | undefined;

  constructor(options: RecorderOptions) {
    this.#options = options;
  }

  observe({ cluster, unapplied }: TaskView): void {
    const epoch = unapplied && transactionHistoryId(cluster);
    if (unapplied && epoch !== undefined) this.#pending = { ...unapplied, epoch };
  }

  isNeeded(): boolean {
    return this.#options.archive !== undefined && this.#pending !== undefined;
  }

  async run(): Promise<RunResult> {
    const pending = this.#pending;
    const location = pending && await this.#options.place();
    if (pending === undefined || location === undefined) return "skipped";
    const { committedAt = 0, epoch, errno, transaction } = pending;
    await using store = location.store;
    // The applier's message can quote rows, and the record is not encrypted.
    const cause = `transaction ${transaction} stopped a secondary's applier with error ${errno}, ` +
      "and no other secondary had applied it";
    await recordReplayGap(
      { at: committedAt * 1000, cause, gtids: new GtidSet(transaction) },
      { store, epochFolder: binlogArchiveFolder(location.root, epoch), previous: "" },
      { ...this.#options, signal: this.#stop.signal },
    );
    if (this.#pending === pending) this.#pending = undefined;
  }

  close(): void {
    this.#stop.abort();
  }
}
