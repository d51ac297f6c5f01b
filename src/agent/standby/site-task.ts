// The task for `spec.replica`. On the primary it runs its own loop, because a cut-over needs faster
// polls than the agent's main loop makes. On other members it only removes a leftover channel.

import type { Finding } from "../../api/agent/findings.ts";
import type { DataFacts } from "../../mysql/queries.ts";
import { removeChannel } from "../../mysql/standby/channel.ts";
import { isSiteOpen } from "../../mysql/standby/site-record.ts";
import { type ClusterFacts, isPrimary, ownMemberRow } from "../decide/facts.ts";
import type { ClusterResourceClient } from "../observe/cluster.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import type { LocalSiteFacts } from "./decide/facts.ts";
import type {
  RunResult,
  ServerView,
  SiteRole,
  Task,
  TaskDeclaration,
  TaskView,
} from "../tasks/task.ts";
import {
  type SiteIdentity,
  type SitePass,
  SiteReconciler,
  type SiteReconcilerOptions,
} from "./site-reconciler.ts";
import { type SiteReport, SiteReporter, type SiteReporterOptions } from "./site-reporter.ts";

type SiteTaskOptions =
  & Omit<SiteReconcilerOptions, "readCluster" | "signal">
  & SiteReporterOptions
  & {
    readonly local: Pick<LocalServerObserver, "open">;
    readonly cluster: Pick<ClusterResourceClient, "facts" | "read">;
  };

const POLL_INTERVAL_MS = 1_000;
const CUTOVER_POLL_INTERVAL_MS = 200;
/** A report is withdrawn if no pass has confirmed it for this long. */
const MAX_REPORT_AGE_MS = 20_000;
/** More steps than this in a row mean that one of them has no effect. */
const MAX_CONSECUTIVE_STEPS = 50;

/** Without spec.replica, the operator takes a missing report to mean that the Cluster is writable. */
const CLOSED_WITHOUT_SPEC: SiteReport = {
  replica: {
    role: "Standby",
    enabled: false,
    source: "",
    state: "ReplicationStopped",
    message: "The Cluster is read-only and follows no source",
  },
};

