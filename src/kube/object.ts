// The API types that the client itself reads or writes. Objects from the server have more fields
// than their types list. No field is lost by that, because server-side apply sends only the fields
// that we own. The other built-in kinds are in src/api/kinds.ts.

export type Identity = { apiVersion: string; kind: string; name: string; uid: string };
export type OwnerReference = Identity & { controller?: boolean; blockOwnerDeletion?: boolean };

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
