// Checks what the agents do about a blocked or lagging applier: closing clients, the election
// weight, the warning, the read Services and the lag fence.

import { READABLE_LABEL, REPLICA_READS_LABEL } from "../../src/api/labels.ts";
import type { Incarnation } from "./instance.ts";
import { PATHS } from "./objects.ts";
import type { Mysqld } from "./server.ts";
import type { World } from "./world.ts";

/** Records a violation if `isWrong` stays true for longer than `limitMs`. */
type Limit = (who: string, what: string, isWrong: boolean, limitMs: number) => void;

const DEFAULT_LIMIT_SECONDS = 60;
const DEFAULT_WEIGHT = 50;
const UNFIT_WEIGHT = 1;
/** An agent notices a change within this time, and acts on it. */
const REACTION_MS = 8_000;
/** How much older than the limit the data of a new transaction may be. */
const STALE_READ_MS = 15_000;
/** A member that left NAME-readable for its lag stays out for at least this long. */
const MIN_ABSENCE_MS = 5_000;
/** Longer than an agent's slowest poll of the Cluster or of its Pod. */
const RETURN_MS = 40_000;

export class LagChecks {
  readonly #world: World;
  readonly #limit: Limit;
  /** When another fault last disturbed the member, its agent or its group. */
  readonly #disturbedAt = new Map<Incarnation, number>();
  readonly #readableAt = new Map<Incarnation, number>();
  readonly #holders = new Map<Mysqld, { readonly id: number; readonly since: number }>();
  readonly #mayHaveLagged = new Set<Mysqld>();
  #pausedAt = -Infinity;

  constructor(world: World, limit: Limit) {
    this.#world = world;
    this.#limit = limit;
  }

  /** `canAct`: whether a Pod's agent runs and reaches the API server. */
  step(canAct: (instance: Incarnation) => boolean): void {
    const { groups, instances, replicationLag } = this.#world;
    if (replicationLag === undefined) return;
    for (const instance of instances) {
      const { server } = instance;
      const isFine = canAct(instance) && server.open && server.slowMs === 0 &&
        server.group.state === "ONLINE" && groups.hasMajority(server);
      if (!isFine) this.#disturbedAt.set(instance, this.#now);
    }
    const isCalm = instances.every((one) => this.#fineFor(one) > REACTION_MS);
    for (const instance of instances) {
      this.#checkClient(instance, { canAct: canAct(instance), isCalm });
      this.#checkWeight(instance);
      this.#checkReads(instance, isCalm);
    }
    this.#checkServices(isCalm);
  }

  #checkClient(
    instance: Incarnation,
    { canAct, isCalm }: { canAct: boolean; isCalm: boolean },
  ): void {
    const { idleSince, replicationLag } = this.#world;
    const { server, server: { address, group, lockHolder } } = instance;
    const allowedMs =
      (replicationLag?.closeBlockingClientsAfterSeconds ?? this.#limitMs / 1_000 - 2) *
      1_000;
    if (idleSince !== undefined) this.#pausedAt = this.#now;
    const mayClose = canAct && server.active && server.slowMs === 0 &&
      this.#now - this.#pausedAt > RETURN_MS;
    this.#limit(address, "cannot leave the group", mayClose && group.isStopping, REACTION_MS);
    const isBlocked = mayClose && this.#fineFor(instance) > 0 && server.isBlocked;
    this.#limit(address, "is a blocked new primary", isBlocked && group.isPromoting, REACTION_MS);
    this.#limit(address, "is blocked beyond the spec's limit", isBlocked, allowedMs + REACTION_MS);
    const known = this.#holders.get(server);
    if (known?.id === lockHolder?.id) return;
    if (lockHolder) this.#holders.set(server, { id: lockHolder.id, since: this.#now });
    else this.#holders.delete(server);
    const isEarly = known !== undefined && this.#now - known.since < allowedMs - 1_000;
    if (
      isEarly && isCalm && !server.hasLagFence && !this.#isChanging &&
      group.view?.primary !== server.uuid
    ) {
      this.#world.blame("for nothing", `a client of ${address} is closed`);
    }
  }

  #checkWeight(instance: Incarnation): void {
    const { address, weight } = instance.server;
    const lagMs = this.#lagOf(instance);
    const isFit = this.#fineFor(instance) > 0 && !this.#world.hasDamagedData;
    const isLowered = weight < DEFAULT_WEIGHT;
    this.#limit(address, "lags with its full weight", lagMs > 4_000 && !isLowered, REACTION_MS);
    const isLast = isFit && weight <= UNFIT_WEIGHT;
    this.#limit(address, "ranks with members that have bad data", isLast, RETURN_MS);
    const isCurrent = isFit && lagMs < 1_000 && weight > UNFIT_WEIGHT;
    this.#limit(address, "is current with a lowered weight", isCurrent && isLowered, REACTION_MS);
  }

