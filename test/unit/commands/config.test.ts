// Command-line parsing: defaults, precedence, and errors that name the flag and the allowed values.

import t from "tap";
import {
  OPERATOR_CONFIG_FILE,
  OPERATOR_VERSION,
  operatorFlags,
  parseCommandLine,
  type ParsedCommand,
  RESOLV_CONF_PATH,
  UsageError,
} from "../../../src/commands/config.ts";
import { agentFlagDefinitions } from "../../../src/commands/agent/flags.ts";

const agentFlags: typeof operatorFlags = Object.values(agentFlagDefinitions);

type Line = {
  readonly args: readonly string[];
  readonly env?: Record<string, string>;
  readonly file?: string;
  /** The Pod's resolv.conf. */
  readonly resolver?: string;
};

function parse({ args, env = {}, file, resolver }: Line): ParsedCommand {
  const files = new Map([[OPERATOR_CONFIG_FILE, file], [RESOLV_CONF_PATH, resolver]]);
  return parseCommandLine({ args, env, readFile: (path) => files.get(path) });
}

const IMAGE = "--mysql-agent-image=registry.example/op:1";
const AGENT = { MYSQL_CLUSTER_NAME: "main", POD_NAMESPACE: "db", POD_NAME: "main-0" };

const values: (Line & { name: string; config: Record<string, unknown> })[] = [
  {
    name: "defaults",
    args: ["operator", IMAGE],
    config: {
      watchNamespaces: [],
      workers: 5,
      leaderElect: true,
      minResyncPeriodMs: 600_000,
      clusterDomain: "cluster.local",
      metricsAddress: { address: "::", port: 8080 },
      healthAddress: { address: "::", port: 8081 },
      logLevel: "info",
      logFormat: "json",
      mysqlAgentImage: "registry.example/op:1",
      mysqlServerImage: undefined,
    },
  },
  {
    name: "a flag with its value as the next argument",
    args: ["operator", IMAGE, "--workers", "7"],
    config: { workers: 7 },
  },
  {
    name: "underscores for dashes",
    args: ["operator", "--mysql_agent_image=a/b:1"],
    config: { mysqlAgentImage: "a/b:1" },
  },
  {
    name: "a value like a flag",
    args: ["run", IMAGE, "--hostname", "-a_b"],
    config: { hostname: "-a_b" },
  },
  { name: "one dash", args: ["operator", IMAGE, "-workers=7"], config: { workers: 7 } },
  {
    name: "a boolean without a value",
    args: ["operator", IMAGE, "--leader-elect", "--workers=2"],
    config: { leaderElect: true, workers: 2 },
  },
  {
    name: "a boolean set to false",
    args: ["operator", IMAGE, "--leader-elect=false"],
    config: { leaderElect: false },
  },
  {
    name: "both ways to name namespaces",
    args: ["operator", IMAGE, "--namespace=b", "--watch-namespaces=c, a,b"],
    config: { watchNamespaces: ["a", "b", "c"] },
  },
  {
    name: "an IPv6 address and an empty host",
    args: ["operator", IMAGE, "--health-address=[::1]:0", "--metrics-address=:9"],
    config: {
      healthAddress: { address: "::1", port: 0 },
      metricsAddress: { address: "::", port: 9 },
    },
  },
  {
    name: "the original operator's --v flag",
    args: ["operator", IMAGE, "--v=4"],
    config: { logLevel: "debug" },
  },
  {
    name: "the configuration file",
    args: ["operator"],
    file:
      "images: {mysqlAgent: a/b, defaultMysqlServer: c/d}\nminResyncPeriod: 1h30m\nnamespace: x\n",
    config: {
      mysqlAgentImage: "a/b",
      mysqlServerImage: "c/d",
      minResyncPeriodMs: 5_400_000,
      watchNamespaces: ["x"],
    },
  },
  {
    name: "a flag overrides the environment, which overrides the file",
    args: ["operator", "--hostname=flag"],
    env: { OPERATOR_IMAGE: "env/op:1", POD_NAME: "env" },
    file: "images: {mysqlAgent: file/op}\nhostname: file\n",
    config: { hostname: "flag", mysqlAgentImage: "env/op:1" },
  },
  {
    name: "an empty variable is ignored",
    args: ["operator", IMAGE],
    env: { CLUSTER_DOMAIN: "" },
    config: { clusterDomain: "cluster.local" },
  },
  {
    name: "in a Pod, the domain and the agent image default to the Pod's own",
    args: ["operator"],
    env: { OPERATOR_IMAGE: "", POD_NAME: "operator-0", POD_NAMESPACE: "ops" },
    resolver: "nameserver 10.96.0.10\nsearch ops.svc.corp.example svc.corp.example corp.example\n",
    config: {
      clusterDomain: "corp.example",
      mysqlAgentImage: undefined,
      ownPod: { name: "operator-0", namespace: "ops" },
    },
  },
  {
    name: "--cluster-domain overrides the Pod's domain",
    args: ["operator", IMAGE, "--cluster-domain=told"],
    resolver: "search ops.svc.corp.example svc.corp.example corp.example",
    config: { clusterDomain: "told" },
  },
  {
    name: "a host outside Kubernetes",
    args: ["operator", IMAGE],
    resolver: "search office.example svcs.example\noptions ndots:5",
    config: { clusterDomain: "cluster.local" },
  },
  {
    name: "MYSQL_AGENT_VERSION as the agent's tag, as in the original operator",
    args: ["operator", "--mysql-agent-image=host:5000/agent"],
    env: { MYSQL_AGENT_VERSION: "0.3.0" },
    config: { mysqlAgentImage: "host:5000/agent:0.3.0" },
  },
  {
    name: "the agent, from its environment",
    args: ["agent", "run"],
    env: { ...AGENT, POD_UID: "u" },
    config: {
      clusterName: "main",
      podNamespace: "db",
      podName: "main-0",
      podUid: "u",
      healthAddress: "::",
      healthPort: 10_512,
      port: 3306,
      runDirectory: "/run/mysql-operator",
      agentDirectory: "/run/mysql-agent",
      volumeDirectory: "/var/lib/mysql",
      rootPasswordFile: "/etc/mysql-operator/root/password",
    },
  },
  {
    name: "the agent, from the original operator's flags",
    args: [
      "agent",
      "init",
      "--cluster-name=c",
      "--namespace=n",
      "--hostname=c-1",
      "--address=127.0.0.1",
    ],
    config: { clusterName: "c", podNamespace: "n", podName: "c-1", healthAddress: "127.0.0.1" },
  },
  {
    // Agents of one version run in Pods of another, so these must never change.
    name: "the agent's paths and ports are those of earlier releases",
    args: ["agent", "run"],
    env: AGENT,
    config: {
      runDirectory: "/run/mysql-operator",
      volumeDirectory: "/var/lib/mysql",
      configDirectory: "/etc/mysql-operator/config",
      userConfigFile: "/etc/mysql-operator/user/my.cnf",
      rootPasswordFile: "/etc/mysql-operator/root/password",
      agentPasswordFile: "/etc/mysql-operator/agent/password",
      tlsDirectory: "/etc/ssl/mysql",
      healthPort: 10_512,
      port: 3306,
    },
  },
];

