// The S3 client and `backup check` against two real servers, rclone and MinIO.

import { randomBytes } from "node:crypto";
import t, { type Test } from "tap";
import { startMemoryS3 } from "../../fixtures/objectstore/memory-s3.ts";
import { startMinio } from "../../fixtures/objectstore/minio-server.ts";
import { ACCESS_KEY, SECRET_KEY, startS3Server } from "../../fixtures/objectstore/s3-server.ts";
import { checkBackupStorageAccess } from "../../src/backup/create/create.ts";
import { openBackupStore, type StorageOptions } from "../../src/backup/storage.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { listObjectKeys, toUploadBody } from "../../src/objectstore/object-store.ts";

t.setTimeout(400_000);
const signal = AbortSignal.timeout(350_000);
const buckets = ["backups"];
const SERVERS = {
  rclone: () => startS3Server({ port: 13_777, buckets }),
  MinIO: () => startMinio({ port: 13_778, buckets }),
};
const ATTEMPT = { path: "db.main.1/backups/1", attempt: "a" };

function storageAt(keysDirectory: string, endpoint: string, bucket = "backups"): StorageOptions {
  const credentialsSecret = { name: "keys" };
  const s3 = { bucket, endpoint, region: "us-east-1", forcePathStyle: true, credentialsSecret };
  const directories = { keysDirectory, backupsDirectory: "", encryptionDirectory: "/nowhere" };
  return { ...directories, storage: { s3 }, env: {}, clock };
}

async function storesObjects(t: Test, options: StorageOptions): Promise<void> {
  const store = openBackupStore(options, 20_000);
  t.teardown(() => store.close());
  t.strictSame(await listObjectKeys(store, "no/such/", signal), [], "an unknown prefix is empty");
  t.equal(await store.get("no/such/key", signal), undefined);
  await store.delete("no/such/key", signal);
  const objects = {
    "a/empty": Buffer.alloc(0),
    "a/error.xml": Buffer.from("<Error><Code>NoSuchKey</Code></Error>"),
    "a/large": randomBytes(3_000_001),
  };
  for (const [key, data] of Object.entries(objects)) {
    await store.put(key, toUploadBody(data), signal);
    t.ok((await store.get(key, signal))?.equals(data), key);
    t.ok((await store.getPart(key, 0, signal))?.equals(data), `${key} as a part`);
  }
  const sizes: Record<string, number> = {};
  for await (const { bytes, key } of store.list("a/", signal)) sizes[key] = bytes;
  t.strictSame(sizes, { "a/empty": 0, "a/error.xml": 37, "a/large": 3_000_001 });
  for (const key of ["f/x.1/a/b", "f/x.1/c", "f/x.2/a", "f/x.3", "f/y.1/a"]) {
    await store.put(key, toUploadBody(Buffer.from(key)), signal);
  }
  t.strictSame((await store.folders("f/x.", signal)).sort(), ["f/x.1", "f/x.2"]);
  t.strictSame(await store.folders("f/x.1/", signal), ["f/x.1/a"]);
  t.strictSame(await store.folders("no/such/", signal), []);
  const later = await store.folders("f/", signal, "f/x.15");
  t.ok(later.includes("f/x.2") && later.includes("f/y.1"), "no folder after a bound is left out");
  const keys: string[] = [];
  for await (const { key } of store.list("f/x.", signal, "f/x.1/b")) keys.push(key);
  t.strictSame(keys.filter((key) => key > "f/x.1/b").sort(), ["f/x.1/c", "f/x.2/a", "f/x.3"]);
  await store.delete("a/large", signal);
  t.equal(await store.get("a/large", signal), undefined, "deleted");
}

t.test("the in-memory server of other tests stores and lists objects in the same way", async (t) => {
  const { destroy, endpoint } = await startMemoryS3();
  t.teardown(destroy);
  const keys = t.testdir({ accessKey: ACCESS_KEY, secretKey: SECRET_KEY });
  await storesObjects(t, storageAt(keys, endpoint));
});

for (const [name, start] of Object.entries(SERVERS)) {
  t.test(name, async (t) => {
    const { destroy, endpoint } = await start();
    t.teardown(destroy);
    const keys = t.testdir({ accessKey: ACCESS_KEY, secretKey: SECRET_KEY });
    const check = (options: StorageOptions) =>
      checkBackupStorageAccess({ ...options, ...ATTEMPT }, signal);

    await t.test("objects are stored, listed and deleted", (t) =>
      storesObjects(t, storageAt(keys, endpoint)));

    await t.test("backup check accepts the bucket and refuses wrong addresses", async (t) => {
      await t.resolves(check(storageAt(keys, endpoint)));
      await t.rejects(check(storageAt(keys, `${endpoint}/backups`)), {
        message: /the endpoint must not contain the bucket/,
      });
      await t.rejects(check(storageAt(keys, endpoint, "absent")), { message: /create the bucket/ });
    });

    await t.test("an object in a missing bucket is an error, not a missing object", async (t) => {
      const store = openBackupStore(storageAt(keys, endpoint, "absent"), 20_000);
      t.teardown(() => store.close());
      await t.rejects(store.get("a", signal), { message: /NoSuchBucket/ });
    });
  });
}
