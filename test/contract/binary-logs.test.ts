// Compares our binary log parser with the server's own listing, and checks that archiving continues
// after a switchover, an agent restart and a storage outage.

import { readFileSync } from "node:fs";
import t from "tap";
import { type Mysqld, startMysqld } from "../../fixtures/mysqld/mod.ts";
import { BinlogArchiver } from "../../src/agent/tasks/archive/archive.ts";
import {
  binlogChunkName,
  parseArchiveCheckpoint,
  parseBinlogFileEndRecord,
} from "../../src/api/backup/log-archive.ts";
import {
  addChunksToIndex,
  listLogChunks,
  readArchiveIndex,
} from "../../src/archive/archive-index.ts";
import { readGaps } from "../../src/archive/gaps.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { BinlogScanner, type BinlogTransaction } from "../../src/mysql/archive/file.ts";
import {
  readBinlogPosition,
  readExecutedGtids,
  readPreviousGtids,
} from "../../src/mysql/binlog/binary-logs.ts";
import { formatGtid } from "../../src/mysql/replication/gtid.ts";
import { toUploadBody } from "../../src/objectstore/object-store.ts";
import { FolderStore } from "../../src/objectstore/folder.ts";
import { decryptAndDecompress, deriveEncryptionKey } from "../../src/base/seal.ts";
import { waitFor } from "../e2e/wait.ts";
import { openTestSession, withSession } from "./mysql-session.ts";
import { openStage } from "./mysqlsh-stage.ts";
import { ARCHIVE_SETTINGS, pollTask } from "../unit/agent/poll-task.ts";

t.setTimeout(300_000);
const signal = AbortSignal.timeout(250_000);
const status = { bootstrap: { at: "2026-01-01T00:00:00Z", groupName: "aaaaaaaa-1111" } };
const key = deriveEncryptionKey("a text that has more than 32 characters");

function transactionsOf(bytes: Buffer): BinlogTransaction[] {
  const found: BinlogTransaction[] = [];
  new BinlogScanner((transaction) => found.push(transaction)).push(bytes);
  return found;
}

