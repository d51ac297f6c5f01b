// `kubectl mysql move-volumes`: replaces one member's volume at a time by a clone. The plugin does
// this, because the operator may delete neither claims nor StatefulSets.

import process from "node:process";
import type { Cluster } from "../../api/cluster/cluster.ts";
import {
  describeVolume,
  isOnEmptyDir,
  MIN_MEMBERS_FOR_CLONE,
} from "../../api/cluster/volume-move.ts";
import type { Job } from "../../api/kinds.ts";
import { SET_PRIMARY_ANNOTATION } from "../../api/labels.ts";
import { systemClock } from "../../base/clock.ts";
import { sameJson } from "../../base/json.ts";
import {
  type Command,
  defineCommand,
  type FlagValues,
  type PluginCommandResult,
  YES_FLAG,
} from "../cli/command.ts";
import { type Confirm, findLackOfConsent, terminalConfirm } from "../cli/terminal.ts";
import { annotate, getCluster } from "../cluster-commands.ts";
import { createOptionalReader, KubectlError } from "../kubectl.ts";
import { prepareWait, type Progress, WAIT_IO, type WaitIo } from "../wait.ts";
import { type Contents, findLackOfRoom, findMissingCopy, inspectVolumes } from "./contents.ts";
import { decideMoveStep, type MoveFacts, type MoveStep } from "./decide.ts";
import { renderPlan } from "./plan-text.ts";
import {
  announceMove,
  deleteStatefulSet,
  deleteVolume,
  lacksStorageClass,
  observeMove,
  observeVolumeTest,
  rehearseRestart,
  scale,
  type StepIo,
  type VolumeMoveChecks,
} from "./steps.ts";

export type MoveIo = StepIo & WaitIo & {
  readonly print: (text: string) => void;
  readonly confirm: Confirm | undefined;
  /** Runs `kubectl mysql verify`, whose code is 0 if the members' data is equal. */
  readonly compare: () => Promise<PluginCommandResult>;
};

const FLAGS = {
  timeout: {
    value: "DURATION",
    help: "How long to wait for each step (default: 30m); 0 sets no limit",
  },
  ...YES_FLAG,
} as const;
const PLAN_TIMEOUT = "30s";
const KUBECTL_TIMEOUT_MS = 120_000;
/** The scheduler often reports a new claim as missing for a moment. */
const QUIET_MS = 15_000;
const NO_CONTENTS: Contents = { dataBytes: 0, keptFolders: [] };

export const MOVE_VOLUMES_COMMAND = defineCommand({
  args: ["CLUSTER"],
  summary: "Move onto volumes, to another StorageClass, or to smaller volumes",
  description:
    "Edit spec.volumeClaimTemplate first. The command shows its plan and asks. It then " +
    "deletes one member's volume at a time, and waits for that member's clone. If it is " +
    "interrupted, repeat it. Without a terminal or --yes, it only shows the plan.",
  flags: FLAGS,
  examples: { "Move, and allow six hours for each clone": "move-volumes main --timeout 6h" },
  async run(kubectl, [name = ""], flags) {
    const wiring = flags as {
      loadVolumeMoveChecks: () => Promise<VolumeMoveChecks>;
      verifyCommand: Command;
    };
    const io: MoveIo = {
      ...WAIT_IO,
      clock: systemClock,
      kubectl: kubectl.withTimeout(KUBECTL_TIMEOUT_MS),
      checks: await wiring.loadVolumeMoveChecks(),
      confirm: terminalConfirm(),
      compare: async () => await wiring.verifyCommand.run(kubectl, [name], {}),
      print: (text) => process.stdout.write(text),
    };
    return await moveVolumes(io, name, flags);
  },
});

type Run = {
  readonly io: MoveIo;
  readonly approved: Cluster;
  readonly timeout: string | undefined;
};

