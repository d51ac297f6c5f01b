// Runs one seeded migration under writes, and judges its result.

import type { Test } from "tap";
import { parseInstanceReport } from "../../../src/api/agent/instance-report.ts";
import { pods } from "../../../src/api/kinds.ts";
import { AGENT_REPORT_ANNOTATION, APPROVE_PLAN_ANNOTATION } from "../../../src/api/labels.ts";
import { safety } from "../../safety.ts";
import { PASSWORDS } from "../agent-instance.ts";
import { siteIn } from "../agent-replica.ts";
import { waitFor, type World } from "../operator-world.ts";
import {
  expectedDifferences,
  expectedWriters,
  mentions,
  type Migration,
  traitsOf,
} from "./draw.ts";
import { type Address, compare, observe } from "./oracle.ts";
import { run, SOURCE_ID, startSource, Writer } from "./source.ts";
import { copySource, startStandby } from "./standby.ts";
import { createEvent, PASSWORD, type TraitName } from "./traits.ts";

const STEP_MS = 180_000;
/** Long enough for the standby to start first, which is the case in which it could run the event. */
const DUE_EVENT_SECONDS = 45;
const BATCH_IDS = 1_000_000;

type Stage = {
  readonly t: Test;
  readonly world: World;
  readonly namespace: string;
  readonly migration: Migration;
  readonly source: Address;
  readonly cluster: Address;
};
type Writers = { app: Writer; batch: Writer | undefined; heartbeat: Writer | undefined };
/** One thing that a plan names. */
type Item = { readonly topic: string; readonly text: string };

const isNamed = (items: readonly Item[], name: string | undefined) =>
  name !== undefined && items.some(({ text }) => mentions(text, name));

/** Uses three ports, from `port` on. */
export async function migrate(t: Test, world: World, migration: Migration, port: number) {
  const { administrator, dueEvent, late, scheduler, seed, traits } = migration;
  const source = await startSource(t, migration, port + 1);
  const writers = startWriters(t, migration, source);
  const due = `AT NOW() + INTERVAL ${DUE_EVENT_SECONDS} SECOND ON COMPLETION ${dueEvent}`;
  const beforeCopy = () => run(source, dueEvent === "none" ? [] : [createEvent("payout", due)]);
  const copy = await copySource(t, migration, { source, port: port + 2, beforeCopy });
  const namespace = `seed-${seed}`;
  const { host } = await startStandby(t, world, { copy, namespace, port, source });
  const cluster = { host, port, user: "root", password: PASSWORDS.root };
  const stage = { t, world, namespace, migration, source, cluster };
  await until(stage, "the standby follows", ({ replica }) => replica?.state === "Following");

  const change = async (names: readonly TraitName[]) => {
    for (const { following } of traitsOf(names)) if (following) await run(source, following);
  };
  if (scheduler === "turned off later") await run(source, ["SET GLOBAL event_scheduler = OFF"]);
  await change(traits.filter((name) => !late.includes(name)));
  if (dueEvent !== "none") await untilRuns(source, "payout", 1);
  const repaired = administrator === "repairs"
    ? await repair(stage, Object.keys(copy.spec.mysqld))
    : [];
  await change(late);
  const approved = await cutOver(stage, writers);

  const harms = [...expectedDifferences(migration), ...expectedWriters(migration)]
    .filter((name) => !repaired.includes(name));
  t.strictSame(
    approved.filter((item) => !harms.some((name) => isNamed([item], name))),
    [],
    harms.length === 0 ? "the cut-over needs no plan" : `a plan names at most ${harms.join(", ")}`,
  );
  await judge(stage, writers, approved);
}

function startWriters(t: Test, { lock, overrider }: Migration, source: Address): Writers {
  const insert = (user: string, everyMs: number, first: number) =>
    new Writer(
      t,
      { ...source, user, password: PASSWORD },
      everyMs,
      (n) => `INSERT INTO shop.ledger (id, note) VALUES (${first + n}, UUID())`,
    );
  return {
    app: insert("app", 100, 0),
    // Its pauses are so long that the source looks quiet.
    batch: overrider === "none" ? undefined : insert("batch", 3_000, BATCH_IDS),
    heartbeat: lock === "super_read_only"
      ? undefined
      : new Writer(t, source, 400, (n) => `UPDATE mysql.heartbeat SET n = -${n}`),
  };
}