t.test("the archive has every byte of the binary logs across switchovers, restarts and storage outages", async (t) => {
  const stage = await openStage(t, 13_740);
  await stage.formCluster([4101, 4102]);
  const [first, second] = [stage.server(4101), stage.server(4102)];
  const root = t.testdir({});
  let isAway = false;
  const ended = new Set<Mysqld>();
  const archiveOf = (server: Mysqld, history = status) => {
    let reached = 0;
    const archive = new BinlogArchiver({
      archive: ARCHIVE_SETTINGS,
      ...{ clock, log },
      place: () => {
        if (isAway) return Promise.reject(new Error("the storage is away"));
        return Promise.resolve({ store: new FolderStore(root), key, root: "c", intervalMs: 200 });
      },
      openSession: () => openTestSession(server, clock),
      isRunning: () => Promise.resolve(!ended.has(server)),
      dataDirectory: `${server.directory}/data`,
      reached: (until) => reached = until,
    });
    t.teardown(() => archive.close());
    const until = (at: number) =>
      waitFor("the archive", 20_000, async () => {
        pollTask(archive, { archiveRole: "primary", cluster: history }, clock);
        return reached >= at || archive.failure || "not yet";
      });
    return { archive, until };
  };
  const write = async (server: Mysqld, sql: string) => {
    await server.query(sql);
    return Date.now();
  };

  const one = archiveOf(first);
  await one.until(await write(first, "CREATE DATABASE app"));
  await first.query("FLUSH BINARY LOGS");
  await one.until(await write(first, "CREATE TABLE app.t (id INT PRIMARY KEY)"));
  one.archive.close();
  const again = archiveOf(first); // a restarted agent continues the same log
  await again.until(await write(first, "INSERT INTO app.t VALUES (1)"));

  isAway = true;
  await stage.shell(4101, "cluster", "set-primary-instance", "127.0.0.1:4102");
  pollTask(again.archive, { archiveRole: "secondary", cluster: status }, clock);
  const two = archiveOf(second);
  const written = await write(second, "INSERT INTO app.t VALUES (2)");
  pollTask(two.archive, { archiveRole: "primary", cluster: status }, clock);
  await waitFor("the failure", 5_000, async () => two.archive.failure !== "" || "none yet");
  t.match(two.archive.failure, /the storage is away/);
  isAway = false;
  await two.until(written);
  t.equal(two.archive.failure, "");

  const store = new FolderStore(root);
  const folder = "c/logs/aaaaaaaa-0";
  const newest = parseArchiveCheckpoint(String(await store.get(`${folder}/alive`, signal)));
  t.equal(newest?.gtids, await withSession(second, readExecutedGtids), "the checkpoint");
  const index = await readArchiveIndex({ store, root: "c", epoch: "aaaaaaaa-0" }, signal);
  const { logs } = await addChunksToIndex(store, index, signal);
  const servers = new Map<string, Mysqld>();
  for (const server of [first, second]) {
    const { server: uuid } = await withSession(server, readBinlogPosition);
    servers.set(uuid.slice(0, 8), server);
  }
  t.strictSame(logs.map(({ isClosed }) => isClosed), [true, false, false], "one was closed");
  for (const { chunks, folder, isClosed, number, server: uuid } of logs) {
    const server = servers.get(uuid) as Mysqld;
    const parts = await Promise.all(
      chunks.map(({ from, to }) => binlogChunkName(from, to)).map(async (name) =>
        await decryptAndDecompress(
          await store.get(`${folder}/${name}`, signal) as Buffer,
          name,
          key,
        )
      ),
    );
    const bytes = Buffer.concat(parts);
    const name = `binlog.${String(number).padStart(6, "0")}`;
    const file = readFileSync(`${server.directory}/data/${name}`);
    t.ok(bytes.length > 200 && bytes.subarray(30).equals(file.subarray(30, bytes.length)), name);
    const seen = transactionsOf(bytes);
    const told = (await server.query(`SHOW BINLOG EVENTS IN '${name}'`))
      .filter(({ Event_type: type, Pos: at }) =>
        /^Gtid/.test(String(type)) && Number(at) < bytes.length
      );
    t.strictSame(seen.map(({ at }) => at), told.map(({ Pos }) => Number(Pos)), "each transaction");
    for (const [index, { committedAt, gtid }] of seen.entries()) {
      t.match(told[index]?.Info, `'${formatGtid(gtid)}'`);
      const age = Date.now() - committedAt;
      if (age < 0 || age > 250_000) t.fail(`committed ${age} ms ago`);
    }
    if (!isClosed) continue;
    const { after } =
      parseBinlogFileEndRecord(String(await store.get(`${folder}/end.json`, signal))) ??
        {};
    t.equal(after, await withSession(server, (session) => readPreviousGtids(session, number + 1)));
  }

  // After a restore, or a restart that gave something up, the group has another history.
  const later = { bootstrap: { ...status.bootstrap, groupName: "bbbbbbbb-1111" } };
  const readGapTime = async () =>
    (await readGaps({ store, epochFolder: "c/logs/bbbbbbbb-0" }, signal)).gap?.until;
  const three = archiveOf(second, later);
  await three.until(await write(second, "INSERT INTO app.t VALUES (10)"));
  t.equal(three.archive.lacksBackup, true, "earlier backups do not apply to the new history");
  const gap = await readGapTime();
  await write(second, "INSERT INTO app.t VALUES (11)");
  await first.query("FLUSH BINARY LOGS");
  await stage.shell(4102, "cluster", "set-primary-instance", "127.0.0.1:4101");
  // As release 0.2.0 announces a backup.
  const backup = Buffer.from(JSON.stringify({ until: gap }));
  await store.put("c/logs/bbbbbbbb-0/backup", toUploadBody(backup), signal);
  const four = archiveOf(first, later);
  await four.until(await write(first, "INSERT INTO app.t VALUES (12)"));
  t.equal(
    await readGapTime(),
    gap,
    "archiving continues without a gap after a log that was never closed",
  );
  t.equal(four.archive.lacksBackup, false);
  await stage.shell(4101, "cluster", "set-primary-instance", "127.0.0.1:4102");

  await two.until(await write(second, "INSERT INTO app.t VALUES (20)"));
  await second.query("INSERT INTO app.t VALUES (21)");
  await second.stop();
  ended.add(second);
  await two.archive.close();
  const last = logs.at(-1);
  const end = last && (await listLogChunks(store, last, signal)).at(-1)?.to;
  const file = `${second.directory}/data/binlog.${String(last?.number).padStart(6, "0")}`;
  t.equal(end, readFileSync(file).length, "the last writes before a shutdown are archived");
});

t.test("an old log is closed without a new GTID, and archiving continues", async (t) => {
  const server = await startMysqld({ port: 15_982, serverId: 1 });
  t.teardown(() => server.destroy());
  await server.query("SET GLOBAL read_only = OFF, GLOBAL offline_mode = OFF");
  const store = new FolderStore(t.testdir({}));
  let skippedMs = 0;
  const archive = new BinlogArchiver({
    archive: ARCHIVE_SETTINGS,
    log,
    clock: { ...clock, now: () => clock.now() + skippedMs },
    place: () => Promise.resolve({ store, root: "c", intervalMs: 200 }),
    openSession: () => openTestSession(server, clock),
    isRunning: () => Promise.resolve(true),
    dataDirectory: `${server.directory}/data`,
    reached: () => {},
  });
  t.teardown(() => archive.close());
  const read = () => readArchiveIndex({ store, root: "c", epoch: "aaaaaaaa-0" }, signal);
  const untilArchived = (gtids: string, logs: number) =>
    waitFor("the archive", 20_000, async () => {
      pollTask(archive, { archiveRole: "primary", cluster: status }, clock);
      const { checkpoints } = await read();
      const isDone = checkpoints.length >= logs && checkpoints.at(-1)?.gtids === gtids;
      return isDone || `${JSON.stringify(checkpoints)} ${archive.failure}`;
    });
  await untilArchived(await withSession(server, readExecutedGtids), 1);
  skippedMs = 86_400_000;
  await server.query("CREATE DATABASE app");
  const executed = await withSession(server, readExecutedGtids);
  await untilArchived(executed, 2);
  t.strictSame((await read()).logs.map(({ end }) => end?.after), [executed, undefined]);
  t.equal(await withSession(server, readExecutedGtids), executed);
});
