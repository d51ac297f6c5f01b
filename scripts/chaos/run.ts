// Runs a seeded sequence of faults against a Cluster while a write checker and careless clients run.

import { setTimeout as pause } from "node:timers/promises";
import { approve, offerOf } from "../../test/e2e/approval.ts";
import type { CarelessClients } from "../../test/e2e/careless/clients.ts";
import { FreshReads } from "../../test/e2e/careless/fresh-reads.ts";
import { LOGIN } from "../../test/e2e/careless/kinds.ts";
import {
  type Database,
  getPods,
  manifest,
  rootPassword,
  secondariesOf,
  waitUntilRight,
} from "../../test/e2e/database.ts";
import { type Healed, wholeAt } from "../../test/e2e/healing.ts";
import { apply } from "../../test/e2e/kubectl.ts";
import { connect } from "../../test/e2e/mysql.ts";
import { serviceAddress, startWriterOutside } from "../../test/e2e/outside-writer.ts";
import { isExternal } from "../../test/e2e/testbed.ts";
import {
  countOf,
  type Report,
  startWriter,
  type Writer,
  wrongRows,
} from "../../test/e2e/writer.ts";
import { watchPrimaryService } from "./behind-service.ts";
import { inject } from "./inject.ts";
import { describeFailure } from "./inspect.ts";
import type { Outcome, Verdict } from "./report.ts";
import { type Choice, type Round, schedule } from "./schedule.ts";

const MEMBERS = 3;
/** Light enough that a returning member can catch up on a busy machine. */
const LOAD = { clients: 4, number: 1, pauseMs: 40 };
const HEAL_MS = 400_000;
/** Every third round starts with blocked appliers. In the others, chance decides. */
const BLOCKED_EVERY = 3;
/** makeCluster's spec.replicationLag.maxSeconds. It is low, so that a round can exceed it. */
export const MAX_LAG_SECONDS = 10;
const DEFAULT_MAX_LAG_SECONDS = 60;
const VOLUME = {
  metadata: { name: "data" },
  spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "4Gi" } } },
};

export type ChaosOptions = Choice & {
  /** A healthy Cluster with three members, such as one from makeCluster(). */
  readonly database: Database;
  readonly seed: number;
  /** They are running, and go on afterwards. */
  readonly clients: CarelessClients;
  /** Called before each round, with the number of faults so far. */
  readonly isOver: (faults: number) => boolean;
  /** Waits until the Cluster is healthy again. The default needs a running operator. */
  readonly healed?: Healed;
  /** The Cluster's lag limit, if it has one. Secondaries are then made to exceed it. */
  readonly maxLagSeconds?: number;
  readonly say: (text: string) => void;
};

/** Creates a Cluster in an existing namespace, with volumes for hours of writes. */
export async function makeCluster(namespace: string): Promise<Database> {
  const database: Database = { namespace, name: "main" };
  // The application creates triggers.
  const mysqld = { log_bin_trust_function_creators: "ON" };
  const replicationLag = { maxSeconds: MAX_LAG_SECONDS };
  await apply(manifest(database, { mysqld, replicationLag, volumeClaimTemplate: VOLUME }));
  await waitUntilRight(database, MEMBERS, 240_000);
  return database;
}

type Test = { teardown(end: () => Promise<unknown>): void };
export type Watched = Omit<Verdict, "faults" | "unhealed">;
/** The clients of a three-member Cluster, and their observations. */
export type Checker = { readonly writer: Writer; verdict(): Promise<Watched> };

type CheckerOptions = {
  readonly pauseMs?: number;
  /** Adds a reader with the consistency level BEFORE. It needs the local cluster. */
  readonly hasStrictReader?: boolean;
  say(text: string): void;
};