for (const { name, config, ...line } of values) {
  t.test(`parseCommandLine(): ${name}`, async (t) => {
    const command = parse(line);
    if (command.type === "print") throw new Error(command.text);
    const given = command.config as Record<string, unknown>;
    const chosen = Object.fromEntries(Object.keys(config).map((key) => [key, given[key]]));
    t.strictSame(chosen, config);
  });
}

const refusals: (Line & { name: string; says: RegExp })[] = [
  { name: "no command", args: [], says: /No command given\nUsage:/ },
  { name: "an unknown command", args: ["serve"], says: /Unknown command "serve"/ },
  {
    name: "an unknown agent command",
    args: ["agent", "stop"],
    says: /"stop": expected one of init, run/,
  },
  {
    name: "an unknown flag",
    args: ["operator", "--wat=1"],
    says: /--wat: expected one of --namespace, /,
  },
  { name: "an argument that is not a flag", args: ["operator", "x"], says: /argument "x"/ },
  {
    name: "a flag without its value",
    args: ["operator", "--workers"],
    says: /--workers has no value/,
  },
  {
    name: "an unknown feature",
    args: ["operator", IMAGE, "--features=backup"],
    says: /--features is invalid: .* there is no feature "backup": use all, core, or/,
  },
  {
    name: "a feature without the one that it requires",
    args: ["operator", IMAGE, "--features=archive"],
    says: /--features is invalid: .* archive requires backups/,
  },
  {
    name: "a number out of range",
    args: ["operator", IMAGE, "--workers=0"],
    says: /--workers.*from 1 to 100/,
  },
  {
    name: "an invalid number",
    args: ["operator", IMAGE, "--workers=many"],
    says: /"many" is not a whole number/,
  },
  {
    name: "an invalid duration",
    args: ["operator", IMAGE, "--min-resync-period=9"],
    says: /--min-resync-period.*30s/,
  },
  {
    name: "an invalid boolean",
    args: ["operator", IMAGE, "--leader-elect=yes"],
    says: /--leader-elect.*true or false/,
  },
  {
    name: "an invalid address",
    args: ["operator", IMAGE, "--health-address=8081"],
    says: /--health-address.*:8080/,
  },
  {
    name: "an invalid port",
    args: ["operator", IMAGE, "--health-address=:99999"],
    says: /--health-address/,
  },
  {
    name: "an invalid log level",
    args: ["operator", IMAGE, "--log-level=trace"],
    says: /--log-level.*debug, info/,
  },
  {
    name: "an invalid domain",
    args: ["operator", IMAGE, "--cluster-domain=a b"],
    says: /--cluster-domain.*DNS domain/,
  },
  {
    name: "a missing agent image",
    args: ["operator"],
    says: /--mysql-agent-image.*required.*OPERATOR_IMAGE/,
  },
  {
    name: "an invalid environment variable",
    args: ["operator", IMAGE],
    env: { CLUSTER_DOMAIN: "-" },
    says: /--cluster-domain \(from CLUSTER_DOMAIN\)/,
  },
  {
    name: "a bad value in the file",
    args: ["operator", IMAGE],
    file: "minResyncPeriod: soon\n",
    says: /"minResyncPeriod" in .*mysql-operator-config\.yaml is invalid: "soon"/,
  },
  {
    name: "a file that is not YAML",
    args: ["operator", IMAGE],
    file: "a: [",
    says: /Cannot read .* as YAML/,
  },
  {
    name: "a Pod name without an ordinal",
    args: ["agent", "run"],
    env: { ...AGENT, POD_NAME: "main" },
    says: /--hostname.*ordinal/,
  },
  {
    name: "an agent without its Cluster",
    args: ["agent", "run"],
    says: /--cluster-name.*required/,
  },
];

for (const { name, says, ...line } of refusals) {
  t.test(`parseCommandLine() refuses ${name}`, async (t) => {
    t.throws(() => parse(line), { constructor: UsageError, message: says });
  });
}

t.test("help and version are printed", async (t) => {
  t.strictSame(parse({ args: ["version"] }), { type: "print", text: OPERATOR_VERSION });
  t.strictSame(parse({ args: ["operator", "version"] }), { type: "print", text: OPERATOR_VERSION });
  for (const [role, flags] of [["operator", operatorFlags], ["agent run", agentFlags]] as const) {
    const command = parse({ args: [...role.split(" "), "--help"] });
    if (command.type !== "print") throw new Error(`${role} --help runs`);
    for (const { name, description } of flags) {
      t.match(command.text, `--${name} `);
      t.ok(command.text.includes(description), name);
    }
  }
});

t.test("durations have their unit in the field's name", async (t) => {
  for (const { name, type, unit } of [...operatorFlags, ...agentFlags]) {
    if (type === "duration") t.equal(unit, "ms", name);
  }
});
