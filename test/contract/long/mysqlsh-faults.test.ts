// Replays series S, T and U against the stand-in: a frozen member, one whose applier failed, and
// one that is catching up. A client's lock on the joiner simulates the recording's backlog of 200
// MB, and a briefly locked account simulates a slow start.
import { rm } from "node:fs/promises";
import t from "tap";
import { lockAccount } from "../mysqlsh-account.ts";
import { USED } from "../mysqlsh-cases.ts";
import { standInOnly } from "../mysqlsh-program.ts";
import { openStage, type Stage } from "../mysqlsh-stage.ts";

t.setTimeout(800_000);

await t.test(
  "transcripts S, T and U: frozen, failed and recovering members",
  standInOnly("its delays"),
  async (t) => {
    const stage = await openStage(t, 10_090);
    await stage.formCluster([4101, 4102, 4103]);
    const primary = stage.server(4101);
    const third = stage.server(4103);
    await primary.query("CREATE DATABASE app");
    await primary.query("CREATE TABLE app.t (id INT PRIMARY KEY, n INT)");
    // U01 changes accounts, waits, starts; is ONLINE, waits, gives the accounts back.
    const notStarted = await stage.file("not-started", "");
    const notDone = await stage.file("not-done", "");
    const slow = { MYSQLSH_FAULTS: `delay-start=${notStarted},hang-after-join=${notDone}` };
    let frozen = Promise.resolve();
    let rejoining = Promise.resolve();
    let release = () => {};
    const states: Record<string, () => Promise<unknown> | void> = {
      S01: async () => {
        await third.freeze();
        await stage.eventually(4101, "MEMBER_STATE = 'UNREACHABLE'");
      },
      S04: async () => {
        await frozen;
        await stage.eventually(4101, "MEMBER_STATE = 'ONLINE'", 2, "= 2");
      },
      S06: () => allOnline(stage),
      T01: () => breakApplier(stage),
      U01: async () => release = await fallBehind(stage),
      U02: () => slowStart(stage, notStarted),
      U03: () => startGoesOn(stage),
      U06: async () => {
        release();
        await allOnline(stage);
      },
    };
    for (const name of USED.trouble) {
      const id = name.split("-")[0]!;
      await states[id]?.();
      // The thawed server believes for a second or two that it is still a member.
      if (id === "S05") await Promise.all([stage.replay(t, name), thawFor(stage)]);
      else if (id === "S02") frozen = stage.replay(t, name);
      else if (id === "U01") rejoining = stage.replay(t, name, { env: slow });
      else await stage.replay(t, name);
    }
    await rm(notDone);
    await rejoining;
    t.strictSame(stage.replayed, USED.trouble);
  },
);

/** S05: the third server goes on once the program has logged in to the first one. */
async function thawFor(stage: Stage): Promise<void> {
  const attribute = "ATTR_NAME = 'program_name' AND ATTR_VALUE = 'mysqlsh'";
  await stage.eventuallySome(4101, `performance_schema.session_connect_attrs WHERE ${attribute}`);
  await stage.server(4103).thaw();
}

/** For the primary and for the third member itself. */
async function allOnline(stage: Stage): Promise<void> {
  for (const port of [4101, 4103]) await stage.eventually(port, "MEMBER_STATE = 'ONLINE'", 3);
}

/** T01: the third member lacks a table that the next write is for. */
async function breakApplier(stage: Stage): Promise<void> {
  const drop = ["SET GLOBAL super_read_only = OFF", "SET SESSION sql_log_bin = 0"];
  const locked = "SET GLOBAL super_read_only = ON";
  (await stage.server(4103).hold(...drop, "DROP TABLE app.t", locked))();
  await stage.server(4101).query("INSERT INTO app.t VALUES (1, 1)");
  await stage.eventually(4101, "MEMBER_STATE = 'ONLINE'", 2, "= 2");
  const offline = "VARIABLE_NAME = 'offline_mode' AND VARIABLE_VALUE = 'ON'";
  await stage.eventuallySome(4103, `performance_schema.global_variables WHERE ${offline}`);
}

/** U01: the third member misses a change of a row that a client has locked there until the release. */
async function fallBehind(stage: Stage): Promise<() => void> {
  await stage.manualStart(4103);
  await stage.server(4103).restart();
  await stage.server(4101).query("UPDATE app.t SET n = 2 WHERE id = 1");
  return await stage.server(4103).hold("BEGIN", "SELECT n FROM app.t WHERE id = 1 FOR SHARE");
}

/** U02: Group Replication starts on the third member, and the others cannot log in to it. */
async function slowStart(stage: Stage, notStarted: string): Promise<void> {
  await stage.eventuallyUses(4102, "mysql_innodb_cluster_3003");
  await lockAccount(stage, "LOCK");
  await rm(notStarted);
  await stage.eventuallyApplies(4103);
}

async function startGoesOn(stage: Stage): Promise<void> {
  await lockAccount(stage, "UNLOCK");
  await stage.eventually(4101, "MEMBER_STATE = 'RECOVERING'");
  await stage.eventually(4103, "MEMBER_STATE = 'RECOVERING'");
}
