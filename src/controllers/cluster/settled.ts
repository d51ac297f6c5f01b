// Remembers the Clusters whose last plan had no writes, so that work is not repeated for them. Losing
// an entry only costs that work.

import type { Cluster } from "../../api/cluster/cluster.ts";
import { isConditionTrue } from "../../api/conditions.ts";
import { sameJson } from "../../base/json.ts";
import { type CachedObjectChange, keyOf } from "../../kube/store.ts";
import type { ClusterPlan } from "./operations/cluster-plan.ts";
import { differsFromStoredStatus, type OperatorOwnedStatus } from "./status/status.ts";

type Entry = {
  readonly renderInputs: string | undefined;
  status?: OperatorOwnedStatus | undefined;
};

export class SettledClusters {
  readonly #entries = new Map<string, Entry>();

  /** Call before `written` is sent, because its watch event can arrive before the response. */
  note(
    cluster: Cluster,
    { actions, effective, verdict }: ClusterPlan,
    written: OperatorOwnedStatus | undefined,
  ): void {
    if (verdict.state !== "free" || actions.length > 0) return this.forget(keyOf(cluster));
    // A refused change of the volumes is found only by rendering.
    const renderInputs = effective?.refusals.length ? undefined : effective?.renderInputs;
    this.#entries.set(keyOf(cluster), { renderInputs, status: written });
  }

  forget(key: string): void {
    this.#entries.delete(key);
  }

  renderInputsOf(cluster: Cluster): string | undefined {
    return this.#entries.get(keyOf(cluster))?.renderInputs;
  }

  /** True if the change is only the operator's own status write, from which no further step follows. */
  takeOwnWrite({ after, before, key }: CachedObjectChange<Cluster>): boolean {
    const entry = this.#entries.get(key);
    if (!entry?.status || !before || !after) return false;
    const { status } = entry;
    entry.status = undefined;
    return isConditionTrue(status.conditions, "Ready") && !differsFromStoredStatus(after, status) &&
      sameJson(plannedFrom(before), plannedFrom(after));
  }
}

/** Leaves out the fields that no plan for a Ready Cluster depends on. */
function plannedFrom({ metadata, spec, status }: Cluster): object {
  const { history: _history, instances: _instances, recoveryWindow: _window, ...rest } = status ??
    {};
  return [{ ...metadata, resourceVersion: "" }, spec, rest];
}
