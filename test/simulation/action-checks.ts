// Checks each action that an agent or its MySQL Shell is about to take against the simulation's
// global state.

import { APPROVE_PLAN_ANNOTATION } from "../../src/api/labels.ts";
import type { RecoveryPlan } from "../../src/api/agent/recovery-plan.ts";
import { Approvals, givesUp } from "./approvals.ts";
import type { Incarnation } from "./instance.ts";
import { PATHS } from "./objects.ts";
import type { Mysqld } from "./server.ts";
import type { Volume } from "./volume.ts";
import { subtractSets, TransactionLog } from "./transactions.ts";
import type { World } from "./world.ts";

/** How long after its end a pause, and after its theft a Lease, may not be known yet. */
const STOLEN_MS = 12_000;
/** How long it may take to see it, with a look at those that are silent. */
const REPLACED_MS = 5_000;

type Noted = { readonly plan?: string; readonly instance?: string; readonly completedAt?: string };

export class Deeds {
  readonly #world: World;
  readonly #approvals = new Approvals();
  /** The volumes whose rows differed at the last approval. */
  #differing: Volume[] = [];
  /** The volumes that the last approved plan has not begun to clone yet. */
  #promised: Volume[] = [];
  /** The last volume that a plan has begun to clone. */
  #cloned: { readonly plan: string; readonly pod: string; readonly volume: Volume } | undefined;
  #replaced: { readonly home: Incarnation; readonly since: number }[] = [];

  constructor(world: World) {
    this.#world = world;
  }

  /** A person gives up what a plan says cannot be kept, and so perhaps what was acknowledged. */
  approves(plan: RecoveryPlan): void {
    const { api } = this.#world;
    const cluster = api.get(PATHS.cluster);
    if (cluster === undefined) return;
    this.#approvals.add(plan);
    const { instances } = this.#world;
    this.#differing = instances.map(({ server }) => server.volume).filter(({ differs }) => differs);
    // A plan for ONLINE members has no GTID sets, so it stays valid until it has run.
    const named = ({ server }: Incarnation): boolean =>
      plan.members.some(({ gtids, name }) => name === podOf(server) && gtids === undefined);
    this.#promised = plan.action === "Reclone"
      ? instances.filter(named).map(({ server }) => server.volume)
      : [];
    const annotations = { ...cluster.metadata.annotations, [APPROVE_PLAN_ANNOTATION]: plan.hash };
    api.put(PATHS.cluster, { ...cluster, metadata: { ...cluster.metadata, annotations } });
  }

