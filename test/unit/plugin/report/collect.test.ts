// Plants secrets in everything that `kubectl mysql report` reads.

import { globSync, readFileSync, statSync } from "node:fs";
import t from "tap";
import { parse } from "yaml";
import { AGENT_REPORT_ANNOTATION, CLUSTER_LABEL } from "../../../../src/api/labels.ts";
import { type Kubectl, KubectlError } from "../../../../src/plugin/kubectl.ts";
import { collectReport } from "../../../../src/plugin/report/collect.ts";
import { REPORT_COMMAND } from "../../../../src/plugin/report/definition.ts";
import { filterValue } from "../../../../src/plugin/report/filter.ts";
import { filterMessage } from "../../../../src/plugin/report/wording.ts";
import { Chance } from "../../../model/random.ts";

const [S, PIN] = ["hunter2", 73519046];
const PLANTED = /hunter2|73519046|UPDATE|salaries/;
const SQL = `UPDATE salaries SET pin = ${PIN}, word = '${S}'`;
const URL = `https://user:${S}@127.0.0.1/${S}?sig=${S}`;
const TIME = "2026-01-02T03:04:05Z";
const OWN = "the archived logs cannot be applied";
const message = `${OWN}: error 1062 on main-0 ${S} ${URL} id=${PIN} ${SQL}`;
const conditions = [{ type: "Ready", reason: "NoQuorum", lastTransitionTime: TIME, message }];
const map = { name: S, message: S, version: S, pin: PIN };
const container = {
  name: "side",
  image: "mysql:9.7.4",
  command: [S],
  args: [`-p${S}`, PIN],
  env: [{ name: "A", value: S }, { name: "B", value: PIN }],
  lifecycle: { postStart: { exec: { command: [SQL] } } },
  livenessProbe: { httpGet: { path: `/${S}`, httpHeaders: [{ name: "X", value: S }] } },
};
const volumes = [{ name: "v", csi: { volumeAttributes: map }, flexVolume: { options: map } }];
const storageProvider = { s3: { endpoint: URL, proxy: URL, prefix: S }, azure: { endpoint: URL } };
const spec = {
  ...{ members: 3, sidecars: [container], volumes, initSql: [SQL], futureField: S },
  mysqld: { init_connect: SQL, report_password: PIN, version: S, max_connections: 500 },
  podMetadata: { labels: map, annotations: map },
  replica: { source: { host: `user:${S}@127.0.0.1` } },
  repository: URL,
  archive: { storageProvider },
};
const agentReport = {
  ...{ state: "Offline", findings: conditions, waiting: { message }, archive: message },
  ...{ obstacles: [message], replica: { cutover: message } },
  applications: { repairs: [{ what: SQL }] },
};
const annotations = {
  ...map,
  "kubectl.kubernetes.io/last-applied-configuration": JSON.stringify({ spec }),
  "mysql.oracle.com/result": message,
  [AGENT_REPORT_ANNOTATION]: JSON.stringify(agentReport),
};
const object = (kind: string, name: string, more: object, metadata: object = {}) => ({
  kind,
  metadata: {
    ...{ name, uid: name, namespace: "db", annotations, managedFields: [{ [S]: {} }] },
    ...{ labels: { ...map, [CLUSTER_LABEL]: "main" }, ...metadata },
  },
  status: { conditions },
  ...more,
});
const ended = { terminated: { reason: "OOMKilled", exitCode: 137, message } };
const statusOf = (name: string) => ({ name, state: ended, lastState: ended });
const agent = { name: "agent", image: "mysql:9.7.4", args: ["agent", "run"] };
const config = { name: "config", args: ["agent", "init", "--config-hash=1"] };
const injected = { ...agent, name: "injected", args: ["run", "--all"] };
const pod = {
  spec: { containers: [container, agent, injected], initContainers: [container, config], volumes },
  status: {
    message,
    initContainerStatuses: [statusOf("config")],
    containerStatuses: ["mysql", "agent", "side", "injected"].map(statusOf),
  },
};
const verification = {
  report: { differences: [{ detail: `id ${PIN} to ${S}`, excerpts: { "main-0": [SQL] } }] },
};
const status = { conditions, lastValidSpec: JSON.stringify(spec), verification };
const record = (fields: object) => JSON.stringify({ time: TIME, level: "info", ...fields });
const LOG = [
  `${TIME} 7 [ERROR] [MY-010584] [Repl] Duplicate entry '${S}' for key 'a'. Query: ${SQL}`,
  `${TIME} 0 [Warning] [MY-011493] [Repl] Plugin group_replication reported: 'Member ${S} has become unreachable.'`,
  `${TIME} 6 [Note] [MY-010454] [Server] A temporary password is generated for root@localhost: ${S}`,
  `Query (7f00): ${SQL}`,
  ` 0: len 7; hex ${PIN}; asc ${S};;`,
  JSON.stringify({ name: S, [S]: PIN }),
  record({ msg: "slow query", statement: SQL, seconds: 12 }),
  record({ msg: "replayed", err: message, url: URL, value: PIN }),
  record({ msg: message, name: S, pin: PIN }),
  `${TIME} INFO  slow query statement="${SQL}" word=${S}`,
  record({ msg: "slow query", statement: SQL }).slice(0, -3),
].join("\n");
const FOREIGN_LOG = `${record({ msg: "read salaries", pin: PIN })}\n${TIME} INFO  read salaries`;