/** Starts four clients that write through the Service, one writer per member, and a reader. */
export async function startChecker(
  t: Test,
  database: Database,
  { hasStrictReader, pauseMs = LOAD.pauseMs, say }: CheckerOptions,
): Promise<Checker> {
  const members = (await getPods(database)).map(({ metadata }) => metadata.name);
  const behind = watchPrimaryService(t, database);
  const load = { ...LOAD, pauseMs, members };
  // A writer outside the nodes survives node faults, which only the local cluster has.
  const writer = isExternal
    ? await startWriter(t, database, { ...load, hosts: [`${database.name}-primary`] })
    : await startWriterOutside(t, database, { ...load, hasStrictReader });
  const verdict = async () => ({
    ...await judge(database, await writer.stop(), say),
    ...behind(),
  });
  return { writer, verdict };
}

/** Runs rounds until `isOver`, or until the Cluster fails to recover in time. */
export async function runChaos(
  options: ChaosOptions,
): Promise<{ outcomes: Outcome[]; verdict: Verdict; oldReads: string[] }> {
  const { database, maxLagSeconds, seed } = options;
  const ends: (() => Promise<unknown>)[] = [];
  try {
    const t = { teardown: (end: () => Promise<unknown>) => void ends.push(end) };
    const { verdict, writer } = await startChecker(t, database, {
      hasStrictReader: true,
      say: options.say,
    });
    const reads = await startFreshReads(database, maxLagSeconds ?? DEFAULT_MAX_LAG_SECONDS);
    t.teardown(() => reads.stop());
    await options.clients.untilEachRan(0);
    if (maxLagSeconds !== undefined && !await provokeLag(database, reads, MEMBERS - 1)) {
      throw new Error("no secondary exceeded the lag limit, so the check of reads proves nothing");
    }
    const outcomes: Outcome[] = [];
    let faults = 0;
    let unhealed = "";
    for (const round of schedule(seed, MEMBERS, options)) {
      if (options.isOver(faults)) break;
      faults += round.length;
      const isBlocked = outcomes.length % BLOCKED_EVERY === 0;
      const title = round.map(({ kind, target }) => `${kind} (${target})`).join(" and ");
      options.say(isBlocked ? `${title}, with blocked appliers` : title);
      await writer.lap();
      // The round's own fault may end this lag early.
      const lag = maxLagSeconds !== undefined && outcomes.length % BLOCKED_EVERY === 1 &&
        provokeLag(database, reads, 1).catch(() => false);
      const healed = await runRound(round, isBlocked, { ...options, reads })
        .catch((error: Error) => error);
      if (await lag) options.say("  meanwhile, a secondary lagged beyond the bound for reads");
      if (healed instanceof Error) {
        unhealed = healed.message;
        options.say(`  ${unhealed}\n${await describeFailure(database).catch(String)}`);
        break;
      }
      const { lapGapAtMs, lapGapMs, splits, stale } = await writer.lap();
      outcomes.push({ round, outageMs: lapGapMs, ...healed });
      const from = (lapGapAtMs / 1000).toFixed(1);
      const recovery = (healed.recoveryMs / 1000).toFixed(1);
      options.say(
        `  healthy after ${recovery} s; write outage of ${lapGapMs} ms, starting at ${from} s; ` +
          `${stale} stale reads, ${splits} splits`,
      );
    }
    const { summary, violations: oldReads } = await reads.stop();
    options.say(`reads through the read Services:\n${summary}`);
    return { outcomes, verdict: { ...await verdict(), faults, unhealed }, oldReads };
  } finally {
    for (const end of ends) await end();
  }
}

async function startFreshReads(database: Database, maxSeconds: number): Promise<FreshReads> {
  const addresses = {
    primary: await serviceAddress(database, "primary"),
    readable: await serviceAddress(database, "readable"),
    replicas: await serviceAddress(database, "replicas"),
  };
  return new FreshReads(
    maxSeconds,
    (service) => connect({ ...LOGIN, address: addresses[service] }, () => {}),
  );
}

