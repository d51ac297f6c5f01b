// Runs one careless client of each kind (kinds.ts). They reconnect after every error, and go on until
// they are stopped. A seed fixes each client's choices, but not how the clients interleave.

import { setMaxListeners } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import type { Connection } from "mysql2/promise";
import { Chance } from "../../model/random.ts";
import { waitFor } from "../wait.ts";
import { IDLE_READ, type KindName, KINDS, REBUILD, requireRole, type Role } from "./kinds.ts";
import { Link } from "./link.ts";
import { WriteRecord } from "./record.ts";

export type Member = {
  readonly name: string;
  /** The Pod's role label. */
  readonly role: string | undefined;
  /** Connects with LOGIN. */
  readonly connect: () => Promise<Connection>;
};

type Progress = { count: number; doneAt: number; last: string; errors: Map<string, number> };

const RECONNECT_MS = 2000;
const POLL_MS = 250;
/** After a full disk, a secondary retries its write only once a minute. */
const TIMEOUT_MS = 120_000;

export class CarelessClients {
  readonly record = new WriteRecord();
  readonly #members: () => Promise<Member[]>;
  readonly #chance: Chance;
  readonly #progress = new Map<KindName, Progress>(
    (Object.keys(KINDS) as KindName[])
      .map((name) => [name, { count: 0, doneAt: 0, last: "none", errors: new Map() }]),
  );
  #stop = new AbortController();
  #running: Promise<void>[] = [];

  /** The Cluster must have run SETUP. */
  constructor(seed: number, members: () => Promise<Member[]>) {
    this.#chance = new Chance(seed);
    this.#members = members;
  }

  start(): void {
    this.#stop = new AbortController();
    setMaxListeners(0, this.#stop.signal);
    this.#running = [...this.#progress].map(([name, progress]) => this.#repeat(name, progress));
  }

  /** Closes all connections. Unlike `finish`, this needs no working Cluster. */
  async stop(): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#running);
  }

  /**
   * Stops the clients, and resolves their prepared transactions. Returns how the members differ from
   * what the clients were promised.
   */
  async finish(): Promise<string[]> {
    await this.stop();
    let differences: string[] = [];
    await waitFor("the careless clients' rows on every member", TIMEOUT_MS, async () => {
      differences = [];
      const members = await this.#members();
      await withLink(pick(members, "primary"), (link) => this.record.resolvePrepared(link));
      for (const member of members) {
        const found = await withLink(member, (link) => this.record.findDifferences(link));
        differences.push(...found.map((text) => `${member.name}: ${text}`));
      }
      return differences.length === 0 || "differences";
    }, 1000).catch((error: unknown) => {
      if (differences.length === 0) throw error;
    });
    return differences;
  }

  /** Waits until each kind has succeeded after `since`. A single member has no secondary's clients. */
  untilEachRan(since = Date.now(), { hasSecondary = true } = {}): Promise<void> {
    return waitFor("a success of each kind of careless client", TIMEOUT_MS, async () => {
      const stuck = [...this.#progress]
        .filter(([name]) => hasSecondary || KINDS[name].role === "primary")
        .filter(([, { doneAt }]) => doneAt <= since)
        .map(([name, { last }]) => `no ${name} (last error: ${last})`);
      return stuck.length === 0 || stuck.join("; ");
    }, POLL_MS);
  }

  /**
   * Injects a fault while an idle reader blocks the applier of every secondary. The readers stay
   * until the Cluster takes a write after the fault, unless a server closes their connections.
   */
  async whileAppliersBlocked<T>(fault: () => Promise<T>): Promise<T> {
    const { signal } = this.#stop;
    let readers: Link[] = [];
    const release = (): void => readers.forEach((reader) => reader.close());
    try {
      await waitFor("an idle reader on each secondary", TIMEOUT_MS, async () => {
        release();
        const members = await this.#members();
        readers = members.filter(({ role }) => role === "secondary")
          .map(({ connect }) => new Link(connect(), signal));
        if (readers.length !== members.length - 1) return `${readers.length} secondaries`;
        await Promise.all(readers.map((reader) => reader.run(...IDLE_READ)));
        await withLink(pick(members, "primary"), (link) => link.run(REBUILD));
        return true;
      }, RECONNECT_MS);
      return await fault();
    } finally {
      this.#untilWritable(signal).then(release, release);
    }
  }

  /** One line for each kind, with its successes and errors. */
  describe(): string {
    return [...this.#progress].map(([name, { count, errors }]) => {
      const failures = [...errors].map(([error, times]) => `${times} × ${error}`).join(", ");
      return `${name}: ${count} succeeded; errors: ${failures || "none"}`;
    }).join("\n");
  }

  async #untilWritable(signal: AbortSignal): Promise<void> {
    const since = Date.now();
    while (this.record.writableAt <= since) await sleep(POLL_MS, undefined, { signal });
  }

  async #repeat(name: KindName, progress: Progress): Promise<void> {
    const { signal } = this.#stop;
    const chance = new Chance(this.#chance.below(2 ** 20));
    const done = (): void => {
      progress.count++;
      progress.doneAt = Date.now();
    };
    while (!signal.aborted) {
      const choice = chance.next();
      const member = this.#members().then((all) => pick(all, KINDS[name].role, choice));
      const link = new Link(member.then(({ connect }) => connect()), signal);
      try {
        await this.#runSteps(name, { chance, done, link });
      } catch (error) {
        if (signal.aborted) return;
        link.close(error);
        const { errno, message } = link.signal.reason;
        const key = errno > 0 ? String(errno) : String(message).slice(0, 40);
        progress.errors.set(key, (progress.errors.get(key) ?? 0) + 1);
        progress.last = `${new Date().toISOString()} ${message}`;
        await sleep(RECONNECT_MS, undefined, { signal }).catch(() => {}); // the clients stop
      }
    }
  }

  async #runSteps(
    name: KindName,
    { chance, done, link }: { chance: Chance; done: () => void; link: Link },
  ): Promise<void> {
    const { signal } = link;
    const { role, run } = KINDS[name];
    const pause = (from: number, to: number): Promise<void> =>
      sleep(1000 * (from + chance.next() * (to - from)), undefined, { signal });
    const hold = (from: number, to: number): Promise<void> =>
      pause(from, to).then(() => this.#untilWritable(signal));
    do {
      await requireRole(link, role);
      await run({ chance, done, hold, link, pause, record: this.record });
    } while (!signal.aborted);
  }
}

/** `choice` is a number from 0 to below 1. */
function pick(members: readonly Member[], role: Role, choice = 0): Member {
  const candidates = members.filter((member) => member.role === role);
  const member = candidates[Math.floor(choice * candidates.length)];
  if (member === undefined) throw new Error(`no ${role}`);
  return member;
}

function withLink<T>({ connect }: Member, work: (link: Link) => Promise<T>): Promise<T> {
  const link = new Link(connect(), new AbortController().signal);
  return work(link).finally(() => link.close());
}
