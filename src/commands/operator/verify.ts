// Wires up the comparison of the members' data.

import { createVerificationController } from "../../controllers/verify/controller.ts";
import type { FeatureWiring } from "./feature-wiring.ts";

export function wire(): FeatureWiring {
  return { createTasks: (options) => [createVerificationController(options)] };
}
