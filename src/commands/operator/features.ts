// Imports the code of the selected features. No other import leads from the operator to a feature.
//
// The archive and dumps have no entry, because their code runs in the agents and in the Jobs of
// Backups and Restores.

import type { Feature } from "../../api/features.ts";
import type { FeatureWiring, WiringContext } from "./feature-wiring.ts";

export async function loadFeatures(
  selected: ReadonlySet<Feature>,
  context: WiringContext,
): Promise<FeatureWiring[]> {
  const hasAny = (...features: Feature[]): boolean => features.some((one) => selected.has(one));
  const modules = await Promise.all([
    hasAny("backups") && import("./backup.ts"),
    hasAny("standby") && import("./standby.ts"),
    hasAny("verify") && import("./verify.ts"),
    hasAny("backups", "standby", "verify") && import("./jobs.ts"),
    hasAny("applications") && import("./applications.ts"),
  ]);
  return modules.flatMap((module) => module ? module.wire(context) : []);
}