async function readStatus({ namespace, world }: Stage) {
  // The Pod has no node, so the operator does not copy this report to the Cluster's status.
  const [pod] = await world.list(pods, namespace);
  const { action, plan, replica, waiting } =
    parseInstanceReport(pod?.metadata.annotations?.[AGENT_REPORT_ANNOTATION]) ?? {};
  // A topic's sentence lists its items, and the next sentence is the remedy.
  const topics = (plan?.promotion?.cost ?? "").matchAll(
    /(?:^|\. )(\w+|Not compared): (.+?)(?=\. [A-Z])/g,
  );
  const items = [...topics].flatMap(([, topic = "", list = ""]) =>
    list.split("; ").map((text): Item => ({ topic, text }))
  );
  return { action, waiting, replica, hash: plan?.hash, items };
}

type Status = Awaited<ReturnType<typeof readStatus>>;

async function until(stage: Stage, fact: string, holds: (status: Status) => boolean) {
  let status: Status | undefined;
  await waitFor(fact, STEP_MS, async () => {
    status = await readStatus(stage);
    return holds(status) || JSON.stringify(status);
  }, 500);
  return status as Status;
}

async function countRuns(server: Address, event: string, where = "TRUE"): Promise<number> {
  const sql = `SELECT COUNT(*) n FROM shop.runs WHERE event = '${event}' AND ${where}`;
  return Number((await run(server, [sql]))[0]?.n);
}

function untilRuns(server: Address, event: string, count: number, where?: string) {
  const state = `SELECT @@event_scheduler, STATUS, LAST_EXECUTED FROM information_schema.EVENTS
    WHERE EVENT_NAME = '${event}'`;
  const probe = async () =>
    await countRuns(server, event, where) >= count || JSON.stringify(await run(server, [state]));
  return waitFor(`the event ${event} has run on port ${server.port}`, STEP_MS, probe, 1_000);
}

/**
 * Requests the cut-over while the source is writable, and applies the remedies in the plan. Returns
 * the names of what must be equal from now on. `options` are those that the warnings asked for.
 */
async function repair(stage: Stage, options: readonly string[]): Promise<string[]> {
  const { cluster, migration, namespace, source, world } = stage;
  const early = traitsOf(migration.traits.filter((name) => !migration.late.includes(name)));
  const repaired = options.map((name) => name.replace("default_time_zone", "time_zone"));
  const awaited = early.flatMap(({ differs, heals }) => heals ? [] : differs ?? []).filter((name) =>
    !repaired.includes(name)
  );
  await siteIn(world, namespace).setReplica({ enabled: false });
  const { items } = await until(
    stage,
    `a plan names ${awaited}`,
    ({ hash, items }) => hash !== undefined && awaited.every((name) => isNamed(items, name)),
  );
  for (const item of items) {
    const [name = "", user = "", host] = /^(\S+?)(?:@(\S+))?(?= )/.exec(item.text) ?? [];
    const account = `'${user}'@'${host}'`;
    const trait = early.find(({ differs }) => isNamed([item], differs));
    if (item.topic === "Accounts") await copyAccount(stage, account);
    else if (item.topic === "Hosts") {
      await run(cluster, [`RENAME USER ${account} TO '${user}'@'%'`]);
    } else if (item.topic === "Events") {
      await run(source, [`ALTER DEFINER = app EVENT ${name} DISABLE`]);
    } else if (trait?.repair !== undefined) await run(source, [trait.repair]);
    else continue;
    repaired.push(trait?.differs ?? name);
  }
  return repaired;
}

async function copyAccount({ cluster, source }: Stage, account: string): Promise<void> {
  const show = async (what: string) =>
    (await run(source, [
      "SET print_identified_with_as_hex = ON, sql_mode = ''",
      `SHOW ${what} ${account}`,
    ]))
      .map((row) => String(Object.values(row)[0]));
  const found = await run(source, [
    `SELECT 1 FROM mysql.user WHERE (User, Host) = (${account.replace("@", ",")})`,
  ]);
  const statements = found.length === 0
    ? []
    : [...await show("CREATE USER"), ...await show("GRANTS FOR")];
  await run(cluster, [`DROP USER IF EXISTS ${account}`, ...statements]);
}

