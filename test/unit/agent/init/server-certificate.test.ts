// The certificates that an agent issues, judged by a TLS client.

import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { connect, createServer } from "node:tls";
import t from "tap";
import { renewServerCertificate } from "../../../../src/agent/init/server-certificate.ts";
import { instanceIdentityOf } from "../../../../src/agent/settings.ts";
import { type Authority, generateAuthority } from "../../../../src/pki/certificates.ts";
import * as der from "../../../../src/pki/der.ts";

const DAY_MS = 86_400_000;
const pod = { podName: "main-1", podNamespace: "db", podUid: "u", clusterName: "main" };
const identity = instanceIdentityOf({ ...pod, clusterDomain: "example.org", port: 3306 });

function podWith(root: string, authority: Authority) {
  const place = { identity, caDirectory: `${root}/ca`, runDirectory: root };
  const mount = ({ certificate, key }: Authority) => {
    writeFileSync(`${root}/ca/ca.crt`, certificate);
    writeFileSync(`${root}/ca/ca.key`, key.reveal());
  };
  mount(authority);
  const read = (name: string) => readFileSync(`${root}/tls/${name}`, "utf8");
  const renew = (now: number, extraNames?: string[]) =>
    renewServerCertificate({ ...place, extraNames }, now).then(() => read("tls.crt"));
  return { mount, read, renew };
}

t.test("a client that trusts only the CA accepts exactly the member's names", async (t) => {
  const authority = generateAuthority(Date.now());
  const { read, renew } = podWith(t.testdir({ ca: {} }), authority);
  const cert = await renew(Date.now());
  const server = createServer({ cert, key: read("tls.key") }, (socket) => socket.end());
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.teardown(() => void server.close());
  const { port } = server.address() as AddressInfo;
  const accepts = async (servername: string, ca = authority.certificate) => {
    const socket = connect({ host: "127.0.0.1", port, servername, ca });
    return await once(socket, "secureConnect").then(() => true, () => false)
      .finally(() => socket.destroy());
  };
  const own = ["main-primary", "main-replicas.db.svc", "main-1.main.db.svc.example.org", "main.db"];
  for (const name of own) t.ok(await accepts(name), name);
  for (const name of ["main-0.main", "main-primary.other"]) t.notOk(await accepts(name), name);
  t.notOk(await accepts("main-primary", generateAuthority(Date.now()).certificate), "another CA");
});

t.test("a certificate is renewed after 60 days and for a new CA", async (t) => {
  const now = Date.parse("2049-12-01T00:00:00Z");
  const [first, second] = [generateAuthority(now), generateAuthority(now)];
  const { mount, read, renew } = podWith(t.testdir({ ca: {} }), first);
  const issued = await renew(now);
  const key = read("tls.key");
  t.equal(Date.parse(new X509Certificate(issued).validTo), now + 90 * DAY_MS);
  t.equal(await renew(now + 59 * DAY_MS), issued);
  const renewed = await renew(now + 61 * DAY_MS);
  t.not(renewed, issued);
  mount({ ...first, certificate: second.certificate });
  await t.rejects(renew(now + 61 * DAY_MS), /do not match/);
  t.equal(read("tls.crt"), renewed, "a partly mounted CA changes nothing");
  mount(second);
  const { publicKey } = new X509Certificate(second.certificate);
  t.ok(new X509Certificate(await renew(now + 61 * DAY_MS)).verify(publicKey));
  t.ok(read("tls.key") === key, "the key stays");
});

t.test("DER encodes lengths and object identifiers", async (t) => {
  const head = (length: number) => der.octetString(Buffer.alloc(length)).subarray(0, -length);
  t.strictSame([127, 128, 255, 256].map((length) => head(length).toString("hex")), [
    "047f",
    "048180",
    "0481ff",
    "04820100",
  ]);
  t.equal(der.objectId("1.2.840.10045.4.3.2").toString("hex"), "06082a8648ce3d040302");
});

t.test("extra names follow the spec, and stay while it is unknown", async (t) => {
  const { renew } = podWith(t.testdir({ ca: {} }), generateAuthority(0));
  await renew(0);
  const issued = await renew(0, ["db.example.com", "203.0.113.7", "2001:db8::1"]);
  const parsed = new X509Certificate(issued);
  t.ok(parsed.checkHost("db.example.com"));
  t.match(parsed.subjectAltName, /IP Address:203.0.113.7, IP Address:2001:db8:[0:]+1$/i);
  t.equal(await renew(0), issued);
  t.notOk(new X509Certificate(await renew(0, [])).checkHost("db.example.com"));
});
