// A lock on a Kubernetes Lease. The operator uses it for leader election. The agents use it so that
// only one of them changes the replication group at a time.
//
// Kubernetes does not stop a process whose Lease has expired. So the holder must stop its work by
// itself before another process may take over. Three rules ensure this:
// 1. The holder counts a renewal's age from when it sent the request, not from the response.
// 2. The holder stops when its last successful renewal is `renewDeadlineMs` old. Other processes
//    wait for the longer `leaseDurationMs` before they take over.
// 3. The holder stops at once if its machine was suspended.
//
// Lease requests use their own connection, and every update is conditional on the resourceVersion.
// Clocks of different processes are never compared. Instead, a waiting process uses its own clock:
// it treats the Lease as expired once the spec has not changed for the lease duration.

import { type Clock, formatMicroTime, startDeadline, startStopwatch } from "../base/clock.ts";
import { createAbortError } from "../base/errors.ts";
import { createFirstOccurrenceCheck, type Logger } from "../base/log.ts";
import { isAlreadyExists, isConflict } from "../kube/api-error.ts";
import type { KubeClient } from "../kube/client.ts";
import type { Lease } from "../kube/object.ts";
import { leases } from "../kube/resource.ts";

const DEFAULTS = {
  mayCreate: false, // whether to create a missing Lease; agents have no permission to do so
  leaseDurationMs: 15_000, // how long other processes wait after the last renewal before taking over
  /**
   * How long after a renewal this process assumes that it holds the Lease. Must be less than
   * `leaseDurationMs`.
   */
  renewDeadlineMs: 10_000,
  retryPeriodMs: 2_000,
};
const ACTION_ANNOTATION = "mysql.oracle.com/action";

export type LeaseOptions = Partial<typeof DEFAULTS> & {
  client: KubeClient;
  namespace: string;
  name: string;
  identity: string; // unique among the processes that compete for the Lease
  clock: Clock;
  log: Logger;
};

/** A Lease that this process holds until it is released or lost. */
export interface HeldLease {
  /** Aborted when the Lease is lost. The protected work must then stop at once. */
  readonly lost: AbortSignal;
  /**
   * True while this process holds the Lease and the signal that it was acquired with is not
   * aborted. Check it right before every irreversible step.
   */
  isStillHeld(): boolean;
  /** Stops renewing, and releases the Lease unless it was already lost. */
  release(): Promise<void>;
}

type LeaseSpec = NonNullable<Lease["spec"]>;
type RenderLeaseSpec = (before: LeaseSpec) => LeaseSpec;

/**
 * The Lease as last read. `unchangedSince` is the local monotonic time at which this process first
 * saw the current spec.
 */
export type ObservedLease = { readonly lease: Lease; readonly unchangedSince: number };

export class LeaseLock {
  readonly #options: Required<LeaseOptions>;
  #view: ObservedLease | undefined;
  #sinceSent: (() => number) | undefined; // milliseconds since the last successful renewal was sent
  #action: string | undefined; // the operation for which this process holds or is acquiring the Lease, if any

  /** @throws if the durations are inconsistent or the identity is empty */
  constructor(options: LeaseOptions) {
    this.#options = { ...DEFAULTS, ...options, client: options.client.withPool("lease") };
    const { identity, leaseDurationMs, renewDeadlineMs, retryPeriodMs } = this.#options;
    const longestMs = 1.2 * retryPeriodMs; // the longest interval between two attempts of acquire()
    if (leaseDurationMs <= renewDeadlineMs || renewDeadlineMs <= longestMs || retryPeriodMs <= 0) {
      const times = `leaseDurationMs (${leaseDurationMs}) > renewDeadlineMs (${renewDeadlineMs})`;
      throw new Error(
        `inconsistent lease durations: they must satisfy ${times} > 1.2 × retryPeriodMs (${retryPeriodMs})`,
      );
    }
    if (identity === "") {
      throw new Error(`the holder identity for lease ${options.name} must not be empty`);
    }
  }

  /** Whether this process holds the Lease now. Check it right before each exclusive action. */
  get held(): boolean {
    return this.#leftMs > 0;
  }

  /** The holder's identity when the Lease was last read, or "" if it was free. */
  get holder(): string {
    return this.#view?.lease.spec?.holderIdentity ?? "";
  }