  #checkReads(instance: Incarnation, isCalm: boolean): void {
    const { agent, ordinal, server, server: { address } } = instance;
    const isSecondary = server.group.view?.primary !== server.uuid;
    const lagMs = this.#lagOf(instance);
    const isStale = isSecondary && lagMs > this.#limitMs;
    const isReadable = this.#has(instance, READABLE_LABEL);
    this.#limit(address, "serves stale reads", isStale && isReadable, STALE_READ_MS);
    const isReplica = this.#has(instance, REPLICA_READS_LABEL);
    this.#limit(address, "stays in NAME-replicas", isStale && isReplica, STALE_READ_MS);
    const isPaused = this.#now - this.#pausedAt <= RETURN_MS;
    const hasClients = !server.hasLagFence || server.lockHolder?.isAdministrator === false;
    this.#limit(address, "lags and has clients", isStale && hasClients && !isPaused, STALE_READ_MS);
    const isCurrent = this.#fineFor(instance) > 0 && lagMs < 1_000;
    this.#limit(
      address,
      "is current and refuses clients",
      isCurrent && server.hasLagFence,
      RETURN_MS,
    );
    // Lag that cannot be measured counts too.
    const isUnmeasurable = server.slowMs > 0 || server.status === "up" && !server.active;
    if (isUnmeasurable || this.#now - server.behindSince > this.#limitMs / 2) {
      this.#mayHaveLagged.add(server);
    }
    if (!this.#mayHaveLagged.has(server) && server.hasLagFence) {
      this.#world.blame("for nothing", `${address} is fenced, and has never lagged`);
    }
    const isSilent = isStale &&
      !this.#world.reportOf(ordinal)?.findings?.some(({ reason }) => reason === "MemberLagging");
    this.#limit(address, "lags without a warning", isSilent, STALE_READ_MS);
    this.#limit(
      address,
      "lags and is unready",
      isStale && !agent?.ready && !this.#world.multiPrimary,
      STALE_READ_MS,
    );
    const mayServe = isCalm && isSecondary && !this.#world.hasDamagedData;
    const isOut = mayServe && lagMs < 1_000 && !isReadable;
    this.#limit(address, "is current and serves no reads", isOut, RETURN_MS);
    if (!mayServe) this.#readableAt.delete(instance);
    if (!mayServe || !isReadable) return;
    const absentMs = this.#now - (this.#readableAt.get(instance) ?? this.#now);
    this.#readableAt.set(instance, this.#now);
    if (absentMs > 500 && absentMs < MIN_ABSENCE_MS) this.#world.blame("flaps", address);
  }

  #checkServices(isCalm: boolean): void {
    const { instances, multiPrimary } = this.#world;
    const hasPrimary = isCalm && !multiPrimary && !this.#isChanging;
    const isEmpty = !instances.some((one) => this.#has(one, READABLE_LABEL));
    this.#limit("NAME-readable", "has no member", hasPrimary && isEmpty, 0);
  }

  /** Whether a Pod is being drained, or a plan may take a member out of the group. */
  get #isChanging(): boolean {
    return this.#world.hasDamagedData ||
      this.#world.instances.some(({ ordinal }) =>
        this.#world.api.get(PATHS.pod(ordinal))?.metadata.deletionTimestamp !== undefined
      );
  }

  #has({ ordinal }: Incarnation, label: string): boolean {
    return this.#world.api.get(PATHS.pod(ordinal))?.metadata.labels?.[label] === "true";
  }

  /** The part of a member's lag that its agent has been able to watch. */
  #lagOf(instance: Incarnation): number {
    return Math.min(this.#now - instance.server.behindSince, this.#fineFor(instance));
  }

  #fineFor(instance: Incarnation): number {
    const { since = this.#now } = instance.agent ?? {};
    return this.#now - Math.max(since, this.#disturbedAt.get(instance) ?? 0);
  }

  get #limitMs(): number {
    return (this.#world.replicationLag?.maxSeconds ?? DEFAULT_LIMIT_SECONDS) * 1_000;
  }

  get #now(): number {
    return this.#world.clock.monotonic();
  }
}
