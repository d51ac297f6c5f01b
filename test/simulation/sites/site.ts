// One simulated site: a group that behaves like a single server, and its primary's agent. The agent
// runs the real decisions. It is a generator that pauses between any two statements, so every fault
// and every step of the other site can fall there.

import { classifyCutover, hashPromotion } from "../../../src/agent/standby/decide/cutover.ts";
import { decideLocally, decideWithSource } from "../../../src/agent/standby/decide/decide.ts";
import {
  extraGtids,
  type LocalSiteFacts,
  NO_EXTRA,
  shouldFollow,
  type SiteStep,
  type SourceFacts,
} from "../../../src/agent/standby/decide/facts.ts";
import { replicaSchema } from "../../../src/api/cluster/replica-fields.ts";
import { formatTime } from "../../../src/base/clock.ts";
import {
  filterGtidsBySource,
  formatGtid,
  GtidSet,
  subtractGtidSets,
} from "../../../src/mysql/replication/gtid.ts";
import type { ForcedRestart } from "../../../src/mysql/standby/source-history.ts";
import {
  isSiteOpen,
  nextRecordGtid,
  type SiteRecord,
} from "../../../src/mysql/standby/site-record.ts";

const ADDRESS = { host: "peer", port: 3306, caFile: "", verifyIdentity: false };
const MEMBER_UUID = "cccccccc-0000-0000-0000-000000000000";
const SPEC = replicaSchema.parse({
  enabled: true,
  peer: true,
  source: { host: "peer", credentialsSecret: { name: "peer" }, insecureSkipTLSVerify: true },
});

export class Site {
  readonly id: string;
  executed = new GtidSet();
  /** The applications' transactions that this site holds. */
  rows = new GtidSet();
  /** What each of them wrote. A reused GTID stands for another write. */
  writes = new Map<string, number>();
  peer: Site = this;
  record: SiteRecord;
  enabled: boolean;
  hasSpec = true;
  isPaused = false;
  reachesPeer = true;
  isFenced = true;
  lock = { isReadOnly: false, isSuperReadOnly: false, survivesElection: false, runsEvents: false };
  channel: { receives: boolean; applies: boolean } | undefined;
  offeredPlan: string | undefined;
  approvedPlan: string | undefined;
  isDiverged = false;
  /** The forced restarts that the site has published. */
  #published: readonly ForcedRestart[] = [];
  #restart: ForcedRestart | undefined;
  #restoreStaleMember: (() => void) | undefined;
  #starts = 1;
  #commits = 0n;
  #time = 0;
  #agent = this.#runAgent();

  constructor(id: string, enabled: boolean, record: SiteRecord) {
    this.id = id;
    this.enabled = enabled;
    this.record = record;
  }

  get takesWrites(): boolean {
    return !this.isFenced && !this.lock.isReadOnly;
  }