function itemsOf(resource: string): object[] {
  if (resource === "events") {
    return [object("Event", "e", { involvedObject: { name: "main" }, reason: "BackOff", message })];
  }
  if (resource.startsWith("mysql")) {
    const spec = { cluster: { name: "main" }, storageProvider };
    return [object(resource, resource, { spec }, { labels: map })];
  }
  if (resource !== "pods") return [object(resource, resource, { spec: { template: pod } })];
  const ownerReferences = [{ kind: "Job", uid: "jobs.batch" }];
  return [
    object("Pod", "main-0", pod),
    object("Pod", "job-a", pod, { labels: map, ownerReferences }),
    object("Pod", "unrelated", pod, { labels: map }),
  ];
}

/** `errors` has kubectl's message for the command lines that match each pattern. */
function kubectlWith(errors: Record<string, string> = {}) {
  const calls: string[] = [];
  function run(args: readonly string[]): string {
    const [line, resource = ""] = [args.join(" "), args[1]];
    calls.push(line);
    const error = Object.entries(errors).find(([pattern]) => RegExp(pattern).test(line));
    if (error) throw new KubectlError(error[1]);
    if (/container=(mysql|injected)/.test(line)) return `${LOG}\n${FOREIGN_LOG}`;
    if (args[0] === "logs") return LOG;
    if (resource === "--raw") return JSON.stringify({ gitVersion: "v1.34.1", platform: S });
    if (args[2] === "main") return JSON.stringify(object("Cluster", "main", { spec, status }));
    const items = /--selector/.test(line) ? [object("Pod", "operator-a", pod)] : itemsOf(resource);
    return JSON.stringify({ items });
  }
  return { calls, kubectl: { run } as Kubectl };
}

t.test("the file has what a bug report needs, and no planted value", async (t) => {
  const { calls, kubectl } = kubectlWith();
  const file = `${t.testdir({})}/report.yaml`;
  const run = () => REPORT_COMMAND.run(kubectl, ["main", file], {});
  t.match(await run(), { text: /^Wrote / });
  const text = readFileSync(file, "utf8");
  t.strictSame(text.split("\n").filter((line) => PLANTED.test(line)), []);
  t.notMatch(calls.join("\n"), /secret|configmap|container=side|unrelated/i);
  const { events, logs, objects, versions } = parse(text);
  t.match(versions, { plugin: /^\d/, kubernetes: "v1.34.1", images: ["mysql:9.7.4"] });
  t.equal(objects.length, 14);
  const kept = "[redacted] error 1062 [redacted]";
  t.has(objects[0], {
    metadata: { annotations: { [AGENT_REPORT_ANNOTATION]: { state: "Offline" } } },
    spec: { mysqld: { max_connections: 500 } },
    status: { conditions: [{ ...conditions[0], message: kept }], lastValidSpec: { members: 3 } },
  });
  t.match(text, /reason: OOMKilled\s+exitCode: 137/);
  t.has(events, [{ reason: "BackOff", message: kept }]);
  t.match(logs, {
    "main-0/mysql (previous)": /MY-010584\] \[Repl\] Duplicate entry.*\n.*has become unreachable/,
    "main-0/agent": '"msg":"slow query","statement":"[redacted]","seconds":12',
    "job-a/config": `"msg":"replayed","err":"${kept}"`,
    "operator-a/agent": "INFO  slow query [redacted]",
  });
  t.equal(statSync(file).mode & 0o777, 0o600);
  t.match(await run(), { code: 1, text: /already exists/ });
});

