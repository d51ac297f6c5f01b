// Controller owner references, the only proof that the operator may change an object. Pure.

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

/** Compares UIDs, so an object left by a deleted owner of the same name does not match. */
export function isControlledBy(object: KubeObject, owner: KubeObject): boolean {
  const controller = object.metadata.ownerReferences?.find((reference) => reference.controller);
  return controller !== undefined && controller.uid === owner.metadata.uid;
}
