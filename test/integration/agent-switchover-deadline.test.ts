// No state of a client's connection holds up a switchover or a drain. Each round draws 40 states,
// which share one switchover and one drain.
//
// DEADLINE_ROUNDS sets the number of rounds, and DEADLINE_SEED the order of the states.
// DEADLINE_STATES sets the states per round, and DEADLINE_FIRST_ROUND where to begin.

import process from "node:process";
import t, { type Test } from "tap";
import { createConnection } from "mysql2/promise";
import { events } from "../../src/api/kinds.ts";
import { SET_PRIMARY_ANNOTATION } from "../../src/api/labels.ts";
import { AGENT_USER } from "../../src/api/names.ts";
import { ER_SWITCHOVER_IN_PROGRESS } from "../../src/mysql/session.ts";
import { safety } from "../safety.ts";
import { HEAL_MS } from "./agent-cluster.ts";
import { type Instance, PASSWORDS } from "./agent-instance.ts";
import { ACCOUNTS, NAMESPACE, SwitchoverStage } from "./agent-switchover.ts";
import {
  type ConnectionState,
  describeState,
  drawStates,
  enterState,
  FAILED_STATEMENT,
  type HeldState,
  isPrepared,
  tableStatements,
} from "./connection-states.ts";
import { waitFor } from "./operator-world.ts";

const ROUNDS = Number(process.env.DEADLINE_ROUNDS ?? 1);
const FIRST_ROUND = Number(process.env.DEADLINE_FIRST_ROUND ?? 0);
const SEED = Number(process.env.DEADLINE_SEED ?? 1);
const STATES_PER_ROUND = Number(process.env.DEADLINE_STATES ?? 40);
const MAX_PAUSE_MS = 5_000;
/** After this long, the test closes its clients itself, and fails. */
const GIVE_UP_MS = 20_000;

t.setTimeout(600_000 + ROUNDS * 120_000);

const stage = await SwitchoverStage.start(t, 15_641, {
  runsPods: true,
  maxConnections: STATES_PER_ROUND + 60,
});
await (await stage.primary()).session(
  Array.from({ length: STATES_PER_ROUND }, (_, n) => tableStatements(n)).flat(),
);

const enter = (instance: Instance, state: ConnectionState, n = 0): Promise<HeldState> =>
  enterState(state, n, { ...stage.endpointOf(instance), password: ACCOUNTS[state.user] });

const untilEvent = (reason: string, text: string): Promise<void> =>
  waitFor(`an Event ${reason} has "${text}"`, HEAL_MS, async () => {
    const messages = (await stage.world.list(events, NAMESPACE))
      .filter((event) => event.reason === reason).map(({ message }) => message);
    return messages.some((message) => message?.includes(text)) || messages.join("\n");
  });

async function switchOver(primary: Instance): Promise<void> {
  await stage.request(stage.after(primary));
  await stage.untilPrimary(stage.after(primary));
}

async function drain(primary: Instance): Promise<void> {
  const result = await stage.drain(primary);
  if (!result.startsWith("switched over")) throw new Error(result);
}

/** Runs `move` among clients in these states, asserts the pause in writes, and returns their IDs. */
async function assertShortPause(
  t: Test,
  states: readonly ConnectionState[],
  move: (primary: Instance) => Promise<void>,
): Promise<number[]> {
  const primary = await stage.primary();
  const held: HeldState[] = [];
  for (const [n, state] of states.entries()) held.push(await enter(primary, state, n));
  await stage.settle();
  let survivors: string[] = [];
  const giveUp = setTimeout(async () => {
    const open = (await primary.sql("SHOW PROCESSLIST")).map(({ Id }) => Id);
    survivors = states.filter((_, n) => open.includes(held[n]?.id)).map(describeState);
    for (const { close } of held) close();
  }, GIVE_UP_MS);
  await move(primary).finally(() => clearTimeout(giveUp));
  const pauseMs = Math.round(stage.longestPauseMs);
  t.ok(pauseMs <= MAX_PAUSE_MS && survivors.length === 0, `writes paused for ${pauseMs} ms`, {
    survivors,
    states: states.map(describeState),
  });
  for (const { close } of held) close();
  await stage.settle();

  const successor = await stage.primary();
  const prepared = (await successor.sql("XA RECOVER")).map(({ data }) => String(data)).sort();
  const expected = states.flatMap((state, n) => isPrepared(state) ? [`x${n}`] : []).sort();
  t.strictSame(prepared, expected, safety("the prepared XA transactions remain"));
  await successor.session([
    ...prepared.map((name) => `XA ROLLBACK '${name}'`),
    ...states.map((_, n) => `DELETE FROM app.c${n} WHERE id > 1`),
  ]);
  return held.map(({ id }) => id);
}

