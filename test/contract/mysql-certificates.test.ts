// Renews certificates while mysqld runs. Each certificate comes from a different CA.
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { startMysqld } from "../../fixtures/mysqld/mod.ts";
import { CertificateReloader } from "../../src/agent/tasks/certificates.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { Secret } from "../../src/base/secret.ts";
import { openSession, SqlError } from "../../src/mysql/session.ts";
import { waitFor } from "../e2e/wait.ts";
import { pollTask } from "../unit/agent/poll-task.ts";

const SUBJECTS = ["first", "second"];

t.test("a renewed certificate is served without a restart, and both CAs are trusted", async (t) => {
  const folder = t.testdir({ first: {}, second: {}, tls: {} });
  const at = (...path: string[]) => join(folder, ...path);
  for (const name of SUBJECTS) {
    const key = ["-newkey", "rsa:2048", "-nodes", "-keyout", at(name, "tls.key")];
    const certificate = [
      "-x509",
      "-days",
      "2",
      "-subj",
      `/CN=${name}`,
      "-out",
      at(name, "tls.crt"),
    ];
    execFileSync("openssl", ["req", ...key, ...certificate], { stdio: "pipe" });
  }
  const put = (name: string) => {
    for (const file of ["tls.key", "tls.crt"]) {
      writeFileSync(at("tls", file), readFileSync(at(name, file)));
    }
    writeFileSync(at("tls", "ca.crt"), readFileSync(at(name, "tls.crt")));
  };
  put("first");
  const files = { "ssl-ca": "ca.crt", "ssl-cert": "tls.crt", "ssl-key": "tls.key" };
  const options = Object.fromEntries(
    Object.entries(files).map(([option, file]) => [option, at("tls", file)]),
  );
  const server = await startMysqld({ port: 10_392, serverId: 1, options });
  t.teardown(() => server.destroy());
  const { host, port } = server;
  const open = async (authorities: string) =>
    await openSession({
      server: { host, port },
      login: {
        user: "root",
        password: new Secret("rootpw"),
        ca: readFileSync(authorities, "utf8"),
      },
      ...{ connectTimeoutMs: 5_000, queryTimeoutMs: 5_000, clock },
    });
  const authorities = at("authorities.crt");
  writeFileSync(authorities, readFileSync(at("tls", "ca.crt"))); // as `agent init` does
  const certificates = new CertificateReloader({
    tlsDirectory: at("tls"),
    caFile: authorities,
    clock,
    log,
    local: {
      withSession: async (work) => {
        const session = await open(authorities);
        return await work(session).finally(() => session.close());
      },
    },
  });
  const serves = async (name: string) =>
    await waitFor(`${name} served`, 30_000, async () => {
      pollTask(certificates, { local: { server: "up" } }, clock);
      const session = await open(at(name, "tls.crt"));
      session.close();
      return true;
    });
  await serves("first");
  put("second");
  await serves("second");
  const error = await open(at("first", "tls.crt")).catch((error: unknown) => error);
  t.match(
    error,
    { alive: true, refused: false },
    "a client that trusts only the old CA still sees that the server is alive",
  );
  t.ok(error instanceof SqlError);
  await waitFor("both to be trusted", 30_000, async () => {
    // The look that has the new certificate may have seen the old authority: the files change one after the other.
    pollTask(certificates, { local: { server: "up" } }, clock);
    const trusted = readFileSync(authorities, "utf8").match(/BEGIN/g)?.length;
    return trusted === 2 || `${trusted}`;
  });
  const { remedy } = CertificateReloader.declaration;
  for (const key of [readFileSync(at("first", "tls.key")), "no key"]) {
    writeFileSync(at("tls", "tls.key"), key);
    const refusal = await certificates.run({ local: { server: "up" } } as never).catch((e) => e);
    t.ok(remedy?.when(refusal), `the remedy is printed for: ${refusal}`);
  }
});
