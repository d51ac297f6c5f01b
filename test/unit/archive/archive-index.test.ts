// What restores and retention list in an old archive.

import { mkdirSync } from "node:fs";
import t from "tap";
import { buildSyntheticArchive } from "../../../fixtures/objectstore/synthetic-archive.ts";
import { readArchiveIndex } from "../../../src/archive/archive-index.ts";
import { markChangedLogChunk } from "../../../src/archive/changed-chunks.ts";
import { downloadArchivedLogs } from "../../../src/backup/archive/download-logs.ts";
import { pruneArchivedLogs } from "../../../src/backup/archive/prune.ts";
import { silentLogger as log } from "../../../src/base/log.ts";
import { binlogChunkName } from "../../../src/api/backup/log-archive.ts";
import { FolderStore } from "../../../src/objectstore/folder.ts";
import { toUploadBody } from "../../../src/objectstore/object-store.ts";
import { compressAndEncrypt } from "../../../src/base/seal.ts";
import { FakeClock } from "../base/fake-clock.ts";
import { startCountedStore } from "../objectstore/counted-store.ts";
import { buildLog, UUID } from "../backup/binlog-builder.ts";

const signal = new AbortController().signal;
const clock = new FakeClock();
const gtidsAfter = (logs: number) => `${UUID}:1-${logs + 2}`;
const json = (record: object) => Buffer.from(JSON.stringify(record));
const archive = { epochFolder: "c/logs/e", server: "aaaaaaaa", endsAt: clock.now(), gtidsAfter };
const copiedAt = "2023-01-01T00:00:00Z";

t.test("a restore lists the chunks of only the logs that it replays", async (t) => {
  const { s3, store } = await startCountedStore(t);
  s3.load(buildSyntheticArchive({ ...archive, logs: 5, chunksPerLog: 3_000 }));
  const id = "e/29990101000000-aaaaaaaa.000006";
  const { bytes } = buildLog([{ number: 8, time: clock.now() }]);
  const name = binlogChunkName(0, bytes.length);
  const alive = { until: copiedAt, gtids: gtidsAfter(6), log: id, bytes: bytes.length };
  s3.load([
    [`c/logs/${id}/begin.json`, json({ format: 1, previous: gtidsAfter(5), log: id })],
    [`c/logs/${id}/${name}`, await compressAndEncrypt(bytes, name, undefined)],
    ["c/logs/e/alive", json(alive)],
  ]);
  const backup = { epoch: "e", copiedAt, gtidExecuted: gtidsAfter(5) };
  const options = { store, root: "c", keys: [], backup, until: { time: Infinity }, clock, log };
  const { count, target } = await downloadArchivedLogs(options, signal);
  t.strictSame([count, String(target)], [1, gtidsAfter(6)]);
  const { listedBytes } = s3.takeUsage();
  t.ok(listedBytes < 300_000, `${listedBytes} bytes: one page shows that the oldest log exists`);
});

t.test("retention lists neither the backups' data nor the logs that it keeps", async (t) => {
  const { s3, store } = await startCountedStore(t);
  const old = { ...archive, epochFolder: "c/logs/old", endsAt: 1e12, isOpen: true };
  s3.load([
    ...buildSyntheticArchive({ ...old, logs: 2, chunksPerLog: 3 }),
    ["c/logs/old/gap", json({})],
    ...buildSyntheticArchive({ ...archive, logs: 2, chunksPerLog: 3, endsAt: 1.1e12 }),
    ...buildSyntheticArchive({
      ...archive,
      logs: 3,
      chunksPerLog: 3_000,
      gtidsAfter: (logs) => gtidsAfter(logs + 2),
    }),
    ...Array.from({ length: 3_000 }, (_, at) => [`c/backups/1/data/${at}`, json({})] as const),
    ["c/backups/1/manifest.json", json({})],
    ["c/catalog/1", json({ epoch: "e", until: copiedAt, gtids: gtidsAfter(2) })],
  ]);
  const chunk = s3.keys().toSorted().find((key) => /\/\d+-\d+$/.test(key));
  await markChangedLogChunk(store, { key: chunk!, sha256: "0".repeat(64) }, signal);
  t.equal(await pruneArchivedLogs({ store, root: "c", key: undefined, clock, log }, signal), 4);
  t.equal(s3.keys().filter((key) => key.startsWith("c/logs/")).length, 3 * 3_002 + 1);
  t.match(String(s3.read("c/logs/e/pruned")), gtidsAfter(2));
  const { listedBytes } = s3.takeUsage();
  t.ok(listedBytes < 20_000, `${listedBytes} bytes of listings`);
});

t.test("an empty folder on a volume is no log, but one that has lost its records is", async (t) => {
  const root = t.testdir({});
  const store = new FolderStore(root);
  for (const [key, data] of buildSyntheticArchive({ ...archive, logs: 2, chunksPerLog: 1 })) {
    if (!/000002\/.*json/.test(key)) await store.put(key, toUploadBody(data), signal);
  }
  for (const empty of ["e/1-aa.7", "e/3-aa.8", "later/3-aa.9"]) {
    mkdirSync(`${root}/c/logs/${empty}`, { recursive: true });
  }
  const { isSuperseded, logs } = await readArchiveIndex({ store, root: "c", epoch: "e" }, signal);
  t.strictSame(logs.map(({ isClosed, number }) => [number, isClosed]), [[1, true], [2, false]]);
  t.equal(isSuperseded, false);
});