// Guarantee: switchover-deadline
for (const move of [switchOver, drain]) {
  await t.test(`${move.name}: an Event names a transaction with a failed statement`, async (t) => {
    const { pod } = await stage.primary();
    const [id] = await assertShortPause(t, [FAILED_STATEMENT], move);
    await t.resolves(
      untilEvent("BlockingClientsClosed", `connection ${id} (user "app") on ${pod}`),
    );
  });
}

await t.test("a transaction that performance_schema does not show is closed too", async (t) => {
  const primary = await stage.primary();
  const setInstruments = (value: string) =>
    primary.sql(`UPDATE performance_schema.setup_instruments SET ENABLED = '${value}'
                  WHERE NAME IN ('transaction', 'wait/lock/metadata/sql/mdl')`);
  await setInstruments("NO");
  await assertShortPause(t, [{ ...FAILED_STATEMENT, user: "root" }], switchOver);
  await setInstruments("YES");
});

await t.test("a slow switchover names its cause, and outlives MySQL Shell", async (t) => {
  const primary = await stage.primary();
  const target = stage.after(primary);
  // The deadline spares the agents' account.
  const spared = await createConnection({
    ...stage.endpointOf(primary),
    user: AGENT_USER,
    password: PASSWORDS.agent,
    ssl: { rejectUnauthorized: false },
  });
  t.teardown(() => spared.destroy());
  await spared.query("BEGIN");
  await spared.query("SELECT * FROM app.c0");
  await t.rejects(spared.query("SELECT * FROM app.missing"));
  const reader = await stage.connect(target, "app");
  const killShell = await stage.beforeShell(primary, {
    begin: () => stage.request(target),
    between: (killShell) => Promise.resolve(killShell),
  });
  await untilEvent("SwitchoverBlocked", `Run KILL ${spared.threadId} there`);

  await reader.query("LOCK TABLES app.c1 READ").catch(() => {});
  await t.rejects(reader.query("DO SLEEP(10)"), "a lock on the future primary is closed");

  const administrator = await stage.connect(primary, "root");
  const application = await stage.connect(primary, "app");
  await application.query("DO SLEEP(60)").catch(() => {});
  await t.rejects(application.ping(), "an application that connects now is closed");
  const refusal = await administrator.query("SELECT * FROM app.t").catch((error: unknown) => error);
  t.match(refusal, { errno: ER_SWITCHOVER_IN_PROGRESS }, "an administrator stays connected");

  killShell();
  await stage.annotate({ [SET_PRIMARY_ANNOTATION]: null });
  await primary.stopAgent();
  const orphan = await stage.connect(primary, "root");
  const sleeping = orphan.query("DO SLEEP(60)").catch(() => {});
  await primary.startAgent();
  await sleeping;
  await t.rejects(orphan.ping(), "a new agent enforces the deadline");
  await stage.untilFinding(primary, "BlockingClientsClosed", `connection ${orphan.threadId} `);
  await stage.untilFinding(primary, "SwitchoverBlocked", `Run KILL ${spared.threadId} there`);

  const since = primary.lines.length;
  await primary.sql(`KILL ${spared.threadId}`);
  await stage.untilPrimary(target);
  await stage.settle();
  const actions = primary.lines.slice(since).filter(({ msg }) => msg === "instance action begins");
  t.strictSame(actions, [], "the old primary has stayed in the group");
  t.notOk(
    (await stage.reportOf(primary))?.findings?.some(({ reason }) => reason === "SwitchoverBlocked"),
    "the warning has ended",
  );
});

const drawn = drawStates(SEED).slice(FIRST_ROUND * STATES_PER_ROUND);
for (let round = FIRST_ROUND; round < FIRST_ROUND + ROUNDS && drawn.length > 0; round++) {
  const states = drawn.splice(0, STATES_PER_ROUND);
  const result = await t.test(`seed ${SEED}, round ${round}`, async (t) => {
    // A requested switchover does not begin while a client has LOCK TABLES.
    await assertShortPause(t, states.filter(({ lock }) => lock !== "LOCK TABLES"), switchOver);
    await assertShortPause(t, states, drain);
  });
  if (result?.ok === false) break; // its transactions would make the next round fail too
}

await t.test("after all switchovers", async (t) => {
  t.strictSame(await stage.lostRows(), [], safety("no acknowledged row is missing"));
});
