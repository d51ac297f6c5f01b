// Wires up the watch and the supervision of Jobs, which several features share.

import { createJobSupervisor, kindsWatchedForJobs } from "../../controllers/jobs/supervisor.ts";
import type { FeatureWiring, WiringContext } from "./feature-wiring.ts";

export function wire({ namespaces }: WiringContext): FeatureWiring {
  return {
    watched: kindsWatchedForJobs(namespaces),
    createTasks: (options) => [createJobSupervisor(options)],
  };
}
