// The types of the batches and steps in test-plan.ts.

import type { Environment, Runtime } from "./test-files.ts";

/** `portable` is part of the default suite. It needs no root, and runs on Linux and macOS. */
export type Suite = "portable" | "default" | "full" | "long";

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
};
export type CommandStep = { readonly command: readonly string[] };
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
  /** The duration on two cores, which balances the shards. For `long`, it is a rough estimate. */
  readonly minutes?: number;
  readonly steps: readonly Step[];
};
