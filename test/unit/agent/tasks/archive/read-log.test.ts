import { randomBytes } from "node:crypto";
import t from "tap";
import { readLogPieces } from "../../../../../src/agent/tasks/archive/read-log.ts";
import {
  compressAndEncrypt,
  decryptAndDecompress,
  deriveEncryptionKey,
} from "../../../../../src/base/seal.ts";

t.test("a part of a log is sealed exactly, although its pieces share one buffer", async (t) => {
  const log = Buffer.concat([randomBytes(1_500_000), Buffer.alloc(1_500_000, "rows")]);
  const path = `${t.testdir({ log })}/log`;
  for (const key of [undefined, deriveEncryptionKey("k".repeat(32))]) {
    for (const [from, to] of [[0, 1], [5, 262_149], [77, log.length]] as const) {
      const sealed = await compressAndEncrypt(readLogPieces(path, from, to), "name", key);
      const opened = await decryptAndDecompress(sealed, "name", key);
      t.ok(opened.equals(log.subarray(from, to)), `bytes ${from} to ${to}`);
    }
  }
  await t.rejects(compressAndEncrypt(readLogPieces(path, 0, log.length + 1), "name"), /truncated/);
});