  /** Waits for the Lease and keeps renewing it. Returns undefined if aborted. */
  async acquire(signal: AbortSignal): Promise<HeldLease | undefined> {
    const { clock, log, name, retryPeriodMs } = this.#options;
    const isNewHolder = createFirstOccurrenceCheck(1);
    while (!signal.aborted) {
      const held = await this.tryAcquire("lead", signal).catch((error: unknown) => {
        if (!signal.aborted) log.warn("cannot acquire the lease", { lease: name, err: error });
      });
      if (held) return held;
      const { holder } = this;
      if (holder && isNewHolder(holder)) log.info("waiting for the lease", { lease: name, holder });
      // The jitter keeps the waiting processes from polling at the same moment. It is small, so
      // that a new leader still takes over quickly.
      const waitMs = retryPeriodMs * (1 + clock.random() / 5);
      await clock.sleep(waitMs, signal).catch(() => {}); // the loop condition handles the abort
    }
    return undefined;
  }

  /**
   * Tries once to take the Lease. On success, writes `action` to an annotation of the Lease and
   * keeps renewing the Lease in the background. Returns undefined if the Lease is already held.
   * Throws if a request fails.
   */
  async tryAcquire(action: string, signal: AbortSignal): Promise<HeldLease | undefined> {
    if (this.#action !== undefined) return undefined; // this process already holds the Lease or is acquiring it
    this.#action = action;
    let taken = false;
    try {
      taken = await this.#takeOrRenew(signal);
      return taken ? this.#startRenewing(signal) : undefined;
    } finally {
      if (!taken) this.#action = undefined;
    }
  }

  /** Reads the Lease, so that the wait for a silent holder starts before this process needs it. */
  async observe(signal: AbortSignal): Promise<void> {
    if (this.#action === undefined) await this.#read(signal);
  }

  get #leftMs(): number {
    return this.#sinceSent ? this.#options.renewDeadlineMs - this.#sinceSent() : 0;
  }

  #startRenewing(parent: AbortSignal): HeldLease {
    const { clock, log, name } = this.#options;
    const lost = new AbortController();
    const ending = new AbortController();
    const renewed = this.#renew(ending.signal).then(() => {
      if (!ending.signal.aborted) lost.abort(createAbortError(`the lease ${name} was lost`));
    });
    // The Lease is renewed until release() is called, even after the `parent` signal is aborted.
    // This keeps other processes from taking the Lease while this process finishes its work.
    const release = async (): Promise<void> => {
      ending.abort();
      await renewed;
      if (this.held) {
        // Mark the Lease as not held before sending the release. Another process can take over as
        // soon as the API server has stored the release.
        this.#sinceSent = undefined;
        this.#action = "";
        const time = formatMicroTime(clock.now());
        // A failure is only logged, because an unreleased Lease expires by itself.
        await this.#write((before) => buildReleasedLeaseSpec(before, time)).catch((
          error: unknown,
        ) => log.debug("lease not released", { lease: name, err: error }));
      }
      this.#action = undefined;
    };
    let released: Promise<void> | undefined;
    return {
      lost: lost.signal,
      isStillHeld: () => released === undefined && this.held && !parent.aborted,
      release: () => released ??= release(),
    };
  }

  async #renew(signal: AbortSignal): Promise<void> {
    const { clock, log, name, retryPeriodMs } = this.#options;
    while (this.held && !signal.aborted) {
      await clock.sleep(Math.min(retryPeriodMs, this.#leftMs), signal).catch(() => {}); // the abort is handled below
      if (signal.aborted || !this.held) return;
      await this.#takeOrRenew(signal).catch((error: unknown) => {
        if (!signal.aborted) log.warn("lease not renewed", { lease: name, err: error });
      });
    }
  }

  async #takeOrRenew(parent: AbortSignal): Promise<boolean> {
    const { clock, identity, leaseDurationMs: durationMs } = this.#options;
    const sinceSent = startStopwatch(clock);
    const renewal = { identity, time: formatMicroTime(clock.now()), durationMs };
    const wrote = await this.#write((before) => buildHeldLeaseSpec(before, renewal), parent);
    if (wrote) this.#sinceSent = sinceSent;
    return wrote;
  }

  // Writes the Lease's spec, unless another process holds the Lease. The write times out after half
  // of `renewDeadlineMs`, which leaves time for a second attempt. For the holder, it times out
  // sooner if the renew deadline comes first.
  async #write(render: RenderLeaseSpec, parent?: AbortSignal): Promise<boolean> {
    const { clock, identity, renewDeadlineMs } = this.#options;
    const limitMs = Math.min(renewDeadlineMs / 2, this.held ? this.#leftMs : Infinity);
    using deadline = startDeadline(clock, limitMs, parent);
    const { signal } = deadline;
    // The holder updates the Lease without reading it first. If that update fails, fall back to
    // reading the Lease and trying again.
    if (this.held && await this.#put(render, signal).catch(() => false)) return true;
    const view = await this.#read(signal);
    if (canAcquireLease(view, identity, clock.monotonic())) {
      return await this.#put(render, signal);
    }
    this.#sinceSent = undefined; // another process holds the Lease
    return false;
  }

  async #read(signal: AbortSignal): Promise<ObservedLease> {
    const { client, clock, mayCreate, namespace, name } = this.#options;
    const found = await client.of(leases).get({ namespace, name }, signal);
    if (!found && !mayCreate) throw new Error(`Lease ${namespace}/${name} does not exist`);
    const apiVersion = "coordination.k8s.io/v1";
    const lease = found ?? { apiVersion, kind: "Lease", metadata: { namespace, name } };
    return this.#view = trackLeaseSpecChange(this.#view, lease, clock.monotonic());
  }

  // Returns false if another process has written the Lease since it was read.
  async #put(render: RenderLeaseSpec, signal: AbortSignal): Promise<boolean> {
    const { client, clock } = this.#options;
    const { lease } = this.#view ?? await this.#read(signal);
    const annotations = { ...lease.metadata.annotations, [ACTION_ANNOTATION]: this.#action ?? "" };
    const metadata = { ...lease.metadata, annotations };
    const next: Lease = { ...lease, metadata, spec: render(lease.spec ?? {}) };
    try {
      const written = metadata.resourceVersion === undefined
        ? await client.of(leases).create(next, signal)
        : await client.of(leases).replace(next, {}, signal);
      this.#view = trackLeaseSpecChange(this.#view, written, clock.monotonic());
      return true;
    } catch (error) {
      if (isConflict(error) || isAlreadyExists(error)) return false;
      throw error;
    }
  }
}

