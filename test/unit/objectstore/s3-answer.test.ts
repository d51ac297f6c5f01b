// Responses that look like success or like a missing object and are neither, as proxies and wrong endpoints send them.

import type { ServerResponse } from "node:http";
import t from "tap";
import {
  listObjectKeys,
  MULTIPART_PART_BYTES,
  toUploadBody,
} from "../../../src/objectstore/object-store.ts";
import type { S3Store } from "../../../src/objectstore/s3.ts";
import { error, listing, type Scripted, serve } from "./scripted-s3.ts";

const { signal } = new AbortController();
const TEXT = toUploadBody(Buffer.from("text"));

async function* onePart(): AsyncGenerator<Buffer> {
  yield TEXT.data;
}

const CALLS: Record<string, (store: S3Store) => Promise<unknown>> = {
  put: (store) => store.put("a", TEXT, signal),
  get: (store) => store.get("a", signal),
  getPart: (store) => store.getPart("a", 0, signal),
  putParts: (store) => store.putParts("a", onePart(), signal),
  delete: (store) => store.delete("a", signal),
  list: (store) => listObjectKeys(store, "a", signal),
};
const PLAIN_404 = { status: 404, body: "404 page not found\n", headers: {} };
const PAGE = {
  status: 200,
  body: "<!doctype html><html><title>Sign in</title></html>",
  headers: { "content-type": "text/html", etag: '"page"' },
};

function shortBody(response: ServerResponse): void {
  response.writeHead(200, { etag: '"1"', "content-length": "100" });
  response.write("short", () => response.destroy());
}

t.test("no call succeeds on a response that is not a valid S3 result for it", async (t) => {
  const rows: [name: string, Scripted, succeeding: string[]][] = [
    ["a proxy's 404", PLAIN_404, []],
    ["NoSuchBucket", { status: 404, body: error("NoSuchBucket") }, []],
    ["NoSuchKey", { status: 404, body: error("NoSuchKey") }, ["get", "getPart", "delete"]],
    ["an HTML page", PAGE, []],
    ["a proxy's OK", { status: 200, body: "OK", headers: {} }, []],
    ["a proxy's empty 200", { status: 200, headers: {} }, ["delete"]],
    ["416", { status: 416, body: error("InvalidRange") }, ["getPart"]],
    ["a short body", shortBody, []],
  ];
  for (const [name, answer, expected] of rows) {
    const { store } = await serve(t, [answer]);
    const succeeding: string[] = [];
    for (const [verb, call] of Object.entries(CALLS)) {
      await call(store).then(() => succeeding.push(verb), (failure) => {
        if (failure.code !== "OBJECT_STORE") throw failure;
      });
    }
    t.strictSame(succeeding, expected, name);
  }
});

t.test("a proxy's 404 is retried", async (t) => {
  const put = await serve(t, [PLAIN_404, { status: 200 }]);
  await put.store.put("a", TEXT, signal);
  t.equal(put.asked.length, 2);
  const list = await serve(t, [PLAIN_404, { status: 200, body: listing(["a"]) }]);
  t.strictSame(await listObjectKeys(list.store, "a", signal), ["a"]);
});

t.test("after a proxy's 404 an object is missing only if a listing says so", async (t) => {
  const unlisted = await serve(t, [PLAIN_404, { status: 200, body: listing(["ab"]) }]);
  t.equal(await unlisted.store.get("a", signal), undefined);
  const listed = await serve(t, [
    PLAIN_404,
    { status: 200, body: listing(["a"]) },
    { status: 200, body: "text" },
  ]);
  t.equal(String(await listed.store.get("a", signal)), "text");
});

t.test("a PUT without an ETag succeeds if the object can be read back", async (t) => {
  const { asked, store } = await serve(t, [
    { status: 200, headers: {} },
    { status: 200, body: "text", headers: { "x-amz-request-id": "1" } },
  ]);
  await store.put("a", TEXT, signal);
  t.strictSame(asked.map(({ method }) => method), ["PUT", "GET"]);
});

t.test("a listing that cannot be trusted is an error that names the cause", async (t) => {
  const truncated = "<IsTruncated>true</IsTruncated>";
  const token = "<NextContinuationToken>n</NextContinuationToken>";
  const rows: [status: number, body: string, RegExp][] = [
    [200, listing(["a/1", "a/2"]).slice(0, -40), /the listing is cut off/],
    [200, listing(["a/1"], truncated), /has no continuation token/],
    [200, listing(["a/1"], truncated + token), /repeats a page/],
    [200, listing(["a/1", "other"]), /"other", which is outside the prefix/],
    [200, listing(["a/1"]).replace("<Size>1</Size>", ""), /lacks its key or size/],
    [200, "<ListAllMyBucketsResult></ListAllMyBucketsResult>", /set forcePathStyle: true/],
    [404, error("NoSuchKey"), /the endpoint must not contain the bucket/],
  ];
  for (const [status, body, message] of rows) {
    // The last response stops a client that would otherwise loop forever.
    const { store } = await serve(t, [...Array(50).fill({ status, body }), { status: 403 }]);
    await t.rejects(listObjectKeys(store, "a/", signal), { message }, message.source);
  }
});

t.test("a part must be exactly the range that was asked for", async (t) => {
  const part = (range: string) => ({
    status: 206,
    body: "text",
    headers: { etag: '"1"', "content-range": `bytes ${range}` },
  });
  const [first, last] = [MULTIPART_PART_BYTES, MULTIPART_PART_BYTES + 3];
  for (
    const range of ["0-3/4", `${first}-${last}/${last + 9}`, `${first}-${last + 1}/${last + 2}`]
  ) {
    const { store } = await serve(t, [part(range)]);
    await t.rejects(store.getPart("a", first, signal), { message: /4 bytes of the range/ }, range);
  }
  const { store } = await serve(t, [part(`${first}-${last}/${last + 1}`)]);
  t.equal(String(await store.getPart("a", first, signal)), "text");
  await t.rejects(
    store.get("a", signal),
    { message: /4 bytes of the range/ },
    "a partial response is not a complete object",
  );
});
