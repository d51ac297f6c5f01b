// `kubectl mysql restart`, `stop` and `start`. The operator does the work, so it continues if the
// command is interrupted.

import process from "node:process";
import type { Cluster } from "../api/cluster/cluster.ts";
import type { Pod } from "../api/kinds.ts";
import { CLUSTER_LABEL } from "../api/labels.ts";
import { type Clock, systemClock } from "../base/clock.ts";
import { parseDurationMs } from "../base/duration.ts";
import {
  type Command,
  CommandLineError,
  defineCommand,
  type FlagValues,
  YES_FLAG,
} from "./cli/command.ts";
import { type LastWarning, terminalWarning } from "./cli/terminal.ts";
import { wrap } from "./cli/wrap.ts";
import { CLUSTER_RESOURCE, getCluster } from "./cluster-commands.ts";
import { isTransient, type Kubectl, KubectlError } from "./kubectl.ts";
import {
  deriveProgress,
  findRefusal,
  type LifecycleAction,
  type Observation,
  type Progress,
} from "./lifecycle-progress.ts";

export type LifecycleIo = {
  readonly kubectl: Kubectl;
  readonly clock: Pick<Clock, "monotonic" | "sleep">;
  readonly warn: LastWarning | undefined;
  readonly progress: (line: string) => void;
};

const POLL_INTERVAL_MS = 2_000;
const FLAGS = {
  wait: { help: "Wait for the result (default); --wait=false only sends the request" },
  timeout: { value: "DURATION", help: "How long to wait (default: 30m); 0 sets no limit" },
  ...YES_FLAG,
} as const;
const ACTIONS = {
  restart: {
    summary: "Restart the members one at a time",
    effect: "The primary switches over and restarts last. A Cluster with one member is " +
      "unavailable meanwhile.",
    done: "restarted",
  },
  stop: {
    summary: "Stop all members, and keep their data",
    effect: "The database is unavailable until it is started again. Volumes, Services and " +
      "Secrets are kept.",
    done: "stopped",
  },
  start: {
    summary: "Start a stopped Cluster",
    effect: "The members start with the data on their volumes.",
    done: "started",
  },
} as const;

export function defineLifecycleCommand(action: LifecycleAction): Command {
  const { effect, summary } = ACTIONS[action];
  return defineCommand({
    args: ["CLUSTER"],
    summary,
    description: `${effect} The operator continues if you interrupt the command.`,
    flags: FLAGS,
    examples: {
      "Wait up to ten minutes for the result": `${action} main --timeout 10m`,
      "Send the request, and return at once": `${action} main --wait=false`,
    },
    async run(kubectl, [name = ""], flags) {
      const io: LifecycleIo = {
        kubectl,
        clock: systemClock,
        warn: terminalWarning(),
        progress: (line) => process.stderr.write(`${wrap(line)}\n`),
      };
      return { text: `${await runLifecycleAction(io, { ...flags, action, name })}\n` };
    },
  });
}

/** Returns the line that reports success. @throws CommandLineError, KubectlError */
export async function runLifecycleAction(
  { clock, kubectl, progress, warn }: LifecycleIo,
  request: FlagValues<typeof FLAGS> & { readonly action: LifecycleAction; readonly name: string },
): Promise<string> {
  const { action, name, timeout = "30m", wait = true, yes } = request;
  const { done, effect, summary } = ACTIONS[action];
  const timeoutMs = parseDurationMs(timeout);
  if (timeoutMs === undefined) {
    throw new CommandLineError(`--timeout: "${timeout}" is not a duration such as 90s or 1h30m`);
  }
  const cluster = getCluster(kubectl, name);
  const subject = `${cluster.metadata.namespace}/${name}`;
  const assertPossible = (current: Cluster): void => {
    const refusal = findRefusal(action, current);
    if (refusal) throw new KubectlError(wrap(`cannot ${action} ${subject}: ${refusal}`));
  };
  assertPossible(cluster);
  if (warn !== undefined && !yes && action !== "start") {
    if (!await warn(wrap(`${subject}: ${summary}. ${effect}`), "Continue?")) {
      throw new KubectlError(`${subject} was not ${done}`);
    }
    assertPossible(getCluster(kubectl, name));
  }
  const before = wait ? observe(kubectl, name).pods : [];
  const patch = JSON.stringify({ spec: { stopped: action === "stop" || null } });
  kubectl.run(
    action === "restart"
      ? ["rollout", "restart", `statefulset/${name}`]
      : ["patch", CLUSTER_RESOURCE, name, "--type=merge", `--patch=${patch}`],
  );
  const follow = `kubectl mysql status ${name} -n ${cluster.metadata.namespace} --watch`;
  if (!wait) return `${action} requested; follow it with ${follow}`;
  const deadline = clock.monotonic() + (timeoutMs || Infinity);
  for (let shown = "";; await clock.sleep(POLL_INTERVAL_MS, new AbortController().signal)) {
    const { message, state } = orWaiting(() =>
      deriveProgress(action, observe(kubectl, name), before)
    );
    if (state === "done") return `${subject} ${done}: ${message}`;
    if (state === "failed" || clock.monotonic() >= deadline) {
      const limit = state === "failed" ? "" : ` within ${timeout}`;
      throw new KubectlError(wrap(
        `the ${action} of ${subject} has not finished${limit}: ${message}\n` +
          `This command has not withdrawn its request. Follow it with ${follow}`,
      ));
    }
    if (message !== shown) progress(shown = message);
  }
}

function observe(kubectl: Kubectl, name: string): Observation {
  const cluster = getCluster(kubectl, name);
  const { items } = kubectl.get<{ items: Pod[] }>("pods", `--selector=${CLUSTER_LABEL}=${name}`);
  const pods = items.filter(({ metadata }) => metadata.name.replace(/-\d+$/, "") === name);
  return { cluster, pods };
}

function orWaiting(read: () => Progress): Progress {
  try {
    return read();
  } catch (error) {
    if (!isTransient(error)) throw error;
    return { state: "waiting", message: error.message };
  }
}
