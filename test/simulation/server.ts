// A simulated mysqld on its volume: what survives a kill, what survives the loss of power, what does not.
// Group Replication itself is in group.ts.

import { enforcedSettings } from "../../src/mysql/config/enforced-settings.ts";
import { FENCE_MARKER, withFenceMarker } from "../../src/mysql/clients/fencing.ts";
import { Process } from "./clock.ts";
import type { LockHolder } from "./lock-holder.ts";
import { type Transaction, TransactionLog } from "./transactions.ts";
import type { View, Waiting } from "./view.ts";
import type { Volume } from "./volume.ts";

/** Group Replication's state of one run of a server. */
export class Membership {
  state: "OFFLINE" | "RECOVERING" | "ONLINE" | "ERROR" = "OFFLINE";
  view: View | undefined;
  /** How much of the view's log has been received. */
  delivered = 0;
  /** Received and not yet in the relay log. */
  memory: Transaction[] = [];
  waiting: Waiting[] = [];
  readonly silentSince = new Map<string, number>();
  withoutMajoritySince: number | undefined;
  /** When it finds out that it was expelled. */
  noticesAt: number | undefined;
  recoveredAt = Infinity;
  starting = false;
  /** STOP GROUP_REPLICATION waits for a blocked applier. */
  isStopping = false;
  /** Its applier was started outside any group. */
  appliesAlone = false;
  /** It is the primary; the next look finds it writable and still calls it secondary. */
  halfPromoted = false;
  /** It is the primary, and stays read-only until it has applied its backlog. */
  isPromoting = false;
  /** Its connections to the other members are silently gone. */
  isCutOff = false;
  /** STOP GROUP_REPLICATION waits until then for the communication engine. */
  stopsAt = 0;
  /** It tries to come back by itself. */
  rejoin: { tries: number; at: number } | undefined;
}

// As its option file says.
const startsWith = (variable: string): boolean =>
  enforcedSettings.find(({ name }) => name === variable)?.value === "ON";
const STARTS_READ_ONLY = startsWith("super_read_only");
const STARTS_OFFLINE = startsWith("offline_mode");
const STARTS_REFUSING = withFenceMarker().startsWith(FENCE_MARKER);

/** A connection, to be told when the server is gone. */
export type Listener = { lost(): void };

export class Mysqld {
  readonly volume: Volume;
  /** The machine. */
  readonly place: string;
  /** host:port, under which the others look for it. */
  readonly address: string;
  readonly host: string;
  readonly port: number;
  readonly serverId: number;
  process = new Process("mysqld");
  status: "down" | "starting" | "up" = "down";
  superReadOnly = true;
  offlineMode = true;
  /** Its init_connect turns clients away. */
  refusing = true;
  /** Its init_connect makes new clients wait for a switchover. */
  holding = false;
  /** Its init_connect turns clients away because it lags. */
  hasLagFence = false;
  /** The last value of gtid_next. Only the exclusion mark sets it. */
  gtidNext = "";
  /** group_replication_member_weight */
  weight = 50;
  /** The session that has the hold's lock. */
  holdLock: { readonly session: Listener; readonly isHeld: () => boolean } | undefined;
  /** The lock with which its agent gives up applying, and the GTID set in the lock's name. */
  crashLock: { readonly executed: string; readonly isHeld: () => boolean } | undefined;
  group = new Membership();
  /** The running CLONE statement. */
  clone: { readonly donor: Mysqld; readonly fail: (why: string) => void } | undefined;
  /** The catch-up channel's threads. */
  channel = { isApplying: false, isReceiving: false, error: "" };
  lock: Process | undefined;
  /** The MySQL Shell that has made it writable to bring it back. */
  helper: Process | undefined;
  /** How long a statement takes. */
  slowMs = 0;
  /** GTID sets are so long that comparing them times out. */
  comparesSlowly = false;
  /** Nothing is written to the relay log. */
  diskStalled = false;
  /** How long the agent's test write takes. */
  diskWriteMs = 0;
  /** How long its applier is behind. */
  applierLagMs = 0;
  /** Set while it lags: how long its applier needs for a transaction, and when it began the last. */
  slowApply: { readonly eachMs: number; since: number } | undefined;
  lockHolder: LockHolder | undefined;
  /** Ends each connection of an application. */
  readonly clients = new Set<() => void>();
  readonly listeners = new Set<Listener>();

