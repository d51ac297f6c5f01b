// What a feature adds to the operator. Each feature's file in this folder returns one such object.

import type { AuthorityOptions } from "../../controllers/authority/controller.ts";
import type { FeatureSteps } from "../../controllers/cluster/feature-steps.ts";
import type { RenderSettings } from "../../controllers/cluster/render/context.ts";
import type { ControllerOptions } from "../../controllers/options.ts";
import type { WatchedKind } from "../../runtime/stores.ts";

export type WiringContext = Pick<ControllerOptions, "client" | "clock" | "log"> & {
  /** The namespaces that the operator manages. An empty list means all namespaces. */
  readonly namespaces: readonly string[];
};

export type FeatureWiring = Pick<AuthorityOptions, "findUserAuthorities"> & {
  readonly watched?: readonly WatchedKind[];
  readonly clusterSteps?: FeatureSteps;
  /** No controller starts before `checked` has resolved. */
  readonly availability?: ControllerOptions["availability"] & { readonly checked: Promise<void> };
  /** Registers the feature's metrics, and returns its controllers and other background work. */
  readonly createTasks?: (
    options: ControllerOptions & { readonly settings: RenderSettings },
  ) => { run(signal: AbortSignal): Promise<void> }[];
};
