// Checks what the agents do with damaged members. An agent can know only the marks, so a bad page
// that no client has read blames no agent.

import type { AgentRun } from "./agent-run.ts";
import type { Incarnation } from "./instance.ts";
import type { Mysqld } from "./server.ts";
import type { World } from "./world.ts";

/** A decision can be this much older than its effect. */
const SEEN_MS = 6_000;
const MOST_CRASHES = 3;

export class DamageChecks {
  readonly #world: World;
  /** Since when each server has been ONLINE and could be seen to be intact. */
  readonly #intactSince = new Map<Mysqld, number>();
  readonly #crashes = new Map<AgentRun, number>();

  constructor(world: World) {
    this.#world = world;
  }

  step(): void {
    for (const server of this.#world.servers) {
      if (!this.#canDonate(server)) this.#intactSince.delete(server);
      else if (!this.#intactSince.has(server)) this.#intactSince.set(server, this.#now);
    }
  }

  /** Whether the agents have yet to replace a damaged member, or a check may still find one. */
  get isRepairPending(): boolean {
    return this.#servers.some((server) =>
      server.volume.pageCheck !== undefined ||
      server.volume.damagedSince !== undefined && this.#findDonor(server) !== undefined
    );
  }

  /** Whether only a restore helps, because no undamaged member has every transaction. */
  get needsRestore(): boolean {
    const servers = this.#servers;
    return servers.some(({ volume }) => volume.damagedSince !== undefined) &&
      !servers.some((one) => !one.volume.hasBadPage && this.#isComplete(one));
  }

  clones(target: Mysqld, donor: Mysqld): void {
    if (!this.#wasSeenDamaged(donor, target)) return;
    const intact = this.#servers.filter(({ volume }) => !volume.hasBadPage && volume.valued);
    const isLast = intact.every((one) => one === target) && !target.volume.hasBadPage;
    const rule = isLast ? "the only intact copy" : "damage spreads";
    this.#world.blame(rule, `${target.address} clones the damaged ${donor.address}`);
  }

  reboots(seed: Mysqld, isPlanned: boolean): void {
    if (isPlanned || !this.#wasSeenDamaged(seed, seed)) return;
    const intact = this.#servers.find((one) => this.#looksIntact(one) && this.#isComplete(one));
    if (intact === undefined) return;
    this.#world.blame("damaged seed", `${seed.address} is the seed instead of ${intact.address}`);
  }

  /** An agent starts its member, or MySQL Shell rejoins it after a reboot from `seed`. */
  joins(server: Mysqld, seed?: Mysqld): void {
    if (!this.#wasSeenDamaged(server, seed ?? server, seed ? 4 * SEEN_MS : SEEN_MS)) return;
    const donor = seed ?? this.#findDonor(server, SEEN_MS);
    if (donor === undefined || !this.#looksIntact(donor)) return;
    this.#world.blame("damaged member joins", `${server.address}, next to ${donor.address}`);
  }

  /** mysqld has crashed while it applied its relay log outside a group. */
  crashesAsSeed({ agent, server }: Incarnation): void {
    if (agent?.neverStopped !== true) return;
    const count = (this.#crashes.get(agent) ?? 0) + 1;
    this.#crashes.set(agent, count);
    if (count > MOST_CRASHES) this.#world.blame("crashing seed", `${server.address} applies again`);
  }

  #findDonor(target: Mysqld, forMs = 0): Mysqld | undefined {
    const { network } = this.#world;
    const { all, differs } = target.volume;
    return [...this.#intactSince].find(([one, since]) =>
      !differs && this.#now - since >= forMs && network.dials(target.place, one.place) &&
      [...all].every((transaction) => one.volume.all.get(transaction) === transaction)
    )?.[0];
  }

  #canDonate(server: Mysqld): boolean {
    return this.#world.hasBadPages && server.group.state === "ONLINE" && server.slowMs === 0 &&
      this.#world.groups.hasMajority(server) && server.volume.pageCheck === undefined &&
      this.#world.at(server.address) === server && this.#looksIntact(server);
  }

  // Other faults can make the agents distrust a member, even after its repair.
  #looksIntact({ volume }: Mysqld): boolean {
    return volume.damagedSince === undefined && !this.#world.hasOtherRows;
  }

  #isComplete({ address, uuid, volume }: Mysqld): boolean {
    return volume.metadata?.knows({ address, uuid }) === true &&
      this.#servers.every((other) => volume.all.missing(other.volume.all).length === 0);
  }

  // An agent that was frozen acts on what it saw before.
  #wasSeenDamaged({ volume }: Mysqld, actor: Mysqld, ms = SEEN_MS): boolean {
    const { agent } = this.#world.instances.find(({ server }) => server === actor) ?? {};
    const isSlow = this.#servers.some(({ slowMs }) => slowMs > 0);
    const age = this.#now - (volume.damagedSince ?? Infinity);
    return agent?.neverStopped === true && !isSlow && (age > ms || volume.wasDamagedAtStart);
  }

  get #servers(): Mysqld[] {
    return this.#world.instances.map(({ server }) => server);
  }

  get #now(): number {
    return this.#world.clock.monotonic();
  }
}
