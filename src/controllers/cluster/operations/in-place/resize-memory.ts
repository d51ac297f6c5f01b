// Keeps an in-place resize in step with the agent, which resizes mysqld's buffer pool and caches.
// Memory is lowered only after mysqld has shrunk, and a resize ends only after mysqld has grown.
// api/agent/sizing.ts describes the protocol.

import {
  grantedServerMemory,
  memoryBytes,
  memoryToSizeFor,
  serverMemoryOf,
} from "../../../../api/agent/sizing.ts";
import type { Pod, StatefulSet } from "../../../../api/kinds.ts";
import { MEMORY_TARGET_ANNOTATION } from "../../../../api/labels.ts";
import type { Instance } from "../../model/instances.ts";

type Template = StatefulSet["spec"]["template"];

/** The next step before the Pod's resources may be changed. */
export type ShrinkStep = "announce" | "wait" | "restart" | "proceed";

export function desiredMemoryBytes(template: Template): number {
  return memoryBytes(serverMemoryOf(template.spec.containers));
}

export function decideShrinkStep(pod: Pod, { report }: Instance, template: Template): ShrinkStep {
  const desired = desiredMemoryBytes(template);
  const isShrinking = desired < memoryBytes(grantedServerMemory(pod));
  if (report === undefined || !isShrinking) return "proceed";
  if (pod.metadata.annotations?.[MEMORY_TARGET_ANNOTATION] !== String(desired)) return "announce";
  if (report.state === "Down") return "proceed";
  if (report.sizing?.memory !== desired || report.sizing.state === "Resizing") return "wait";
  return report.sizing.state === "NeedsRestart" ? "restart" : "proceed";
}

/** True while a running mysqld is not yet sized for the memory that its Pod has or will have. */
export function isServerResizing({ pod, report, state }: Instance): boolean {
  if (pod === undefined || report?.sizing === undefined || state !== "Online") return false;
  return report.sizing.memory !== memoryBytes(memoryToSizeFor(pod)) ||
    report.sizing.state === "Resizing";
}
