// Decides how a Pod can be made to match its template.

import type { Pod, PodTemplateSpec } from "../../../../api/kinds.ts";
import { POD_SPEC_HASH_ANNOTATION } from "../../../../api/labels.ts";
import { differsAtMostInSettings } from "../../model/live-settings.ts";
import { canBeResizedInPlace } from "./resize-resources.ts";

/** "settings" still needs a restart if the agent finds a variable that is not dynamic. */
export type PodChange = "none" | "settings" | "resize" | "restart";

export function classifyPodChange(pod: Pod, template: PodTemplateSpec | undefined): PodChange {
  const [own, wanted] = [pod, template].map((one) =>
    one?.metadata?.annotations?.[POD_SPEC_HASH_ANNOTATION]
  );
  if (!template || !own || !wanted || own === wanted) return "none";
  if (canBeResizedInPlace(pod, template)) return "resize";
  return differsAtMostInSettings(pod, template) ? "settings" : "restart";
}
