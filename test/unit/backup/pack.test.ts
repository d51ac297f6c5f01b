// Uploading a data directory to backup storage, and downloading it.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import type { Manifest } from "../../../src/backup/manifest.ts";
import { type LogFields, silentLogger } from "../../../src/base/log.ts";
import { downloadDataDirectory } from "../../../src/backup/download.ts";
import { uploadDataDirectory } from "../../../src/backup/pack.ts";
import { deriveEncryptionKey } from "../../../src/base/seal.ts";
import { FolderStore } from "../../../src/objectstore/folder.ts";
import { FakeClock } from "../base/fake-clock.ts";
import { contentOf } from "./backup-fixture.ts";

const signal = new AbortController().signal;
const MIB = 1 << 20;

t.test("a data directory survives a round trip, without its server-specific files", async (t) => {
  const large = Array.from({ length: 9 * MIB }, (_, index) => String.fromCharCode(index % 251))
    .join("");
  const kept = {
    "ibdata1": large,
    "mysql.ibd": "dictionary",
    "shop": { "a.ibd": "rows", "empty.ibd": "", "deep": { "b.ibd": large.slice(5) } },
    "#innodb_temp": {},
    "empty": {},
    "binlog.ibd": "a general tablespace",
    "relay-bin.ibu": "an undo tablespace",
  };
  const data = t.testdir({
    data: {
      ...kept,
      "#innodb_temp": { "temp_1.ibt": "x" },
      "auto.cnf": "uuid",
      "mysqld-auto.cnf": "{}",
      "server-key.pem": "secret",
      "binlog.000001": "x",
      "binlog.index": "x",
      "relay-bin-group_replication_applier.000001": "x",
      "ib_buffer_pool": "x",
      "#clone": { "#status": "x" },
    },
    expected: structuredClone(kept),
    store: {},
  });
  for (const key of [undefined, deriveEncryptionKey("a text of more than 32 characters")]) {
    const place = { store: new FolderStore(join(data, "store")), folder: `b${key?.id}`, key };
    const packed = await uploadDataDirectory(join(data, "data"), place, signal);
    const manifest = packed as Manifest;
    await downloadDataDirectory(join(data, "restored"), manifest, place, signal);
    t.strictSame(contentOf(join(data, "restored")), contentOf(join(data, "expected")));

    const chunk = join(data, "store", place.folder, "data/000001");
    const bytes = readFileSync(chunk);
    writeFileSync(chunk, Buffer.concat([bytes.subarray(1), bytes.subarray(0, 1)]));
    await t.rejects(downloadDataDirectory(join(data, "restored"), manifest, place, signal), {
      message: /data\/000001 is damaged/,
    });
  }
});

t.test("pack and unpack log the bytes done and the total", async (t) => {
  const data = t.testdir({ data: { ibdata1: Buffer.alloc(16 * MIB) }, store: {} });
  const lines: unknown[] = [];
  const log = {
    ...silentLogger,
    info: (text: string, fields?: LogFields) => lines.push([text, fields]),
  };
  let nowMs = 0;
  const clock = Object.assign(new FakeClock(), { monotonic: () => nowMs += 10_000 });
  const place = { store: new FolderStore(join(data, "store")), folder: "b", log, clock };
  const manifest = await uploadDataDirectory(join(data, "data"), place, signal) as Manifest;
  await downloadDataDirectory(join(data, "restored"), manifest, place, signal);
  const steps = (activity: string) => [
    [activity, { bytes: 8 * MIB, total: 16 * MIB, percent: 50, secondsLeft: 10 }],
    [activity, { bytes: 16 * MIB, total: 16 * MIB, percent: 100 }],
  ];
  t.strictSame(lines, [...steps("uploading the backup"), ...steps("downloading the backup")]);
});
