// Pure: chooses the spec that the agent works with. If the Cluster's spec is invalid, that is the
// last valid one. If none is recorded, or if the record has a value from a newer release, the agent
// uses the fields that it can read.

import { withKnownSource } from "../../api/agent/replica.ts";
import {
  type Cluster,
  type ClusterSpec,
  clusterSpecSchema,
  parseClusterSpec,
} from "../../api/cluster/cluster.ts";
import { lastValidSpecOf, withLiveFields } from "../../api/cluster/last-valid-spec.ts";
import { dropNulls } from "../../api/parse-spec.ts";
import { isRecord, sameJson } from "../../base/json.ts";
import type { InvalidSpecFacts } from "../decide/cluster-facts.ts";

type AgentSpec = { readonly spec: ClusterSpec; readonly invalidSpec?: InvalidSpecFacts };

export function deriveAgentSpec(cluster: Cluster): AgentSpec {
  const chosen = chooseSpec(cluster);
  const { replica } = chosen.spec;
  if (replica === undefined) return chosen;
  return { ...chosen, spec: { ...chosen.spec, replica: withKnownSource(replica, cluster.status) } };
}

function chooseSpec(cluster: Cluster): AgentSpec {
  const parsed = parseClusterSpec(cluster.spec);
  if (parsed.ok) return { spec: parsed.spec };
  const recorded = lastValidSpecOf(cluster);
  const current = parseValidFields(cluster.spec);
  const { spec, unreadable } = recorded === undefined ? current : parseValidFields(recorded);
  const recovery = stricterRecoveryPolicy(spec.recovery, current.spec.recovery);
  return {
    spec: withLiveFields({ ...spec, recovery }, cluster),
    invalidSpec: {
      unreadable,
      isValidForOperator: sameJson(recorded, cluster.spec),
      hasSameReplica: !current.unreadable.includes("replica") &&
        sameJson(spec.replica, current.spec.replica),
    },
  };
}

/** A step needs approval if either policy asks for it. */
function stricterRecoveryPolicy(
  last: ClusterSpec["recovery"],
  current: ClusterSpec["recovery"],
): ClusterSpec["recovery"] {
  return {
    ...last,
    ...current.completeOutage === "Manual" && { completeOutage: "Manual" },
    ...current.diverged !== "Reclone" && { diverged: "Report" },
    ...current.applierError !== "Reclone" && { applierError: "Report" },
  };
}

/** Removes invalid fields until the rest is valid. Each round removes at least one. */
function parseValidFields(stored: unknown): { spec: ClusterSpec; unreadable: string[] } {
  const copy = dropNulls(stored);
  const rest = isRecord(copy) ? copy : {};
  const unreadable = new Set<string>();
  for (;;) {
    const parsed = parseClusterSpec(rest);
    if (parsed.ok) return { spec: parsed.spec, unreadable: [...unreadable] };
    const [field = "", ...inner] = clusterSpecSchema.safeParse(rest).error?.issues[0]?.path
      .map(String) ?? [];
    for (const name of Object.hasOwn(rest, field) ? [field] : Object.keys(rest)) {
      unreadable.add(name);
      // A part of spec.replica could name another server, or lack its CA.
      if (name === "replica" || !removeInnermost(rest[name], inner)) delete rest[name];
    }
  }
}

/** Removes the last existing field of a path. A list is removed as a whole. */
function removeInnermost(value: unknown, [field, ...inner]: readonly string[]): boolean {
  if (field === undefined || !isRecord(value) || !Object.hasOwn(value, field)) return false;
  return removeInnermost(value[field], inner) || delete value[field];
}