/** @throws CommandLineError, KubectlError */
export async function moveVolumes(
  io: MoveIo,
  name: string,
  { timeout, yes }: FlagValues<typeof FLAGS>,
): Promise<PluginCommandResult> {
  const run: Run = { io, approved: getCluster(io.kubectl, name), timeout };
  const subject = `${run.approved.metadata.namespace}/${name}`;
  const end = { text: `${subject}: all volumes match the spec, and all members are ONLINE\n` };
  let planned = NO_CONTENTS;
  let compares = false;
  const check = (step: MoveStep, facts: MoveFacts): Progress | undefined => {
    compares = !step.isUnbound && needsComparison(facts);
    if (lacksStorageClass(io, step.wanted)) {
      const message =
        `the StorageClass ${step.wanted.spec.storageClassName} does not exist. Create it, or correct the spec`;
      return { state: "failed", message };
    }
    planned = inspect(io, step, facts);
    const refusal = findLackOfRoom(planned, step.wanted);
    return refusal === undefined ? undefined : { state: "failed", message: refusal };
  };
  // A refusal, or a plan without a way to approve it, does not wait for a healthy Cluster.
  const canConsent = yes || io.confirm !== undefined;
  const preview = canConsent ? run : { ...run, timeout: timeout ?? PLAN_TIMEOUT };
  let step = await takeStep(preview, check, { acceptsBlocked: true });
  if (canConsent && step?.delay !== undefined) step = await takeStep(run, check);
  if (step === undefined) return end;
  io.print(renderPlan(subject, step, planned, compares));
  const objection = await findLackOfConsent(yes, io.confirm, "Continue?");
  if (objection !== undefined) return { text: `${objection}\n`, code: 1 };
  const endAnnouncement = announceMove(io, name, systemClock);
  try {
    const comparison = compares ? await io.compare() : undefined;
    if (comparison?.code) {
      const text =
        `${comparison.text}The move needs members with equal data. Nothing was deleted.\n`;
      return { text, code: 1 };
    }
    await takeAllSteps(run, step, planned);
  } finally {
    endAnnouncement();
  }
  return end;
}

async function takeAllSteps(run: Run, first: MoveStep, planned: Contents): Promise<void> {
  const { io } = run;
  let step: MoveStep | undefined = first;
  const changed = new Set<string>();
  while (step !== undefined) {
    await testVolume(run, step);
    do {
      step = await takeStep(run, (next, facts) => {
        const target = targetOf(next);
        if (target === undefined || !changed.has(target)) return act(io, next, facts, planned);
        const message = next.action === "scaleUp"
          ? `another client, such as a GitOps tool, has reverted ${target}. Set it to ${MIN_MEMBERS_FOR_CLONE} there`
          : `${target} is new, and still differs from spec.volumeClaimTemplate. If ` +
            "an admission policy changes it, put the policy's values into the spec";
        return { state: "failed", message };
      });
      changed.add((step && targetOf(step)) ?? "");
    } while (step !== undefined && step.action !== "replace");
    step &&= await takeStep(run, () => undefined);
  }
}

/**
 * Waits until a step is possible, and passes it to `perform`, which returns any obstacle that it
 * finds. Each attempt reads all facts again. Resolves to undefined if the move is complete.
 */
async function takeStep(
  { approved, io, timeout }: Run,
  perform: (step: MoveStep, facts: MoveFacts) => Progress | undefined,
  { acceptsBlocked = false } = {},
): Promise<MoveStep | undefined> {
  const { name, namespace } = approved.metadata;
  let taken: MoveStep | undefined;
  await prepareWait(io, timeout)({
    subject: `the move of the volumes of ${namespace}/${name}`,
    remedy: "No volume is deleted until you repeat the command",
    read() {
      const facts = observeMove(io, name);
      if (!hasSameVolumes(facts.cluster, approved)) {
        return { state: "failed", message: "spec.volumeClaimTemplate has changed" };
      }
      const decided = decideMoveStep(facts);
      const step = acceptsBlocked && "blocked" in decided && decided.blocked || decided;
      if (step.state !== "ready") return step;
      const obstacle = orWaitingForPod(step, () => perform(step, facts));
      if (obstacle === undefined) taken = step;
      return obstacle ?? { state: "done", message: "" };
    },
  });
  return taken;
}

function targetOf({ action, remaining: [member] }: MoveStep): string | undefined {
  if (action === "recreateStatefulSet") return "the StatefulSet";
  if (action === "scaleUp") return "spec.members";
  return action === "replace"
    ? `the ${member?.claim ? "claim" : "Pod"} of ${member?.name}`
    : undefined;
}

/** A member without a volume was rebuilt from the binary logs at each restart, and lacks unlogged rows. */
function needsComparison({ cluster, members }: MoveFacts): boolean {
  return members.length > 1 && members.some(({ pod }) => isOnEmptyDir(pod)) &&
    !cluster.status?.disabledFeatures?.includes("verify");
}

