// Updates of an existing Cluster: those that the API server must reject, with the path that it must
// name, and those that it must accept.

import { fullSpec } from "../unit/api/cluster/full-spec.ts";
import { specWith } from "../unit/api/cluster/invalid-specs.ts";

export type Change = {
  name: string;
  before: unknown;
  after: unknown;
  /** What the refusal must name; absent if the change is allowed. */
  path?: string;
};

type Steps = readonly (string | number)[];

/** A change of one value of the full spec. */
function of(steps: Steps, value: unknown, path?: string): Change {
  const name = `${steps.join(".")} → ${JSON.stringify(value) ?? "removed"}`;
  return {
    name,
    before: fullSpec,
    after: specWith(steps, value),
    ...(path !== undefined && { path }),
  };
}

function claimChanges(template: string): Change[] {
  const spec = `spec.${template}.spec`;
  // Only the data volumes can move to another class.
  const classPath = template === "volumeClaimTemplate" ? undefined : `${spec}.storageClassName`;
  const { [template]: _, ...without } = fullSpec as Record<string, unknown>;
  return [
    { name: `${template} removed`, before: fullSpec, after: without, path: `spec.${template}` },
    of([template, "metadata", "name"], "other", `spec.${template}.metadata.name`),
    of([template, "spec", "storageClassName"], "slow", classPath),
    of([template, "spec", "storageClassName"], undefined, classPath),
    of([template, "spec", "volumeAttributesClassName"], "gold"),
    of([template, "spec", "accessModes"], ["ReadWriteOncePod"], `${spec}.accessModes`),
    of([template, "spec", "volumeName"], "another", `${spec}.volumeName`),
    of([template, "spec", "resources", "requests", "storage"], "9Gi"),
    of([template, "spec", "resources", "requests", "storage"], "10240Mi"),
    of([template, "spec", "resources", "requests", "storage"], "11Gi"),
  ];
}

/** Adds spec.volumeClaimTemplate, which is refused if it differs in an immutable field. */
function addedClaim(spec: object, name = "data"): Change {
  const resources = { requests: { storage: "1Gi" } };
  const after = { volumeClaimTemplate: { metadata: { name }, spec: { resources, ...spec } } };
  return { name: `added: ${JSON.stringify(after)}`, before: {}, after };
}

export const changes: readonly Change[] = [
  of(["baseServerId"], 3000, "spec.baseServerId"),
  of(["verifySchedule"], "nightly", "spec.verifySchedule"),
  of(["multiPrimary"], false, "spec.multiPrimary"),
  of(["multiPrimary"], undefined, "spec.multiPrimary"),
  {
    name: "multiPrimary under its original name",
    before: { multiPrimary: true },
    after: { multiMaster: true },
  },
  { name: "multiPrimary from unset to false", before: {}, after: { multiPrimary: false } },
  {
    name: "single-primary to multi-primary",
    before: {},
    after: { multiMaster: true },
    path: "spec.multiPrimary",
  },
  ...claimChanges("volumeClaimTemplate"),
  addedClaim({ storageClassName: "fast" }),
  ...[
    addedClaim({}, "other"),
    addedClaim({ accessModes: ["ReadWriteOncePod"] }),
    addedClaim({ volumeName: "mine" }),
  ].map((change) => ({ ...change, path: "spec.volumeClaimTemplate" })),
  ...claimChanges("backupVolumeClaimTemplate"),
  {
    name: "backupVolumeClaimTemplate added",
    before: specWith(["backupVolumeClaimTemplate"], undefined),
    after: fullSpec,
    path: "spec.backupVolumeClaimTemplate",
  },
  of(["initFrom", "location", "path"], "other"),
  of(["initFrom", "until", "time"], "2028-02-29T23:59:59+09:00"),
  of(["initFrom"], undefined),
  {
    name: "initFrom added",
    before: specWith(["initFrom"], undefined),
    after: fullSpec,
    path: "spec.initFrom",
  },
  of(["members"], 7),
  of(["version"], "9.7.5"),
  of(["paused"], false),
  of(["deletionPolicy"], "Retain"),
  of(["rootPasswordSecret", "name"], "another"),
  of(["mysqld"], { max_connections: 100 }),
  of(["groupReplication", "expelTimeoutSeconds"], 0),
  { name: "an empty spec stays", before: {}, after: {} },
];
