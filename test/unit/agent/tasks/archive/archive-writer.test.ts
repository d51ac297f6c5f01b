// Where a writer starts in an old archive, and how much it asks of the storage to find that place.

import t, { type Test } from "tap";
import {
  buildSyntheticArchive,
  SYNTHETIC_CHUNK_BYTES,
} from "../../../../../fixtures/objectstore/synthetic-archive.ts";
import { BinlogArchiveWriter } from "../../../../../src/agent/tasks/archive/archive-writer.ts";
import { binlogChunkName } from "../../../../../src/api/backup/log-archive.ts";
import { readGaps } from "../../../../../src/archive/gaps.ts";
import { silentLogger as log } from "../../../../../src/base/log.ts";
import type { Session } from "../../../../../src/mysql/session.ts";
import { UUID } from "../../../backup/binlog-builder.ts";
import { FakeClock } from "../../../base/fake-clock.ts";
import { startCountedStore } from "../../../objectstore/counted-store.ts";

const signal = new AbortController().signal;
const gtidsAfter = (logs: number) => `${UUID}:1-${logs + 2}`;

type Archive = { logs: number; chunksPerLog: number; server?: string; idleMs?: number };

/** The server has one log, binlog.000001, before which it had executed `previous`. */
async function prepare(t: Test, archive: Archive, previous: string) {
  const { s3, store } = await startCountedStore(t);
  const clock = new FakeClock();
  const endsAt = clock.now() - (archive.idleMs ?? 0);
  const defaults = { epochFolder: "c/logs/e", server: "bbbbbbbb", isOpen: true };
  s3.load(buildSyntheticArchive({ ...defaults, endsAt, gtidsAfter, ...archive }));
  const end = archive.chunksPerLog * SYNTHETIC_CHUNK_BYTES;
  const statements: string[] = [];
  const row = { server: UUID, Log_name: "binlog.1", File: "binlog.1", purged: "" };
  const query = async (sql: string) => {
    statements.push(sql);
    return [{ ...row, Event_type: "Previous_gtids", Info: previous }];
  };
  const session = { query } as unknown as Session;
  const writer = new BinlogArchiveWriter({
    ...{ clock, log, signal, epoch: "e", onGap() {}, openRootSession: () => Promise.reject() },
    location: { store, root: "c", intervalMs: 1_000 },
    dataDirectory: t.testdir({ "binlog.000001": Buffer.alloc(end + 7) }),
  });
  const sampleAt = (position: number) => ({
    at: clock.now(),
    gtids: undefined,
    number: 1,
    position,
  });
  const readGap = async () => (await readGaps({ store, epochFolder: "c/logs/e" }, signal)).gap;
  return { end, readGap, s3, sampleAt, session, statements, store, writer };
}

for (
  const archive of [
    { logs: 3, chunksPerLog: 2 },
    { logs: 3, chunksPerLog: 4_000 },
    { logs: 4_000, chunksPerLog: 15 },
    { logs: 3, chunksPerLog: 2, idleMs: 86_400_000 },
  ]
) {
  t.test(`a new primary lists no chunks of ${JSON.stringify(archive)}`, async (t) => {
    const previous = gtidsAfter(archive.logs);
    const { readGap, s3, session, writer } = await prepare(t, archive, previous);
    await writer.start(session);
    const { listedBytes, requests } = s3.takeUsage();
    t.strictSame([writer.gtidsBeforeCurrentLog, await readGap()], [previous, undefined]);
    t.ok(requests <= 8, `${requests} requests`);
    t.ok(listedBytes < 10_000, `${listedBytes} bytes of listings`);
  });
}

t.test("a new primary that lacks transactions after the archive's end records a gap", async (t) => {
  const { readGap, session, writer } = await prepare(
    t,
    { logs: 3, chunksPerLog: 2 },
    gtidsAfter(4),
  );
  await writer.start(session);
  t.match(await readGap(), { gtids: gtidsAfter(4) });
});

t.test("an old closed log counts even if a later open log starts before its end", async (t) => {
  const archive = { logs: 3, chunksPerLog: 2, idleMs: 86_400_000, isOpen: false };
  const { readGap, s3, session, writer } = await prepare(t, archive, gtidsAfter(3));
  const begin = Buffer.from(JSON.stringify({ format: 1, previous: gtidsAfter(1) }));
  s3.load([["c/logs/e/29990101000000-cccccccc.000001/begin.json", begin]]);
  await writer.start(session);
  t.strictSame([writer.gtidsBeforeCurrentLog, await readGap()], [gtidsAfter(3), undefined]);
});

t.test("an old log resumes after its last chunk, with a listing from the checkpoint on", async (t) => {
  const archive = { logs: 1, chunksPerLog: 5_000, server: UUID };
  const { end, s3, sampleAt, session, writer } = await prepare(t, archive, gtidsAfter(0));
  const folder = s3.keys()[0]?.replace(/\/[^/]+$/, "");
  s3.load([[`${folder}/${binlogChunkName(end, end + 3)}`, Buffer.alloc(0)]]);
  await writer.start(session);
  t.ok(s3.takeUsage().listedBytes < 2_000);
  await writer.store(sampleAt(end + 7));
  t.equal(s3.keys().at(-3), `${folder}/${binlogChunkName(end + 3, end + 7)}`);
});

t.test("a recent log resumes at its first missing chunk", async (t) => {
  const archive = { logs: 1, chunksPerLog: 4, server: UUID };
  const { end, s3, sampleAt, session, store, writer } = await prepare(t, archive, gtidsAfter(0));
  const lost = s3.keys()[2] ?? "";
  await store.delete(lost, signal);
  await writer.start(session);
  await writer.store(sampleAt(end));
  t.ok(s3.read(lost.replace(/[^/]+$/, binlogChunkName(2 * SYNTHETIC_CHUNK_BYTES, end))));
});

for (
  const [name, chunksPerLog, growth, isRotated] of [
    ["an old log that grows is closed", 2_200, 1, true],
    ["an idle log stays open", 2_200, 0, false],
    ["a recent log stays open", 2_100, 1, false],
  ] as const
) {
  t.test(name, async (t) => {
    const archive = { logs: 1, chunksPerLog, server: UUID };
    const { end, sampleAt, session, statements, writer } = await prepare(t, archive, gtidsAfter(0));
    await writer.start(session);
    await writer.rotateIfOld(session, sampleAt(end), sampleAt(end + growth));
    t.equal(statements.includes("FLUSH LOCAL BINARY LOGS"), isRotated);
  });
}
