// The levels of the test suite: the files of each, their runtime and their parallelism.

import { existsSync, globSync } from "node:fs";
import process from "node:process";
import { endToEnd, longFaults } from "./test-clusters.ts";
import { NO_REPLAYS, REPLAYS, replaysDue } from "./replays.ts";
import {
  add,
  command,
  type Count,
  failed,
  type Files,
  NODE,
  run,
  runFiles,
  type Runtime,
  runTogether,
} from "./test-files.ts";

export type Level = {
  readonly name: string;
  /** Distinguishes the entries of a level whose parts run at different times. */
  readonly part?: string;
  /** A level calls `whenLast` once it leaves enough CPU for the next level to start. */
  readonly run: (whenLast: () => void) => Promise<Count>;
};

const UNIT = "test/unit/**/*.test.ts";
/** Tests of the client and the controller runtime, which run on every supported runtime. */
const ON_ALL_RUNTIMES = "test/contract/{kube,runtime}-*.test.ts";
/** The slowest of those. Outside the level `long`, they run only on the newest Node.js. */
const LONGEST = ["test/contract/kube-history-real.test.ts", "test/contract/kube-soak.test.ts"];
/** This test allows 2 s to reconnect, so it must not run while other files start API servers. */
const SILENCE = "test/contract/kube-silence-real.test.ts";
/** These can run beside the serial end-to-end tests. */
const CONTRACTS_WITHOUT_MYSQLD =
  "test/contract/{kube-*,runtime-*,crd,crd-name,chart,manual,alerts,exit,compile-cache}.test.ts";
/** These start mysqld, but measure no durations. They run beside the last end-to-end tests. */
const DATA_CONTRACTS = [
  "test/contract/{recovery-damage,copy}.test.ts",
  "test/contract/{applications,backup,backup-complete,backup-extract,binary-logs,dump}.test.ts",
];
/** For the tests that open thousands of connections to mysqld. */
const NODE_WITH_FAST_TLS: Runtime = {
  name: "node",
  argv: ["node", "--import=./scripts/fast-tls-preload.ts"],
};
const DENO: Runtime = {
  name: "deno",
  argv: ["deno", "run", "-A", "--quiet", "--preload", "scripts/deno-tap-preload.ts"],
};
const packaged = (name: string): Runtime => ({
  name,
  argv: [`node_modules/${name}-linux-x64/bin/node`],
});
/** The oldest supported Node.js. */
const NODE22 = packaged("node22");
/** The Node.js release with long-term support. */
const NODE24 = packaged("node24");
/** With autogroups, Linux shares CPU between sessions, and applies `nice` only within one. */
const NEW_SESSION = ["setsid", "setpriv", "--pdeathsig", "KILL"];
/** Runs a command at the lowest CPU priority. */
const NICE = existsSync("/proc/self/autogroup")
  ? [...NEW_SESSION, "sh", "-c", 'echo 19 >/proc/self/autogroup; exec "$@"', "sh"]
  : ["nice", "-n", "19"];
const atLowPriority = ({ name, argv }: Runtime): Runtime => ({ name, argv: [...NICE, ...argv] });
/** Keeps a test and its servers from using up the CPU share of the end-to-end tests' clients. */
const inOwnSession = ({ name, argv }: Runtime): Runtime => ({
  name,
  argv: [...NEW_SESSION, ...argv],
});

const UNIT_FILES = { patterns: [UNIT], limitSeconds: 900 };
/** With few cores, Go programs waste CPU on waking their other threads. */
const SERVERS = { jobs: 4, limitSeconds: 900, env: { GOMAXPROCS: "1" } };
/** These files mostly wait, for example for a START that fails after a minute. */
const MOSTLY_WAIT = { jobs: 7, limitSeconds: 900 };

/**
 * CPU-bound levels run in sequence, because in parallel they would only slow each other down. The
 * last end-to-end tests leave half of the CPU idle, so the levels after them start early. The
 * end-to-end tests measure write pauses and recovery times, so each later level must either run at
 * low priority, or in its own session. Tests with mysqld come late, after the tightest bounds.
 */
