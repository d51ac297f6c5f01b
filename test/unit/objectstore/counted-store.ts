// An S3Store on the in-memory S3 server, which counts requests and bytes.

import type { Test } from "tap";
import { type MemoryS3, startMemoryS3 } from "../../../fixtures/objectstore/memory-s3.ts";
import { systemClock as clock } from "../../../src/base/clock.ts";
import { Secret } from "../../../src/base/secret.ts";
import { S3Store } from "../../../src/objectstore/s3.ts";

export async function startCountedStore(t: Test): Promise<{ s3: MemoryS3; store: S3Store }> {
  const s3 = await startMemoryS3();
  const store = new S3Store({
    place: { bucket: "b", region: "r", endpoint: s3.endpoint, forcePathStyle: true },
    keys: () => Promise.resolve({ accessKey: "a", secretKey: new Secret("b") }),
    retryMs: 60_000,
    clock,
  });
  t.teardown(() => store.close().then(s3.destroy));
  return { s3, store };
}