export class SiteTask implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "replica",
    runsOn: "server",
    whilePaused: "run",
    writes: [
      "the site record",
      "a site's write lock, with its clients and events",
      "the source's channel, its relay logs and skipped transactions",
    ],
    intervalMs: 500,
    activity: "applying spec.replica",
    testedBy: "integration/agent-replica.test.ts",
  };
  readonly #options: SiteTaskOptions;
  readonly #reporter: SiteReporter;
  readonly #closed = new AbortController();
  /** The last Cluster that was read. It stays in use while the API server is down. */
  #cluster: ClusterFacts | undefined;
  /** Set while this member is the primary of a site. */
  #site: SiteIdentity | undefined;
  #role: SiteRole = "locked";
  #isSite = false;
  #isClosedWithoutSpec = false;
  #confirmedAt = -Infinity;

  constructor(options: SiteTaskOptions) {
    this.#options = options;
    this.#reporter = new SiteReporter(options);
  }

  get findings(): readonly Finding[] {
    return this.#reporter.findings;
  }

  get report(): SiteReport {
    const { report } = this.#reporter;
    const needsReport = this.#isClosedWithoutSpec && this.#site !== undefined &&
      this.#role !== "active";
    return report.replica === undefined && needsReport ? CLOSED_WITHOUT_SPEC : report;
  }

  get role(): SiteRole {
    return this.#role;
  }

  /** The time up to which a standby has all writes of its source, or 0. Undefined if it is active. */
  get sourceAppliedUntil(): number | undefined {
    return this.#isSite && this.#role !== "active" ? this.#reporter.appliedUntil : undefined;
  }

  /** Whether the group's primary may have a channel. The answer needs no API server. */
  get mayHaveChannel(): boolean {
    return this.#isSite;
  }

  close(): void {
    this.#closed.abort();
  }

  observe({ cluster, local }: TaskView): void {
    this.#cluster = cluster ?? this.#cluster;
    if (local.server !== "up" || local.data === undefined) return this.#leaveRole();
    const { data, member } = local;
    const record = data.metadata?.site;
    this.#isSite = record !== undefined || this.#cluster?.spec?.replica !== undefined;
    // Until the group is recorded, the action that creates it writes the first record.
    const isCreated = record !== undefined || this.#cluster?.bootstrap.at !== undefined;
    if (this.#isSite && isCreated && isPrimary(member)) {
      if (this.#site === undefined) this.#role = "locked";
      this.#site = identify(data);
      this.#isClosedWithoutSpec = this.#cluster?.spec?.replica === undefined &&
        record !== undefined && !isSiteOpen(record, member.viewId);
      if (this.#options.clock.monotonic() - this.#confirmedAt > MAX_REPORT_AGE_MS) {
        this.#reporter.clear(this.#role !== "active");
      }
      return;
    }
    this.#leaveRole();
    this.#role = this.#isSite
      ? deriveRole({ id: data.groupName, record, viewId: member.viewId })
      : "active";
  }

  isNeeded({ local: { data, member } }: ServerView): boolean {
    return this.#site !== undefined ||
      data?.hasSourceChannel === true && ownMemberRow(member)?.role !== "PRIMARY";
  }

  run(_: TaskView, succeeded: () => void): Promise<RunResult> {
    return this.#site === undefined ? this.#removeLeftoverChannel() : this.#follow(succeeded);
  }

  #leaveRole(): void {
    this.#site = undefined;
    this.#reporter.clear();
  }

  async #removeLeftoverChannel(): Promise<void> {
    const { local, log } = this.#options;
    const { unsaved } = await local.withSession(removeChannel);
    if (unsaved !== undefined) log.warn("cannot save the relay log", { err: unsaved });
    local.invalidateData();
  }

  async #follow(succeeded: () => void): Promise<number> {
    const { clock, cluster, local } = this.#options;
    const { signal } = this.#closed;
    const session = await local.open();
    using reconciler = new SiteReconciler({
      ...this.#options,
      signal,
      readCluster: () => cluster.read(signal),
    }, session);
    for (let steps = 0; this.#site !== undefined && !signal.aborted;) {
      const pass = await reconciler.reconcile(this.#site, cluster.facts ?? this.#cluster);
      if (pass === undefined) break;
      this.#role = deriveRole(pass.local);
      steps = pass.step === undefined ? 0 : steps + 1;
      if (steps > MAX_CONSECUTIVE_STEPS) {
        throw new Error(`the step ${pass.step?.type} has no effect`);
      }
      if (pass.step !== undefined) continue;
      if (pass.facts !== undefined) await this.#reporter.update(session, pass.facts);
      this.#confirmedAt = clock.monotonic();
      if (!pass.facts?.extra.unchecked) succeeded();
      await clock.sleep(pauseAfter(pass), signal).catch(() => {}); // an abort ends the loop
    }
    return 0;
  }
}

function identify({ groupName, metadata, viewUuid }: DataFacts): SiteIdentity {
  const members = metadata?.instances.map(({ uuid }) => uuid) ?? [];
  return { id: groupName, ownUuids: [groupName, viewUuid, ...members] };
}

function deriveRole(
  { id, lock, record, viewId, wanted }:
    & Pick<LocalSiteFacts, "id" | "record" | "viewId">
    & Partial<LocalSiteFacts>,
): SiteRole {
  if (record === undefined) return "locked";
  // Events must not run before the step that unlocks the site has disabled the finished ones.
  if (isSiteOpen(record, viewId) && wanted !== "Standby") {
    return lock?.survivesElection ? "locked" : "active";
  }
  return record.holder !== id && record.mayFollow ? "standby" : "locked";
}

function pauseAfter({ facts, local }: SitePass): number {
  const isChanging = local.record?.requestedAt !== undefined || deriveRole(local) === "locked" ||
    !!facts?.extra.unchecked;
  return isChanging ? CUTOVER_POLL_INTERVAL_MS : POLL_INTERVAL_MS;
}
