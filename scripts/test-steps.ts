// The types of the test plan's batches and steps, and the settings that several suites share.

import type { Environment, Runtime } from "./test-files.ts";
import { FAST_TLS } from "./test-runtimes.ts";

/** `portable` is part of the default suite. It needs no root, and runs on Linux and macOS. */
export type Suite = "portable" | "default" | "full" | "long";

/** When `test.sh changed` runs a step of `full`. It never runs a step without this. */
export type Trigger = {
  /** An estimate for two cores, with what the step must build after the default suite. */
  readonly minutes: number;
  /** Globs of the files that the step tests. Its own test files count too. */
  readonly paths: readonly string[];
  /** The step has no turn in the rotation. */
  readonly isOnlyOnChange?: boolean;
};

export type FileStep = {
  /** Globs under test/, without `.test.ts`. Files start in this order, so slow ones come first. */
  readonly files: readonly string[];
  readonly except?: readonly string[];
  /** Default: the pinned Node.js. */
  readonly runtime?: Runtime;
  /** How many files run at a time (default 1), or all in one process. */
  readonly jobs?: number | "one process";
  readonly limitSeconds?: number;
  /** Defaults, which the caller's environment overrides. */
  readonly env?: Environment;
  readonly trigger?: Trigger;
};
export type CommandStep = { readonly command: readonly string[]; readonly trigger?: Trigger };
export type Step = FileStep | CommandStep;

export type Batch = {
  readonly level: string;
  /** Distinguishes the batches of one level. */
  readonly part?: string;
  readonly suite: Suite;
  /** `servers`: mysqld, etcd and Kubernetes' programs. `cluster`: these, and three running nodes. */
  readonly needs?: "servers" | "cluster";
  /** Images of fixtures/images/build.sh that the cluster needs, besides those of the demo. */
  readonly images?: readonly string[];
  /** The default for KUBERNETES_FROM, if not that of the suite. */
  readonly kubernetes?: "conda-forge" | "source";
  readonly steps: readonly Step[];
};

export const UNIT = { files: ["unit/**/*"], jobs: "one process" } as const;
/** With few cores, Go programs waste CPU on waking their other threads. */
export const SERVERS = { jobs: 4, env: { GOMAXPROCS: "1" } };
/** These files mostly wait, for example for a START that fails after a minute. */
export const WAITING = { jobs: 7, runtime: FAST_TLS };
/** Files that share the CPU get twice the timeouts. Bounds on measured durations stay. */
export const PARALLEL_E2E = { jobs: 3, limitSeconds: 1800, env: { E2E_TIMEOUT_FACTOR: "2" } };
/** With two of these at once, members recover several times more slowly for lack of CPU. */
export const SERIAL_E2E = { ...PARALLEL_E2E, jobs: 1 };

export const DEFAULT_CONTRACTS =
  "contract/{replay,application-sql,recovery-damage,crd,kube-real,kube-watch-real}";
export const DEFAULT_AGENTS = "integration/agent-{diverged,outage-backlog}";
export const DEFAULT_OPERATOR = "integration/operator-{interrupted,objects,rollout}";
export const LONGEST_CLIENT = "contract/kube-{history-real,soak}";
export const ALL_IMAGES = ["operator-deno", "operator-minimal-deno", "exporter"];

export const e2e = (...names: string[]): string[] => names.map((name) => `e2e/${name}`);

export function seeded(
  level: "model" | "simulation",
  seeds: number,
  env: Environment = {},
): FileStep {
  const count = { [`${level.toUpperCase()}_SEEDS`]: String(seeds) };
  return { files: [`${level}/*`], jobs: 2, limitSeconds: 3600, env: { ...count, ...env } };
}
