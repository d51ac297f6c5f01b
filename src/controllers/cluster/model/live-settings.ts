// Decides whether a member can take changed mysqld settings without a restart.

import type { Pod, StatefulSet } from "../../../api/kinds.ts";
import {
  HASH_WITHOUT_MYSQLD_ANNOTATION,
  HASH_WITHOUT_RESOURCES_ANNOTATION,
  POD_SPEC_HASH_ANNOTATION,
} from "../../../api/labels.ts";
import type { Instance } from "./instances.ts";
import { isAppliedByRestart } from "./server-settings.ts";

type Template = StatefulSet["spec"]["template"];

/** `kubectl rollout restart` sets this annotation on the Pod template. */
export const RESTARTED_AT_ANNOTATION = "kubectl.kubernetes.io/restartedAt";

/** The annotations that mark a Pod as up to date with the template. */
export function specHashesOf({ metadata }: Template): Record<string, string | undefined> {
  const names = [
    POD_SPEC_HASH_ANNOTATION,
    HASH_WITHOUT_RESOURCES_ANNOTATION,
    HASH_WITHOUT_MYSQLD_ANNOTATION,
  ];
  return Object.fromEntries(names.map((name) => [name, metadata?.annotations?.[name]]));
}

/** True if the Pod matches the template in everything except `spec.mysqld`. */
export function differsAtMostInSettings({ metadata }: Pod, template: Template): boolean {
  const hash = metadata.annotations?.[HASH_WITHOUT_MYSQLD_ANNOTATION];
  return hash !== undefined &&
    hash === template.metadata?.annotations?.[HASH_WITHOUT_MYSQLD_ANNOTATION] &&
    !isRestartRequested({ metadata }, template);
}

/** A recreated StatefulSet lacks the annotation of an earlier restart, which is no new request. */
export function isRestartRequested(
  { metadata }: Pick<Pod, "metadata">,
  template: Template,
): boolean {
  const requestedAt = template.metadata?.annotations?.[RESTARTED_AT_ANNOTATION];
  return requestedAt !== undefined &&
    requestedAt !== metadata.annotations?.[RESTARTED_AT_ANNOTATION];
}

/**
 * True unless the member is known to need a restart. Its agent may not have checked yet. With
 * `awaitsWindow`, pending settings are applied even though the Pod will be restarted later.
 */
export function mayTakeSettingsLive(
  { pod, report, state }: Instance,
  template: Template,
  awaitsWindow = false,
): boolean {
  const goesAhead = awaitsWindow && report?.pending?.some(isAppliedByRestart) === true;
  const isCapable = report?.liveSettings === "possible" || report?.liveSettings === "unchecked";
  return isCapable && state === "Online" && pod !== undefined &&
    pod.metadata.deletionTimestamp === undefined &&
    (goesAhead || differsAtMostInSettings(pod, template));
}
