// Observes the site and its source, and performs the steps that decide/ decides. An instance
// lives as long as its session to the local primary, and keeps nothing that it cannot read again.

import { AGENT_USER } from "../../api/names.ts";
import { formatTime } from "../../base/clock.ts";
import { assertNever } from "../../base/errors.ts";
import { sameJson } from "../../base/json.ts";
import { readExecutedGtids } from "../../mysql/binlog/binary-logs.ts";
import { readMemberFacts } from "../../mysql/queries.ts";
import {
  type Channel,
  createChannel,
  readChannel,
  restartReceiver,
  SOURCE_CHANNEL,
  stopReceiver,
} from "../../mysql/replication/channel.ts";
import { subtractGtidSets } from "../../mysql/replication/gtid.ts";
import {
  disableRecordedEvents,
  readDisabledEventsTag,
  readEventRecord,
  writeDisabledEventsTag,
} from "../../mysql/scheduled-events.ts";
import type { Session } from "../../mysql/session.ts";
import * as channel from "../../mysql/standby/channel.ts";
import { listSavedRelayLogs, type SavedRelayLogs } from "../../mysql/standby/saved-relay-logs.ts";
import {
  nextRecordGtid,
  readSiteRecord,
  type SiteRecord,
  writeSiteRecord,
} from "../../mysql/standby/site-record.ts";
import {
  admitAdministrators,
  lockWrites,
  readWriteLock,
  unlockWrites,
} from "../../mysql/standby/write-lock.ts";
import { waitUntilCaughtUpWithGroup } from "../../mysql/statements.ts";
import type { ContextFields } from "../context.ts";
import { type ClusterFacts, isPrimary } from "../decide/facts.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import { type ChannelObservation, withUnresolvedErrors } from "./decide/channel-errors.ts";
import {
  decideLocally,
  decideWithSource,
  FOLLOWER_RECORD_REASON,
  isRelease,
} from "./decide/decide.ts";
import {
  extraGtids,
  foreignGtids,
  isReplayable,
  type LocalSiteFacts,
  NO_EXTRA,
  shouldFollow,
  type SiteFacts,
  type SiteStep,
} from "./decide/facts.ts";
import { findForcedRestart } from "./decide/faults.ts";
import { decideWantedRole } from "./decide/wanted-role.ts";
import { endClientSessions, type EndSessionsOptions } from "./end-sessions.ts";
import { ExtraTransactionChecker } from "./extra-checker.ts";
import { SourceHistoryObserver } from "./history-observer.ts";
import { SourceComparer, type SourceComparerOptions } from "./source-comparer.ts";
import { SourceObserver, type SourceObserverOptions } from "./source-observer.ts";

export type SiteReconcilerOptions =
  & SourceObserverOptions
  & SourceComparerOptions
  & EndSessionsOptions
  & ContextFields<"log">
  & {
    readonly local: Pick<LocalServerObserver, "withSession" | "invalidateData">;
    readonly dataDirectory: string;
    /** Reads the Cluster from the API server. */
    readonly readCluster: () => Promise<ClusterFacts>;
  };

export type SiteIdentity = Pick<LocalSiteFacts, "id" | "ownUuids">;

export type SitePass = {
  readonly local: LocalSiteFacts;
  /** The step that was due. Undefined if the site needs none. */
  readonly step?: SiteStep | undefined;
  /** Undefined if the source was not asked. */
  readonly facts?: SiteFacts;
};

const THREAD_RETRY_MS = 5_000;

export class SiteReconciler {
  readonly #options: SiteReconcilerOptions;
  readonly #session: Session;
  readonly #source: SourceObserver;
  readonly #history: SourceHistoryObserver;
  readonly #comparer: SourceComparer;
  readonly #extra: ExtraTransactionChecker;
  #retryAt = { receiver: -Infinity, applier: -Infinity };
  #wasSourceAway = false;
  #before: ChannelObservation | undefined;
  /** The folders of saved relay logs that could not be replayed. */
  readonly #unusable = new Set<string>();

  constructor(options: SiteReconcilerOptions, session: Session) {
    this.#options = options;
    this.#session = session;
    this.#source = new SourceObserver(options);
    this.#history = new SourceHistoryObserver(this.#source, session);
    this.#comparer = new SourceComparer(options, this.#source);
    this.#extra = new ExtraTransactionChecker(options.local, options.dataDirectory);
  }

