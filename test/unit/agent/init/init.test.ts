import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import {
  type AgentInitOptions,
  writeMysqldStartupFiles,
  writeStartupSql,
} from "../../../../src/agent/init/init.ts";
import {
  instanceIdentityOf,
  parseAgentSettings,
  podNameOfMember,
} from "../../../../src/agent/settings.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import { passwordMatchesHash, SHA2_PLUGIN } from "../../../../src/mysql/accounts/password-hash.ts";

const POD = {
  clusterName: "main",
  podNamespace: "db",
  podName: "main-2",
  podUid: "uid",
  clusterDomain: "cluster.local",
  port: 3306,
};

function options(root: string, settings: object = {}): AgentInitOptions {
  return {
    identity: instanceIdentityOf(POD),
    settings: parseAgentSettings(JSON.stringify({ leaseName: "main-agent", ...settings })),
    runDirectory: join(root, "run"),
    agentDirectory: join(root, "own"),
    volumeDirectory: "/var/lib/mysql",
    temporaryDirectory: "/tmp",
    userConfigFiles: [join(root, "user.cnf"), join(root, "missing.cnf")],
    rootPasswordFile: join(root, "root"),
    agentPasswordFile: join(root, "agent"),
    tlsDirectory: "/etc/ssl/mysql",
    log: silentLogger,
  };
}

const FILES = {
  root: "root-pw\n",
  agent: "agent-pw",
  "user.cnf": "[mysqld]\nsort_buffer_size=1M\n",
};

t.test("writeMysqldStartupFiles() writes the instance's files, and is idempotent", async (t) => {
  const root = t.testdir({ ...FILES, run: {} });
  await writeMysqldStartupFiles(options(root));
  const read = (name: string): string => readFileSync(join(root, "run", name), "utf8");
  const names = [
    "first-start.sql",
    "init.sql",
    "restored.sql",
    "take-over.sql",
    "initialize.cnf",
    "initialize.sh",
    "my.cnf",
    "mysqld.sh",
    "own.cnf",
    "sizes",
  ];
  t.same(readdirSync(join(root, "run")).sort(), names.toSorted());
  t.match(read("my.cnf"), /^server_id = 1002$/m);
  t.match(read("my.cnf"), /^report_host = main-2\.main\.db\.svc\.cluster\.local$/m);
  t.match(read("my.cnf"), /^sort_buffer_size = 1M$/m);
  t.match(read("my.cnf"), /^super_read_only = ON$/m);
  t.notMatch(read("initialize.cnf"), /super_read_only|plugin_load_add|loose_/);
  t.match(read("../own/client.cnf"), /^password="agent-pw"$/m);
  t.equal(statSync(join(root, "own/client.cnf")).mode & 0o777, 0o600);
  const [, hash = ""] = /'root'@'%' IDENTIFIED .* AS '(.*?)'/.exec(read("init.sql")) ?? [];
  t.ok(
    passwordMatchesHash(SHA2_PLUGIN, hash, "root-pw"),
    "without the line break at the end",
  );
  const before = names.map(read);
  await writeMysqldStartupFiles(options(root));
  t.same(names.map(read), before);
});

t.test("mysqld can read no password", async (t) => {
  const root = t.testdir({ ...FILES, run: {}, own: {}, tls: { "ca.crt": "authority\n" } });
  const given = { ...options(root, { tls: true }), tlsDirectory: join(root, "tls") };
  await writeMysqldStartupFiles(given);
  t.same(readdirSync(join(root, "own")).sort(), ["authorities.crt", "client.cnf", "shell"]);
  const shared = () => readdirSync(join(root, "run"));
  for (const name of shared()) {
    t.notMatch(readFileSync(join(root, "run", name), "utf8"), /root-pw|agent-pw/, name);
  }
  await writeStartupSql(given, "agent-pw");
  t.same(shared().filter((name) => name.endsWith(".sql")), ["first-start.sql"]);
  t.notMatch(readFileSync(join(root, "run/first-start.sql"), "utf8"), /root|agent-pw/);
});

t.test("writeMysqldStartupFiles() configures the server and the client for TLS", async (t) => {
  const root = t.testdir({ ...FILES, run: {}, tls: { "ca.crt": "authority\n" } });
  const tlsDirectory = join(root, "tls");
  await writeMysqldStartupFiles({ ...options(root, { tls: true }), tlsDirectory });
  t.match(readFileSync(join(root, "run/my.cnf"), "utf8"), `\nssl_cert = ${tlsDirectory}/tls.crt\n`);
  t.equal(readFileSync(join(root, "own/authorities.crt"), "utf8"), "authority\n");
  t.match(readFileSync(join(root, "own/client.cnf"), "utf8"), /ssl-mode=VERIFY_CA/);
});

t.test("writeMysqldStartupFiles() reports an empty or missing password file", async (t) => {
  const root = t.testdir({ ...FILES, root: "\n", run: {} });
  await t.rejects(writeMysqldStartupFiles(options(root)), /root: it is empty/);
  const missing = t.testdir({ run: {}, root: "x" });
  await t.rejects(writeMysqldStartupFiles(options(missing)), /ENOENT.*agent/);
});

t.test("instanceIdentityOf() derives the ordinal and the member addresses from the Pod's name", (t) => {
  const identity = instanceIdentityOf(POD);
  t.equal(identity.ordinal, 2);
  const host = "main-1.main.db.svc.cluster.local";
  t.same(identity.endpointOf(1), { host, port: 3306 });
  t.equal(podNameOfMember(identity, { host, port: 3306 }), "main-1");
  t.equal(podNameOfMember(identity, { host: "other", port: 3306 }), undefined);
  t.throws(() => instanceIdentityOf({ ...POD, podName: "main" }), /does not end in an ordinal/);
  t.throws(() => parseAgentSettings("{}"));
  t.end();
});
