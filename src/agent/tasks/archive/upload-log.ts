// Uploads a binary log in sealed chunks.

import { binlogChunkName } from "../../../api/backup/log-archive.ts";
import { BINLOG_MAGIC_NUMBER } from "../../../mysql/archive/file.ts";
import { type ObjectStore, toUploadBody } from "../../../objectstore/object-store.ts";
import { compressAndEncrypt, type EncryptionKey } from "../../../base/seal.ts";
import type { BinlogInspector } from "./log-inspector.ts";
import { readLogPieces } from "./read-log.ts";

type UploadOptions = {
  readonly store: ObjectStore;
  readonly key?: EncryptionKey | undefined;
  readonly path: string;
  readonly until: number;
  readonly inspector?: BinlogInspector | undefined;
};

const MAX_CHUNK_BYTES = 8 << 20;

/** Advances `log.stored` to the offset `until`. @throws StoreError */
export async function uploadLog(
  log: { readonly folder: string; stored: number },
  { inspector, key, path, store, until }: UploadOptions,
  signal: AbortSignal,
): Promise<void> {
  while (log.stored < until) {
    const to = Math.min(until, log.stored + MAX_CHUNK_BYTES);
    if (log.stored === 0) await assertNotEncrypted(path);
    await inspector?.inspect(to);
    const name = binlogChunkName(log.stored, to);
    const sealed = await compressAndEncrypt(readLogPieces(path, log.stored, to), name, key);
    await store.put(`${log.folder}/${name}`, toUploadBody(sealed), signal);
    log.stored = to;
  }
}

async function assertNotEncrypted(path: string): Promise<void> {
  for await (const head of readLogPieces(path, 0, BINLOG_MAGIC_NUMBER.length)) {
    if (head.equals(BINLOG_MAGIC_NUMBER)) return;
  }
  throw new Error(
    "the server encrypts its binary logs, and a restore could not read them: " +
      "turn off binlog_encryption and use spec.archive.encryptionKeySecret",
  );
}