  /** Which Pods can see that another one has their name. */
  step(): void {
    const { clock, network, strays } = this.#world;
    const { completedAt, plan } = this.#noted;
    if (completedAt !== undefined && plan !== undefined) this.#approvals.spend(plan);
    const replaced = strays.filter(({ place, server }) => {
      const other = this.#world.at(server.address);
      return other?.active === true && other.slowMs === 0 && other !== server &&
        network.connects(place, other.place);
    });
    const now = clock.monotonic();
    this.#replaced = replaced.map((home) =>
      this.#replaced.find((one) => one.home === home) ?? { home, since: now }
    );
  }

  /** An agent begins to change something: by MySQL Shell, after a look at the Cluster, or by itself. */
  changes(home: Incarnation | undefined, what: string, byShell: boolean): void {
    const { ordinal = -1 } = home ?? {};
    const { apiTrouble, changing, clock, idleSince = Infinity } = this.#world;
    const idleMs = clock.monotonic() - idleSince;
    const late = byShell ? idleMs > 6_000 : idleMs > 35_000 && !apiTrouble;
    if (late) this.#blame("acts while paused", `${ordinal}: ${what}`);
    const { since = Infinity } = this.#replaced.find((one) => one.home === home) ?? {};
    if (clock.monotonic() - since > REPLACED_MS) {
      this.#blame("acts though replaced", `${ordinal}: ${what}`);
    }
    if (!byShell) return;
    const mayLoseLease = apiTrouble || this.#world.hasClockJumped;
    if (changing.size > 0 && !mayLoseLease) this.#blame("two at once", `${ordinal}: ${what}`);
    this.#hasLease(ordinal, what);
  }

  /** create-cluster is about to make a group. */
  creates(server: Mysqld): void {
    const { instances, recorded } = this.#world;
    // Ignore a server that was frozen and replaced meanwhile: no name resolves to it, so no client
    // reaches it.
    if (this.#world.at(server.address) !== server) return;
    if (recorded) this.#blame("created twice", `${server.address} creates a second group`);
    const held = instances.find(({ server: { volume } }) => volume.valued);
    if (held === undefined) return;
    const what = `${server.address} creates a group while main-${held.ordinal} holds rows`;
    this.#blame("created over data", what);
  }

  /** reboot-cluster-from-complete-outage is about to recreate the group. */
  reboots(seed: Mysqld, how: { force: boolean; ahead: boolean }): void {
    const { acknowledged, recovery, servers } = this.#world;
    const running = servers.find((one) =>
      one !== seed && one.active && one.group.view !== undefined &&
      this.#world.at(one.address) === one
    );
    if (running !== undefined) {
      this.#blame(
        "two groups",
        `${seed.address} is rebooted, and ${running.address} is in a group`,
      );
    }
    if (seed.volume.foreign) this.#blame("foreign data", `${seed.address} is the seed`);
    const { all } = seed.volume;
    const plan = this.#approvals.restart(this.#approved, podOf(seed), all.text);
    this.#world.damage.reboots(seed, plan !== undefined);
    const asks = how.force && !this.#needsForce(seed) || how.ahead ||
      recovery.completeOutage === "Manual" ||
      this.#isUnseen(seed);
    if (asks && plan === undefined) this.#blame("not asked", `${seed.address} is rebooted`);
    for (const [row, transaction] of acknowledged) {
      if (all.get(transaction) === transaction) continue;
      if (plan !== undefined && givesUp(plan, transaction, (pod) => this.#diskOf(pod))) {
        acknowledged.delete(row);
      } else this.#blame("acknowledged lost", `the reboot of ${seed.address} loses row ${row}`);
    }
  }

  /** A server is about to be marked for a clone, which gives up its data. */
  marksForClone(target: Mysqld): void {
    const { recovery, servers, waste } = this.#world;
    if (target.volume.awaitsClone) return;
    if (target.group.view !== undefined) this.#blame("cloned over data", "of a member");
    const others = servers.filter((one) => one !== target);
    const primaries = others.filter((one) => one.group.view?.isPrimary(one));
    // The group may have failed since the agent looked.
    const lost = lostByClone(target, primaries.length > 0 ? primaries : others);
    const allowed = recovery.diverged === "Reclone" ||
      this.#approvals.allowsReclone(this.#approved, podOf(target), lost);
    // Written by hand on a member, it may be on those that joined from there, and not on the donor.
    const elsewhere = servers.filter((one) => one !== target && one.group.state === "ONLINE")
      .map(({ volume }) => volume.all.text);
    const kept = [...elsewhere, ...(allowed ? target.volume.saved : [])];
    if (this.#approvals.savesOnlyLogs(this.#approved, podOf(target))) {
      kept.push(target.volume.purged);
    }
    const gone = subtractSets(lost, kept.join(","));
    if (gone !== "") this.#blame("cloned over data", `${target.address} loses ${gone}`);
    if (target.volume.loose) this.#blame("cloned over data", `${target.address} loses databases`);
    const { completedAt, instance, plan = "" } = this.#noted;
    const isPlanned = instance === podOf(target) && completedAt === undefined &&
      this.#approvals.allowsReclone(plan, instance, "");
    this.#promised = this.#promised.filter((volume) => volume !== target.volume);
    // The logs may lack rows, so an empty member always needs a clone of a group's tables.
    const isNeeded = target.volume.damagedSince !== undefined ||
      target.volume.executed.text === "" && others.some(({ volume }) => volume.valued);
    if (!isPlanned) return lost === "" && !isNeeded ? waste.clones(target) : undefined;
    this.#cloned = { plan, pod: instance, volume: target.volume };
  }

  /** A server begins to copy the data of another one. */
  clones(target: Mysqld, donor: Mysqld): void {
    if (!target.volume.awaitsClone) {
      this.#blame("cloned over data", `${target.address} has no mark`);
    }
    this.#world.damage.clones(target, donor);
    const isUnfit = donor.volume.differs && this.#differing.includes(donor.volume);
    if (isUnfit) this.#blame("unfit donor", `${target.address} clones ${donor.address}`);
  }

  /** Whether a plan for ONLINE members can run but has not, or has not recorded its completion. */
  get isRepairPending(): boolean {
    const { instances } = this.#world;
    const isDue = instances.some(({ ordinal, server }) => {
      const { action, findings = [], plan } = this.#world.reportOf(ordinal) ?? {};
      const isApproved = action !== undefined || plan?.hash === this.#approved;
      return this.#promised.includes(server.volume) && this.#approved !== undefined && isApproved &&
        !findings.some(({ reason }) => reason === "ActionFailing");
    });
    const { completedAt, instance, plan } = this.#noted;
    const cloned = this.#cloned;
    const isUnrecorded = cloned !== undefined && cloned.plan === plan && cloned.pod === instance &&
      completedAt === undefined && cloned.volume.clonedAt > 0 &&
      instances.some(({ server }) => server.volume === cloned.volume);
    return isDue || isUnrecorded;
  }

  /** RESET BINARY LOGS AND GTIDS by an agent. */
  erases({ address, volume }: Mysqld): void {
    if (volume.valued && !volume.awaitsClone) this.#blame("erased", `${address} holds rows`);
  }

  /** An entry is taken out of the metadata. */
  removes(primary: Mysqld, uuid: string): void {
    const member = primary.group.view?.members.find(({ server }) => server.uuid === uuid);
    if (member !== undefined) this.#blame("a member removed", `${uuid} is in the group`);
  }

  /** A server is told to belong to a group. */
  adopts(target: Mysqld, groupName: string): void {
    const { groupName: before, metadata } = target.volume;
    if (before === "" || before === groupName || metadata === undefined) return;
    this.#blame("foreign data", `${target.address} is of ${before}, and is given ${groupName}`);
  }

  get #noted(): Noted {
    return (this.#world.api.get(PATHS.cluster)?.status?.recovery ?? {}) as Noted;
  }

  get #approved(): string | undefined {
    return this.#world.api.get(PATHS.cluster)?.metadata.annotations?.[APPROVE_PLAN_ANNOTATION];
  }

  // Whether the Shell refuses because of a member that merely is too far behind the seed.
  #needsForce({ volume: seed }: Mysqld): boolean {
    return this.#world.servers.some(({ volume }) =>
      seed.metadata?.knowsUuid(volume.uuid) === true &&
      (volume.metadata === undefined || subtractSets(seed.purged, volume.executed.text) !== "")
    );
  }

  // True if another member's data cannot be observed. The seed's own Pod may just have been replaced.
  #isUnseen(seed: Mysqld): boolean {
    return (seed.volume.metadata?.entries ?? []).some(({ address, uuid }) =>
      uuid !== seed.uuid && this.#world.at(address)?.uuid !== uuid
    );
  }

  #diskOf(pod: string): ReturnType<Parameters<typeof givesUp>[2]> {
    const found = this.#world.instances.find(({ server }) => podOf(server) === pod);
    return found && {
      holds: (transaction) => found.server.volume.all.get(transaction) === transaction,
    };
  }

  // The API server's Lease is authoritative: an agent that may act is recorded there as the holder.
  #hasLease(ordinal: number, what: string): void {
    const { api, clock, instances, leaseTakenAt, strays } = this.#world;
    if (clock.monotonic() - leaseTakenAt < STOLEN_MS) return;
    const { spec } = api.get(PATHS.lease) as { spec?: { holderIdentity?: string } } ?? {};
    const mine = [...instances, ...strays].some((one) =>
      one.ordinal === ordinal && spec?.holderIdentity === `main-${ordinal}_${one.podUid}`
    );
    const holder = spec?.holderIdentity ?? "";
    if (!mine) this.#blame("not its Lease", `${ordinal}: ${what}, and it is held by "${holder}"`);
  }

  #blame(rule: string, what: string): void {
    this.#world.blame(rule, what);
  }
}

function podOf({ address }: Mysqld): string {
  return address.split(":")[0] ?? "";
}

// What a server has and none of the others.
function lostByClone(target: Mysqld, others: readonly Mysqld[]): string {
  const kept = TransactionLog.of(...others.map(({ holds }) => holds));
  return TransactionLog.of(kept.missing(target.volume.all)).text;
}
