// The levels of the test suite: which files each runs, on what, how many at a time.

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
  run,
  runFiles,
  type Runtime,
  runTogether,
} from "./test-files.ts";

export type Level = {
  readonly name: string;
  /** Calls this once it leaves the processors some time; at its end at the latest it does. */
  readonly run: (whenLast: () => void) => Promise<Count>;
};

const UNIT = "test/unit/**/*.test.ts";
/** What the client and the runtime must do on every runtime that the product may run on. */
const ON_ALL_RUNTIMES = "test/contract/{kube,runtime}-*.test.ts";
/** Those of them that mostly keep the servers busy: only the newest runs them for every commit. */
const LONGEST = ["test/contract/kube-history-real.test.ts", "test/contract/kube-soak.test.ts"];
/** It has 2 s to reconnect, so it does not run while other files start their API servers. */
const SILENCE = "test/contract/kube-silence-real.test.ts";
const NODE: Runtime = { name: "node", argv: ["node"] };
const DENO: Runtime = {
  name: "deno",
  argv: ["deno", "run", "-A", "--quiet", "--preload", "scripts/deno-tap-preload.ts"],
};
const packaged = (name: string): Runtime => ({
  name,
  argv: [`node_modules/${name}-linux-x64/bin/node`],
});
/** The oldest Node.js that is supported. */
const NODE22 = packaged("node22");
/** The one with long-term support. */
const NODE24 = packaged("node24");
/** With what the others leave of the processors: Linux shares them out by sessions, and by priority only within one. */
const NICE = existsSync("/proc/self/autogroup")
  ? [
    ...["setsid", "setpriv", "--pdeathsig", "KILL"],
    ...["sh", "-c", 'echo 19 >/proc/self/autogroup; exec "$@"', "sh"],
  ]
  : ["nice", "-n", "19"];
const beside = ({ name, argv }: Runtime): Runtime => ({ name, argv: [...NICE, ...argv] });

const UNIT_BESIDE = { patterns: [UNIT], limitSeconds: 900 };
const SERVERS = { jobs: 4, limitSeconds: 900 };
/** They wait for most of their time: for a START that fails after a minute, for a silent server. */
const MOSTLY_WAIT = { jobs: 7, limitSeconds: 900 };

/**
 * What needs the processors runs one level after the other: files beside each other only slow each other down. The last
 * end-to-end tests leave half of them idle, and the levels after them take that.
 */
export const LEVELS: readonly Level[] = [
  { name: "check", run: () => command("npm run check", ["node", "scripts/check.ts"]) },
  { name: "contract", run: contract },
  { name: "integration", run: integration },
  { name: "e2e", run: endToEnd },
  { name: "operator", run: operator },
  { name: "crds", run: onOlderKubernetes },
  { name: "unit", run: () => runTogether({ ...UNIT_BESIDE, runtime: beside(NODE) }) },
  { name: "simulation", run: () => seeded("simulation", 1000) },
  { name: "deno", run: onDeno },
  { name: "oldest", run: () => runTogether({ ...UNIT_BESIDE, runtime: beside(NODE22) }) },
  { name: "model", run: () => seeded("model", 2000) },
  {
    name: "runtimes",
    run: async () => {
      const apart = [...LONGEST, SILENCE];
      const others = globSync(ON_ALL_RUNTIMES).sort().filter((file) => !apart.includes(file));
      const total = await onRuntimes(others, NODE22, DENO);
      add(total, await onRuntimes([SILENCE], NODE22, DENO));
      return total;
    },
  },
];

/** Not run unless it is named: more seeds, longer faults. */
export const LONG: readonly Level[] = [{ name: "long", run: long }];

/** The first `seeds` of them, unless the environment says otherwise. */
function seeded(level: "model" | "simulation", seeds: number): Promise<Count> {
  const env = {
    [`${level.toUpperCase()}_SEEDS`]: String(seeds),
    ...process.env as Record<string, string>,
  };
  const patterns = [`test/${level}/*.test.ts`];
  return runFiles({ patterns, runtime: beside(NODE), jobs: 2, limitSeconds: 3600, env });
}

/** The unit tests once more on Deno: every file under src that they reach runs there. */
async function onDeno(): Promise<Count> {
  const total = await command("deno check src", [...NICE, "deno", "check", "--quiet", "src"]);
  add(total, await runTogether({ ...UNIT_BESIDE, runtime: beside(DENO) }));
  return total;
}

/** The schema as each older release validates it; contract/crd asks the newest. */
function onOlderKubernetes(): Promise<Count> {
  const files = globSync("deploy/crds/mysql*.yaml").sort();
  const argv = [...NICE, "fixtures/crd-versions/check.sh", ...files];
  return command("the CustomResourceDefinitions on Kubernetes 1.31 and later", argv);
}

let programs: Promise<Count> | undefined;

/** mysqld, etcd and Kubernetes, made once where they are missing: up to ten minutes, beside whatever needs none of them. */
export function buildPrograms(): Promise<Count> {
  const scripts = ["fixtures/kubernetes/root.sh", "scripts/get-kubernetes.sh"];
  return programs ??= Promise.all(scripts.map(async (script) => {
    const { code, output } = await run([script], { quiet: true });
    if (code === 0) return { passed: 0, failed: 0 };
    process.stdout.write(output);
    return failed([], `${script}: exit code ${code}`);
  })).then((counts) => counts.find((count) => count.failed > 0) ?? { passed: 0, failed: 0 });
}

/** Files that start real servers. */
async function onServers(files: Files): Promise<Count> {
  const built = await buildPrograms();
  return built.failed > 0 ? built : await runFiles(files);
}

/** The longest first. A real MySQL Shell answers every recording, the stand-in only when it may answer otherwise than before. */
async function contract(whenLast: () => void): Promise<Count> {
  const isReal = Boolean(process.env["REAL_MYSQLSH"]);
  const notePassed = isReal ? undefined : replaysDue();
  const patterns = [
    ...isReal || notePassed ? [REPLAYS] : [],
    ...isReal ? ["test/contract/long/*.test.ts"] : [],
    "test/contract/{replay,mysql-offline,backup-kills}.test.ts",
    NO_REPLAYS,
  ];
  const count = await onServers({ ...MOSTLY_WAIT, patterns, runtime: NODE, whenLast });
  if (count.failed === 0) notePassed?.();
  return count;
}

/** The longest first. */
function integration(whenLast: () => void): Promise<Count> {
  const patterns = [
    "test/integration/agent-{diverged,outage}.test.ts",
    "test/integration/agent.test.ts",
    "test/integration/agent-*.test.ts",
  ];
  return onServers({ ...SERVERS, patterns, runtime: NODE, whenLast });
}

function operator(whenLast: () => void): Promise<Count> {
  const patterns = ["test/integration/!(agent|agent-*).test.ts"];
  return onServers({ ...SERVERS, jobs: 2, patterns, runtime: NODE, whenLast });
}

/** The newest Node.js has run them in `contract`. */
async function onRuntimes(
  patterns: readonly string[],
  ...runtimes: readonly Runtime[]
): Promise<Count> {
  const total = { passed: 0, failed: 0 };
  const jobs = Math.ceil(MOSTLY_WAIT.jobs / runtimes.length);
  const counts = runtimes.map((runtime) => onServers({ ...MOSTLY_WAIT, jobs, patterns, runtime }));
  for (const count of await Promise.all(counts)) add(total, count);
  return total;
}

/** Faults take their time, seeds the processors: beside each other. */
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