export const LEVELS: readonly Level[] = [
  { name: "check", run: () => command("npm run check", ["node", "scripts/check.ts"]) },
  { name: "simulation", run: simulationInBackground },
  { name: "contract", run: contract },
  { name: "integration", run: integration },
  { name: "e2e", run: endToEnd },
  { name: "operator", run: operator },
  { name: "contract", part: "without mysqld", run: contractWithoutMysqld },
  { name: "runtimes", run: onOtherRuntimes },
  { name: "contract", part: "data", run: dataContracts },
  { name: "crds", run: onOlderKubernetes },
  { name: "unit", run: () => runTogether({ ...UNIT_FILES, runtime: atLowPriority(NODE) }) },
  { name: "deno", run: onDeno },
  { name: "oldest", run: () => runTogether({ ...UNIT_FILES, runtime: atLowPriority(NODE22) }) },
  { name: "model", run: () => seeded("model", 2000) },
];

/** Runs only when named. It has more seeds and longer faults. */
export const LONG: readonly Level[] = [{ name: "long", run: long }];

/** Runs the first `seeds` seeds, unless the environment sets another number. */
function seeded(level: "model" | "simulation", seeds: number): Promise<Count> {
  const env = {
    [`${level.toUpperCase()}_SEEDS`]: String(seeds),
    ...process.env as Record<string, string>,
  };
  const patterns = [`test/${level}/*.test.ts`];
  return runFiles({ patterns, runtime: atLowPriority(NODE), jobs: 2, limitSeconds: 3600, env });
}

/** The simulation has a virtual clock, so it can wait for CPU that the other levels leave idle. */
function simulationInBackground(whenLast: () => void): Promise<Count> {
  whenLast();
  return seeded("simulation", 1000);
}

/** Runs the unit tests on Deno, to show that the source files that they load work there. */
async function onDeno(): Promise<Count> {
  const total = await command("deno check src", [...NICE, "deno", "check", "--quiet", "src"]);
  add(total, await runTogether({ ...UNIT_FILES, runtime: atLowPriority(DENO) }));
  return total;
}

/** Validates the CRDs as each older Kubernetes release does. contract/crd covers the newest. */
function onOlderKubernetes(): Promise<Count> {
  const files = globSync("deploy/crds/mysql*.yaml").sort();
  const argv = [...NICE, "fixtures/crd-versions/check.sh", ...files];
  return command("the CustomResourceDefinitions on Kubernetes 1.31 and later", argv);
}

let programs: Promise<Count> | undefined;

/**
 * Provides mysqld, etcd and Kubernetes if they are missing. That takes up to ten minutes, during
 * which levels that do not need them can run.
 */
export function buildPrograms(): Promise<Count> {
  const scripts = ["fixtures/kubernetes/root.sh", "scripts/get-kubernetes.sh"];
  return programs ??= Promise.all(scripts.map(async (script) => {
    const { code, output } = await run([script], { quiet: true });
    if (code === 0) return { passed: 0, failed: 0 };
    process.stdout.write(output);
    return failed([], `${script}: exit code ${code}`);
  })).then((counts) => counts.find((count) => count.failed > 0) ?? { passed: 0, failed: 0 });
}

/** Runs files that start real servers, once the programs are built. */
async function onServers(files: Files): Promise<Count> {
  const built = await buildPrograms();
  return built.failed > 0 ? built : await runFiles(files);
}

/**
 * Starts the slowest files first. The recordings are always replayed against a real MySQL Shell,
 * and against the stand-in only if their inputs have changed.
 */
