// Agents verify each other's servers, and heal through every change of the certificates. The test
// mounts the CA itself, so that members get it at different times, as they do from their kubelets.

import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdir, mkdtemp, readFile, rename, rm, writeFile } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { TLSSocket } from "node:tls";
import t, { type Test } from "tap";
import { startMysqld } from "../../fixtures/mysqld/server.ts";
import { CERTIFICATE_SOURCES_FILE, MEMBERS_CA_FILE } from "../../src/api/agent/pod-paths.ts";
import { clusters } from "../../src/api/group.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger } from "../../src/base/log.ts";
import { rootLogin } from "../../src/commands/backup/run.ts";
import { quoteSql } from "../../src/mysql/accounts/accounts.ts";
import { createExec } from "../../src/mysql/exec.ts";
import { readPresentedCa } from "../../src/mysql/presented-ca.ts";
import { openSession } from "../../src/mysql/session.ts";
import { buildShellCommand } from "../../src/mysql/shell/request.ts";
import {
  type Authority,
  generateAuthority,
  generateKey,
  issueServerCertificate,
  SERVER_LIFETIME_MS,
} from "../../src/pki/certificates.ts";
import { unpackReleasedSource } from "../releases.ts";
import {
  FORM_MS,
  groupStart,
  HEAL_MS,
  membersOf,
  startInstances,
  untilHealthy,
  untilIdle,
  untilReady,
  untilRestarted,
} from "./agent-cluster.ts";
import type { Instance } from "./agent-instance.ts";
import { MOVER, siteIn, sourceAt } from "./agent-replica.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

const TIMEOUT = { timeout: 900_000 };
const PORT = 15_341;
t.setTimeout(1_800_000);

const world = await World.start(t);
world.operator(t);
const anAuthority = (): Authority => generateAuthority(clock.now());
const serverAt = (ordinal: number) => ({ host: "127.0.0.1", port: PORT + ordinal });

/** The first authority issues. */
async function mount(instance: Instance, ...authorities: Authority[]): Promise<void> {
  await mkdir(instance.pathOf("ca"), { recursive: true });
  const files = {
    "ca.key": authorities[0]?.key.reveal() ?? "",
    "ca.crt": authorities.map(({ certificate }) => certificate).join(""),
  };
  for (const [name, text] of Object.entries(files)) {
    await writeFile(instance.pathOf("ca/new"), text);
    await rename(instance.pathOf("ca/new"), instance.pathOf(`ca/${name}`));
  }
}

function untilServed(instance: Instance, { certificate }: Authority): Promise<void> {
  return waitFor(`${instance.pod} serves the CA`, HEAL_MS, async () => {
    const presented = await readPresentedCa(serverAt(Number(instance.pod.at(-1))), clock);
    return presented?.subject === new X509Certificate(certificate).subject || "another CA";
  });
}

function untilShellMode(instance: Instance, mode: string): Promise<void> {
  return waitFor(`${instance.pod} has ssl-mode=${mode}`, HEAL_MS, async () => {
    const text = await readFile(instance.pathOf("agent/client.cnf"), "utf8");
    return text.includes(`ssl-mode=${mode}\n`) || "another mode";
  });
}

/** Kills the primary's mysqld, and lets it restart once another member takes writes. */
async function failOver(namespace: string, instances: readonly Instance[], before: string) {
  const old = instances.find(({ pod }) => pod === before) as Instance;
  const release = await old.delayStart();
  await old.killServer();
  const others = instances.filter((one) => one !== old);
  let next: Instance | undefined;
  await waitFor(`${namespace} has another primary`, HEAL_MS, async () => {
    for (const one of others) {
      const [row] = await one.sql("SELECT @@super_read_only readOnly");
      if (row?.readOnly === 0) next = one;
    }
    return next !== undefined || "no member is writable";
  });
  await untilReady(next as Instance);
  await release();
  return old;
}

/** Listens at a member's address with a certificate of another CA, and records what it is sent. */
async function startImpostor(t: Test, port: number) {
  const real = connect(PORT, "127.0.0.1");
  const [greeting] = await once(real, "data");
  real.destroy();
  const key = generateKey();
  const request = { authority: anAuthority(), key, dnsNames: ["main"], now: clock.now() };
  const options = { isServer: true, key: key.reveal(), cert: issueServerCertificate(request) };
  const seen = { connections: 0, received: "" };
  const server = createServer((socket) => {
    seen.connections++;
    socket.on("error", () => {}).write(greeting);
    socket.once("readable", () => {
      socket.read(36); // SSLRequest
      const secure = new TLSSocket(socket, options).on("error", () => {});
      secure.on("data", (data) => (seen.received += data, secure.destroy()));
    });
  }).listen(port, "127.0.0.1");
  await once(server, "listening");
  t.teardown(() => void server.close());
  return seen;
}

