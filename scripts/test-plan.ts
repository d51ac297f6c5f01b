// Pure: the table of everything that the test runner can run. Each batch belongs to one level (what
// it tests) and one suite (when it runs).

import type { Environment } from "./test-files.ts";
import { FULL_SUITE } from "./test-plan-full.ts";
import { DENO, FAST_TLS, OLDEST_NODE } from "./test-runtimes.ts";
import {
  ALL_IMAGES,
  type Batch,
  DEFAULT_AGENTS,
  DEFAULT_CONTRACTS,
  DEFAULT_OPERATOR,
  e2e,
  type FileStep,
  LONGEST_CLIENT,
  seeded,
  SERIAL_E2E,
  SERVERS,
  type Suite,
  UNIT,
  WAITING,
} from "./test-steps.ts";

const DJANGO = "integration/long/django-suite";
const DEFAULT_E2E = "e2e/{minimal-image,life}";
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
    OLDER_FOREIGN_KEYS: "1",
    VERIFY_RUNS: "20",
  },
};
/** These start a cluster of their own. */
const OWN_KUBERNETES = "e2e/long/{kind,kind-scripts,manual,manual-tasks,manual-tutorial}";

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

/** On two cores, these take roughly three hours, 40 minutes, eight hours and one hour. */
const LONG_SUITE: readonly Omit<Batch, "suite" | "level">[] = [
  {
    part: "servers",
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
    steps: [seeded("model", 10_000), seeded("simulation", 10_000), {
      command: ["node", "scripts/soak.ts"],
    }],
  },
  {
    part: "faults",
    needs: "cluster",
    images: ALL_IMAGES,
    steps: [
      { ...LONG_E2E, jobs: 3, files: e2e("history", "creation", "disk") },
      {
        ...LONG_E2E,
        files: e2e("api-down", "changes", "foreign-keys", "long/*", "memory", "verify"),
        except: [OWN_KUBERNETES],
      },
      { command: ["scripts/chaos.sh", "1", "20m"] },
    ],
  },
  {
    part: "manual",
    needs: "servers",
    steps: [{ ...LONG_E2E, files: [OWN_KUBERNETES] }],
  },
];

/** The default suite may download an older Kubernetes. The others cover the newest one. */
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
  part: "real-shell",
  suite: "full",
  needs: "servers",
  steps: [{ ...WAITING, files: ["contract/long/*"] }],
};
