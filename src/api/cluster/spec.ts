// The schema of Cluster.spec: every field with its default, limits and rules.
//
// The types, the run-time validation and deploy/crds/mysqlclusters.yaml are all derived from this
// schema. `kubectl explain` shows the field descriptions, so each description states the default,
// unit and trade-off. Fields that also exist in oracle/mysql-operator have the same names, defaults
// and limits here. Leaving a field unset selects the safe behaviour.

import { z } from "zod";
import { mysqldVariablesSchema } from "./mysqld-field.ts";
import { DEFAULT_BACKUP_VOLUME, DEFAULT_DATA_VOLUME } from "../names.ts";
import * as pod from "./pod-fields.ts";
import {
  immutabilityRule,
  type TransitionRule,
  type ValidationRule,
  withValidationRules,
} from "../rule.ts";
import { binlogArchiveSchema, initFromSchema } from "./backup-fields.ts";
import * as extension from "./extension-fields.ts";
import {
  groupReplicationSchema,
  recoveryPolicySchema,
  replicationLagSchema,
} from "./group-fields.ts";
import {
  allowedClientsSchema,
  certificateNamesSchema,
  ipAllowlistSchema,
  servicesSchema,
} from "./network-fields.ts";
import { maintenanceWindowSchema } from "./maintenance.ts";
import { replicaSchema } from "./replica-fields.ts";
import { logsSchema, volumeAutoExpansionSchema } from "./tuning-fields.ts";
import {
  DEFAULT_MYSQL_VERSION,
  isSupportedVersion,
  SUPPORTED_VERSION_PATTERN,
  VERSION_PATTERN,
} from "./version.ts";
import { jobVolumeSchema, volumeClaimSchema } from "./volume-claim.ts";

/** The maximum baseServerId. It keeps the server IDs of all nine possible members below 2^32. */
const MAX_BASE_SERVER_ID = 4_294_967_286;

const versionSchema = withValidationRules(
  z.string().max(64).regex(new RegExp(VERSION_PATTERN), {
    error: "must be a version such as 9.7.4.1, 9.7.4 or 8.4",
  }),
  [{
    cel: `self.matches('${SUPPORTED_VERSION_PATTERN}')`,
    check: isSupportedVersion,
    message: "this version of MySQL is not supported",
    remedy: "use MySQL 8.0 (8.0.34 or later), 8.4 or 9.7",
  }],
).describe(
  "MySQL version and image tag: a fixed build (9.7.4.1), a patch release (9.7.4) or a series " +
    "(8.4), with an optional suffix (9.7.4-2). The last two kinds of tag move to newer builds. " +
    "Supported series: 8.0 (from 8.0.34), 8.4, 9.7. A change causes a " +
    "rolling upgrade. Upgrade one series at a time; returning to an earlier series is not " +
    `possible. Default: ${DEFAULT_MYSQL_VERSION}.`,
).default(DEFAULT_MYSQL_VERSION);

const REPOSITORY_PATTERN = "^([A-Za-z0-9]([-.A-Za-z0-9]*[A-Za-z0-9])?(:[0-9]+)?/)?" +
  "[a-z0-9]+([._-]+[a-z0-9]+)*(/[a-z0-9]+([._-]+[a-z0-9]+)*)*(@sha256:[0-9a-f]{64})?$";

const metricsSchema = z.object({
  exporterImage: z.string().min(1).max(512).describe(
    "Image of Prometheus' mysqld_exporter, or any exporter that reads ~/.my.cnf and serves " +
      "/metrics on port 9104. A change causes a rolling restart.",
  ),
  resources: pod.containerResources(
    "Resources of the exporter. A change causes a rolling restart. Default: requests of 10m CPU and 32Mi memory.",
  ).optional(),
  serviceMonitor: z.boolean().describe(
    "Creates a ServiceMonitor for Prometheus Operator. Default: false.",
  ).default(false),
}).describe(
  "Adds a MySQL metrics exporter to each Pod. Default: agent metrics only.",
);

