// The schema of `spec.volumeClaimTemplate`, `spec.backupVolumeClaimTemplate` and `spec.jobVolume`.
//
// Kubernetes cannot change most fields of an existing claim. This schema rejects such a change too,
// so the user gets an error at once. The size may change, and so may the classes of the data volume.
// A smaller size or another StorageClass needs new volumes (volume-move.ts).

import { z } from "zod";
import { DEFAULT_DATA_VOLUME, RESERVED_VOLUME_NAMES } from "../names.ts";
import { quantitySchema, quantityValue } from "../quantity.ts";
import {
  boundedMapSchema,
  immutabilityRule,
  stringMapSchema,
  type TransitionRule,
  type ValidationRule,
  withValidationRules,
} from "../rule.ts";

const MODES = ["ReadWriteOnce", "ReadWriteOncePod", "ReadWriteMany", "ReadOnlyMany"] as const;

const NEW_CLUSTER_REMEDY = "to move the data, create a new Cluster and copy or restore it there";

const resourcesSchema = withValidationRules(
  z.object({
    requests: boundedMapSchema(quantitySchema, 4).meta({
      description:
        'Requested resources. The entry "storage" is required and sets the size of each volume.',
    }),
    limits: boundedMapSchema(quantitySchema, 4).meta({
      description: "Resource limits, if the StorageClass needs them.",
    })
      .optional(),
  }),
  [{
    cel: "'storage' in self.requests && " +
      "quantity(string(self.requests['storage'])).isGreaterThan(quantity('0'))",
    check: ({ requests }) => (quantityValue(requests["storage"] ?? 0) ?? 0) > 0,
    at: "requests",
    message: "the size of the volume is missing or zero",
    remedy: "set requests.storage, for example 10Gi",
  }],
).describe(
  "Size of the volume. Raising it expands the volumes online.",
);

const writable: ValidationRule<readonly string[]> = {
  cel: "self.exists(m, m != 'ReadOnlyMany')",
  check: (modes) => modes.some((mode) => mode !== "ReadOnlyMany"),
  message: "the access modes are read-only, but mysqld must write to its volume",
  remedy: "use ReadWriteOnce",
};

/** Fields that are fixed once a claim exists. */
const IMMUTABLE_FIELDS = ["accessModes", "volumeName"] as const;

const fixedFieldRule = (field: string): TransitionRule => ({
  // CEL's optional syntax (`self.?x == oldSelf.?x`) would be shorter, but the API server rejects it
  // because it estimates the cost as unbounded.
  cel: `has(self.${field}) == has(oldSelf.${field}) && ` +
    `(!has(self.${field}) || self.${field} == oldSelf.${field})`,
  at: field,
  message: `${field} of an existing volume cannot change`,
  remedy: `revert the change; ${NEW_CLUSTER_REMEDY}`,
});

const claimSpecSchema = (fixedFields: readonly string[]) =>
  withValidationRules(
    z.looseObject({
      accessModes: withValidationRules(z.array(z.enum(MODES)).min(1).max(4), [writable])
        .meta({ "x-kubernetes-list-type": "atomic" })
        .describe("How the volume is mounted. Default: [ReadWriteOnce].").default([
          "ReadWriteOnce",
        ]),
      resources: resourcesSchema,
      storageClassName: z.string().max(253)
        .describe(
          "StorageClass of the volume. An empty string means no class. Default: the Kubernetes " +
            "cluster's default class.",
        )
        .optional(),
      volumeAttributesClassName: z.string().max(253)
        .describe("VolumeAttributesClass, which sets the disk's speed. Default: none.").optional(),
      volumeMode: z.literal("Filesystem").describe("Must be Filesystem.").optional(),
      volumeName: z.string().max(253)
        .describe("A pre-provisioned volume; useful only with one member.").optional(),
      selector: z.looseObject({}).describe("Selects pre-provisioned volumes by label.").optional(),
    }),
    [],
    [...fixedFields, ...IMMUTABLE_FIELDS].map(fixedFieldRule),
  ).describe("The same fields as in the spec of a PersistentVolumeClaim.");

const nameSchema = (defaultName: string) =>
  withValidationRules(
    z.string().min(1).max(63).regex(/^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/, {
      error: "must be a DNS label: at most 63 of a-z, 0-9 and -",
    }),
    [{
      cel: `!(self in [${RESERVED_VOLUME_NAMES.map((name) => `'${name}'`).join(", ")}])`,
      check: (name) => !(RESERVED_VOLUME_NAMES as readonly string[]).includes(name),
      message: "this volume name is reserved for one of the operator's own volumes",
      remedy: `use another name, such as ${defaultName}`,
    }],
    [immutabilityRule(
      "the name of existing claims cannot change",
      `revert the change; ${NEW_CLUSTER_REMEDY}`,
    )],
  ).describe(
    "Name of the volume, at most 63 characters. Its claims are named VOLUME-CLUSTER-ORDINAL. " +
      `Default: ${defaultName}.`,
  ).default(defaultName);

/** A PersistentVolumeClaim template whose name defaults to `defaultName`. */
export const volumeClaimSchema = (
  defaultName: string,
  description: string,
  fixedFields: readonly string[] = [],
) =>
  z.object({
    apiVersion: z.string().max(64).describe(
      "Legacy field, which is ignored.",
    ).optional(),
    kind: z.string().max(64).describe(
      "Legacy field, which is ignored.",
    ).optional(),
    metadata: z.object({
      name: nameSchema(defaultName),
      labels: stringMapSchema({ maxEntries: 32, maxLength: 63 }).describe("Labels of the claims.")
        .optional(),
      annotations: stringMapSchema({ maxEntries: 32, maxLength: 4096 })
        .describe("Annotations of the claims.").optional(),
    }).describe("Name and labels of the claims.").prefault({}),
    spec: claimSpecSchema(fixedFields),
  }).describe(description);

export type VolumeClaimTemplate = z.output<ReturnType<typeof volumeClaimSchema>>;

/**
 * The data volume of a Cluster whose spec names none. It is no default of the CRD, which would also
 * appear in the spec of a stored Cluster that runs without volumes.
 */
export const DEFAULT_DATA_CLAIM: VolumeClaimTemplate = {
  metadata: { name: DEFAULT_DATA_VOLUME },
  spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "10Gi" } } },
};

const classNameSchema = z.string().max(253).regex(/^[a-z0-9.-]*$/, {
  error: "must be the name of a class, which has only a-z, 0-9, - and .",
});

const holdsServer: ValidationRule<{ size?: string | number | undefined }> = {
  cel: "!has(self.size) || !quantity(string(self.size)).isLessThan(quantity('512Mi'))",
  check: ({ size = Infinity }) => (quantityValue(size) ?? 0) >= 512 << 20,
  at: "size",
  message: "the volume is too small even for an empty server",
  remedy: "use at least 512Mi, with a unit such as Gi",
};

export const jobVolumeSchema = withValidationRules(
  z.object({
    size: quantitySchema.describe("The size of the volume.").optional(),
    storageClassName: classNameSchema.describe("Its StorageClass.").optional(),
    volumeAttributesClassName: classNameSchema.describe(
      "Its VolumeAttributesClass; empty for none. Default: the members', if the StorageClass is theirs.",
    ).optional(),
  }),
  [holdsServer],
).describe(
  "The temporary volume of new backups, restore tests and undos. Default: like a member's.",
);
