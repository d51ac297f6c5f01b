// The Jobs of a volume snapshot leave nothing of the donor, survive a kill at each step, and change
// no other volume.

import { mkdir, readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { basename, dirname } from "node:path";
import t, { type Test } from "tap";
import { must } from "../../fixtures/kubernetes/processes.ts";
import { openRestoredData } from "../../src/backup/archive/replay.ts";
import { fetchManifest } from "../../src/backup/restore.ts";
import { readExecutedGtids } from "../../src/mysql/binlog/binary-logs.ts";
import { GtidSet } from "../../src/mysql/replication/gtid.ts";
import { ACCESS_DENIED, type Session, sqlErrno } from "../../src/mysql/session.ts";
import { exists } from "../../src/objectstore/folder.ts";
import { waitFor } from "../e2e/wait.ts";
import { safety } from "../safety.ts";
import { withSession } from "./mysql-session.ts";
import { executed, ROOT, write } from "./recovery-stage.ts";
import { hashFiles, refuses, testOlderRelease, testRefusals } from "./snapshot-cases.ts";
import { readFacts } from "./snapshot-ledger.ts";
import { LATEST, signal, type Snapshot, SnapshotStage, type Volume } from "./snapshot-stage.ts";

const PORT = 16_120;
const long = () => ({ timeout: 3_600_000 });
t.setTimeout(long().timeout);

const BESIDE = [
  "instance",
  "settings.json",
  "restore-request.json",
  "data.before-1/a",
  "tmp/a",
  "x",
];
const INSIDE = ["#received-1/a", "unknown", "unknown.ibd.bak"];
const DATABASES = ["ib_buffer_pool", "instance", "#clone", "binlog.index"];
const EMPTY_DATABASES = ["con", "a-ä€1"];
const EVENT = "ON SCHEDULE EVERY 1 YEAR STARTS '2037-01-01'";

let stage: SnapshotStage;
let snapshot: Snapshot;
let finalGtids = "";

const sql = (statement: string) => stage.primary.server.query(statement);
const column = async (session: Session, query: string) =>
  (await session.query(query)).map((row) => String(Object.values(row)[0]));

async function expectRows(t: Test, session: Session, gtids: string): Promise<void> {
  const found = new GtidSet(await readExecutedGtids(session));
  t.equal(String(found), String(new GtidSet(gtids)), "the GTID set is right");
  t.strictSame(await readFacts(session), stage.ledger.factsAt(gtids), "the rows are right");
}

/** Resolves with the GTID set before a new transaction, and with that transaction's GTID. */
async function mark(name: string): Promise<[before: string, gtid: string]> {
  const before = await executed(stage.primary.server);
  return [before, (await write(stage.primary.server, `CREATE DATABASE ${name}`)).gtid];
}

async function furnishDonor(): Promise<void> {
  for (const { volume } of stage.members) await rm(`${volume.path}/data/ib_buffer_pool`);
  for (const name of [...DATABASES, ...EMPTY_DATABASES]) await sql(`CREATE DATABASE \`${name}\``);
  for (const name of DATABASES) await sql(`CREATE TABLE \`${name}\`.t (id INT KEY) SELECT 7 id`);
  await sql(`CREATE EVENT app.runs ${EVENT} DO DO 0`);
  await sql(`CREATE EVENT app.rests ${EVENT} DISABLE DO DO 0`);
  await sql(`CREATE EVENT app.stops ${EVENT} DO DO 0`);
  const { server, volume } = stage.secondary;
  await server.query("SET PERSIST max_heap_table_size = 1048576");
  for (const name of [...BESIDE, ...INSIDE.map((one) => `data/${one}`)]) {
    await mkdir(dirname(`${volume.path}/${name}`), { recursive: true });
    await writeFile(`${volume.path}/${name}`, "of the donor");
  }
  await must(["sync", "-f", volume.path]);
}

async function expectNoDonor(t: Test, volume: Volume, events: string[]): Promise<void> {
  t.strictSame((await readdir(volume.path)).toSorted(), [
    ...["data.restored", "lost+found", "restore-request.json", "restored.json", "tmp"],
  ]);
  t.notOk(await exists(`${volume.path}/tmp/a`));
  const entries = await readdir(`${volume.path}/data.restored`, { withFileTypes: true });
  const others = entries.filter((one) => one.isFile() || one.name.startsWith("#"));
  t.strictSame(others.map(({ name }) => name).toSorted(), [
    ...["#innodb_redo", "ibdata1", "mysql.ibd", "mysql_upgrade_history", "undo_001", "undo_002"],
  ], "no identity, setting, key, log or agent's file is left");
  await using pod = await stage.restorePod(snapshot, volume);
  using session = await pod.openResult();
  const [{ uuid } = {}] = await stage.secondary.server.query("SELECT @@server_uuid uuid");
  t.not((await column(session, "SELECT @@server_uuid"))[0], uuid);
  for (
    const rows of [
      "information_schema.SCHEMATA WHERE SCHEMA_NAME LIKE 'mysql_innodb%'",
      "mysql.user WHERE user LIKE 'mysql_innodb%'",
      "mysql.slave_master_info",
      "mysql.slave_relay_log_info",
      "mysql.slave_worker_info",
    ]
  ) t.strictSame(await session.query(`SELECT * FROM ${rows}`), [], rows);
  const server = { host: "127.0.0.1", port: PORT + 1 };
  t.equal(
    await withSession(server, async () => 0).catch(sqlErrno),
    ACCESS_DENIED,
    "root's password",
  );
  const states =
    "SELECT CONCAT(EVENT_NAME, ' ', STATUS) s FROM information_schema.EVENTS ORDER BY s";
  t.strictSame(await column(session, states), events);
  for (const name of DATABASES) {
    t.strictSame(await column(session, `SELECT id FROM \`${name}\`.t`), ["7"], name);
  }
  const { gtidExecuted } = JSON.parse(await readFile(`${volume.path}/restored.json`, "utf8"));
  await expectRows(t, session, gtidExecuted);
  for (const name of EMPTY_DATABASES) {
    await session.query(`CREATE TABLE \`${name}\`.t (id INT KEY)`);
  }
}

async function testBackupKills(t: Test): Promise<void> {
  const path = stage.nextPath();
  let step = 1;
  for (;; step++) {
    const pod = await stage.pod({ path, volume: `${stage.folder}/none` });
    if (!await pod.runAndKill(stage.donorArgs(path), step)) break;
  }
  t.ok(step > 2, `choose-donor was killed at ${step - 1} steps`);
  snapshot = await stage.ledger.during(
    ["commits0", "commits1", "xa"],
    20,
    async () => stage.cut(await stage.chooseDonor(stage.secondary, path)),
  );
  const folder = `${stage.folder}/store/${snapshot.folder}`;
  for (
    const [container, step, isStored] of [
      ["unpack", /^rename .*\/data$/, false],
      ["main", /^query DROP USER/, false],
      ["main", /^query SHUTDOWN/, false],
      ["main", /^rename .*manifest\.json/, false],
      ["main", /^rm .*\/begun/, true],
      ["main", /^writeFile .*\/result/, true],
    ] as const
  ) {
    await using volume = await stage.copy(snapshot);
    await using pod = await stage.proofPod(snapshot, volume);
    if (container === "main") await pod.prepare().then(() => pod.startServer());
    t.ok(await pod.runAndKill(pod.argsOf(container), step), `the proof is killed at ${step}`);
    t.equal(await exists(`${folder}/manifest.json`), isStored);
  }
  await stage.prove(snapshot);
  const folders = await must(["find", dirname(folder), "-name", `${basename(path)}-*`]);
  t.equal(folders.trim(), folder, "the storage has one folder");
}

async function testPreparationKills(t: Test): Promise<void> {
  const prepare = async (step?: number) => {
    await using volume = await stage.copy(snapshot);
    const pod = await stage.restorePod(snapshot, volume, LATEST);
    if (step !== undefined && !await pod.runAndKill(pod.argsOf("unpack"), step)) return undefined;
    await (await stage.restorePod(snapshot, volume, LATEST)).prepare();
    const records = ["restored.json", "restore-request.json"].map((name) =>
      `${volume.path}/${name}`
    );
    const files = await must(["find", volume.path, "-mindepth", "1", "-printf", "%P %s\n"]);
    return { files: files.split("\n").toSorted(), records: await must(["cat", ...records]) };
  };
  const expected = await prepare();
  let step = 1;
  for (let found; (found = await prepare(step)) !== undefined; step++) {
    t.strictSame(found, expected, `step ${step}`);
  }
  t.ok(step > BESIDE.length + 10, "every deletion is a step");
}

async function testReplayKills(t: Test, gtids: string): Promise<void> {
  await using first = await stage.copy(snapshot);
  // A crash in CREATE DATABASE leaves this.
  await mkdir(`${first.path}/data/app1`);
  let volume = first;
  const [start, end] = [new GtidSet(gtids).size, new GtidSet(finalGtids).size];
  const reached: number[] = [];
  for (
    const step of [
      ...[/^query DROP USER/, /^query START REPLICA/, 0.1, 0.35, 0.6, 0.8, /^query STOP REPLICA/],
      ...[/^rm .*binlog\.0/, /^rename .*restored\.json/, /^rename .*data\.replaying$/],
    ]
  ) {
    await using pod = await stage.restorePod(snapshot, volume, LATEST);
    await pod.prepare();
    await pod.startServer();
    const reach = async (share: number): Promise<void> => {
      using session = await pod.session();
      await waitFor("the replay", 300_000, async () => {
        const { size } = new GtidSet(await readExecutedGtids(session));
        return size > start + share * (end - start) && reached.push(size) > 0 || `${size}`;
      }, 20);
      // The first time, the node also loses power.
      if (volume === first) volume = await stage.copy(first);
    };
    const when = typeof step === "number" ? reach(step) : step;
    t.ok(await pod.runAndKill(pod.argsOf("main"), when), `it is killed at ${step}`);
  }
  t.ok(reached[0]! < end, `the kills came after ${reached.join(", ")} of ${end} transactions`);
  await using pod = await stage.restorePod(snapshot, volume, LATEST);
  await pod.prepare();
  const point = await pod.finish();
  await pod.kill();
  t.equal(String(new GtidSet(point.gtidExecuted)), String(new GtidSet(finalGtids)));
  await expectNoDonor(t, volume, [
    "later ENABLED",
    "rests DISABLED",
    "runs ENABLED",
    "stops DISABLED",
  ]);

  await rename(`${volume.path}/data.restored`, `${volume.path}/data`);
  const inUse = await hashFiles(volume.path);
  await pod.prepare();
  t.strictSame(await pod.finish(), point, "a Job that runs again reports the same point");
  await pod.kill();
  const other = await stage.restorePod(snapshot, volume);
  await refuses(t, other.prepare(), /nothing is overwritten/, "another target is refused");
  t.strictSame(await hashFiles(volume.path), inUse, "a member in use is not changed");
}

await t.test("the Jobs of a volume snapshot", long(), async (t) => {
  stage = await SnapshotStage.open(t, PORT);
  const { ledger, primary, recovery } = stage;
  for (const _ of ["first log", "second log"]) {
    await ledger.write("commits0");
    await sql("FLUSH LOCAL BINARY LOGS");
    await recovery.archive(primary.server);
  }
  const upload = await recovery.backUp(primary.server);
  await ledger.write("xa", 4);
  const [beforeEarly, earlyGtid] = await mark("early");
  await furnishDonor();

  await t.test(safety("a killed Backup is completed in one folder"), long(), testBackupKills);
  const { manifest } = await fetchManifest({ ...recovery.place, path: snapshot.folder }, signal());
  await ledger.during(["commits0", "commits1"], 30, () => ledger.write("xa", 40));
  await ledger.write("alter");
  const [beforeLate, lateGtid] = await mark("late");
  await sql(`CREATE EVENT app.later ${EVENT} DO DO 0`);
  await sql("ALTER EVENT app.stops DISABLE");
  await sql("FLUSH LOCAL BINARY LOGS");
  await ledger.during(["commits0", "xa", "accounts"], 30, () => ledger.write("ddl", 44));
  await ledger.write("alter");
  await recovery.archive(primary.server);
  finalGtids = await executed(primary.server);

  await t.test(safety("nothing of the donor survives a restore"), long(), async (t) => {
    await using volume = await stage.copy(snapshot);
    await using pod = await stage.restorePod(snapshot, volume, { keys: undefined });
    await pod.prepare();
    t.equal((await pod.finish()).gtidExecuted, manifest.gtidExecuted);
    await pod.kill();
    await expectNoDonor(t, volume, ["rests DISABLED", "runs ENABLED", "stops ENABLED"]);
  });

  await t.test(
    safety("a killed replay continues"),
    long(),
    (t) => testReplayKills(t, manifest.gtidExecuted),
  );

  await t.test(safety("another server's volume is not changed"), long(), async (t) => {
    await using volume = await stage.copy(primary.volume);
    await writeFile(`${volume.path}/instance`, "main-0");
    const before = await hashFiles(volume.path);
    for (const path of [snapshot.folder, ROOT]) {
      const pod = await stage.restorePod(snapshot, volume, { ...LATEST, path });
      await refuses(t, pod.prepare(), /nothing is overwritten/, path);
    }
    const proof = await stage.proofPod(snapshot, volume);
    await refuses(t, proof.prepare(), /does not have the data/, "the proof");
    t.strictSame(await hashFiles(volume.path), before);
  });

  await t.test(safety("a finished replay continues only to a later target"), long(), async (t) => {
    await using volume = await stage.copy(snapshot);
    const restore = async (until: object, expected = "") => {
      await using pod = await stage.restorePod(snapshot, volume, { until, path: ROOT });
      await pod.prepare();
      await pod.finish();
      using session = await pod.openResult();
      await expectRows(t, session, expected);
      const strict = openRestoredData(session, manifest, { dataDirectory: `${volume.path}/tmp` });
      await refuses(t, strict, /extra transactions [0-9a-f]{8}/, "an undo would refuse this data");
    };
    await restore({ gtid: lateGtid }, beforeLate);
    t.match(await readFile(`${volume.path}/restored.json`, "utf8"), snapshot.folder);
    await restore(LATEST.until, finalGtids);
    await refuses(t, restore({ gtid: lateGtid }), /delete the volume claim/, "an earlier target");
    t.notOk(await exists(`${volume.path}/data.restored`));
  });

  await t.test(safety("an upload replaces a snapshot that is too late"), long(), async (t) => {
    await using volume = await stage.copy(snapshot);
    const options = { until: { gtid: earlyGtid }, path: ROOT };
    await using pod = await stage.restorePod(snapshot, volume, options);
    t.ok(await pod.runAndKill(pod.argsOf("unpack"), /^rm .*data\.replaying$/));
    t.notOk(await exists(`${volume.path}/restored.json`), "a retry will not use the remains");
    await pod.prepare();
    await pod.finish();
    t.match(await readFile(`${volume.path}/restored.json`, "utf8"), upload);
    using session = await pod.openResult();
    await expectRows(t, session, beforeEarly);
  });

  await t.test(safety("a copy without a table's file is refused"), long(), async (t) => {
    await using volume = await stage.copy(snapshot);
    await using pod = await stage.restorePod(snapshot, volume);
    await pod.prepare();
    await pod.finish();
    await rename(`${volume.path}/data.restored`, `${volume.path}/data.replaying`);
    await rm(`${volume.path}/data.replaying/instance/t.ibd`);
    await pod.startServer();
    await refuses(t, pod.finish(), /lacks the file instance\/t\.ibd/, "the file is named");
  });

  await t.test(
    safety("0.6.0 refuses the manifest"),
    long(),
    (t) => testOlderRelease(t, stage, snapshot),
  );
  await testRefusals(t, stage, snapshot);
  await t.test(safety("a killed preparation is completed"), long(), testPreparationKills);
});