async function contract(whenLast: () => void): Promise<Count> {
  const isReal = Boolean(process.env["REAL_MYSQLSH"]);
  const notePassed = isReal ? undefined : replaysDue();
  const patterns = [
    ...isReal || notePassed ? [REPLAYS] : [],
    ...isReal ? ["test/contract/long/*.test.ts"] : [],
    "test/contract/{replay,mysql-offline,backup-kills,mysql-fixed-settings}.test.ts",
    ...filesExcept(NO_REPLAYS, globSync([CONTRACTS_WITHOUT_MYSQLD, ...DATA_CONTRACTS])),
  ];
  const count = await onServers({
    ...MOSTLY_WAIT,
    patterns,
    runtime: NODE_WITH_FAST_TLS,
    whenLast,
  });
  if (count.failed === 0) notePassed?.();
  return count;
}

async function contractWithoutMysqld(): Promise<Count> {
  const files = { ...MOSTLY_WAIT, jobs: 2, runtime: inOwnSession(NODE) };
  const patterns = filesExcept(CONTRACTS_WITHOUT_MYSQLD, [SILENCE]);
  const total = await onServers({ ...files, patterns });
  add(total, await onServers({ ...files, patterns: [SILENCE] }));
  return total;
}

function dataContracts(whenLast: () => void): Promise<Count> {
  const runtime = inOwnSession(NODE_WITH_FAST_TLS);
  return onServers({ ...MOSTLY_WAIT, jobs: 2, patterns: DATA_CONTRACTS, runtime, whenLast });
}

function filesExcept(pattern: string, excluded: readonly string[]): string[] {
  return globSync(pattern).sort().filter((file) => !excluded.includes(file));
}

/**
 * Starts the slowest files first. cluster-script starts its own Kubernetes, so it runs well before
 * the end-to-end tests.
 */
function integration(whenLast: () => void): Promise<Count> {
  const patterns = [
    "test/integration/agent-{diverged,outage}.test.ts",
    "test/integration/agent.test.ts",
    "test/integration/agent-faults.test.ts",
    "test/integration/cluster-script.test.ts",
    "test/integration/agent-{drift,outage-backlog,switchover}.test.ts",
    "test/integration/agent-{scale-down,recreated,replica,topologies}.test.ts",
    "test/integration/agent-*.test.ts",
  ];
  return onServers({ ...SERVERS, patterns, runtime: NODE_WITH_FAST_TLS, whenLast });
}

function operator(): Promise<Count> {
  const patterns = ["test/integration/!(agent|agent-*|cluster-script).test.ts"];
  return onServers({ ...SERVERS, jobs: 2, patterns, runtime: inOwnSession(NODE) });
}

async function onOtherRuntimes(): Promise<Count> {
  const others = filesExcept(ON_ALL_RUNTIMES, [...LONGEST, SILENCE]);
  const total = await onRuntimes(others, NODE22, DENO);
  add(total, await onRuntimes([SILENCE], NODE22, DENO));
  return total;
}

/** Runs the files on further runtimes. The level `contract` runs them on the newest Node.js. */
async function onRuntimes(
  patterns: readonly string[],
  ...runtimes: readonly Runtime[]
): Promise<Count> {
  const total = { passed: 0, failed: 0 };
  const files = { ...MOSTLY_WAIT, jobs: 1, patterns };
  const counts = runtimes.map((runtime) => onServers({ ...files, runtime: inOwnSession(runtime) }));
  for (const count of await Promise.all(counts)) add(total, count);
  return total;
}

/** The fault tests mostly wait and the seeded tests are CPU-bound, so they run in parallel. */
async function long(): Promise<Count> {
  const [total, faults] = await Promise.all([longSeeds(), longFaults()]);
  add(total, faults);
  return total;
}

async function longSeeds(): Promise<Count> {
  const total = await onRuntimes([ON_ALL_RUNTIMES], NODE24);
  add(total, await onRuntimes(LONGEST, NODE22, DENO));
  const long = ["contract", "integration"].map((level) => `test/${level}/long/*.test.ts`);
  const patterns = [...long, REPLAYS];
  add(total, await onServers({ ...SERVERS, patterns, runtime: NODE }));
  add(total, await seeded("model", 10_000));
  add(total, await seeded("simulation", 10_000));
  add(total, await command("100,000 watch restarts", [...NICE, "node", "scripts/soak.ts"]));
  return total;
}
