// Decides whether spec.maintenanceWindow lets disruptive work begin or continue.

import { findWindow, type Period } from "../../../api/cluster/maintenance.ts";
import { mountedRootSecretOf } from "../../../api/cluster/root-secret.ts";
import { START_MAINTENANCE_ANNOTATION } from "../../../api/labels.ts";
import { rootPasswordSecretName } from "../../../api/names.ts";
import { listServerImagesOfPods, tagOf } from "./repository.ts";
import type { ClusterSnapshot } from "./snapshot.ts";

/** These values of the annotation must not start an upgrade. */
const NO_REQUEST = /^(false|no|off|0)$/i;

export type MaintenanceGate = {
  /** False while rolling restarts and agent upgrades wait. */
  readonly isOpen: boolean;
  /** False while the members keep their MySQL version, even in a Pod that is recreated. */
  readonly mayChangeVersion: boolean;
  /** The open or the next window. Undefined if its time zone is unknown. */
  readonly window: Period | undefined;
};

/** A certificate must outlast the window by this time, because the restart may be held up. */
const CERTIFICATE_MARGIN_MS = 86_400_000;

/** True while a Pod mounts the Secret that spec.rootPasswordSecret named before. */
export function hasEarlierRootSecret({ cluster, parsed, pods }: ClusterSnapshot): boolean {
  if (!parsed.ok) return false;
  const wanted = rootPasswordSecretName(cluster.metadata.name, parsed.spec);
  return pods.some((pod) => (mountedRootSecretOf(pod) ?? wanted) !== wanted);
}

/** Returns undefined for a Cluster without a window. Without a group, only its version waits. */
export function decideMaintenanceGate(snapshot: ClusterSnapshot): MaintenanceGate | undefined {
  const { cluster: { metadata, status }, now, parsed, pods } = snapshot;
  if (!parsed.ok) return undefined;
  const { maintenanceWindow, stopped, version } = parsed.spec;
  if (maintenanceWindow === undefined) return undefined;
  const window = findWindow(maintenanceWindow, now);
  const begunFor = status?.maintenance?.begunFor;
  // A stopped Cluster may be started after the window.
  const isInWindow = window !== undefined && window.start <= now && !stopped;
  const isMixed = new Set(listServerImagesOfPods(pods).map(tagOf)).size > 1;
  const mayChangeVersion = isInWindow || isMixed || begunFor === version ||
    !NO_REQUEST.test(metadata.annotations?.[START_MAINTENANCE_ANNOTATION] ?? "no");
  const { replacedCertificateExpiry = Infinity } = snapshot;
  const isUrgent = status?.bootstrap?.at === undefined || hasEarlierRootSecret(snapshot) ||
    replacedCertificateExpiry < (window?.end ?? Infinity) + CERTIFICATE_MARGIN_MS;
  return {
    isOpen: mayChangeVersion || begunFor !== undefined || isUrgent,
    mayChangeVersion,
    window,
  };
}
