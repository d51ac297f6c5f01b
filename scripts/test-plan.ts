// Pure: the table of everything that the test runner can run. Each batch belongs to one level (what
// it tests) and one suite (when it runs).

import type { Environment } from "./test-files.ts";
import { DENO, FAST_TLS, OLDEST_NODE } from "./test-runtimes.ts";
import type { Batch, FileStep, Suite } from "./test-steps.ts";

const UNIT = { files: ["unit/**/*"], jobs: "one process" } as const;
/** With few cores, Go programs waste CPU on waking their other threads. */
const SERVERS = { jobs: 4, env: { GOMAXPROCS: "1" } };
/** These files mostly wait, for example for a START that fails after a minute. */
const WAITING = { jobs: 7, runtime: FAST_TLS };

/** Tests of the Kubernetes client and the controller runtime, which run on every runtime. */
const CLIENT = "contract/{kube,runtime}-*";
const LONGEST_CLIENT = "contract/kube-{history-real,soak}";
/** This test allows 2 s to reconnect, so it must not run while other files start API servers. */
const SILENCE = "contract/kube-silence-real";
const WITHOUT_MYSQLD = [
  CLIENT,
  "contract/{crd,crd-name,chart,manual,alerts,argocd-health,exit,compile-cache,workflows}",
  "contract/plugin-terminal",
];
const SHELL = "contract/mysqlsh-*";
/** These need much CPU, and would make the files beside them time out. */
const UNDO = "contract/undo-*";
const DJANGO = "integration/long/django-suite";
const AGENTS = "integration/{agent,agent-*,cluster-script}";
/** These assert time limits, or that no warning appears, which other files' load would break. */
const TIMED_AGENTS = "integration/agent-{damage,slow-writes,take-over}";

const DEFAULT_CONTRACTS =
  "contract/{replay,application-sql,recovery-damage,crd,kube-real,kube-watch-real}";
const DEFAULT_AGENTS = "integration/agent-{diverged,outage-backlog}";
const DEFAULT_OPERATOR = "integration/operator-{interrupted,objects,rollout}";
const DEFAULT_E2E = "e2e/{minimal-image,life}";

/** Files that share the CPU get twice the timeouts. Bounds on measured durations stay. */
const PARALLEL_E2E = { jobs: 3, limitSeconds: 1800, env: { E2E_TIMEOUT_FACTOR: "2" } };
/** With two of these at once, members recover several times more slowly for lack of CPU. */
const SERIAL_E2E = { ...PARALLEL_E2E, jobs: 1 };
const LONG_E2E = {
  limitSeconds: 5400,
  env: {
    CHANGES_SEEDS: "2",
    CREATION_SEEDS: "10",
    HISTORY_SEEDS: "3",
    DISK_FROZEN_SECONDS: "300",
    API_DOWN_SECONDS: "600",
    MEMORY_LIMITS: "1 2 2:50000000 4",
    MEMORY_SECONDS: "600",
    VERIFY_RUNS: "20",
  },
};
/** These start a cluster of their own. */
const OWN_KUBERNETES = "e2e/long/{kind,kind-scripts,manual,manual-tasks,manual-tutorial}";
const ALL_IMAGES = ["operator-deno", "operator-minimal-deno", "exporter"];

export const e2e = (...names: string[]): string[] => names.map((name) => `e2e/${name}`);

function seeded(level: "model" | "simulation", seeds: number, env: Environment = {}): FileStep {
  const count = { [`${level.toUpperCase()}_SEEDS`]: String(seeds) };
  return { files: [`${level}/*`], jobs: 2, limitSeconds: 3600, env: { ...count, ...env } };
}

/** Runs files of another suite again, with more seeds or rounds. */
function extended(glob: string, env: Environment): FileStep {
  return { files: [glob], limitSeconds: 3600, env };
}

