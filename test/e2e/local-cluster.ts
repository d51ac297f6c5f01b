// Selects the local Kubernetes cluster that the helpers in this folder talk to. The default is PREFIX.

import { AsyncLocalStorage } from "node:async_hooks";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { type Paths, readPaths } from "../../fixtures/kubernetes/paths.ts";
import { DEFAULT_PREFIX, type Plan } from "../../fixtures/kubernetes/plan.ts";
import { requireLocalCluster } from "./testbed.ts";

const selected = new AsyncLocalStorage<string>();
const knownPaths = new Map<string, Paths>();

const defaultPrefix = (): string => process.env["PREFIX"] ?? DEFAULT_PREFIX;

export function currentPrefix(): string {
  return selected.getStore() ?? defaultPrefix();
}

/** Directs the API reads, kubectl calls, scripts and SQL of `work` to the cluster with this prefix. */
export function onCluster<T>(prefix: string, work: () => T): T {
  return selected.run(prefix, work);
}

/** The environment for scripts. RUN and PORT apply only to the default cluster. */
export function currentEnvironment(): NodeJS.ProcessEnv {
  const PREFIX = currentPrefix();
  return PREFIX === defaultPrefix() ? process.env : { ...process.env, PREFIX, RUN: "", PORT: "" };
}

export function currentPaths(): Paths {
  requireLocalCluster("reading the cluster's files");
  const paths = knownPaths.get(currentPrefix()) ?? readPaths(currentEnvironment());
  knownPaths.set(currentPrefix(), paths);
  return paths;
}

export function currentPlan(): Plan {
  return JSON.parse(readFileSync(join(currentPaths().run, "plan.json"), "utf8"));
}