/** The fields of Cluster.spec. Those that oracle/mysql-operator also has are listed first. */
const fields = {
  version: versionSchema,
  repository: z.string().min(1).max(255).regex(new RegExp(REPOSITORY_PATTERN), {
    error: "must be an image repository without a tag: [HOST[:PORT]/]PATH[@sha256:DIGEST]",
  }).describe(
    "Repository of the MySQL server image. It may have a port and a digest, but no tag: " +
      "spec.version is the tag. Default: the operator's --mysql-server-image, otherwise " +
      "docker.io/library/mysql. A Cluster that already runs Oracle's community-server image " +
      "keeps that repository.",
  ).optional(),
  imagePullSecret: pod.pullSecretsSchema(
    "Legacy name of imagePullSecrets; set only one of them. Default: none.",
  )
    .optional(),
  members: withValidationRules(z.int().max(9), [{
    cel: "self >= 1",
    check: (value) => value >= 1,
    message: "a Cluster has at least one member",
    remedy: "to stop all members and keep their data, set spec.stopped",
  }]).describe(
    "Number of members, 1 to 9. Three tolerate one failure and five tolerate two; an even " +
      "count adds no tolerance. Scaling down removes the highest ordinals and keeps their " +
      "volumes. Default: 3.",
  ).default(3),
  baseServerId: withValidationRules(
    z.int().min(1).max(MAX_BASE_SERVER_ID),
    [],
    [
      immutabilityRule(
        "baseServerId is immutable, because accounts and binary logs contain the server IDs",
        "revert the change, or create a new Cluster and copy the data",
      ),
    ],
  ).describe(
    "server_id of the first member, 1 to 4294967286. Each member uses this value plus its " +
      "ordinal. Clusters that replicate from each other need disjoint ranges. Immutable. " +
      "Default: 1000.",
  ).default(1000),
  multiMaster: z.boolean().describe(
    "Legacy name of multiPrimary. Default: false.",
  ).optional(),
  nodeSelector: pod.nodeSelectorSchema.optional(),
  affinity: pod.affinitySchema.optional(),
  volumeClaimTemplate: volumeClaimSchema(
    DEFAULT_DATA_VOLUME,
    "The data volume of each member. It can be added, but not removed. Default: 10Gi of the " +
      "default StorageClass.",
  ).optional(),
  backupVolumeClaimTemplate: volumeClaimSchema(
    DEFAULT_BACKUP_VOLUME,
    "Legacy volume for temporary backup files, mounted into the agent container. Default: " +
      "none.",
    ["storageClassName"],
  ).optional(),
  rootPasswordSecret: pod.localObjectReferenceSchema(
    'Secret whose entry "password" is root\'s password. A change needs no restart. ' +
      "Default: generated as NAME-root-password.",
  ).optional(),
  config: pod.localObjectReferenceSchema(
    'ConfigMap with a "my.cnf" entry. That file overrides the operator\'s defaults, but ' +
      "not the settings that the operator enforces. The condition Applied lists ignored " +
      "lines. Dynamic variables change without a restart. Default: none.",
  ).optional(),
  sslSecret: pod.localObjectReferenceSchema(
    "Secret with the servers' ca.crt, tls.crt and tls.key. Renewed certificates are loaded " +
      "without a restart. Default: see generateCertificates.",
  ).optional(),
  securityContext: pod.securityContextSchema.optional(),
  tolerations: pod.tolerationsSchema.optional(),
  resources: pod.resourcesSchema.optional(),
  jobResources: pod.jobResourcesSchema.optional(),
  jobVolume: jobVolumeSchema.optional(),

  imagePullSecrets: pod.pullSecretsSchema("Secrets for pulling the images. Default: none.")
    .optional(),
  multiPrimary: z.boolean().describe(
    "Whether all members accept writes. Conflicting transactions on different members fail " +
      "at commit. Routing through a Service does not prevent such conflicts. Immutable. " +
      "Default: false.",
  ).optional(),
  mysqld: mysqldVariablesSchema.optional(),
  podMetadata: pod.podMetadataSchema.optional(),
  topologySpreadConstraints: pod.topologySpreadSchema.optional(),
  preferSameArchitecture: z.boolean().describe(
    "Whether members prefer, and physical backups require, nodes with the members' processor " +
      "architecture. MySQL cannot clone between architectures. Default: true.",
  ).optional(),
  priorityClassName: z.string().min(1).max(253).describe(
    "PriorityClass of the Pods. Default: none.",
  ).optional(),
  terminationGracePeriodSeconds: z.int().min(10).max(86_400).describe(
    "Seconds that a terminating Pod gets for a switchover and a clean shutdown. Default: 3600, " +
      "or 120 with sidecars.",
  ).optional(),
  ipAllowlist: ipAllowlistSchema.optional(),
  allowedClients: allowedClientsSchema.optional(),
  services: servicesSchema,
  recovery: recoveryPolicySchema,
  groupReplication: groupReplicationSchema,
  replicationLag: replicationLagSchema.optional(),
  deletionPolicy: z.enum(["Retain", "Delete"]).describe(
    "What happens to the data volumes when the Cluster is deleted. A new Cluster of the " +
      "same name reuses the retained volumes. Default: Retain.",
  ).default("Retain"),
  paused: z.boolean().describe(
    "Pauses reconciliation; status updates and archiving continue. Default: false.",
  ).default(false),
  stopped: z.boolean().describe(
    "Stops all members, and keeps volumes, Services and Secrets. Default: false.",
  ).default(false),
  initFrom: initFromSchema.optional(),
  archive: binlogArchiveSchema.optional(),
  metrics: metricsSchema.optional(),
  logs: logsSchema.optional(),
  volumeAutoExpansion: volumeAutoExpansionSchema.optional(),
  generateCertificates: z.boolean().describe(
    "Without sslSecret: true gives the Cluster its own CA, and false self-signed certificates. " +
      "Default: true for a new Cluster; otherwise no change.",
  ).optional(),
  certificateNames: certificateNamesSchema.optional(),
  sidecars: extension.sidecarsSchema.optional(),
  volumes: extension.volumesSchema.optional(),
  server: extension.serverExtensionsSchema.optional(),
  serviceAccountMetadata: extension.serviceAccountMetadataSchema.optional(),
  replica: replicaSchema.optional(),
  maintenanceWindow: maintenanceWindowSchema.optional(),
  // Stored data up to 0.5.0: the field may have any text, which must not block other changes.
  verifySchedule: withValidationRules(
    z.string(),
    [],
    [{
      cel: "(oldSelf.hasValue() && oldSelf.value() == self) || self.matches(" +
        String
          .raw`r'(?i)^\s*((?-i:never)|@(every\s+\S+|(hour|dai|week|month|year|annual)ly|midnight)|(\S+\s+){4}\S+)?\s*$')`,
      optionalOldSelf: true,
      message: "is not a schedule",
      remedy: 'give five cron fields, such as "0 3 * * *", or "@daily", "@every 24h" or "never"',
    }],
  ).describe(
    'When to compare the members\' data: a cron expression in UTC, such as "0 3 * * 0", or ' +
      '"@every 24h". "never" turns all automatic comparisons off. A comparison reads every ' +
      "row. Default: weekly with several members, starting in the maintenance window.",
  ).optional(),
};

