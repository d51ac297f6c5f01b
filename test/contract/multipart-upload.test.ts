// Multipart uploads and ranged reads, on two real S3 servers and a folder. An interrupted upload
// leaves no object.

import t from "tap";
import { startMinio } from "../../fixtures/objectstore/minio-server.ts";
import { ACCESS_KEY, SECRET_KEY, startS3Server } from "../../fixtures/objectstore/s3-server.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { Secret } from "../../src/base/secret.ts";
import { FolderStore } from "../../src/objectstore/folder.ts";
import { MULTIPART_PART_BYTES, type ObjectStore } from "../../src/objectstore/object-store.ts";
import { S3Store } from "../../src/objectstore/s3.ts";

t.setTimeout(300_000);
const signal = AbortSignal.timeout(250_000);
const KEY = "db/main-b.20260102030405.sql.gz";

/** Parts with their number in every byte; it ends with an error if asked to. */
async function* parts(lengths: readonly number[], error?: Error): AsyncGenerator<Buffer> {
  for (const [index, length] of lengths.entries()) yield Buffer.alloc(length, index + 1);
  if (error !== undefined) throw error;
}

async function listKeys(store: ObjectStore): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key } of store.list("", signal)) keys.push(key);
  return keys;
}

t.test("a multipart upload is stored completely or not at all", async (t) => {
  const buckets = ["backups"];
  const servers = {
    rclone: await startS3Server({ port: 13_775, buckets }),
    minio: await startMinio({ port: 13_776, buckets }),
  };
  const keys = { accessKey: ACCESS_KEY, secretKey: new Secret(SECRET_KEY) };
  const stores: Record<string, ObjectStore> = { folder: new FolderStore(t.testdir({})) };
  for (const [name, { destroy, endpoint }] of Object.entries(servers)) {
    t.teardown(destroy);
    const place = { bucket: "backups", region: "r", endpoint, forcePathStyle: true };
    const s3 = new S3Store({ place, keys: () => Promise.resolve(keys), retryMs: 20_000, clock });
    t.teardown(() => s3.close());
    stores[name] = s3;
  }
  for (const [name, store] of Object.entries(stores)) {
    await t.test(name, async (t) => {
      const cut = store.putParts(
        KEY,
        parts([MULTIPART_PART_BYTES, 5], new Error("it died")),
        signal,
      );
      await t.rejects(cut, { message: "it died" });
      t.equal(await store.getPart(KEY, 0, signal), undefined);
      await store.discardParts(KEY, signal);
      t.strictSame(await listKeys(store), []);

      const lengths = [MULTIPART_PART_BYTES, MULTIPART_PART_BYTES, 5];
      await store.putParts(KEY, parts(lengths), signal);
      t.strictSame(await listKeys(store), [KEY]);
      for (const [index, length] of [...lengths, 0].entries()) {
        const part = await store.getPart(KEY, index * MULTIPART_PART_BYTES, signal);
        t.ok(part?.equals(Buffer.alloc(length, index + 1)), `part ${index + 1}: ${part?.length}`);
      }
      t.equal(
        (await store.getPart(KEY, 3 * MULTIPART_PART_BYTES, signal))?.length,
        0,
        "a read beyond the end is empty",
      );
    });
  }
});
