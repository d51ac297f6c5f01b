// Seeded application SQL leaves the same rows on three members, on a point-in-time restore and on a
// plain server.
//
// SQL_SEEDS and SQL_FIRST_SEED choose the seeds. SQL_SERIES is the group's series, and SQL_REFERENCE
// the plain server's. Both default to 9.7, because 8.4 needs micromamba. SQL_WORKERS sets the
// applier workers as a user would, and the seeds then fail.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import t from "tap";
import { readComparedDigest } from "../../src/agent/tasks/drift/schema-checksums.ts";
import { safety } from "../safety.ts";
import { findDifference, readContent, runSeed } from "./application-sql/compare.ts";
import { POSTS } from "./application-sql/left-out.ts";
import {
  alignWorkersAsAgent,
  Client,
  join,
  type Series,
  startGroup,
  startReference,
} from "./application-sql/stage.ts";
import { withSession } from "./mysql-session.ts";
import { Recovery, write } from "./recovery-stage.ts";
import { run } from "./verify-stage.ts";

const {
  SQL_FIRST_SEED = 1,
  SQL_REFERENCE = "9.7",
  SQL_SEEDS = 8,
  SQL_SERIES = "9.7",
  SQL_WORKERS,
} = process.env;
const seeds = Array.from({ length: Number(SQL_SEEDS) }, (_, at) => Number(SQL_FIRST_SEED) + at);
const timeout = 600_000 + seeds.length * 20_000;
t.setTimeout(timeout);

const reference = await startReference(t, 16_219, SQL_REFERENCE as Series);

await t.test("members and a restore have the rows of a plain server", { timeout }, async (t) => {
  const mysqld: Record<string, string> = SQL_WORKERS
    ? { replica_parallel_workers: SQL_WORKERS }
    : {};
  const group = await startGroup(t, { port: 16_210, series: SQL_SERIES as Series, mysqld });
  const [primary, ...secondaries] = group.members;
  await run(primary, "CREATE DATABASE app", "USE app", ...POSTS);
  const { gtid } = await write(primary, "CREATE TABLE app.last (id INT PRIMARY KEY)");
  for (const member of secondaries) {
    await member.query(`DO WAIT_FOR_EXECUTED_GTID_SET('${gtid}', 60)`);
    await member.query("STOP GROUP_REPLICATION");
    await alignWorkersAsAgent(member);
    await join(member);
  }
  const folder = await mkdtemp(`${tmpdir()}/application-sql-`);
  t.teardown(() => rm(folder, { recursive: true }));
  // Each instance has its own time limit, which the seeds must not use up.
  const recovery = () => Object.assign(new Recovery(folder, 16_218), { like: group.like });
  await recovery().archive(primary);
  const backup = await recovery().backUp(primary);

  const contents = new Map<number, string[]>();
  let [total, failed] = [0, 0];
  for (const seed of seeds) {
    const { content, problems, statements } = await runSeed(seed, group, reference);
    if (!t.strictSame(problems, [], safety(`seed ${seed}`))) {
      return t.comment(statements.map(({ errno, sql }) => `${sql}; -- ${errno}`).join("\n"));
    }
    contents.set(seed, content);
    total += statements.length;
    failed += statements.filter(({ errno }) => errno !== 0).length;
  }
  t.ok(failed < total / 4, `most statements succeed: ${total - failed} of ${total}`);

  const [own, ...peers] = await Promise.all(
    group.members.map((member) =>
      withSession(member, (session) => readComparedDigest(session, "definitions", {}))
    ),
  );
  t.strictSame(peers, [own, own], "the agents would raise no false SchemasDiffer");

  const mistake = await write(primary, `DROP DATABASE app${seeds[0]}`);
  await recovery().archive(primary);
  const { replay, server } = await recovery().unpack(t, backup);
  await replay(mistake.gtid);
  const restored = await Client.open(server, "root");
  t.teardown(() => restored.close());
  const differences = [];
  for (const [seed, content] of contents) {
    differences.push(
      ...findDifference("the restore", await readContent(restored, `app${seed}`), content),
    );
  }
  t.strictSame(differences, [], safety("the restore is exact"));
});