  get #viewId(): string {
    return `${this.#starts}:1`;
  }

  /** Commits under the group's lowest free number, as MySQL does. */
  commit(...alsoIn: GtidSet[]): string {
    const gtid = { source: this.id, number: this.#commits };
    while (gtid.number === 0n || this.executed.has(gtid)) gtid.number++;
    this.#commits = gtid.number;
    for (const set of [this.executed, ...alsoIn]) set.add(gtid);
    return formatGtid(gtid);
  }

  write(value: number, acknowledged: GtidSet): void {
    this.writes.set(this.commit(this.rows, acknowledged), value);
  }

  /** A member leaves the group, and keeps the present data. */
  loseMember(): void {
    const { record } = this;
    const published = this.#published;
    const [executed, rows] = [this.executed.toString(), this.rows.toString()];
    const writes = new Map(this.writes);
    this.#restoreStaleMember = () => {
      Object.assign(this, {
        record,
        writes,
        executed: new GtidSet(executed),
        rows: new GtidSet(rows),
      });
      this.#published = published;
      this.#commits = 0n;
    };
  }

  /** The group is restarted from that member. Returns false if there is none. */
  forceRestart(): boolean {
    if (this.#restoreStaleMember === undefined) return false;
    this.#restoreStaleMember();
    this.#restoreStaleMember = undefined;
    const kept = filterGtidsBySource(this.executed.toString(), this.id);
    this.#startGroup();
    this.#restart = { id: this.#viewId, kept };
    return true;
  }

  publishRestart(): void {
    if (this.#restart === undefined || this.#published.includes(this.#restart)) return;
    this.#published = [...this.#published, this.#restart];
  }

  stepAgent(): void {
    this.#agent.next();
    const isLocked = this.lock.isReadOnly && this.lock.survivesElection;
    if (isLocked || isSiteOpen(this.record, this.#viewId)) this.isFenced = false;
  }

  killAgent(): void {
    this.#agent = this.#runAgent();
  }

  failOver(): void {
    this.lock.isReadOnly = this.lock.isSuperReadOnly = this.lock.survivesElection;
    this.channel = undefined;
    this.killAgent();
  }

  reboot(): void {
    this.publishRestart();
    this.#startGroup();
  }

  #startGroup(): void {
    // The peer's receiver does not reconnect by itself.
    if (this.peer.channel) this.peer.channel.receives = false;
    this.#starts++;
    this.isFenced = true;
    this.lock.survivesElection = false;
    this.failOver();
    this.commit();
  }

  replicate(): void {
    if (!this.channel?.receives || !this.channel.applies || !this.#isPeerUp) return;
    const arriving = this.peer.rows.minus(this.executed);
    for (const [gtid, value] of arriving.size === 0 ? [] : this.peer.writes) {
      if (arriving.contains(new GtidSet(gtid))) this.writes.set(gtid, value);
    }
    this.rows.addAll(arriving);
    this.executed.addAll(this.peer.executed);
  }

  get #isPeerUp(): boolean {
    return this.reachesPeer && !this.peer.isFenced;
  }

  *#runAgent(): Generator<void> {
    for (;;) {
      const local = this.#observe();
      yield;
      const step = decideLocally(local) ?? (yield* this.#decideWithSource(local));
      if (step !== undefined) yield* this.#perform(step);
    }
  }

  #observe(): LocalSiteFacts {
    const { channel, enabled, hasSpec, id } = this;
    return {
      id,
      viewId: this.#viewId,
      record: this.record,
      lock: { ...this.lock },
      channel: channel && {
        address: ADDRESS,
        delaySeconds: 0,
        receiver: { isRunning: channel.receives, error: "" },
        applier: { isRunning: channel.applies, error: "" },
        sourceUuid: MEMBER_UUID,
        received: "",
        secondsBehind: 0,
      },
      executed: this.executed.toString(),
      ownUuids: [id],
      disabledEvents: [],
      spec: hasSpec ? { ...SPEC, enabled } : undefined,
      wanted: this.isPaused ? undefined : hasSpec && enabled ? "Standby" : "Active",
      approvedPlan: this.approvedPlan,
      restart: this.#restart,
      time: formatTime(1000 * this.#time++),
    };
  }

  *#decideWithSource(local: LocalSiteFacts): Generator<void, SiteStep | undefined> {
    const { id, lock: { isReadOnly }, record } = this.peer;
    yield;
    const source: SourceFacts = !this.#isPeerUp || local.spec === undefined
      ? { isReachable: false, error: "cut", failingMs: Infinity }
      : {
        isReachable: true,
        address: ADDRESS,
        lockedMs: Infinity,
        quietMs: Infinity,
        quietSince: 0,
        heartbeats: "",
        uuid: MEMBER_UUID,
        groupName: id,
        isPrimary: true,
        isReplica: false,
        isReadOnly,
        record,
        disabledEvents: [],
        executed: this.peer.executed.toString(),
        purged: "",
      };
    const history = !source.isReachable ? undefined : {
      bootedAt: 0,
      log: 1,
      position: 4,
      committing: source.executed,
      start: String(this.peer.#starts),
      restarts: this.peer.#published,
      keptInLogs: undefined,
      hasAnonymous: false,
      peer: { channel: undefined, seen: this.peer.record.sourceSeen },
    };
    yield;
    const sourced = { ...local, record: this.record, source };
    const gtids = source.isReachable && shouldFollow(sourced) ? extraGtids(sourced, source) : "";
    const internal = subtractGtidSets(gtids, this.rows.toString());
    const extra = { ...NO_EXTRA, internal, errant: subtractGtidSets(gtids, internal) };
    const facts = {
      ...sourced,
      extra,
      history,
      committing: this.executed.toString(),
      comparison: { differences: [], overriders: [], isFinal: true },
      mayRetry: { receiver: true, applier: true },
      wasSourceAway: false,
    };
    const cutover = classifyCutover(facts);
    this.offeredPlan = cutover.type === "blocked"
      ? hashPromotion(facts, cutover.obstacle)
      : undefined;
    this.isDiverged = extra.errant !== "" || this.record.fault !== undefined;
    return decideWithSource(facts);
  }

  *#perform(step: SiteStep): Generator<void> {
    const { channel, lock } = this;
    if (step.type === "admit-administrators") lock.isSuperReadOnly = false;
    if (step.type === "lock-writes") {
      lock.survivesElection = true;
      yield;
      lock.isReadOnly = true;
    }
    if (step.type === "unlock-writes") {
      lock.isReadOnly = false;
      yield;
      lock.survivesElection = false;
    }
    if (step.type === "write-record") {
      this.record = step.record;
      this.executed.addAll(new GtidSet(nextRecordGtid(this.id, this.executed.toString())));
    }
    if (step.type === "skip-transactions") this.executed.addAll(new GtidSet(step.gtids));
    if (step.type === "create-channel") this.channel = { receives: false, applies: false };
    if (step.type === "remove-channel") this.channel = undefined;
    if (step.type === "stop-receiver" && channel) channel.receives = false;
    if (step.type === "restart-receiver" && channel) channel.receives = true;
    if (step.type === "restart-applier" && channel) channel.applies = true;
  }
}
