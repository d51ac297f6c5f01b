// The dependencies that all controllers share.

import type { Feature } from "../api/features.ts";
import type { Clock } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";
import type { MetricRegistry } from "../base/metrics.ts";
import type { KubeClient } from "../kube/client.ts";
import type { Stores } from "../runtime/stores.ts";
import type { EventRecorder } from "./write/recorder.ts";

export type ControllerOptions = {
  readonly client: KubeClient;
  readonly recorder: Pick<EventRecorder, "emit">;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: MetricRegistry;
  /** The selected features. */
  readonly features: ReadonlySet<Feature>;
  readonly workers: number;
  readonly restrictsJobAccess?: boolean;
  readonly atomicSnapshotDrivers?: readonly string[];
  /** The caches of all watched kinds. */
  readonly stores: Stores;
  /** Whether backups are disabled because their CRD is missing or unreadable. */
  readonly availability: { readonly isDisabled: boolean; onChange(listener: () => void): void };
  /**
   * Resolves when this operator process may start reconciling. Until then, the controllers only
   * fill their caches.
   */
  readonly startWhen: Promise<void>;
};