// Guarantee: verified-members
await t.test("a verifying Cluster heals after each change of its CA", TIMEOUT, async (t) => {
  const namespace = "verifying";
  const [first, second, third] = [anAuthority(), anAuthority(), anAuthority()];
  const prepare = (instance: Instance) => mount(instance, first);
  const instances = await startInstances(t, world, { namespace, members: 3, port: PORT, prepare });
  const [zero, one, two] = instances as [Instance, Instance, Instance];
  const healed = async (title: string): Promise<string> => {
    for (const instance of instances) await untilReady(instance);
    const primary = await untilHealthy(world, namespace, FORM_MS);
    await untilIdle(world, namespace);
    t.pass(title);
    return primary;
  };
  await untilHealthy(world, namespace, FORM_MS);
  let primary = await healed("the group forms");
  for (const instance of instances) await untilShellMode(instance, "VERIFY_CA");
  t.equal(await readFile(zero.pathOf(`run/${MEMBERS_CA_FILE}`), "utf8"), first.certificate);
  const place = {
    rootPasswordFile: zero.pathOf("root-password"),
    runDirectory: zero.pathOf("none"),
    caDirectory: zero.pathOf("ca"),
  };
  const login = await rootLogin(place as never);
  const logInAsJob = async (ordinal: number, as = login): Promise<void> => {
    const timeouts = { connectTimeoutMs: 10_000, queryTimeoutMs: 10_000 };
    (await openSession({ server: serverAt(ordinal), login: as, clock, ...timeouts })).close();
  };

  for (const instance of instances) await mount(instance, first, second);
  await mount(zero, second, first);
  await untilServed(zero, second);
  await failOver(namespace, instances, primary);
  primary = await healed("a failover and a rejoin while one member has switched to a new CA");
  for (const instance of instances) await mount(instance, second);
  for (const instance of instances) await untilServed(instance, second);
  await t.resolves(logInAsJob(1), "a Job that began before the replacement still logs in");

  // The Secret was deleted: each member gets a new CA that no other member knows yet.
  const old = instances.find(({ pod }) => pod === primary) as Instance;
  const [early, late] = instances.filter((instance) => instance !== old) as [Instance, Instance];
  await mount(early, third);
  await untilServed(early, third);
  await failOver(namespace, instances, primary);
  t.pass("a failover while the survivors have different CAs");
  for (const instance of [late, old]) await mount(instance, third);
  await healed("the former primary rejoins once it has the new CA");

  const before = await groupStart(zero);
  await Promise.all(instances.map((instance) => instance.stopAgent()));
  for (const instance of instances) {
    await instance.stopServer();
    await rm(instance.pathOf("run/tls/tls.crt"));
    await instance.renewCertificate(clock.now() - 2 * SERVER_LIFETIME_MS);
  }
  for (const instance of instances) instance.startServer();
  for (const ordinal of [0, 1, 2]) {
    await waitFor("the expired certificate", HEAL_MS, async () => {
      const error = await logInAsJob(ordinal).catch(String);
      return /expired/.test(String(error)) || String(error);
    });
  }
  for (const instance of instances) await instance.startAgent();
  await untilRestarted(world, { namespace, instances, before });
  await healed("the group starts although all certificates had expired");

  await two.stopAgent();
  await two.stopServer();
  const seen = await startImpostor(t, serverAt(2).port);
  await t.rejects(logInAsJob(2), /certificate/, "a Job refuses an impostor");
  const paths = {
    file: zero.pathOf("bin/mysqlsh"),
    optionFile: zero.pathOf("agent/client.cnf"),
    workDirectory: zero.pathOf("agent/shell"),
    path: process.env.PATH ?? "",
  };
  const shell = await createExec(clock)(
    buildShellCommand({ type: "status" }, serverAt(2), paths),
    LIMIT,
  );
  t.match(shell.stdout, /certificate verify failed/, "so does MySQL Shell");
  await Promise.all([zero, one].map((instance) => instance.killServer()));
  await waitFor("an agent reports the impostor", HEAL_MS, async () => {
    const reported = JSON.stringify(await membersOf(world, namespace));
    return /main-2[^"]*certificate/.test(reported) || reported;
  });
  t.ok(seen.connections > 2, "the agents have connected to it");
  t.notMatch(seen.received, /mysqlagent|root/, "no client has begun a login there");
  await t.rejects(logInAsJob(2, { ...login, ca: undefined }));
  t.match(seen.received, /root/, "a client that does not verify would have");
});

for (const hasAuthority of [true, false]) {
  const title = `an upgrade ${hasAuthority ? "with" : "without"} generated certificates`;
  await t.test(title, TIMEOUT, async (t) => {
    const namespace = `upgrade-${hasAuthority}`;
    const authority = anAuthority();
    const instances = await startInstances(t, world, {
      namespace,
      members: 3,
      port: PORT,
      prepare: async (instance) => hasAuthority ? await mount(instance, authority) : undefined,
    });
    const [zero, one, two] = instances as [Instance, Instance, Instance];
    const runAgent = async (instance: Instance, source?: string): Promise<void> => {
      await instance.stopAgent();
      await instance.startAgent(source);
      await untilReady(instance);
    };
    await untilHealthy(world, namespace, FORM_MS);
    await untilIdle(world, namespace);
    const released = await mkdtemp(join(tmpdir(), "released-"));
    t.teardown(() => rm(released, { recursive: true, force: true }));
    unpackReleasedSource("0.6.0", released);
    for (const instance of instances) await runAgent(instance, released);
    for (const instance of instances) await untilShellMode(instance, "REQUIRED");

    const primary = await untilHealthy(world, namespace, HEAL_MS);
    for (const instance of [zero, one]) await runAgent(instance);
    await untilReady(await failOver(namespace, instances, primary));
    t.pass("a failover and a rejoin beside an agent of the last release");
    await runAgent(two);
    const mode = hasAuthority ? "VERIFY_CA" : "REQUIRED";
    for (const instance of instances) await untilShellMode(instance, mode);
    await untilHealthy(world, namespace, HEAL_MS);
    t.pass(`every agent has ssl-mode=${mode}`);
    if (hasAuthority) return;

    // generateCertificates: true restarts the members one by one.
    const sources = (instance: Instance) => instance.pathOf(`config/${CERTIFICATE_SOURCES_FILE}`);
    for (const instance of instances) await writeFile(sources(instance), "generated,self-signed");
    for (const instance of [two, one, zero]) {
      await untilIdle(world, namespace);
      await instance.stopServer();
      await instance.stopAgent();
      await mount(instance, authority);
      await instance.initialise(silentLogger);
      await instance.startAgent();
      instance.startServer();
      await untilReady(instance);
    }
    for (const instance of instances) await rm(sources(instance));
    for (const instance of instances) await untilShellMode(instance, "VERIFY_CA");
    t.pass("the members get generated certificates, and then verify them");
  });
}

await t.test("a new source gets no password until its CA is pinned", TIMEOUT, async (t) => {
  const namespace = "pinning";
  const server = await startMysqld({ port: PORT + 8, serverId: 7 });
  t.teardown(() => server.destroy());
  await server.query("SET GLOBAL read_only = OFF, GLOBAL offline_mode = OFF");
  await server.query(`CREATE USER mover IDENTIFIED BY ${quoteSql(MOVER.password)}`);
  await server.query("GRANT REPLICATION SLAVE, REPLICATION CLIENT, SELECT ON *.* TO mover");
  const source = { ...sourceAt(server.port), insecureSkipTLSVerify: undefined };
  const spec = { replica: { enabled: true, source } };
  await startInstances(t, world, { namespace, members: 1, port: PORT, spec });
  const site = siteIn(world, namespace);
  await site.createSecret();

  const refused = /SourceUnreachable: .*no password is sent.* caBundle: ("[^"]+")/;
  const { replica } = await site.until(refused);
  const logins = "SELECT USER FROM performance_schema.users WHERE USER = 'mover'";
  t.strictSame(await server.query(logins), [], "the source has seen no login");
  const caBundle = JSON.parse(/caBundle: ("[^"]+")/.exec(replica?.message ?? "")?.[1] ?? "");
  await site.setReplica({ source: { caBundle } });
  await site.until(/Standby Following/);
  t.pass("the certificate in the refusal can be pinned");

  await site.setReplica({ source: { caBundle: null } });
  await site.until(refused);
  const status = { requiresTls: false, unverifiedSource: `${source.host}:${source.port}` };
  const patch = { body: { status }, subresource: "status" } as const;
  await world.client.of(clusters).patch({ namespace, name: "main" }, patch, LIMIT);
  await site.until(/Standby Following/);
  t.pass("a source of the last release needs no caBundle");
  await site.setReplica({ source: { host: "localhost" } });
  await site.until(refused);
  t.pass("another address is a new source");
});