  [Symbol.dispose](): void {
    this.#source.close();
    this.#session.close();
  }

  /**
   * Observes, and performs at most one step. Returns undefined if the server is not the primary, or
   * is in a switchover. After an error, the caller must close this instance.
   */
  async reconcile(
    site: SiteIdentity,
    cluster: ClusterFacts | undefined,
  ): Promise<SitePass | undefined> {
    const local = await this.#observeLocal(site, cluster);
    if (local === undefined) return undefined;
    const pass = await this.#decide(local);
    const { step } = pass;
    if (step === undefined || !await this.#isStillWanted(step, local)) return pass;
    // Locking writes is safe beside a switchover, and must not wait for anything.
    if (step.type !== "lock-writes" && !await channel.tryLockChannel(this.#session, 0)) {
      return undefined;
    }
    await this.#perform(step, local);
    await channel.unlockChannel(this.#session);
    const isRoutine = step.type === "write-record" && step.why === FOLLOWER_RECORD_REASON &&
      sameJson(step.record.fault, local.record?.fault);
    this.#options.log[isRoutine ? "debug" : "info"]("replica step", {
      step: step.type,
      ...step.type === "write-record" &&
        { why: step.why, term: step.record.term, fault: step.record.fault },
    });
    return pass;
  }

  async #observeLocal(
    site: SiteIdentity,
    cluster: ClusterFacts | undefined,
  ): Promise<LocalSiteFacts | undefined> {
    const session = this.#session;
    const member = await readMemberFacts(session);
    if (!isPrimary(member)) return undefined;
    const { viewId } = member;
    const executed = await readExecutedGtids(session);
    const record = await readSiteRecord(session);
    const saved = record && await this.#findSaved(site.id, record, executed);
    const found = await readChannel(session, SOURCE_CHANNEL);
    return {
      ...site,
      ...requestOf(cluster, { id: site.id, record, viewId }),
      copiedAt: cluster?.switchover?.copiedAt,
      sourceEqualAt: cluster?.switchover?.sourceEqualAt,
      viewId,
      executed,
      record,
      saved,
      lock: await readWriteLock(session),
      channel: found?.isReplay ? { ...found, received: saved?.gtids ?? "" } : found,
      // With a full record, the list is from this site's active time, and not from the source.
      disabledEvents: await readEventRecord(session)
        ? undefined
        : await readDisabledEventsTag(session),
      time: formatTime(this.#options.clock.now()),
    };
  }

  async #findSaved(
    id: string,
    record: SiteRecord,
    executed: string,
  ): Promise<SavedRelayLogs | undefined> {
    if (record.holder === id) return undefined;
    return (await listSavedRelayLogs(this.#options.dataDirectory)).find((saved) =>
      isReplayable(saved, id, record) && !this.#unusable.has(saved.folder) &&
      subtractGtidSets(saved.gtids, executed) !== ""
    );
  }

  async #decide(local: LocalSiteFacts): Promise<SitePass> {
    const { record } = local;
    const step = decideLocally(local);
    if (step !== undefined || record === undefined) return { local, step };
    const { history, source } = await this.#history.observe(local, record);
    this.#wasSourceAway ||= !source.isReachable;
    const sourced = { ...local, record, source, channel: this.#rememberErrors(local) };
    const extra = source.isReachable && shouldFollow(sourced)
      ? await this.#extra.classify(this.#session, extraGtids(sourced, source))
      : NO_EXTRA;
    const now = this.#options.clock.monotonic();
    const mayRetry = {
      receiver: now >= this.#retryAt.receiver,
      applier: now >= this.#retryAt.applier,
    };
    const seen = { ...sourced, ...history, extra, mayRetry, wasSourceAway: this.#wasSourceAway };
    const facts = { ...seen, comparison: this.#comparer.poll(seen) };
    const next = decideWithSource(facts);
    if (next === undefined) this.#history.accept(facts);
    return { local, facts, step: next };
  }

  #rememberErrors(local: LocalSiteFacts): Channel | undefined {
    const seen = { channel: local.channel, applied: foreignGtids(local, local.executed) };
    const isReceiverNew = this.#options.clock.monotonic() < this.#retryAt.receiver;
    const remembered = withUnresolvedErrors(seen, this.#before, isReceiverNew);
    // An error from the time that the source was away says nothing about the next connection.
    const isExplained = remembered !== undefined && this.#wasSourceAway;
    this.#before = {
      ...seen,
      channel: isExplained
        ? { ...remembered, receiver: { ...remembered.receiver, error: "" } }
        : remembered,
    };
    return this.#before.channel;
  }

  /** A promotion needs the current spec and approval, not the cached ones. */
  async #isStillWanted(step: SiteStep, local: LocalSiteFacts): Promise<boolean> {
    if (step.type !== "write-record" || step.record.openIn === undefined) return true;
    // A note in an open record must not delay the lock after a peer's promotion.
    const { openIn, peer } = step.record;
    if (openIn === local.record?.openIn && peer === local.record.peer) return true;
    const { approvedPlan, knownDifferences, restart, spec, wanted } = local;
    const request = { approvedPlan, knownDifferences, restart, spec, wanted };
    return sameJson(requestOf(await this.#options.readCluster(), local), request);
  }

  async #perform(step: SiteStep, facts: LocalSiteFacts): Promise<void> {
    const { executed, id, lock, spec } = facts;
    const { clock, credentials, local } = this.#options;
    const session = this.#session;
    switch (step.type) {
      case "admit-administrators":
        // A new primary must apply its backlog before anything is written on it.
        await local.withSession(waitUntilCaughtUpWithGroup);
        if (isPrimary(await readMemberFacts(session))) await admitAdministrators(session);
        return;
      case "lock-writes":
        return await lockWrites(session, lock, AGENT_USER);
      case "unlock-writes":
        if (facts.disabledEvents?.length) {
          using asRoot = await this.#options.root.openSession();
          await disableRecordedEvents(asRoot);
        }
        return await unlockWrites(session, nextRecordGtid(id, executed));
      case "write-record":
        if (isRelease(facts, step.record)) await endClientSessions(session, this.#options);
        await writeSiteRecord(session, step.record, nextRecordGtid(id, executed));
        if (!sameJson(step.record.sourceSeen, facts.record?.sourceSeen)) this.#history.forget();
        return local.invalidateData();
      case "record-events":
        return await writeDisabledEventsTag(session, step.disabled);
      case "skip-transactions":
        return await channel.skipTransactions(session, step.gtids);
      case "create-channel":
        this.#retryAt = { receiver: -Infinity, applier: -Infinity };
        return await createChannel(session, step.address, SOURCE_CHANNEL);
      case "remove-channel":
        return await this.#removeChannel();
      case "replay-saved":
        return await this.#replay(step.saved, spec?.delaySeconds ?? 0);
      case "stop-receiver":
        return await stopReceiver(session, SOURCE_CHANNEL);
      case "restart-applier":
        this.#retryAt.applier = clock.monotonic() + THREAD_RETRY_MS;
        return await channel.restartApplier(session, step.newDelaySeconds);
      case "restart-receiver":
        this.#retryAt.receiver = clock.monotonic() + THREAD_RETRY_MS;
        this.#wasSourceAway = false;
        return spec &&
          await restartReceiver(
            session,
            await credentials.login(spec),
            step.newAddress,
            SOURCE_CHANNEL,
          );
      default:
        return assertNever(step);
    }
  }

  async #removeChannel(): Promise<void> {
    const { unsaved } = await channel.removeChannel(this.#session);
    if (unsaved === undefined) return;
    this.#options.log.warn("cannot save the relay log", { err: unsaved });
  }

  /** Damaged logs must not hold back a promotion. Their transactions then count as missing. */
  async #replay(saved: SavedRelayLogs, delaySeconds: number): Promise<void> {
    const { dataDirectory, log } = this.#options;
    try {
      await channel.replayRelayLogs(this.#session, saved, { dataDirectory, delaySeconds });
    } catch (err) {
      log.warn("cannot replay the saved relay logs", { err });
      this.#unusable.add(saved.folder);
      await this.#removeChannel();
    }
  }
}

function requestOf(
  cluster: ClusterFacts | undefined,
  group: Pick<LocalSiteFacts, "id" | "record" | "viewId">,
): Pick<LocalSiteFacts, "approvedPlan" | "knownDifferences" | "restart" | "spec" | "wanted"> {
  const spec = cluster?.spec?.replica;
  return {
    approvedPlan: cluster?.approvedPlan,
    knownDifferences: cluster?.switchover?.knownDifferences,
    restart: findForcedRestart(cluster?.restarts ?? [], group),
    spec,
    wanted: decideWantedRole(cluster, group.record),
  };
}
