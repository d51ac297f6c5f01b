// Wires up Backups, BackupSchedules and Restores.

import { RESTORE_STEPS } from "../../controllers/restore/cluster-steps.ts";
import { BackupCrdDetector } from "../../controllers/backup/availability.ts";
import {
  createBackupController,
  kindsWatchedForBackups,
} from "../../controllers/backup/controller.ts";
import { registerBackupMetrics } from "../../controllers/backup/metrics.ts";
import { registerPointInTimeRecoveryMetrics } from "../../controllers/backup/recovery-metrics.ts";
import {
  createRestoreController,
  kindsWatchedForRestores,
} from "../../controllers/restore/controller.ts";
import {
  createScheduleController,
  kindsWatchedForSchedules,
} from "../../controllers/schedule/controller.ts";
import type { FeatureWiring, WiringContext } from "./feature-wiring.ts";

export function wire(context: WiringContext): FeatureWiring {
  const { namespaces } = context;
  const availability = new BackupCrdDetector(context);
  return {
    availability,
    watched: [
      ...kindsWatchedForBackups(namespaces, availability.served),
      ...kindsWatchedForSchedules(namespaces),
      ...kindsWatchedForRestores(namespaces),
    ],
    clusterSteps: RESTORE_STEPS,
    createTasks(options) {
      registerBackupMetrics(options.metrics, options.stores);
      registerPointInTimeRecoveryMetrics(options.metrics, options.stores);
      return [
        availability,
        createBackupController(options),
        createScheduleController(options),
        createRestoreController(options),
      ];
    },
  };
}