/** Locks the source, and approves a plan that only lists reservations. Returns that plan's items. */
async function cutOver(stage: Stage, { batch }: Writers): Promise<Item[]> {
  const { migration: { administrator, lock }, namespace, source, world } = stage;
  const site = siteIn(world, namespace);
  await run(source, [`SET GLOBAL ${lock === "super_read_only" ? lock : "read_only"} = ON`]);
  await site.setReplica({ enabled: false });
  const mayLockFully = administrator === "repairs" && lock === "read_only";
  let approved: Pick<Status, "hash" | "items"> = { hash: undefined, items: [] };
  for (;;) {
    const status = await until(
      stage,
      "the Cluster is active, or offers a plan",
      ({ hash, replica }) =>
        replica?.role === "Active" ||
        hash !== undefined && hash !== approved.hash &&
          /has all of the source's transactions/.test(replica?.cutover ?? ""),
    );
    if (status.replica?.role === "Active") return approved.items;
    approved = status;
    const writers = status.items.filter(({ topic }) => topic === "Writers");
    if (mayLockFully && writers.length > 0) {
      await run(source, ["SET GLOBAL super_read_only = ON"]);
      approved = { ...status, items: [] };
      continue;
    }
    if (isNamed(writers, "batch")) await batch?.stop();
    await site.annotate(APPROVE_PLAN_ANNOTATION, status.hash);
  }
}

async function judge(stage: Stage, writers: Writers, approved: readonly Item[]): Promise<void> {
  const { cluster, migration, source, t } = stage;
  const { app, batch } = writers;
  await Promise.all(Object.values(writers).map((writer) => writer?.stop()));
  const acknowledged = [
    ...app.acknowledged,
    ...batch?.acknowledged.map((n) => BATCH_IDS + n) ?? [],
  ];
  const stored = new Set((await run(cluster, ["SELECT id FROM shop.ledger"])).map(({ id }) => id));
  t.ok(app.acknowledged.length > 0, `the source acknowledged ${acknowledged.length} writes`);
  t.strictSame(
    acknowledged.filter((id) => !stored.has(id)),
    [],
    safety("the Cluster has them all"),
  );

  // Once an event of the application has run three times, any other that is enabled has run too.
  const client = { ...cluster, user: "app", password: PASSWORD };
  const writes = () =>
    run(client, [createEvent("canary", "EVERY 1 SECOND")]).then(() => true as const);
  await waitFor("the application can write to the Cluster", STEP_MS, writes);
  await untilRuns(cluster, "canary", 3);
  await run(client, ["DROP EVENT shop.canary"]);

  const [there, here] = await Promise.all([
    observe(source, SOURCE_ID),
    observe(cluster, SOURCE_ID),
  ]);
  const differences = compare(there, here);
  t.strictSame(
    differences.filter(({ name }) => !isNamed(approved, name)),
    [],
    safety(
      `the approved plan named each of ${differences.length} differences, in ${there.size} comparisons`,
    ),
  );
  const elsewhere = `server <> ${SOURCE_ID}`;
  for (const event of ["sweep", "tick", "paused", "resting", "nightly", "someday", "payout"]) {
    const isRecurring = ["sweep", "tick"].includes(event);
    if (isRecurring && there.get(`activity of shop.${event}`) === "true") {
      await untilRuns(cluster, event, 1, elsewhere);
    } else if (there.has(`activity of shop.${event}`) && !isNamed(approved, `shop.${event}`)) {
      t.equal(
        await countRuns(cluster, event, elsewhere),
        0,
        safety(`the Cluster does not run ${event}`),
      );
    }
  }
  if (migration.dueEvent !== "none") {
    t.equal(await countRuns(cluster, "payout"), 1, safety("the one-time event has run once"));
  }
  t.equal(
    (await readStatus(stage)).replica?.state,
    "Active",
    "the Cluster reports no second writer",
  );
}
