// What the S3 client does when the service is down, busy or refuses a request, against a scripted
// local server.

import { createHash } from "node:crypto";
import type { ServerResponse } from "node:http";
import t from "tap";
import { type LogFields, silentLogger } from "../../../src/base/log.ts";
import { toUploadBody } from "../../../src/objectstore/object-store.ts";
import { createS3CredentialsProvider } from "../../../src/objectstore/s3-keys.ts";
import { FakeClock } from "../base/fake-clock.ts";
import { error, listing, type Scripted, serve, serveScript } from "./scripted-s3.ts";

const { signal } = new AbortController();
const TEXT = toUploadBody(Buffer.from("text"));
const OK = { status: 200 };
const UPLOAD_BEGUN: readonly Scripted[] = [
  { status: 404, body: error("NoSuchKey") },
  {
    status: 200,
    body: "<InitiateMultipartUploadResult><UploadId>u</UploadId></InitiateMultipartUploadResult>",
  },
  OK,
];
const COMPLETED = {
  status: 200,
  body: "<CompleteMultipartUploadResult></CompleteMultipartUploadResult>",
};

async function* onePart(): AsyncGenerator<Buffer> {
  yield TEXT.data;
}

t.test("transient failures are retried until the request succeeds", async (t) => {
  const drop = (response: ServerResponse) => response.destroy();
  const busy = [{ status: 503 }, { status: 500 }, { status: 429 }, drop];
  const headers = { "x-amz-server-side-encryption": "AES256" };
  const { asked, store } = await serve(t, [...busy, { status: 200 }], { place: { headers } });
  await store.put("a/b", toUploadBody(Buffer.from("text")), signal);
  t.equal(asked.length, 5);
  t.equal(asked[4]?.url, "/base/b/a/b");
  t.match(asked[4]?.headers, { "content-length": "4", "x-amz-server-side-encryption": "AES256" });
});

