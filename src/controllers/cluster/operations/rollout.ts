// Puts the gates before a rolling restart: the preflight check, the platform's refusals and the
// maintenance window.

import type { PreflightStatus } from "../../../api/cluster/status.ts";
import type { KubeWrite } from "../../write/apply.ts";
import type { Instance } from "../model/instances.ts";
import type { ClusterSnapshot } from "../model/snapshot.ts";
import type { EffectiveSpec } from "./effective-spec.ts";
import { applyPlatformRefusals } from "./platform-refusals.ts";
import { planRestartPreflightCheck } from "./preflight.ts";
import { planRejoins } from "./rejoin.ts";
import { planRollingRestart, type Rollout } from "./rolling-restart.ts";
import { pauseRolloutIfSidecarUnready } from "./unready-sidecars.ts";

type RolloutPlan = {
  /** The restart that would run without a maintenance window. */
  readonly needed: Rollout | undefined;
  /** Undefined while it only waits for the window, so that it holds up nothing else. */
  readonly rollout: Rollout | undefined;
  readonly preflightActions: readonly KubeWrite[];
  readonly trial: PreflightStatus | undefined;
};

export function planRollout(
  snapshot: ClusterSnapshot,
  { gate, isMidUpgrade, stopping }: EffectiveSpec,
  instances: readonly Instance[],
): RolloutPlan {
  const plan = (awaitsWindow: boolean): Rollout | undefined => {
    if (stopping !== undefined) return undefined;
    const rollout = planRollingRestart(snapshot, instances, isMidUpgrade, awaitsWindow);
    return pauseRolloutIfSidecarUnready(rollout, instances);
  };
  const needed = plan(false);
  const rejoins = needed === undefined && stopping === undefined &&
    planRejoins(snapshot, instances);
  if (rejoins) {
    // No Pod is replaced, so there is nothing to test.
    const { actions } = planRestartPreflightCheck(snapshot, undefined);
    const rollout = gate?.isOpen === false ? undefined : rejoins;
    return { needed: rejoins, rollout, preflightActions: actions, trial: undefined };
  }
  const due = gate?.isOpen === false ? plan(true) : needed;
  // A waiting change is tested at once, because a Pod that is recreated meanwhile gets it.
  const checked = due ?? (needed?.checking ? { members: needed.members } : needed);
  const preflight = planRestartPreflightCheck(snapshot, checked);
  const { actions: preflightActions, blocker, trial } = applyPlatformRefusals(
    snapshot,
    checked,
    preflight,
  );
  let rollout = due;
  if (checked !== undefined && blocker !== undefined) rollout = { ...checked, blocker };
  else if (checked?.blocker?.kind === "refused") rollout = checked;
  return { needed, rollout, preflightActions, trial };
}