type Fields = z.output<z.ZodObject<typeof fields>>;

const isMulti = (self: string): string =>
  `(${self}.?multiPrimary.orValue(false) || ${self}.?multiMaster.orValue(false))`;

const rules: ValidationRule<Fields>[] = [{
  cel: "!has(self.imagePullSecret) || !has(self.imagePullSecrets)",
  check: (spec) => spec.imagePullSecret === undefined || spec.imagePullSecrets === undefined,
  at: "imagePullSecret",
  message: "imagePullSecret and imagePullSecrets are two names of one field",
  remedy: "put all Secrets into imagePullSecrets",
}, {
  cel: "!has(self.multiMaster) || !has(self.multiPrimary) || self.multiMaster == self.multiPrimary",
  check: ({ multiMaster, multiPrimary }) =>
    multiMaster === undefined || multiPrimary === undefined || multiMaster === multiPrimary,
  at: "multiMaster",
  message: "multiMaster and multiPrimary are two names of one field and contradict each other",
  remedy: "set only multiPrimary",
}, {
  cel: "!has(self.backupVolumeClaimTemplate) || self.backupVolumeClaimTemplate.metadata.name != " +
    `(has(self.volumeClaimTemplate) ? self.volumeClaimTemplate.metadata.name : '${DEFAULT_DATA_VOLUME}')`,
  check: ({ volumeClaimTemplate: data, backupVolumeClaimTemplate: backup }) =>
    backup?.metadata.name !== (data?.metadata.name ?? DEFAULT_DATA_VOLUME),
  at: "backupVolumeClaimTemplate",
  message: "the data volume and the backup volume have the same name",
  remedy: 'give backupVolumeClaimTemplate another metadata.name, such as "backup"',
}, {
  cel: "!has(self.volumes) || self.volumes.all(v, " +
    `v.name != self.?volumeClaimTemplate.metadata.name.orValue('${DEFAULT_DATA_VOLUME}') && ` +
    "v.name != self.?backupVolumeClaimTemplate.metadata.name.orValue(''))",
  check: ({ backupVolumeClaimTemplate: backup, volumeClaimTemplate: data, volumes = [] }) =>
    volumes.every(({ name }) =>
      name !== (data?.metadata.name ?? DEFAULT_DATA_VOLUME) && name !== backup?.metadata.name
    ),
  at: "volumes",
  message: "a volume has the name of the data volume or the backup volume",
  remedy: "choose another name",
}, {
  cel: `!has(self.replica) || !${isMulti("self")}`,
  check: ({ multiMaster, multiPrimary, replica }) =>
    replica === undefined || !(multiPrimary || multiMaster),
  at: "replica",
  message: "a multi-primary Cluster cannot follow a source",
  remedy: "use a single-primary Cluster",
}, {
  cel: "!self.?groupReplication.preemptiveGarbageCollection.orValue(false) || " +
    `!${isMulti("self")} && !self.version.startsWith('8.0') && ` +
    "self.groupReplication.consistency != 'EVENTUAL'",
  check: ({ groupReplication: group, multiMaster, multiPrimary, version }) =>
    !group.preemptiveGarbageCollection ||
    !(multiPrimary || multiMaster || version.startsWith("8.0") || group.consistency === "EVENTUAL"),
  at: "groupReplication.preemptiveGarbageCollection",
  message: "preemptive garbage collection needs a single primary, MySQL 8.4 or later, and a " +
    "consistency other than EVENTUAL",
  remedy: "remove preemptiveGarbageCollection",
}];