t.test("a permanent error is reported at once, with its remedy", async (t) => {
  const rows: [number, string, RegExp][] = [
    [403, "SignatureDoesNotMatch", /403 SignatureDoesNotMatch a text; correct secretKey/],
    [403, "InvalidAccessKeyId", /correct accessKey/],
    [403, "AccessDenied", /allow these credentials/],
    [404, "NoSuchBucket", /create the bucket/],
    [400, "Surprising", /400 Surprising a text; check the storage's documentation/],
  ];
  for (const [status, code, message] of rows) {
    const { asked, store } = await serve(t, [{ status, body: error(code) }]);
    await t.rejects(store.put("a", toUploadBody(Buffer.from("")), signal), { message }, code);
    t.equal(asked.length, 1, "asked once");
  }
});

t.test("retries stop after the timeout if the service stays unavailable", async (t) => {
  const { asked, clock, store } = await serve(t, [{ status: 503, body: error("SlowDown") }]);
  await t.rejects(store.get("a", signal), { message: /GET a in bucket b at http:.*503 SlowDown/ });
  t.ok(asked.length > 5 && asked.length < 30, `${asked.length} tries`);
  t.ok(clock.monotonic() > 40_000 && clock.monotonic() <= 60_000, `${clock.monotonic()} ms`);
});

t.test("a listing includes all pages, and a missing object is undefined", async (t) => {
  const more = "<IsTruncated>true</IsTruncated><NextContinuationToken>n+/=</NextContinuationToken>";
  const { asked, store } = await serve(t, [
    { status: 200, body: listing(["a/1"], more) },
    { status: 200, body: listing(["a/2"]) },
    { status: 404, body: error("NoSuchKey") },
  ]);
  const keys: string[] = [];
  for await (const { key } of store.list("a/", signal)) keys.push(key);
  t.strictSame(keys, ["a/1", "a/2"]);
  t.equal(asked[1]?.url, "/base/b?continuation-token=n%2B%2F%3D&list-type=2&prefix=a%2F");
  t.equal(await store.get("a/3", signal), undefined);
});

t.test("malformed keys and path traversal are refused before any request", async (t) => {
  const { asked, store } = await serve(t, [{ status: 200 }]);
  for (const key of ["../a", "a//b", "/a", "a b", "", "a/.."]) {
    await t.rejects(store.get(key, signal), { code: "OBJECT_STORE" }, JSON.stringify(key));
  }
  t.equal(asked.length, 0);
});

t.test("transient error codes are retried regardless of the HTTP status", async (t) => {
  const rows: [number, string][] = [
    [400, "RequestTimeout"],
    [409, "OperationAborted"],
    [409, "ConditionalRequestConflict"],
    [400, "KMS.ThrottlingException"],
    [400, "ThrottlingException"],
    [400, "IncompleteBody"],
    [400, "BadDigest"],
    [200, "InternalError"],
  ];
  for (const [status, code] of rows) {
    const { asked, store } = await serve(t, [{ status, body: error(code) }, OK]);
    await store.put("a", TEXT, signal);
    t.equal(asked.length, 2, code);
  }
});

t.test("an upload is complete only when the storage confirms it", async (t) => {
  const unconfirmed = [
    `\n \n${error("InternalError")}`,
    "  ",
    "<CompleteMultipartUploadResult><Loc",
  ];
  for (const body of unconfirmed) {
    const script = [...UPLOAD_BEGUN, OK, { status: 200, body }, COMPLETED, { status: 204 }];
    const { asked, store } = await serve(t, script);
    await store.putParts("a", onePart(), signal);
    const completions = asked.filter(({ method, url }) => method === "POST" && url?.endsWith("=u"));
    t.equal(completions.length, 2, JSON.stringify(body));
  }
});

t.test("every PUT has a signed Content-MD5, as Object Lock demands", async (t) => {
  const { asked, store } = await serve(t, [...UPLOAD_BEGUN, OK, COMPLETED, { status: 204 }, OK]);
  await store.putParts("a", onePart(), signal);
  await store.put("a", TEXT, signal);
  const puts = asked.filter(({ method }) => method === "PUT");
  const md5 = (text: string) => createHash("md5").update(text).digest("base64");
  t.strictSame(puts.map(({ headers }) => headers["content-md5"]), ["u", "text", "text"].map(md5));
  for (const { headers } of puts) t.match(headers.authorization, /SignedHeaders=content-md5;/);
});

t.test("a request to a busy credential service is retried", async (t) => {
  const credentials =
    "<Credentials><AccessKeyId>k</AccessKeyId><SecretAccessKey>s</SecretAccessKey>" +
    "<SessionToken>t</SessionToken><Expiration>2099-01-01T00:00:00Z</Expiration></Credentials>";
  const folder = t.testdir({ token: "jwt" });
  const storeWith = async (script: readonly Scripted[]) => {
    const { origin } = await serveScript(t, script);
    const env = { AWS_WEB_IDENTITY_TOKEN_FILE: `${folder}/token`, AWS_ENDPOINT_URL_STS: origin };
    return await serve(t, [OK], {
      keys: createS3CredentialsProvider({ region: "r", env, clock: new FakeClock() }),
    });
  };
  const { asked, store } = await storeWith([
    { status: 503 },
    { status: 400, body: error("Throttling") },
    { status: 400, body: error("IDPCommunicationError") },
    { status: 200, body: credentials.slice(0, 50) },
    { status: 200, body: credentials },
  ]);
  await store.put("a", TEXT, signal);
  t.match(asked.map(({ headers }) => headers["x-amz-security-token"]), ["t"]);
  const down = await storeWith([{ status: 503 }]);
  await t.rejects(down.store.put("a", TEXT, signal), {
    message: /web identity: 503; check why the cloud's credential service does not answer/,
  });
});

t.test("a request without an answer is logged and retried after 10 s, then 20 s", async (t) => {
  const warnings: unknown[] = [];
  const log = {
    ...silentLogger,
    warn: (_: string, fields?: LogFields) => warnings.push(fields?.err),
  };
  const { clock, store } = await serve(t, [
    () => clock.pass(10_000),
    () => clock.pass(20_000),
    (response) => {
      clock.pass(39_000);
      response.writeHead(200, { etag: '"1"' }).end("text");
    },
  ], { log });
  t.equal(String(await store.get("a", AbortSignal.timeout(30_000))), "text");
  t.strictSame(warnings, ["no answer within 10000 ms", "no answer within 20000 ms"]);
  t.equal(clock.pending, 0, "no timer is left");
});

t.test("a redirect is followed only within the same service", async (t) => {
  const redirect = (location: string, status = 307) => ({ status, headers: { location } });
  const same = await serve(t, [redirect("/moved/b/a"), OK]);
  await same.store.put("a", TEXT, signal);
  t.strictSame(same.asked.map(({ url }) => url), ["/base/b/a", "/moved/b/a"]);
  const [first, second] = same.asked.map(({ headers }) => headers);
  t.not(second?.authorization, first?.authorization, "it is signed again");
  t.equal(second?.["content-length"], "4");

  const other = await serveScript(t, [OK]);
  const refused = [redirect(`${other.origin}/b/a`), redirect("/loop"), redirect("/login", 302)];
  for (const answer of refused) {
    const { store } = await serve(t, [answer]);
    await t.rejects(store.put("a", TEXT, signal), {
      message: /30\d redirect to http:.*, which is not followed; set endpoint and region/,
    });
  }
  t.equal(other.asked.length, 0, "the other server got nothing");
});

t.test("an IP address as endpoint fails at once, and the error suggests forcePathStyle", async (t) => {
  const { clock, store } = await serve(t, [OK], { place: { forcePathStyle: false } });
  await t.rejects(store.get("a", signal), { message: /set forcePathStyle: true/ });
  t.equal(clock.monotonic(), 0);
});

t.test("an upload is repeated although a retention policy keeps the earlier record", async (t) => {
  const retained = { status: 403, body: error("RetentionPolicyNotMet") };
  const gone = { status: 404, body: error("NoSuchUpload") };
  const begun = [{ status: 200, body: "old" }, gone, UPLOAD_BEGUN[1]!, retained];
  const good = await serve(t, [...begun, OK, COMPLETED, retained]);
  await good.store.putParts("a", onePart(), signal);
  t.match(good.asked.at(-2), { method: "POST", url: /uploadId=u$/ });

  const refused = { status: 403, body: error("AccessDenied") };
  const bad = await serve(t, [...begun, refused, { status: 204 }, retained]);
  await t.rejects(bad.store.putParts("a", onePart(), signal), /AccessDenied/);
  t.match(bad.asked.at(-2), { method: "DELETE", url: /uploadId=u$/ }, "it aborts its own upload");
});
