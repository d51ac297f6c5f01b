// Creates and updates the objects that a Cluster owns, where they differ from the rendered ones.

import { agentSecretName, caSecretName } from "../../../api/names.ts";
import { isControlledBy } from "../../../api/owner.ts";
import type { Secret } from "../../../base/secret.ts";
import type { KubeObject } from "../../../kube/object.ts";
import type { Authority } from "../../../pki/certificates.ts";
import type { KubeWrite } from "../../write/apply.ts";
import { describeFirstDifference } from "../../write/difference.ts";
import { appliedHashOf, withAppliedHashAnnotation } from "../../write/fingerprint.ts";
import {
  disabledOptionalObjects,
  exporterSecretNames,
  generatedSecretNames,
  kindAndNameKey,
  kindAndNameOf,
  resourceTypeOf,
} from "../model/owned-objects.ts";
import type { ClusterSnapshot } from "../model/snapshot.ts";
import type { RenderContext } from "../render/context.ts";
import { renderExporterSecret, renderServiceMonitor } from "../render/exporter.ts";
import {
  renderAuthoritySecret,
  renderPasswordSecret,
  renderSupportingObjects,
} from "../render/objects.ts";

/** Freshly generated credentials. Each is used only if its Secret does not exist yet. */
export type NewPasswords = Readonly<Record<"root" | "agent" | "exporter", Secret>> & {
  /** Generated on demand, because that takes a few milliseconds. */
  readonly authority: () => Authority;
};

const SERVICE_MONITOR_REMEDY = "ServiceMonitors require Prometheus Operator: " +
  "install it, or remove spec.metrics.serviceMonitor";

export function planServiceMonitorApply(
  snapshot: ClusterSnapshot,
  context: RenderContext,
): KubeWrite[] {
  return renderServiceMonitor(context).flatMap((object) => planApplyIfDifferent(snapshot, object))
    .map((action) => ({ ...action, remedy: SERVICE_MONITOR_REMEDY }));
}

/**
 * Plans the API requests that create or update the objects needed by the Pods, such as Secrets and
 * Services. Also plans the deletion of objects that the spec no longer needs.
 */
export function planSupportingObjectWrites(
  snapshot: ClusterSnapshot,
  context: RenderContext,
  passwords: NewPasswords,
): KubeWrite[] {
  return [
    ...missingSecrets(snapshot, context, passwords),
    ...renderSupportingObjects(context).flatMap((object) => planApplyIfDifferent(snapshot, object)),
    ...disabledOptionalObjects(context.cluster.metadata.name, context.spec).flatMap(
      ({ name, type }) => {
        const object = snapshot.live.get(kindAndNameKey(type.kind, name));
        const reason = "the spec no longer needs this object";
        return object === undefined
          ? []
          : [{ type: "delete", resource: type, object, reason } as const];
      },
    ),
  ];
}

function missingSecrets(
  { cluster, live }: ClusterSnapshot,
  context: RenderContext,
  passwords: NewPasswords,
): KubeWrite[] {
  const { spec } = context;
  const { metadata: { name: clusterName }, status } = cluster;
  const isMissing = (name: string) => !live.has(kindAndNameKey("Secret", name));
  const own = generatedSecretNames(clusterName, spec).filter(isMissing).map((name) => {
    const isAgentSecret = name === agentSecretName(clusterName);
    return renderPasswordSecret(context, name, isAgentSecret ? passwords.agent : passwords.root);
  });
  const exporters = exporterSecretNames(clusterName, spec).filter(isMissing)
    .map(() => renderExporterSecret(context, passwords.exporter));
  const authority = context.hasAuthority && isMissing(caSecretName(clusterName))
    ? [renderAuthoritySecret(context, passwords.authority())]
    : [];
  return [...status?.bootstrap === undefined ? own : [], ...exporters, ...authority]
    .map((object) => ({
      type: "create",
      resource: resourceTypeOf(object),
      object,
      reason: "missing",
    }));
}

export function planApplyIfDifferent(snapshot: ClusterSnapshot, desired: KubeObject): KubeWrite[] {
  const object = withAppliedHashAnnotation(desired);
  const live = snapshot.live.get(kindAndNameOf(desired));
  const reason = live === undefined
    ? "missing"
    : isControlledBy(live, snapshot.cluster)
    ? describeFirstDifference(desired, live) ?? describeRemovedField(object, live)
    : "its owner reference is missing";
  const intent = appliedHashOf(object);
  // Skip the server-side apply if the existing object already matches. Also skip it if the operator
  // has sent the same object before and admission control altered it, because the result would be
  // the same again.
  if (reason === undefined || snapshot.overruled?.get(kindAndNameOf(desired)) === intent) return [];
  const resource = resourceTypeOf(object);
  if (live === undefined) return [{ type: "apply", resource, object, reason }];
  // The uid makes the API server reject the apply if the object has been replaced.
  const { uid } = live.metadata;
  const metadata = { ...object.metadata, ...(uid !== undefined && { uid }) };
  return [{ type: "apply", resource, object: { ...object, metadata }, live, reason }];
}

/**
 * Detects a field that was removed from the desired object since the last apply, and returns a
 * message if there is one. The caller has already ruled out added and changed fields. A removed
 * field is thus the only remaining reason why the desired hash can differ from the applied hash.
 */
function describeRemovedField(object: KubeObject, live: KubeObject): string | undefined {
  return appliedHashOf(object) === appliedHashOf(live)
    ? undefined
    : "a field was removed from the desired object";
}