/**
 * Returns the Lease that was just read, with the time when this process first saw its current spec.
 * `before` is the result for the previous read. If the spec has changed since then, the time is
 * `now`.
 */
export function trackLeaseSpecChange(
  before: ObservedLease | undefined,
  lease: Lease,
  now: number,
): ObservedLease {
  const same = before && JSON.stringify(before.lease.spec) === JSON.stringify(lease.spec);
  return { lease, unchangedSince: same ? before.unchangedSince : now };
}

/** Whether `identity` may take the Lease: it already holds it, or the Lease is free or expired. */
export function canAcquireLease(view: ObservedLease, identity: string, now: number): boolean {
  const { holderIdentity = "", leaseDurationSeconds = 0 } = view.lease.spec ?? {};
  const free = holderIdentity === "" || holderIdentity === identity;
  return free || now >= view.unchangedSince + leaseDurationSeconds * 1000;
}

/**
 * Returns the spec that acquires or renews the Lease. `time` is the current time in MicroTime
 * format, for the field `renewTime`. That field is not used to compute expiry, because the clocks
 * of different processes may disagree.
 */
export function buildHeldLeaseSpec(
  record: LeaseSpec,
  { identity, time, durationMs }: { identity: string; time: string; durationMs: number },
): LeaseSpec {
  const ours = record.holderIdentity === identity;
  return {
    ...record,
    holderIdentity: identity,
    leaseDurationSeconds: Math.ceil(durationMs / 1000),
    acquireTime: ours ? record.acquireTime ?? time : time,
    renewTime: time,
    leaseTransitions: ours ? record.leaseTransitions ?? 0 : (record.leaseTransitions ?? -1) + 1,
  };
}

/**
 * Returns the spec that releases the Lease. It names no holder, so another process can acquire the
 * Lease at once.
 */
export function buildReleasedLeaseSpec(record: LeaseSpec, time: string): LeaseSpec {
  return { ...record, holderIdentity: "", leaseDurationSeconds: 1, renewTime: time };
}
