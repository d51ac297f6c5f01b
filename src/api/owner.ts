// Creates and checks owner references that have `controller: true`. The operator uses them to
// recognise the objects that it may change. No I/O.

import type { KubeObject, OwnerReference } from "../kube/object.ts";

/** The reference that makes `owner` an object's controller. `owner` must have a UID. */
export function controllerRef(owner: KubeObject): OwnerReference {
  const { name, uid } = owner.metadata;
  if (uid === undefined) {
    throw new Error(`${owner.kind} ${name} has no uid yet and cannot own objects`);
  }
  return {
    apiVersion: owner.apiVersion,
    kind: owner.kind,
    name,
    uid,
    controller: true,
    blockOwnerDeletion: true,
  };
}

/**
 * True if `owner` is the controller of `object`. UIDs are compared, so an object left behind by a
 * deleted owner of the same name does not match.
 */
export function isControlledBy(object: KubeObject, owner: KubeObject): boolean {
  const controller = object.metadata.ownerReferences?.find((reference) => reference.controller);
  return controller !== undefined && controller.uid === owner.metadata.uid;
}