const DEFAULT_SUITE: readonly Batch[] = [
  { level: "check", suite: "portable", steps: [{ command: ["node", "scripts/check.ts"] }] },
  { level: "unit", suite: "portable", steps: [UNIT] },
  {
    level: "sample",
    suite: "portable",
    steps: [seeded("model", 200), seeded("simulation", 50, { SITES_RUNS: "20" })],
  },
  {
    level: "deno",
    suite: "default",
    steps: [{ command: ["deno", "check", "--quiet", "src"] }, { ...UNIT, runtime: DENO }],
  },
  {
    level: "contract",
    suite: "default",
    needs: "servers",
    steps: [{ ...WAITING, files: [DEFAULT_CONTRACTS] }],
  },
  {
    level: "operator",
    suite: "default",
    needs: "servers",
    steps: [{ ...SERVERS, files: [DEFAULT_OPERATOR] }],
  },
  {
    level: "integration",
    suite: "default",
    needs: "servers",
    steps: [{ ...SERVERS, runtime: FAST_TLS, files: [DEFAULT_AGENTS] }],
  },
  {
    level: "e2e",
    suite: "default",
    needs: "cluster",
    steps: [{ ...SERIAL_E2E, files: [DEFAULT_E2E] }],
  },
];

const FULL_SUITE: readonly Omit<Batch, "suite">[] = [
  { level: "oldest", minutes: 1, steps: [{ ...UNIT, runtime: OLDEST_NODE }] },
  { level: "model", minutes: 1, steps: [seeded("model", 2000)] },
  { level: "simulation", minutes: 3, steps: [seeded("simulation", 1000)] },
  {
    level: "crds",
    needs: "servers",
    minutes: 5,
    steps: [
      { command: ["sh", "-c", "fixtures/crd-versions/check.sh deploy/crds/mysql*.yaml"] },
      // This covers the newest Kubernetes. The default suite may run it on an older one.
      { files: ["contract/crd"] },
    ],
  },
  {
    level: "contract",
    part: "without mysqld",
    needs: "servers",
    minutes: 4,
    steps: [
      { jobs: 3, files: WITHOUT_MYSQLD, except: [SILENCE, DEFAULT_CONTRACTS] },
      { files: [SILENCE] },
    ],
  },
  {
    level: "contract",
    part: "mysqld",
    needs: "servers",
    minutes: 28,
    steps: [{
      ...WAITING,
      files: [
        "contract/{copy,dump-*,mysql-offline,backup-kills,mysql-fixed-settings}",
        "contract/*",
      ],
      except: [...WITHOUT_MYSQLD, SHELL, UNDO, DEFAULT_CONTRACTS],
    }, { runtime: FAST_TLS, jobs: 2, limitSeconds: 1800, files: [UNDO] }],
  },
  {
    level: "contract",
    part: "MySQL Shell",
    needs: "servers",
    minutes: 5,
    steps: [{ ...WAITING, files: [SHELL] }],
  },
  {
    level: "runtimes",
    needs: "servers",
    minutes: 3,
    steps: [OLDEST_NODE, DENO].flatMap((runtime) => [
      { runtime, jobs: 2, files: [CLIENT], except: [LONGEST_CLIENT, SILENCE] },
      { runtime, files: [SILENCE] },
    ]),
  },
  {
    level: "integration",
    needs: "servers",
    minutes: 35,
    steps: [{
      ...SERVERS,
      runtime: FAST_TLS,
      limitSeconds: 1500,
      files: [
        "integration/{agent,agent-applier-error,agent-outage,agent-faults,cluster-script}",
        AGENTS,
      ],
      except: [DEFAULT_AGENTS, TIMED_AGENTS],
    }],
  },
  {
    level: "integration",
    part: "half-alive members",
    needs: "servers",
    minutes: 16,
    steps: [{ ...SERVERS, jobs: 1, runtime: FAST_TLS, limitSeconds: 1500, files: [TIMED_AGENTS] }],
  },
  {
    level: "operator",
    needs: "servers",
    minutes: 10,
    steps: [{ ...SERVERS, jobs: 2, files: ["integration/*"], except: [AGENTS, DEFAULT_OPERATOR] }],
  },
  {
    level: "e2e",
    part: "features",
    needs: "cluster",
    images: ["exporter"],
    minutes: 45,
    steps: [
      {
        ...PARALLEL_E2E,
        files: e2e(
          "applications",
          "topologies",
          "corrected-config",
          "volumes",
          "startup-failures",
          "name-collisions",
          "job-evictions",
          "secrets",
        ),
      },
      // These come later, because `disk` cordons nodes.
      { ...PARALLEL_E2E, files: e2e("history", "disk", "pause", "maintenance") },
      // These assert time limits, which other files' load would break.
      { ...SERIAL_E2E, files: e2e("certificates", "backup") },
      // `rbac` reads the audit log, so the files before it must use every permission.
      { ...SERIAL_E2E, files: e2e("changes", "quota", "rbac") },
    ],
  },
  {
    level: "e2e",
    part: "faults",
    needs: "cluster",
    minutes: 38,
    steps: [{
      ...SERIAL_E2E,
      files: e2e(
        "network-faults",
        "expelled-primary",
        "hung-agent",
        "api-down",
        "lost-connections",
        "chaos",
        "recovery-plans",
        "lag",
        "memory",
      ),
    }],
  },
  {
    level: "e2e",
    part: "commands",
    needs: "cluster",
    minutes: 28,
    steps: [{ ...SERIAL_E2E, files: e2e("plugin", "undo", "pools", "verify", "verify-tie") }],
  },
  {
    level: "e2e",
    part: "installation",
    needs: "cluster",
    images: ALL_IMAGES,
    minutes: 22,
    steps: [{ ...SERIAL_E2E, files: e2e("import", "creation", "image", "operators", "core") }],
  },
  {
    level: "e2e",
    part: "upgrades",
    needs: "cluster",
    minutes: 38,
    steps: [{ ...SERIAL_E2E, files: e2e("upgrade*") }],
  },
];

