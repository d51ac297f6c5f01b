// Where S3 credentials come from: a mounted Secret that may be rotated, or a cloud role, simulated
// by a local server.

import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { writeFileSync } from "node:fs";
import t, { type Test } from "tap";
import { formatTime } from "../../../src/base/clock.ts";
import { createS3CredentialsProvider } from "../../../src/objectstore/s3-keys.ts";
import { FakeClock } from "../base/fake-clock.ts";

const region = "eu-west-1";

async function serve(t: Test, answer: (body: string, authorization: string) => string) {
  const server = createServer((request, response) => {
    let body = "";
    request.on("data", (text) => body += text).on("end", () => {
      const text = answer(body, request.headers.authorization ?? "");
      response.writeHead(text === "" ? 403 : 200).end(text || "<Message>not you</Message>");
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.teardown(() => {
    server.closeAllConnections();
    server.close();
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
}

t.test("credentials are reread from the Secret on each use, without trailing line breaks", async (t) => {
  const directory = t.testdir({ accessKey: "a\n", secretKey: "s\r\n" });
  const keys = createS3CredentialsProvider({ directory, region, env: {}, clock: new FakeClock() });
  t.strictSame((await keys()).secretKey.reveal(), "s");
  t.equal((await keys()).sessionToken, undefined);
  writeFileSync(`${directory}/accessKey`, "b");
  writeFileSync(`${directory}/sessionToken`, "t");
  t.equal((await keys()).accessKey, "b");
  t.equal((await keys()).sessionToken?.reveal(), "t");
  writeFileSync(`${directory}/secretKey`, "");
  await t.rejects(keys(), { message: /needs the keys accessKey and secretKey/ });
});

t.test("web identity credentials are cached, and renewed before they expire", async (t) => {
  const directory = t.testdir({ token: "jwt\n" });
  const clock = new FakeClock();
  let lent = 0;
  const url = await serve(t, (body) => {
    const form = new URLSearchParams(body);
    t.match([...form], [["Action", "AssumeRoleWithWebIdentity"]]);
    if (form.get("WebIdentityToken") !== "jwt" || form.get("RoleArn") !== "role") return "";
    const ends = formatTime(clock.now() + 3_600_000);
    return `<Credentials><AccessKeyId>k${++lent}</AccessKeyId><SecretAccessKey>s</SecretAccessKey>` +
      `<SessionToken>t</SessionToken><Expiration>${ends}</Expiration></Credentials>`;
  });
  const env = {
    AWS_WEB_IDENTITY_TOKEN_FILE: `${directory}/token`,
    AWS_ROLE_ARN: "role",
    AWS_ENDPOINT_URL_STS: url,
  };
  const keys = createS3CredentialsProvider({ region, env, clock });
  t.equal((await keys()).accessKey, "k1");
  t.equal((await keys()).accessKey, "k1", "kept");
  await clock.advance(3_400_000);
  t.equal((await keys()).accessKey, "k2");
  const other = createS3CredentialsProvider({
    region,
    env: { ...env, AWS_ROLE_ARN: "another" },
    clock,
  });
  await t.rejects(other(), {
    message: /for the web identity: 403 not you; check the ServiceAccount's role/,
  });
});

t.test("credentials are fetched from the Pod identity endpoint", async (t) => {
  const directory = t.testdir({ token: "proof" });
  const clock = new FakeClock();
  const url = await serve(t, (_, authorization) =>
    authorization !== "proof" ? "" : JSON.stringify({
      AccessKeyId: "k",
      SecretAccessKey: "s",
      Token: "t",
      Expiration: formatTime(clock.now() + 3_600_000),
    }));
  const env = {
    AWS_CONTAINER_CREDENTIALS_FULL_URI: url,
    AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: `${directory}/token`,
  };
  t.equal(
    (await createS3CredentialsProvider({ region, env, clock })()).sessionToken?.reveal(),
    "t",
  );
});

t.test("without any credentials, the error names credentialsSecret", async (t) => {
  t.throws(() => createS3CredentialsProvider({ region, env: {}, clock: new FakeClock() }), {
    message: /credentialsSecret/,
  });
});
