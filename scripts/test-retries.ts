// Pure: the only test files that get a second try, each with its reason. Remove an entry when its
// cause is fixed.

import { matchesGlob } from "node:path";
import { hasSafetyFailure } from "../test/safety.ts";

export type Retry = {
  /** A glob, relative to the repository. */
  readonly files: string;
  readonly reason: string;
  /** Restricts the entry to crashes of this runtime in which no assertion failed. */
  readonly crashOf?: string;
};

/** The first matching entry gives the reason. */
export const RETRIES: readonly Retry[] = [
  {
    files: "test/contract/{kube,runtime}-*.test.ts",
    crashOf: "deno",
    reason: "Deno can crash when a connection closes (nghttp2: find_stream_on_goaway_func)",
  },
  {
    files: "test/contract/kube-connections-real.test.ts",
    reason: "on a busy machine a cut connection can be reported as EPIPE instead of a reset",
  },
  {
    files: "test/contract/{mysqlsh-agent-outage,long/mysqlsh-quorum}.test.ts",
    reason: "on a busy machine a member can leave its group before the test sees the lost quorum",
  },
  {
    files: "test/e2e/{name-collisions,startup-failures,volumes}.test.ts",
    reason: "three files create Clusters at once, which can exceed the timeout on two cores",
  },
  {
    files: "test/e2e/topologies.test.ts",
    reason: "on a busy machine a member can be silent while others join, which causes an Event",
  },
];

export type FailedTry = {
  readonly file: string;
  readonly runtime: string;
  /** The process's TAP output. */
  readonly output: string;
  readonly signal?: string | null | undefined;
};

/** Why this failed file gets a second try; undefined if it gets none. */
export function retryReason(failed: FailedTry): string | undefined {
  const { file, output, runtime, signal } = failed;
  if (hasSafetyFailure(output)) return undefined;
  const isCrash = (signal === "SIGABRT" || signal === "SIGSEGV") && !/^ *not ok\b/m.test(output);
  return RETRIES.find(({ crashOf, files }) =>
    matchesGlob(file, files) && (crashOf === undefined || crashOf === runtime && isCrash)
  )?.reason;
}
