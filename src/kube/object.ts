// The Kubernetes API types that the client itself reads or writes. The other built-in kinds are in
// src/api/kinds.ts.
//
// Each type declares only some of the fields that the server sends. That is safe for writes,
// because server-side apply leaves the undeclared fields unchanged.

/** The fields that identify a Kubernetes object in an owner reference. */
export type OwnerIdentity = { apiVersion: string; kind: string; name: string; uid: string };
export type OwnerReference = OwnerIdentity & { controller?: boolean; blockOwnerDeletion?: boolean };

export interface ObjectMeta {
  name: string;
  namespace?: string;
  uid?: string;
  resourceVersion?: string;
  generation?: number;
  creationTimestamp?: string;
  deletionTimestamp?: string;
  deletionGracePeriodSeconds?: number;
  labels?: Record<string, string>;
  annotations?: Record<string, string>;
  ownerReferences?: OwnerReference[];
  finalizers?: string[];
}

export type KubeObject = { apiVersion: string; kind: string; metadata: ObjectMeta };

/** The body of an error response, and of the response to some deletions. */
export interface Status {
  kind?: "Status";
  code?: number;
  reason?: string;
  message?: string;
  details?: {
    name?: string;
    retryAfterSeconds?: number;
    causes?: { reason?: string; message?: string; field?: string }[];
  };
}

export interface Lease extends KubeObject {
  spec?: {
    holderIdentity?: string;
    leaseDurationSeconds?: number;
    acquireTime?: string;
    renewTime?: string;
    leaseTransitions?: number;
  };
}