/** Makes `count` secondaries lag. Returns whether one of them exceeded the bound for reads. */
async function provokeLag(database: Database, reads: FreshReads, count: number): Promise<boolean> {
  const password = await rootPassword(database);
  const names = (await secondariesOf(database)).slice(0, count);
  const addresses = (await getPods(database))
    .flatMap(({ metadata, status }) => names.includes(metadata.name) ? status.podIP ?? [] : []);
  return await reads.provokeLag(
    addresses.map((address) => () => connect({ address, password }, () => {})),
  );
}

/**
 * Injects one round, and waits until the Cluster is healthy and serves each kind of client. A fault
 * that the other one prevents is only logged.
 */
async function runRound(
  round: Round,
  isBlocked: boolean,
  { clients, database, healed = waitUntilRight, reads, say }: ChaosOptions & { reads: FreshReads },
): Promise<Pick<Outcome, "recoveryMs" | "manual">> {
  const injectAll = () =>
    Promise.allSettled(round.map(async (fault) => {
      await inject(database, fault);
      if (fault.kind === "freeze mysqld (SIGSTOP)") reads.noteThaw();
    }));
  const made = await (isBlocked ? clients.whileAppliersBlocked(injectAll) : injectAll());
  for (const [index, one] of made.entries()) {
    if (one.status === "rejected") {
      say(`  fault not injected: ${round[index]?.kind}: ${one.reason}`);
    }
  }
  const start = Date.now();
  const done = new AbortController();
  const approvals = approvePlans(database, { signal: done.signal, say });
  const at = await wholeAt(database, MEMBERS, { healed, limitMs: HEAL_MS })
    .finally(() => done.abort());
  await clients.untilEachRan(at);
  return { recoveryMs: Math.max(0, at - start), manual: await approvals };
}

/** A missing member may still return, so a recovery plan is approved only after this long. */
const APPROVAL_DELAY_MS = 60_000;
/** An approval is repeated after this long, because approving a second plan replaces the first. */
const REAPPROVAL_MS = 15_000;

/** Acts as the administrator, and approves each plan that stays on offer. Returns how many. */
async function approvePlans(
  database: Database,
  { signal, say }: { signal: AbortSignal; say: (text: string) => void },
): Promise<number> {
  const approved = new Set<string>();
  let next = { hash: "", at: 0 };
  while (!signal.aborted) {
    const offer = await offerOf(database).catch(() => undefined);
    if (offer?.hash !== next.hash) {
      next = { hash: offer?.hash ?? "", at: Date.now() + APPROVAL_DELAY_MS };
    }
    if (offer !== undefined && Date.now() >= next.at) {
      say(`  approved: ${offer.message}`);
      await approve(offer).then(() => approved.add(offer.hash), () => {});
      next.at = Date.now() + REAPPROVAL_MS;
    }
    await pause(1000, undefined, { signal }).catch(() => {});
  }
  return approved.size;
}

/** Checks that every member has each acknowledged row exactly once. */
async function judge(
  database: Database,
  report: Report,
  say: (text: string) => void,
): Promise<Omit<Verdict, "faults" | "unhealed" | "twoBehind">> {
  const { lost, twice } = await wrongRows(database, report, say);
  const { reads = 0, stale = 0, longestStaleMs = 0, strict, direct = 0, splits = 0 } = report;
  const firsts = [strict?.firstStale, report.firstStale, report.firstSplit]
    .filter((text) => text !== undefined);
  return {
    acknowledged: countOf(report),
    failed: report.failed,
    lost: [...lost].flatMap(([id, text]) => isDirect(id) ? [] : [text]),
    lostDirect: [...lost].flatMap(([id, text]) => isDirect(id) ? [text] : []),
    twice: [...twice],
    reads,
    stale,
    longestStaleMs,
    strictReads: strict?.reads ?? 0,
    strictStale: strict?.stale ?? 0,
    direct,
    splits,
    firsts,
  };
}

/**
 * A row's id (fixtures/writer) encodes its writer and client. Clients numbered from LOAD.clients on
 * write directly to a member.
 */
function isDirect(id: number): boolean {
  return Math.floor(id / 1e9) % 100 >= LOAD.clients;
}