  constructor(volume: Volume, where: { place: string; address: string; serverId: number }) {
    this.volume = volume;
    this.place = where.place;
    this.address = where.address;
    const [host = "", port] = where.address.split(":");
    this.host = host;
    this.port = Number(port);
    this.serverId = where.serverId;
  }

  get uuid(): string {
    return this.volume.uuid;
  }

  /** Received from the group, and not executed. */
  get unapplied(): number {
    return this.group.memory.length + this.volume.unapplied;
  }

  get isHeldBack(): boolean {
    return this.lockHolder !== undefined || this.slowApply !== undefined;
  }

  /** Whether an applier of any channel waits for a client's lock. */
  get isBlocked(): boolean {
    if (this.lockHolder === undefined) return false;
    const { appliesAlone, state } = this.group;
    return this.channel.isApplying || state === "RECOVERING" ||
      (state === "ONLINE" || appliesAlone) && this.volume.backlog.length > 0;
  }

  /** When the group decided the oldest transaction that this server has yet to apply. */
  get behindSince(): number {
    return (this.volume.backlog[0] ?? this.group.memory[0])?.at ?? Infinity;
  }

  get hasGivenUp(): boolean {
    return this.crashLock?.isHeld() === true &&
      this.crashLock.executed === this.volume.executed.text;
  }

  /** Whether a client may come in that is no administrator. */
  get open(): boolean {
    return !this.offlineMode && !this.refusing;
  }

  /** Whether it runs and is not stopped. */
  get active(): boolean {
    return this.status === "up" && this.process.runs;
  }

  /** The highest number of a source that it has. */
  last(source: string): number {
    const own = this.group.memory.map((one) => one.source === source ? one.number : 0);
    return Math.max(this.volume.executed.last(source), this.volume.relay.last(source), ...own);
  }

  /** Everything that it has, also in memory. */
  get holds(): TransactionLog {
    return TransactionLog.of(this.volume.executed, this.volume.relay, this.group.memory);
  }

  boot(): void {
    this.process = new Process("mysqld");
    this.group = new Membership();
    this.superReadOnly = STARTS_READ_ONLY;
    this.offlineMode = STARTS_OFFLINE;
    this.refusing = STARTS_REFUSING;
    this.holding = false;
    this.hasLagFence = false;
    this.weight = 50;
    this.clone = undefined;
    this.channel = { isApplying: false, isReceiving: false, error: "" };
    this.holdLock = undefined;
    this.crashLock = undefined;
    this.volume.isCrashing = false;
    this.volume.wasDamagedAtStart = this.volume.damagedSince !== undefined;
    this.lock = undefined;
    this.helper = undefined;
    this.status = "up";
  }

  /** SIGKILL. `power`: what the operating system had not written is lost as well. */
  kill(power: boolean): void {
    if (this.status === "down") return;
    this.status = "down";
    this.process.kill();
    this.lockHolder = undefined;
    for (const { done } of this.group.waiting) done("unknown");
    this.group = new Membership();
    if (power) this.volume.losePower();
    const listeners = [...this.listeners];
    this.listeners.clear();
    for (const listener of listeners) listener.lost();
  }

  /** Everything received is written and executed. */
  applyAll(): void {
    this.receiveAll();
    this.volume.apply();
  }

  /** Receives everything, and executes as much as a lock or a slow applier permits. */
  runApplier(now: number): void {
    this.receiveAll();
    const { lockHolder, slowApply, volume } = this;
    if (lockHolder !== undefined) return;
    if (slowApply === undefined) return volume.apply();
    if (now - slowApply.since < slowApply.eachMs) return;
    slowApply.since = now;
    volume.apply(1);
  }

  /** Closes the applications' connections. */
  enterOfflineMode(): void {
    this.offlineMode = true;
    if (!this.lockHolder?.isAdministrator) this.lockHolder = undefined;
    this.endClients();
  }

  /** Closes the writers' connections. Each removes itself. */
  endClients(): void {
    for (const end of [...this.clients]) end();
  }

  receiveAll(): void {
    if (this.group.memory.length === 0) return;
    for (const transaction of this.group.memory) this.volume.relay.add(transaction);
    this.group.memory = [];
  }
}
