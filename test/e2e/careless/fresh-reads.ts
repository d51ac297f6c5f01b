// Checks the age of each new transaction's data through both read Services, on new and on pooled
// connections. The age is the time since the oldest acknowledged write that the read misses.

import { setMaxListeners } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import type { Connection } from "mysql2/promise";
import { IDLE_READ, REBUILD } from "./kinds.ts";
import { Link } from "./link.ts";

/** How much older than maxSeconds the data may be (deploy/docs/failover.md#lagging-members). */
export const MARGIN_MS = 15_000;
/** A frozen member resumes with old data, and is fenced within this time (failover.md#fencing). */
const THAW_MS = 10_000;
const PAUSE_MS = 500;
const READ = `SELECT n, CONCAT(@@report_host, ':', @@report_port) server FROM careless.beats`;

export type Service = "primary" | "readable" | "replicas";
export type Beat = { readonly n: number; readonly acknowledgedAt: number };
export type Read = {
  readonly reader: string;
  readonly server: string;
  readonly at: number;
  readonly ageMs: number;
};

/** Pure: the age of a read that began at `at` and saw the beat `n`. `beats` ascend. */
export function deriveAgeMs(beats: readonly Beat[], n: number, at: number): number {
  const missed = beats[beats.findLastIndex((beat) => beat.n <= n) + 1];
  return Math.max(0, at - (missed?.acknowledgedAt ?? at));
}

const SERVICES = ["readable", "replicas"] as const;
const READERS = SERVICES.flatMap((service) =>
  ["new", "pooled"].map((kind) => ({ name: `${service}, ${kind}`, kind, service }))
);

/** Pure: one line for each reader, and what violates the bound. */
export function judgeReads(
  reads: readonly Read[],
  { maxSeconds, thaws = [] }: { readonly maxSeconds: number; readonly thaws?: readonly number[] },
): { summary: string; violations: string[] } {
  const boundMs = maxSeconds * 1_000 + MARGIN_MS;
  const isExcused = ({ ageMs, at }: Read): boolean =>
    ageMs > boundMs && thaws.some((thaw) => Math.abs(at - thaw) <= THAW_MS);
  const lines = [`bound: ${maxSeconds} s + ${MARGIN_MS / 1_000} s`];
  const violations: string[] = [];
  for (const { name } of READERS) {
    const own = reads.filter((read) => read.reader === name && !isExcused(read));
    const [worst] = own.toSorted((a, b) => b.ageMs - a.ageMs);
    const text = worst === undefined
      ? `${name}: no read succeeded`
      : `${name}: ${own.length} reads, at most ${worst.ageMs} ms old ` +
        `(${worst.server} at ${new Date(worst.at).toISOString()})`;
    lines.push(text);
    if (worst === undefined || worst.ageMs > boundMs) violations.push(text);
  }
  lines.push(`${reads.filter(isExcused).length} older reads just after a freeze`);
  return { summary: lines.join("\n"), violations };
}

export class FreshReads {
  readonly #connect: (service: Service) => Promise<Connection>;
  readonly #maxSeconds: number;
  readonly #beats: Beat[] = [];
  readonly #reads: Read[] = [];
  readonly #thaws: number[] = [];
  readonly #stop = new AbortController();
  readonly #running: Promise<void>[];

  /** Starts at once. `connect` uses LOGIN, and the Cluster must have run SETUP. */
  constructor(maxSeconds: number, connect: (service: Service) => Promise<Connection>) {
    this.#maxSeconds = maxSeconds;
    this.#connect = connect;
    setMaxListeners(0, this.#stop.signal);
    const readers = READERS.flatMap(({ kind, name, service }) =>
      // A pool has connections to several members.
      Array.from(
        { length: kind === "pooled" ? 3 : 1 },
        () =>
          this.#repeat(service, async (link) => {
            await link.query("DO 0"); // the login's duration is not the read's
            const at = Date.now();
            const [row] = await link.query(READ);
            const ageMs = deriveAgeMs(this.#beats, Number(row?.n ?? 0), at);
            this.#reads.push({ reader: name, server: String(row?.server), at, ageMs });
            if (kind === "new") link.close();
          }),
      )
    );
    this.#running = [...readers, this.#repeat("primary", (link) => this.#beat(link))];
  }

  /** Call it when a frozen server resumes. It then is no member, so its data's age is not lag. */
  noteThaw(): void {
    this.#thaws.push(Date.now());
  }

  /**
   * Makes these members lag beyond the bound, as a migration does that waits for one of the
   * operator's dumps. The functions connect as root. Returns whether a member got that far behind.
   */
  async provokeLag(members: readonly (() => Promise<Connection>)[]): Promise<boolean> {
    const { signal } = this.#stop;
    const boundMs = this.#maxSeconds * 1_000 + MARGIN_MS;
    const dumps = members.map((connect) => new Link(connect(), signal));
    const migration = new Link(this.#connect("primary"), signal);
    try {
      for (const dump of dumps) await dump.run("SET @mysql_operator_dump = 1", ...IDLE_READ);
      await migration.run(REBUILD);
      await sleep(boundMs + 8_000, undefined, { signal });
      const ages = await Promise.all(members.map(async (connect) => {
        const [link, at] = [new Link(connect(), signal), Date.now()];
        const [row] = await link.query(READ).finally(() => link.close());
        return deriveAgeMs(this.#beats, Number(row?.n ?? 0), at);
      }));
      return ages.some((ageMs) => ageMs > boundMs);
    } finally {
      for (const link of [migration, ...dumps]) link.close();
    }
  }

  async stop(): Promise<ReturnType<typeof judgeReads>> {
    this.#stop.abort();
    await Promise.all(this.#running);
    const result = judgeReads(this.#reads, { maxSeconds: this.#maxSeconds, thaws: this.#thaws });
    if (this.#beats.length === 0) result.violations.push("no write was acknowledged");
    return result;
  }

  async #beat(link: Link): Promise<void> {
    if (this.#beats.length === 0) {
      await link.run("CREATE TABLE IF NOT EXISTS careless.beats (id INT PRIMARY KEY, n BIGINT)");
    }
    // A write whose client gave up may still commit later.
    const n = Date.now();
    await link.run(
      `INSERT careless.beats VALUES (1, ${n}) ON DUPLICATE KEY UPDATE n = GREATEST(n, ${n})`,
    );
    this.#beats.push({ n, acknowledgedAt: Date.now() });
  }

  /** Keeps its connection until a step fails or closes it. */
  async #repeat(service: Service, step: (link: Link) => Promise<void>): Promise<void> {
    const { signal } = this.#stop;
    let link: Link | undefined;
    while (!signal.aborted) {
      if (link === undefined || link.signal.aborted) {
        link = new Link(this.#connect(service), signal);
      }
      await step(link).catch((error: unknown) => link?.close(error));
      await sleep(PAUSE_MS, undefined, { signal }).catch(() => {}); // the check stops
    }
  }
}
