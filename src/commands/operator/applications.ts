// Wires up Databases and Users.

import {
  createApplicationsController,
  findUserAuthorities,
  kindsWatchedForApplications,
} from "../../controllers/applications/controller.ts";
import type { FeatureWiring, WiringContext } from "./feature-wiring.ts";

export function wire({ namespaces }: WiringContext): FeatureWiring {
  return {
    watched: kindsWatchedForApplications(namespaces),
    findUserAuthorities,
    createTasks: (options) => [createApplicationsController(options)],
  };
}
