// Turns the observations of a site into the instance report's fields `replica` and `plan`.

import type { Finding } from "../../api/agent/findings.ts";
import type { RecoveryPlan } from "../../api/agent/recovery-plan.ts";
import {
  formatSourceAddress,
  hashReplicaOptions,
  type ReplicaReport,
} from "../../api/agent/replica.ts";
import { sameJson } from "../../base/json.ts";
import { readExecutedGtids } from "../../mysql/binlog/binary-logs.ts";
import { GtidSet } from "../../mysql/replication/gtid.ts";
import { withoutRebootRecords } from "../../mysql/replication/reboot-record.ts";
import type { Session } from "../../mysql/session.ts";
import {
  type AppliedTransaction,
  findLastLogged,
  readLastApplied,
} from "../../mysql/standby/last-applied.ts";
import { isSiteOpen } from "../../mysql/standby/site-record.ts";
import type { ContextFields } from "../context.ts";
import type { AgentMetrics } from "../publish/metrics.ts";
import type { InstanceReportTaskFields } from "../publish/report.ts";
import { listHistoryDoubts } from "./decide/continuity.ts";
import { classifyCutover, type CutoverObstacle } from "./decide/cutover.ts";
import { describeCutover, planPromotion } from "./decide/describe-cutover.ts";
import { deriveReplicaState } from "./decide/describe-state.ts";
import { describeDifferences } from "./decide/differences.ts";
import { foreignGtids, peerOf, shouldFollow, type SiteFacts } from "./decide/facts.ts";
import {
  deriveAppliedUntil,
  deriveLagSeconds,
  deriveUnappliedSamples,
  type SourceSample,
} from "./decide/lag.ts";
import { derivePeerFindings, replicatedGtids } from "./decide/peer-health.ts";

export type SiteReporterOptions = ContextFields<"clock" | "identity" | "log"> & {
  readonly metrics: Pick<AgentMetrics, "setReplica">;
  readonly dataDirectory: string;
};

export type SiteReport = Pick<InstanceReportTaskFields, "replica" | "replicaBy" | "promotion">;

/** Every change of the report is a write to the API server, so figures change only this often. */
const FIGURE_INTERVAL_MS = 10_000;
/** Only these justify reading the log files, which is slow and would delay a routine cut-over. */
const LOSING_OBSTACLES: readonly CutoverObstacle[] = [
  "Unreachable",
  "NoSource",
  "Behind",
  "Diverged",
];

export class SiteReporter {
  readonly #options: SiteReporterOptions;
  #report: SiteReport = {};
  #differences: readonly string[] = [];
  #doubts: readonly Finding[] = [];
  #reportedAt = -Infinity;
  #samples: readonly SourceSample[] = [];
  #appliedUntil = 0;
  #sampledSince: number | undefined;
  #peerFindings: readonly Finding[] = [];
  /** The samples of this site's GTID set that the peer has not applied. */
  #peerSamples: readonly SourceSample[] = [];
  #peerDelaySeconds = 0;
  #lastLogged:
    | { readonly among: string; readonly found: AppliedTransaction | undefined }
    | undefined;

  constructor(options: SiteReporterOptions) {
    this.#options = options;
  }

  get report(): SiteReport {
    return this.#report;
  }

  get appliedUntil(): number {
    return this.#appliedUntil;
  }