const NEW_CLUSTER_REMEDY = "revert the change, or create a new Cluster and copy the data";

const transitions: TransitionRule[] = [{
  cel: `${isMulti("self")} == ${isMulti("oldSelf")}`,
  at: "multiPrimary",
  message: "a Cluster cannot switch between single-primary and multi-primary mode",
  remedy: NEW_CLUSTER_REMEDY,
}, {
  cel: "has(self.volumeClaimTemplate) || !has(oldSelf.volumeClaimTemplate)",
  at: "volumeClaimTemplate",
  message: "volumeClaimTemplate cannot be removed",
  remedy: NEW_CLUSTER_REMEDY,
}, {
  // These fields are immutable, and the members may already have the default's claims.
  cel: "!has(self.volumeClaimTemplate) || has(oldSelf.volumeClaimTemplate) || " +
    `self.volumeClaimTemplate.metadata.name == '${DEFAULT_DATA_VOLUME}' && ` +
    "self.volumeClaimTemplate.spec.accessModes == ['ReadWriteOnce'] && " +
    "!has(self.volumeClaimTemplate.spec.volumeName)",
  at: "volumeClaimTemplate",
  message: "a volumeClaimTemplate that is added later must keep the default's immutable fields",
  remedy: "leave out metadata.name, spec.accessModes and spec.volumeName",
}, {
  cel: "has(self.backupVolumeClaimTemplate) == has(oldSelf.backupVolumeClaimTemplate)",
  at: "backupVolumeClaimTemplate",
  message: "backupVolumeClaimTemplate cannot be added or removed after creation",
  remedy: NEW_CLUSTER_REMEDY,
}, {
  cel: "!has(self.initFrom) || has(oldSelf.initFrom)",
  at: "initFrom",
  message: "initFrom cannot be added after creation",
  remedy: "use a Restore to replace the data, or create a new Cluster",
}];

export const clusterSpecSchema = withValidationRules(z.object(fields), rules, transitions)
  .describe("Desired state. An empty spec gives three members of the default version.");

/** The spec before validation and defaults, in which almost every field is optional. */
export type ClusterSpecInput = z.input<typeof clusterSpecSchema>;