const hasSameVolumes = (a: Cluster, b: Cluster): boolean =>
  a.metadata.uid === b.metadata.uid &&
  sameJson(a.spec?.volumeClaimTemplate, b.spec?.volumeClaimTemplate);

/** A Pod or claim can disappear between two requests. While a step is blocked, a member may be down. */
function orWaitingForPod(
  { delay }: MoveStep,
  perform: () => Progress | undefined,
): Progress | undefined {
  try {
    return perform();
  } catch (error) {
    if (!(error instanceof KubectlError)) throw error;
    if (delay === undefined && !error.message.includes("(NotFound)")) throw error;
    return { state: "waiting", message: delay ?? error.message };
  }
}

function inspect(io: MoveIo, { isUnbound, remaining }: MoveStep, facts: MoveFacts): Contents {
  if (isUnbound || remaining.length === 0) return NO_CONTENTS;
  return inspectVolumes(io.kubectl, facts.members, remaining);
}

function act(
  io: MoveIo,
  step: MoveStep,
  facts: MoveFacts,
  planned: Contents,
): Progress | undefined {
  const { cluster, members } = facts;
  const [member] = step.remaining;
  if (step.action === "scaleUp") {
    scale(io, cluster, MIN_MEMBERS_FOR_CLONE, members.length);
    return undefined;
  }
  if (step.action === "scaleDown") {
    // Any other number is one that the user has set meanwhile.
    const isOwn = members.length === MIN_MEMBERS_FOR_CLONE;
    scale(io, cluster, isOwn && step.scalesFrom || members.length);
    return undefined;
  }
  if (step.action === "recreateStatefulSet" || member === undefined) {
    deleteStatefulSet(io, facts, step);
    io.progress("Deleted the StatefulSet. Its Pods keep running");
    return undefined;
  }
  if (step.action === "switchOver") {
    const successor = members.find((other) => other !== member)?.name;
    annotate(io.kubectl, cluster.metadata.name, `${SET_PRIMARY_ANNOTATION}=${successor}`);
    return undefined;
  }
  const obstacle = step.isUnbound ? undefined : findLastObstacle(io, step, facts, planned);
  if (obstacle !== undefined) return obstacle;
  deleteVolume(io, member);
  io.progress(`Deleted the ${member.claim ? "volume" : "Pod"} of ${member.name}`);
  return undefined;
}

function findLastObstacle(
  io: MoveIo,
  step: MoveStep,
  facts: MoveFacts,
  planned: Contents,
): Progress | undefined {
  const { name = "", pod } = step.remaining[0] ?? {};
  const contents = inspect(io, step, facts);
  const unplanned = contents.keptFolders.find((folder) => !planned.keptFolders.includes(folder));
  const refusal = findLackOfRoom(contents, step.wanted) ??
    (unplanned && `the plan did not name ${unplanned}, which a clone does not copy`);
  if (refusal !== undefined) return { state: "failed", message: refusal };
  if (pod !== undefined) rehearseRestart(io, pod, step.statefulSet);
  const missing = findMissingCopy(io.kubectl, facts, name);
  if (missing !== undefined) return { state: "waiting", message: missing };
  // These checks have taken seconds, in which a Pod or the spec may have changed.
  const latest = observeMove(io, facts.cluster.metadata.name);
  const again = decideMoveStep(latest);
  const isSame = latest.cluster.metadata.generation === facts.cluster.metadata.generation &&
    again.state === "ready" && again.action === "replace" && again.remaining[0]?.name === name;
  return isSame ? undefined : { state: "waiting", message: "The Cluster has changed meanwhile" };
}

async function testVolume({ io, timeout = "5m" }: Run, step: MoveStep): Promise<void> {
  const manifest = JSON.stringify(io.checks.renderVolumeTest(step.statefulSet, step.wanted));
  const job: Job = JSON.parse(
    io.kubectl.run(["create", "--filename=-", "--output=json"], manifest),
  );
  const quietUntil = io.clock.monotonic() + QUIET_MS;
  try {
    await prepareWait(io, timeout)({
      subject: `the test of a volume of ${describeVolume(step.wanted)}`,
      remedy: "Correct the cause and repeat the command, or revert spec.volumeClaimTemplate",
      read: () => observeVolumeTest(io, job, io.clock.monotonic() > quietUntil),
    });
  } finally {
    // If this fails, the Job removes itself later.
    createOptionalReader().optional(
      "Job",
      () => io.kubectl.run(["delete", "job", job.metadata.name, "--wait=false"]),
    );
  }
}