t.test("missing permissions and CRDs are listed, and the rest is reported", async (t) => {
  const { kubectl } = kubectlWith({
    "mysqlclusters|events|--all-namespaces": `Error from server (Forbidden): User "${S}"`,
    "mysqlusers": `error: the server doesn't have a resource type "mysqlusers"`,
    "main-0 --container=agent.*--previous": `${URL}: connection refused`,
  });
  const report = collectReport(kubectl, "main");
  t.strictSame(report.missing, {
    "mysqlclusters.mysql.oracle.com": "forbidden",
    "mysqlusers.mysql.oracle.com": "not installed",
    "events": "forbidden",
    "log main-0/agent (previous)": "[redacted] connection refused",
  });
  t.hasProps(report.logs, ["main-0/mysql", "operator-a/agent"]);
  t.notMatch(JSON.stringify(report), PLANTED);
});

t.test("without anything to report, kubectl's error is passed on", async (t) => {
  t.throws(() => collectReport(kubectlWith({ main: "NotFound" }).kubectl, "main"), /NotFound/);
  t.throws(() => collectReport(kubectlWith({ ".": "Forbidden" }).kubectl, "main"), /Forbidden/);
});

t.test("no surrounding text lets a value through", async (t) => {
  const parts = [OWN, "main-0", "error", "not found", S, PIN, SQL, URL, "пароль"];
  const signs = [..." '\"`\n=:(.-\\", ""];
  const chance = new Chance(1);
  const texts = Array.from(
    { length: 2000 },
    () => Array.from({ length: 6 }, () => `${chance.of(parts)}${chance.of(signs)}`).join(""),
  );
  const leaks = (text: string) => PLANTED.test(text) || /[^ -~]/.test(text);
  t.strictSame(texts.map(filterMessage).filter(leaks), []);
  t.equal(filterMessage("Duplicate entry 'a' not found'"), "Duplicate entry [redacted]");
  t.equal(filterMessage("code 1234-5678 a/Forbidden"), "[redacted]");
});

t.test("a failover can be followed from the history and the operator's log", async (t) => {
  const kept = {
    history: [{ name: "main-0", from: "Online primary", to: "Down" }],
    record: { condition: "Available", from: "True AsExpected", to: "False NoPrimary" },
    maintenanceWindow: { days: ["Sunday"], start: "02:00", duration: "4h" },
  };
  t.strictSame(filterValue(kept), kept);
  t.strictSame(filterValue({ from: URL, to: SQL }), { from: "[redacted]", to: "[redacted]" });
});

t.test("log messages are constants, because a report keeps them", async (t) => {
  const sources = globSync("src/**/*.ts").map((path) => readFileSync(path, "utf8")).join("\n");
  const calls =
    /\b(?:log|logger)\??(?:\.(?:debug|info|warn|error)|\[.*?\])\(\s*(?:\w+ \? )?("[^"]*"|`[^`]*`|[^,)]*)/g;
  const messages = new Set(sources.matchAll(calls).map(([, message = ""]) => message));
  t.ok(messages.size > 150);
  const others = [...messages].filter((one) => !one.startsWith('"'));
  // Each of these takes one of a few constants.
  t.strictSame(others.sort(), [
    "`${command.type} failed`",
    "`cannot check what would block ${this.#subject}`",
    "activity",
  ]);
});
