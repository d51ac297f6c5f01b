// Reports damaged metadata. The main loop's copy may be 30 s old, so two new reads must confirm it.

import type { Finding } from "../../../api/agent/findings.ts";
import { readGtidsAndMetadata } from "../../../mysql/queries.ts";
import type { ContextFields } from "../../context.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import { describeMetadataDamage } from "../../observe/metadata.ts";
import {
  isLostConnection,
  type RunResult,
  type ServerView,
  type Task,
  type TaskDeclaration,
  type TaskView,
} from "../task.ts";

export type MetadataDamageObserverOptions = ContextFields<"identity"> & {
  readonly local: Pick<LocalServerObserver, "session" | "invalidateData">;
};

export class MetadataDamageObserver implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "metadata-check",
    runsOn: "server",
    whilePaused: "run",
    writes: [],
    intervalMs: 2_000,
    activity: "reading the InnoDB Cluster metadata",
    testedBy: "simulation",
  };

  findings: readonly Finding[] = [];
  readonly isExpected = isLostConnection;
  readonly #options: MetadataDamageObserverOptions;
  #suspected = false;

  constructor(options: MetadataDamageObserverOptions) {
    this.#options = options;
  }

  isNeeded(view: ServerView): boolean {
    const { data } = view.local;
    return this.#suspected ||
      data !== undefined &&
        describeMetadataDamage(view, data, this.#options.identity) !== undefined;
  }

  async run(view: TaskView): Promise<RunResult> {
    const { identity, local } = this.#options;
    if (local.session === undefined) return "skipped";
    const message = describeMetadataDamage(
      view,
      await readGtidsAndMetadata(local.session),
      identity,
    );
    const isConfirmed = message !== undefined && this.#suspected;
    this.findings = isConfirmed ? [{ reason: "MetadataDamaged", message }] : [];
    this.#suspected = message !== undefined;
    if (message === undefined) local.invalidateData();
  }
}