  get findings(): readonly Finding[] {
    const others = [...this.#doubts, ...this.#peerFindings];
    if (this.#differences.length === 0) return others;
    const message = ["The standby differs from its source", ...this.#differences].join(". ");
    return [{ reason: "SourceDiffers", message }, ...others];
  }

  /** Withdraws the report, because it can no longer be verified. */
  clear(isStandby = false): void {
    this.#report = {};
    this.#differences = [];
    this.#doubts = [];
    this.#peerFindings = [];
    this.#options.metrics.setReplica({
      isStandby,
      isFollowing: false,
      lagSeconds: 0,
      delaySeconds: 0,
    });
  }

  /** @throws SqlError */
  async update(session: Session, facts: SiteFacts): Promise<void> {
    const { clock, identity, metrics } = this.#options;
    const { record, spec, viewId, wanted } = facts;
    const isStandby = !isSiteOpen(record, viewId);
    if (!isStandby && spec === undefined) return this.clear();
    this.#differences = describeDifferences(facts.comparison?.differences ?? []);
    this.#doubts = describeDifferences(listHistoryDoubts(facts))
      .map((message) => ({ reason: "SourceUnverified", message }));
    const lagSeconds = this.#measureLag(facts);
    this.#watchPeer(facts, isStandby);
    const cutover = isStandby && wanted === "Active" ? classifyCutover(facts) : undefined;
    const replica: ReplicaReport = {
      role: isStandby ? "Standby" : "Active",
      enabled: spec?.enabled ?? false,
      source: spec === undefined ? "" : formatSourceAddress(spec.source),
      ...deriveReplicaState(facts, lagSeconds),
      ...lagSeconds !== undefined && { lagSeconds },
      ...cutover && { cutover: describeCutover(facts, cutover, identity) },
    };
    metrics.setReplica({
      isStandby,
      isFollowing: replica.state === "Following" || replica.state === "ReplicaLagging",
      lagSeconds: lagSeconds ?? 0,
      delaySeconds: spec?.delaySeconds ?? 0,
    });
    const replicaBy = hashReplicaOptions(spec);
    const isSame = replicaBy === this.#report.replicaBy &&
      sameJson({ ...replica, lagSeconds: 0 }, { ...this.#report.replica, lagSeconds: 0 });
    if (isSame && clock.monotonic() - this.#reportedAt < FIGURE_INTERVAL_MS) return;
    const promotion = cutover?.type === "blocked"
      ? await this.#plan(session, facts, cutover.obstacle)
      : undefined;
    this.#report = { replica, replicaBy, promotion };
    this.#reportedAt = clock.monotonic();
  }

  async #plan(
    session: Session,
    facts: SiteFacts,
    obstacle: CutoverObstacle,
  ): Promise<RecoveryPlan> {
    const last = await this.#findLastApplied(session, facts, obstacle);
    // The applier has moved on, and the plan must not list an applied transaction as missing.
    return planPromotion({ ...facts, executed: await readExecutedGtids(session) }, obstacle, last);
  }

  /** While the peer does not answer, the last finding stays, and its backlog keeps ageing. */
  #watchPeer(facts: SiteFacts, isStandby: boolean): void {
    const { history, source, spec } = facts;
    if (isStandby || !spec?.peer) {
      this.#peerSamples = [];
      this.#peerFindings = [];
    }
    if (isStandby || !source.isReachable || peerOf(facts) === undefined) return;
    const at = this.#options.clock.monotonic();
    const latest = { at, executed: replicatedGtids(facts) };
    this.#peerSamples = deriveUnappliedSamples(this.#peerSamples, latest, source.executed);
    this.#peerDelaySeconds = history?.peer?.channel?.delaySeconds ?? this.#peerDelaySeconds;
    this.#peerFindings = derivePeerFindings(facts, {
      seconds: (at - (this.#peerSamples[0]?.at ?? at)) / 1000,
      delaySeconds: this.#peerDelaySeconds,
    });
  }

  #measureLag(facts: SiteFacts): number | undefined {
    const { channel, executed, source } = facts;
    if (!source.isReachable || !shouldFollow(facts)) {
      this.#sampledSince = undefined;
      return undefined;
    }
    const at = this.#options.clock.monotonic();
    const sampledSince = this.#sampledSince ??= at;
    const latest = { at, executed: source.executed, time: facts.time };
    this.#appliedUntil = deriveAppliedUntil([...this.#samples, latest], executed) ||
      this.#appliedUntil;
    this.#samples = deriveUnappliedSamples(this.#samples, latest, executed);
    return deriveLagSeconds({ at, channel, oldest: this.#samples[0], sampledSince });
  }

  async #findLastApplied(
    session: Session,
    facts: SiteFacts,
    obstacle: CutoverObstacle,
  ): Promise<AppliedTransaction | undefined> {
    const { dataDirectory, log } = this.#options;
    const applied = await readLastApplied(session);
    if (applied !== undefined || !LOSING_OBSTACLES.includes(obstacle)) return applied;
    // The record of a forced reboot may be this site's own, and then has no time of the source.
    const among = withoutRebootRecords(foreignGtids(facts, facts.executed));
    if (this.#lastLogged?.among !== among) {
      const found = await findLastLogged(session, dataDirectory, new GtidSet(among))
        .catch((err: unknown) =>
          void log.warn("cannot find the last applied transaction", { err })
        );
      this.#lastLogged = { among, found };
    }
    return this.#lastLogged.found;
  }
}
