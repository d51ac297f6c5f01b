// Reports a primary whose disk stays slow, and finds a fit secondary whose disk is far faster.
// decide/steady.ts then hands over. The warning outlasts the switchover by an hour, during which no
// primary hands over to this member, so the role cannot go back and forth.

import type { Finding } from "../../api/agent/findings.ts";
import { readDiskActivity } from "../../mysql/clients/commits.ts";
import type { ViewMember } from "../../mysql/queries.ts";
import { chooseSwitchoverTarget, switchoverCandidates } from "../act/switchover/target.ts";
import type { ContextFields } from "../context.ts";
import { addressOf, isPrimary, type RunningServer } from "../decide/facts.ts";
import {
  classifyDisk,
  type DiskSample,
  isFarFaster,
  meanSyncMs,
  SLOW_SYNC_MS,
} from "../decide/slow-disk.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import { type PeerConnectionOptions, withPeerSession } from "../observe/peers.ts";
import { isLostConnection, type Task, type TaskDeclaration, type TaskView } from "./task.ts";

type Options = PeerConnectionOptions & ContextFields<"client" | "identity" | "log"> & {
  readonly local: Pick<LocalServerObserver, "anySession" | "fasterMember">;
};

/** Consecutive slow samples. `peers` has each secondary's first sample, by server UUID. */
type SlowPeriod = { count: number; first: DiskSample; peers: Map<string, DiskSample> };

/** At least 30 s. */
const MIN_SLOW_SAMPLES = 6;
/** A secondary has time to apply whatever a slow primary commits. */
const MAX_QUEUED = 10;
/** A switchover waits for several commits, each of which needs several syncs. */
const STALLED_SYNC_MS = 2_000;
const WARNING_DURATION_MS = 3_600_000;

export class SlowDiskObserver implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "slow-disk",
    runsOn: "any",
    whilePaused: "run",
    writes: [],
    intervalMs: 5_000,
    activity: "comparing the members' disks",
  };
  readonly isExpected = isLostConnection;
  readonly #options: Options;
  #last: DiskSample | undefined;
  #period: SlowPeriod | undefined;
  #slowAt = -Infinity;

  constructor(options: Options) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    if (this.#options.clock.monotonic() - this.#slowAt >= WARNING_DURATION_MS) return [];
    const message = `as the primary, mysqld needed over ${SLOW_SYNC_MS} ms for each sync of its ` +
      "data volume. Check the storage and its limits. Such a primary hands over if a fit " +
      "secondary's disk is far faster";
    return [{ reason: "DiskSlow", message }];
  }

  /** A missed poll of the server does not end the measurement. */
  isNeeded({ local }: TaskView): boolean {
    return local.server === "up" ? isPrimary(local.member) : local.server === "unusable";
  }

  async run(view: TaskView): Promise<void> {
    let faster: RunningServer["fasterMember"];
    try {
      faster = await this.#measure(view);
    } finally {
      this.#options.local.fasterMember = this.#period && faster;
    }
  }

  standDown(): void {
    this.#last = this.#period = this.#options.local.fasterMember = undefined;
  }

  /** Returns the member that should take over. */
  async #measure(view: TaskView): Promise<RunningServer["fasterMember"]> {
    const { clock, local: { anySession } } = this.#options;
    if (anySession === undefined) return undefined;
    const sample = { ...await readDiskActivity(anySession), at: clock.monotonic() };
    const last = this.#last ?? sample;
    const verdict = classifyDisk(last, sample, this.#period?.first);
    this.#last = sample;
    if (verdict === "fine") this.#period = undefined;
    if (verdict !== "slow") return undefined;
    const period = this.#period ??= { count: 0, first: last, peers: new Map() };
    const faster = await this.#listFasterMembers(view, period, sample);
    if (++period.count < MIN_SLOW_SAMPLES) return undefined;
    this.#slowAt = sample.at;
    if (faster.length === 0) return undefined;
    const { signal } = new AbortController();
    const { isFallback, target } = await chooseSwitchoverTarget(this.#options, faster, signal);
    if (target === undefined || isFallback) return undefined;
    const isStalled = meanSyncMs(period.first, sample) >= STALLED_SYNC_MS;
    return { address: addressOf(target), isStalled };
  }

  async #listFasterMembers(
    { local }: TaskView,
    { first, peers }: SlowPeriod,
    own: DiskSample,
  ): Promise<ViewMember[]> {
    const faster: ViewMember[] = [];
    for (const member of switchoverCandidates(local)) {
      const activity = await withPeerSession(addressOf(member), this.#options, readDiskActivity)
        .catch((err: unknown) =>
          void this.#options.log.debug("cannot read a peer's disk", { err })
        );
      if (activity === undefined || member.queued > MAX_QUEUED) continue;
      const now = { ...activity, at: own.at };
      const before = peers.get(member.uuid);
      if (before === undefined) peers.set(member.uuid, now);
      else if (isFarFaster([before, now], [first, own])) faster.push(member);
    }
    return faster;
  }
}
