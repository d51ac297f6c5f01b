// Wires up the copy of a running server, and the reclone of a standby.

import { STANDBY_STEPS } from "../../controllers/standby/cluster-steps.ts";
import type { FeatureWiring } from "./feature-wiring.ts";

export function wire(): FeatureWiring {
  return { clusterSteps: STANDBY_STEPS };
}
