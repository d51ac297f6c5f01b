// The storage clients and `backup check` against rclone, MinIO, Azurite and local token servers.

import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import { type AddressInfo, connect } from "node:net";
import process from "node:process";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { randomBytes } from "node:crypto";
import t, { type Test } from "tap";
import { ACCOUNT_KEY, startAzurite } from "../../fixtures/objectstore/azurite.ts";
import { startMemoryS3 } from "../../fixtures/objectstore/memory-s3.ts";
import { startMinio } from "../../fixtures/objectstore/minio-server.ts";
import { ACCESS_KEY, SECRET_KEY, startS3Server } from "../../fixtures/objectstore/s3-server.ts";
import { checkBackupStorageAccess } from "../../src/backup/create/create.ts";
import { downloadDataDirectory } from "../../src/backup/download.ts";
import { uploadDataDirectory } from "../../src/backup/pack.ts";
import { openBackupStore, type StorageOptions } from "../../src/backup/storage.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import {
  listObjectKeys,
  MULTIPART_PART_BYTES,
  toUploadBody,
} from "../../src/objectstore/object-store.ts";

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

async function serve(t: Test, listener: RequestListener) {
  const server = createServer(listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  t.teardown(() => server.close().closeAllConnections());
  return { server, host: `127.0.0.1:${(server.address() as AddressInfo).port}` };
}

t.test("Azurite", async (t) => {
  const { azure, destroy } = await startAzurite({ port: 15_330 });
  t.teardown(destroy);
  const keys = t.testdir({
    accountKey: `${ACCOUNT_KEY}\r\n`,
    token: "federated\n",
    wrong: { accountKey: "AAAA" },
    data: { file: "content" },
  });
  const optionsWith = (more = {}): StorageOptions => ({
    ...storageAt(keys, ""),
    storage: { azure: { ...azure, credentialsSecret: { name: "keys" }, ...more } },
  });
  const check = (options: StorageOptions) =>
    checkBackupStorageAccess({ ...options, ...ATTEMPT }, signal);
  const store = openBackupStore(optionsWith(), 20_000);
  t.teardown(() => store.close());

  await t.test("objects are stored, listed and deleted", (t) => storesObjects(t, optionsWith()));
  await t.test("a dump is stored in blocks, and listed without Kubernetes", async (t) => {
    const parts = [randomBytes(MULTIPART_PART_BYTES), randomBytes(MULTIPART_PART_BYTES)];
    await store.putParts("dump.sql.gz", Readable.from(parts), signal);
    t.ok((await store.getPart("dump.sql.gz", MULTIPART_PART_BYTES, signal))?.equals(parts[1]!));
    t.equal((await store.getPart("dump.sql.gz", 2 * MULTIPART_PART_BYTES, signal))?.length, 0);
    const args = [
      "src/main.ts",
      "backup",
      "list",
      "--storage",
      JSON.stringify(optionsWith().storage),
      "--credentials",
      keys,
    ];
    t.match(
      String(execFileSync(process.execPath, args, { timeout: 60_000, stdio: "pipe" })),
      "dump.sql.gz",
    );
  });
  await t.test("damaged and missing objects, a missing container and a wrong key are errors", async (t) => {
    const location = { store, folder: "b" };
    const index = await uploadDataDirectory(`${keys}/data`, location, signal);
    const download = () => downloadDataDirectory(`${keys}/out`, index as never, location, signal);
    await t.resolves(download());
    await store.put("b/data/000000", toUploadBody(Buffer.from("other")), signal);
    await t.rejects(download(), { message: /is damaged/ });
    await store.delete("b/data/000000", signal);
    await t.rejects(download(), { message: /is missing/ });
    const absent = openBackupStore(optionsWith({ container: "absent" }), 0);
    await t.rejects(absent.get("a", signal).finally(() => absent.close()), {
      message: /create the container/,
    });
    await t.rejects(check({ ...optionsWith(), keysDirectory: `${keys}/wrong` }), {
      message: /correct the credentials/,
    });
  });
  await t.test("workload identity works through a proxy", async (t) => {
    const now = Math.floor(Date.now() / 1000) - 1;
    const claims = {
      iss: "https://sts.windows.net/tenant/",
      aud: "https://storage.azure.com",
      iat: now,
      nbf: now,
      exp: now + 3_600,
    };
    const token = [{ alg: "HS256" }, claims, {}].map((part) =>
      Buffer.from(JSON.stringify(part)).toString("base64url")
    ).join(".");
    const seen: string[] = [];
    // This server is both the token service and a proxy for itself and Azurite.
    const { host, server } = await serve(t, async (request, response) => {
      seen.push(`${request.url} ${await text(request)}`);
      response.end(JSON.stringify({ access_token: token, expires_in: 3_600 }));
    });
    server.on("connect", ({ url = "" }, socket) => {
      seen.push(url);
      socket.write("HTTP/1.1 200 OK\r\n\r\n");
      const target = connect(Number(url.split(":")[1]), "127.0.0.1").on(
        "error",
        () => socket.destroy(),
      );
      socket.on("error", () => target.destroy()).pipe(target).pipe(socket);
    });
    const env = {
      AZURE_AUTHORITY_HOST: `http://${host}/`,
      AZURE_TENANT_ID: "tenant",
      AZURE_CLIENT_ID: "id",
      AZURE_FEDERATED_TOKEN_FILE: `${keys}/token`,
    };
    await check({ ...optionsWith({ credentialsSecret: undefined, proxy: `http://${host}` }), env });
    t.match(
      seen.filter((one) => one.includes("token")).join("\n"),
      /^\S*\/tenant\/oauth2\/v2.0\/token .*client_id=id&.*client_assertion=federated$/,
    );
    t.ok(seen.includes("127.0.0.1:15330"));
  });
});

t.test("Google's token replaces the signature, once the metadata server answers", async (t) => {
  let asked = 0;
  const { host } = await serve(t, ({ headers, url }, response) => {
    if (url === "/backups/a") {
      return response.writeHead(200, { etag: "1" }).end(headers.authorization);
    }
    const isServed = headers["metadata-flavor"] === "Google" && asked++ > 0;
    return response.writeHead(isServed ? 200 : 503).end(
      isServed ? '{"access_token":"t","expires_in":3600}' : "",
    );
  });
  const s3 = {
    bucket: "backups",
    endpoint: `http://${host}`,
    region: "auto",
    forcePathStyle: true,
    identity: "Google",
  } as const;
  const store = openBackupStore({
    ...storageAt("", ""),
    storage: { s3 },
    env: { GCE_METADATA_HOST: host },
  }, 20_000);
  t.teardown(() => store.close());
  for (const _ of [1, 2]) t.equal(String(await store.get("a", signal)), "Bearer t");
  t.equal(asked, 2);
});

t.test("an Azure token that is refused is renewed once", async (t) => {
  let issued = 0;
  const { host } = await serve(
    t,
    ({ headers, url }, response) =>
      url?.endsWith("token")
        ? response.end(`{"access_token":"${++issued}","expires_in":3600}`)
        : response.writeHead(headers.authorization === "Bearer 2" && url === "/c/a" ? 202 : 401, {
          "x-ms-request-id": "1",
        }).end(),
  );
  const env = {
    AZURE_AUTHORITY_HOST: `http://${host}`,
    AZURE_TENANT_ID: "t",
    AZURE_CLIENT_ID: "c",
    AZURE_FEDERATED_TOKEN_FILE: `${t.testdir({ token: "x" })}/token`,
  };
  const azure = { account: "a", container: "c", endpoint: `http://${host}` };
  const store = openBackupStore({ ...storageAt("", ""), storage: { azure }, env }, 20_000);
  t.teardown(() => store.close());
  await store.delete("a", signal);
  await t.rejects(store.delete("b", signal), /401/);
  t.equal(issued, 3);
});
