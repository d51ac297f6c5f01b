// The kind VolumeSnapshot without its schema, for an API server that has no storage.

import { volumeSnapshots } from "../../src/api/backup/volume-snapshot.ts";

const { group, kind, plural, version } = volumeSnapshots;
const schema = {
  openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true },
};

export const VOLUME_SNAPSHOTS = {
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  metadata: {
    name: `${plural}.${group}`,
    annotations: { "api-approved.kubernetes.io": "unapproved, for tests" },
  },
  spec: {
    ...{ group, names: { kind, plural }, scope: "Namespaced" },
    versions: [{ name: version, served: true, storage: true, schema }],
  },
};