const LONG_SUITE: readonly Omit<Batch, "suite" | "level">[] = [
  {
    part: "servers",
    minutes: 180,
    needs: "servers",
    steps: [
      ...[OLDEST_NODE, DENO].map((runtime) => ({ runtime, files: [LONGEST_CLIENT] })),
      { ...SERVERS, files: ["{contract,integration}/long/*"], except: [DJANGO] },
      { files: [DJANGO], limitSeconds: 3600 },
      extended("integration/agent-migration", { MIGRATION_SEEDS: "20" }),
      extended("contract/undo-{seeds,interrupted}", {
        UNDO_SEEDS: "100",
        UNDO_KILLS: "100",
        UNDO_FAILOVERS: "5",
      }),
      { files: ["contract/undo-cases"], env: { UNDO_SERIES: "8.4" } },
      // These rounds cover every state.
      extended("integration/agent-switchover-deadline", {
        DEADLINE_ROUNDS: "15",
        DEADLINE_STATES: "200",
      }),
      extended("integration/agent-events", { EVENT_ROUNDS: "20" }),
      extended("integration/agent-lag", { LAG_ELECTIONS: "10" }),
      extended("contract/application-sql", { SQL_SEEDS: "300", SQL_REFERENCE: "8.4" }),
      extended("contract/{application-sql*,zoned-columns}", {
        SQL_SEEDS: "100",
        SQL_REFERENCE: "8.4",
        SQL_SERIES: "8.4",
      }),
    ],
  },
  {
    part: "seeds",
    minutes: 40,
    steps: [seeded("model", 10_000), seeded("simulation", 10_000), {
      command: ["node", "scripts/soak.ts"],
    }],
  },
  {
    part: "faults",
    minutes: 480,
    needs: "cluster",
    images: ALL_IMAGES,
    steps: [
      { ...LONG_E2E, jobs: 3, files: e2e("history", "creation", "disk") },
      {
        ...LONG_E2E,
        files: e2e("api-down", "changes", "long/*", "memory", "verify"),
        except: [OWN_KUBERNETES],
      },
      { command: ["scripts/chaos.sh", "1", "20m"] },
    ],
  },
  {
    part: "manual",
    minutes: 55,
    needs: "servers",
    steps: [{ ...LONG_E2E, files: [OWN_KUBERNETES] }],
  },
];

/** The default suite may download an older Kubernetes. The others need the newest one's features. */
export function kubernetesFor(suite: Suite): "conda-forge" | "source" {
  return suite === "full" || suite === "long" ? "source" : "conda-forge";
}

export const BATCHES: readonly Batch[] = [
  ...DEFAULT_SUITE,
  ...FULL_SUITE.map((batch): Batch => ({ ...batch, suite: "full" })),
  ...LONG_SUITE.map((batch): Batch => ({ ...batch, level: "long", suite: "long" })),
];

/** The level `contract` also replays these recordings if REAL_MYSQLSH is set. */
export const WITH_REAL_SHELL: Batch = {
  level: "contract",
  part: "real MySQL Shell",
  suite: "full",
  needs: "servers",
  steps: [{ ...WAITING, files: ["contract/long/*"] }],
};
