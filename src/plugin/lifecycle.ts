// `kubectl mysql restart`, `stop` and `start`. The operator does the work, so it continues if the
// command is interrupted.

import type { Cluster } from "../api/cluster/cluster.ts";
import type { Pod } from "../api/kinds.ts";
import { CLUSTER_LABEL } from "../api/labels.ts";
import { type Command, defineCommand, type FlagValues, YES_FLAG } from "./cli/command.ts";
import { type Confirm, terminalConfirm } from "./cli/terminal.ts";
import { wrap } from "./cli/wrap.ts";
import { CLUSTER_RESOURCE, getCluster } from "./cluster-commands.ts";
import { type Kubectl, KubectlError } from "./kubectl.ts";
import {
  deriveProgress,
  findRefusal,
  type LifecycleAction,
  type Observation,
} from "./lifecycle-progress.ts";
import { prepareWait, WAIT_FLAGS, WAIT_IO, type WaitIo } from "./wait.ts";

export type LifecycleIo = WaitIo & {
  readonly kubectl: Kubectl;
  readonly confirm: Confirm | undefined;
};

const FLAGS = {
  ...WAIT_FLAGS,
  wait: { help: "Wait for the result (default); --wait=false only sends the request" },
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
      const io: LifecycleIo = { ...WAIT_IO, kubectl, confirm: terminalConfirm() };
      return { text: `${await runLifecycleAction(io, { ...flags, action, name })}\n` };
    },
  });
}

/** Returns the line that reports success. @throws CommandLineError, KubectlError */
export async function runLifecycleAction(
  io: LifecycleIo,
  request: FlagValues<typeof FLAGS> & { readonly action: LifecycleAction; readonly name: string },
): Promise<string> {
  const { confirm, kubectl } = io;
  const { action, name, timeout, wait = true, yes } = request;
  const { done, effect, summary } = ACTIONS[action];
  const waitFor = prepareWait(io, timeout);
  const cluster = getCluster(kubectl, name);
  const subject = `${cluster.metadata.namespace}/${name}`;
  const assertPossible = (current: Cluster): void => {
    const refusal = findRefusal(action, current);
    if (refusal) throw new KubectlError(wrap(`cannot ${action} ${subject}: ${refusal}`));
  };
  assertPossible(cluster);
  if (confirm !== undefined && !yes && action !== "start") {
    const warning = wrap(`${subject}: ${summary}. ${effect}`);
    if (!await confirm(`${warning}\nContinue?`)) {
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
  const result = await waitFor({
    subject: `the ${action} of ${subject}`,
    remedy: `This command has not withdrawn its request. Follow it with ${follow}`,
    read: () => deriveProgress(action, observe(kubectl, name), before),
  });
  return `${subject} ${done}: ${result}`;
}

function observe(kubectl: Kubectl, name: string): Observation {
  const cluster = getCluster(kubectl, name);
  const { items } = kubectl.get<{ items: Pod[] }>("pods", `--selector=${CLUSTER_LABEL}=${name}`);
  const pods = items.filter(({ metadata }) => metadata.name.replace(/-\d+$/, "") === name);
  return { cluster, pods };
}
