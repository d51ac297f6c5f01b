// Finds the members that a Job must not copy, and passes their names to the Job. Pure.

import { findRefusal, trustEvidenceOf } from "../../api/agent/fitness.ts";
import type { InstanceReport } from "../../api/agent/instance-report.ts";
import { UNFIT_MEMBERS_VARIABLE } from "../../api/backup/backup.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import type { Container } from "../../api/kinds.ts";

type Reports = ReadonlyMap<string, InstanceReport | undefined>;

/**
 * Returns the cause and the remedy for each member that must not be copied. While the members
 * disagree, a copy has the data that clients read.
 */
export function findUnfitMembers(
  cluster: Cluster | undefined,
  reports?: Reports,
): Map<string, string> {
  const unfit = new Map<string, string>();
  const evidence = trustEvidenceOf(cluster?.status);
  for (const { name, role } of cluster?.status?.instances ?? []) {
    const report = reports?.get(name);
    const found = findRefusal("backup", name, evidence, report) ??
      findRefusal("read", name, evidence, report);
    if (found !== undefined) unfit.set(name, found.message);
    else if (evidence.hasUnsafeColumns && role !== "primary") {
      unfit.set(name, `${name} is not the primary, and the Cluster warns GeneratedColumnsUnsafe`);
    }
  }
  return unfit;
}

/** Returns why no ONLINE member may be copied, or undefined if one may. */
export function describeLackOfFitMember(cluster: Cluster, reports?: Reports): string | undefined {
  const unfit = findUnfitMembers(cluster, reports);
  const online = (cluster.status?.instances ?? []).filter(({ state }) => state === "Online");
  if (online.length === 0 || online.some(({ name }) => !unfit.has(name))) return undefined;
  return `No ONLINE member of Cluster ${cluster.metadata.name} may be copied: ${
    online.map(({ name }) => unfit.get(name)).join(". Also, ")
  }`;
}

export function withUnfitMembers(container: Container, names: readonly string[]): Container {
  if (names.length === 0) return container;
  const variable = { name: UNFIT_MEMBERS_VARIABLE, value: names.join(",") };
  return { ...container, env: [...container.env ?? [], variable] };
}
