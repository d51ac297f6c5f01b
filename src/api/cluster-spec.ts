// What a user may write in a Cluster: every field with its default, limits and rules.
//
// The one source of the types, of run-time validation and of deploy/crds/mysqlclusters.yaml. A description
// states default, unit and trade-off, because it is what `kubectl explain` shows. Names, defaults and limits
// of the original operator's fields are kept; a field that is unset means the safe behaviour.

import { z } from "zod";
import { mysqldSchema } from "./mysqld-field.ts";
import { DEFAULT_BACKUP_VOLUME, DEFAULT_DATA_VOLUME } from "./names.ts";
import * as pod from "./pod-fields.ts";
import { immutable, type Rule, stringMap, type Transition, withRules } from "./rule.ts";
import { storagePath, storageProviderSchema } from "./storage-provider.ts";
import { untilSchema } from "./until.ts";
import {
  DEFAULT_VERSION,
  isSupportedVersion,
  SUPPORTED_VERSION_PATTERN,
  VERSION_PATTERN,
} from "./version.ts";
import { volumeClaimSchema } from "./volume-claim.ts";

/** Highest base that leaves room for nine members below 2^32. */
const MAX_BASE_SERVER_ID = 4_294_967_286;

const versionSchema = withRules(
  z.string().max(64).regex(new RegExp(VERSION_PATTERN), {
    error: "must be a version such as 9.7.4, 8.4 or 9.7.4-2",
  }),
  [{
    cel: `self.matches('${SUPPORTED_VERSION_PATTERN}')`,
    check: isSupportedVersion,
    message: "this version of MySQL is not supported",
    remedy: "use 8.0.34 or a newer 8.0, 8.4 or 9.7",
  }],
).describe(
  "MySQL version, which is also the tag of the image: a patch release such as 9.7.4, with a package revision " +
    "(9.7.4-2), or a series (8.4), which floats with the registry. Supported: 8.0 from 8.0.34, 8.4, 9.7. " +
    "For a change the members are restarted one after the other. It may go to the next series (8.0, 8.4, 9.7), never " +
    `back to an earlier one. Default: ${DEFAULT_VERSION}.`,
).default(DEFAULT_VERSION);

const REPOSITORY_PATTERN = "^([A-Za-z0-9]([-.A-Za-z0-9]*[A-Za-z0-9])?(:[0-9]+)?/)?" +
  "[a-z0-9]+([._-]+[a-z0-9]+)*(/[a-z0-9]+([._-]+[a-z0-9]+)*)*(@sha256:[0-9a-f]{64})?$";

const HOST_PATTERN = "^([0-9.]{7,15}|[0-9a-fA-F:.]{2,45})(/[0-9]{1,3})?$";
const addressOrBlock = z.union([z.ipv4(), z.ipv6(), z.cidrv4(), z.cidrv6()]);

const serviceSchema = (what: string) =>
  z.object({
    type: z.enum(["ClusterIP", "NodePort", "LoadBalancer"])
      .describe("How it can be reached. Default: ClusterIP, from inside the cluster only.")
      .default("ClusterIP"),
    annotations: stringMap({ maxEntries: 32, maxLength: 4096 })
      .describe("Added to the Service, for example for a cloud's load balancer.").optional(),
    loadBalancerSourceRanges: z.array(z.string().max(49).regex(new RegExp(HOST_PATTERN))).max(64)
      .meta({ "x-kubernetes-list-type": "atomic" })
      .describe("CIDR blocks that may use the load balancer. Default: all.").optional(),
    externalTrafficPolicy: z.enum(["Cluster", "Local"]).describe(
      "For NodePort and LoadBalancer. Local preserves the client's address, which ipAllowlist needs, but only " +
        "the nodes that run a selected member answer. Default: Cluster.",
    ).optional(),
  }).describe(what).prefault({});

const servicesSchema = z.object({
  primary: serviceSchema("The Service NAME-primary: always the member that accepts writes."),
  replicas: serviceSchema("The Service NAME-replicas: the ONLINE secondaries."),
}).describe("The Services for clients. Default: reachable from inside the Kubernetes cluster.")
  .prefault({});

const recoverySchema = z.object({
  completeOutage: z.enum(["Automatic", "Manual"]).describe(
    "What happens when no member is in a group any more. Automatic: once all are up, the most advanced one " +
      "restarts the group, but never when that could lose a transaction. Manual: a person decides. " +
      "Default: Automatic. Wherever it is not automatic, status.plans has what would be done.",
  ).default("Automatic"),
  diverged: z.enum(["Report", "Reclone"]).describe(
    "What happens to a member with transactions that the group does not have. Report: it is fenced and a " +
      "person decides. Reclone: those transactions are saved on its volume, then the member is cloned anew. " +
      "Default: Report.",
  ).default("Report"),
}).describe("How failures that may cost data are handled.").prefault({});

const groupReplicationSchema = z.object({
  expelTimeoutSeconds: z.int().min(0).max(3600).describe(
    "Seconds that an unreachable member may stay before it is expelled. Default: 0, a failed primary is " +
      "replaced after about 6.5 s; any higher value makes that 20 s and more, because the server looks at " +
      "suspicions every 15 s, and until then a lost member blocks writes. Raise it only where networks or " +
      "disks stall often: an expelled member rejoins by itself.",
  ).default(0),
  unreachableMajorityTimeoutSeconds: z.int().min(1).max(3600).describe(
    "Seconds after which a member cut off from the majority stops waiting: it fails its pending writes and " +
      "turns read-only. Default: 10. Longer rides out longer network cuts, with clients hanging meanwhile.",
  ).default(10),
  consistency: z.enum([
    "EVENTUAL",
    "BEFORE_ON_PRIMARY_FAILOVER",
    "BEFORE",
    "AFTER",
    "BEFORE_AND_AFTER",
  ]).describe(
    "Guarantee of reads and writes (group_replication_consistency). Default: BEFORE_ON_PRIMARY_FAILOVER, a " +
      "new primary first applies what it has received. AFTER and BEFORE_AND_AFTER make every write wait for " +
      "all members, also for a lost one until it is expelled.",
  ).default("BEFORE_ON_PRIMARY_FAILOVER"),
  autoRejoinTries: z.int().min(0).max(2016).describe(
    "How often an expelled member tries to come back by itself, every five minutes after the first try. " +
      "Default: 0, its agent brings it back at once; a try of its own may hold that up for a minute.",
  ).default(0),
  transactionSizeLimit: withRules(z.int().min(0).max(2_147_483_647), [{
    cel: "self == 0 || self >= 1000000",
    check: (bytes) => bytes === 0 || bytes >= 1_000_000,
    message: "the limit is in bytes, and ordinary writes would fail below 1000000",
    remedy: "write 150000000 for 150 MB, or 0 for no limit",
  }]).describe(
    "Largest transaction in bytes (group_replication_transaction_size_limit); a larger one fails with error 3100. " +
      "At least 1000000; 0 means no limit. Applied without a restart. Every member holds a transaction in memory several times, " +
      "so raise the memory limit with it. Default: MySQL's, 150000000.",
  ).optional(),
  messageCacheSize: z.int().min(134_217_728).describe(
    "Bytes of recent messages that each member keeps in memory for members that were briefly unreachable " +
      "(group_replication_message_cache_size). Applied without a restart. Default: 128 MiB to 1 GiB, depending on " +
      "the memory of the server's container.",
  ).optional(),
}).describe("Settings of Group Replication.").prefault({});

const archiveSchema = z.object({
  storageProvider: storageProviderSchema,
  encryptionKeySecret: pod.localReference(
    "Secret with a text of at least 32 characters under the key key, by which the logs are encrypted. Default: not encrypted.",
  ).optional(),
  intervalSeconds: z.int().min(1).max(3600).describe(
    "So many seconds of writes at most are not in the archive yet. Default: 10.",
  ).default(10),
}).describe(
  "Keeps all binary logs, so that a backup can be restored to any later moment (initFrom.until). Backups that are to go on from it have the same storageProvider. Default: none. For a change the members are restarted one after the other.",
);

const initFromSchema = withRules(
  z.object({
    backup: pod.localReference("A Backup to restore; it may still be under way.").optional(),
    location: z.object({
      storageProvider: storageProviderSchema,
      path: storagePath("Path of the backup there: status.outcome.location of its Backup."),
      encryptionKeySecret: pod.localReference(
        "Secret with the text by which it was encrypted, under the key key. Default: it is not encrypted.",
      ).optional(),
    }).describe("A backup wherever it was made; no Backup object is needed.").optional(),
    until: untilSchema.optional(),
    clone: pod.localReference(
      "Another Cluster in this namespace to copy. Not available in this version.",
    ).optional(),
  }),
  [{
    cel: "[has(self.backup), has(self.location), has(self.clone)].filter(x, x).size() == 1",
    check: ({ backup, location, clone }) =>
      [backup, location, clone].filter((source) => source !== undefined).length === 1,
    message: "a Cluster starts from exactly one source",
    remedy: "set either backup or location",
  }],
).describe(
  "Where the data of a new Cluster comes from. Its passwords and settings are those of the new Cluster. Default: empty. It can be corrected until the data is restored, and removed at any time. A Cluster that is deleted and applied again with the same value uses its kept volumes.",
);

const metricsSchema = z.object({
  exporterImage: z.string().min(1).max(512).describe(
    "Image of Prometheus' mysqld_exporter, or of another one that reads .my.cnf in its home and serves /metrics on port 9104. For a change the members are restarted one after the other.",
  ),
  serviceMonitor: z.boolean().describe(
    "Whether a ServiceMonitor tells Prometheus Operator of them. Default: false.",
  ).default(false),
}).describe(
  "Metrics of the MySQL servers, by an exporter beside each. Default: only those of the agents.",
);

/** Original fields first, in their original order, then the newer ones. */
const fields = {
  version: versionSchema,
  repository: z.string().min(1).max(255).regex(new RegExp(REPOSITORY_PATTERN), {
    error: "must be an image repository without a tag: [HOST[:PORT]/]PATH[@sha256:DIGEST]",
  }).describe(
    "Repository of the server image, without tag; the image is REPOSITORY:VERSION. A registry port and a " +
      "digest are possible. Default: the operator's --mysql-server-image, otherwise docker.io/library/mysql; " +
      "a Cluster that already runs Oracle's community-server keeps it.",
  ).optional(),
  imagePullSecret: pod.pullSecrets(
    "The original name of imagePullSecrets; only one of them can be set. Default: none.",
  )
    .optional(),
  members: withRules(z.int().max(9), [{
    cel: "self >= 1",
    check: (value) => value >= 1,
    message: "a Cluster has at least one member",
    remedy: "to stop all members and keep their data set spec.stopped",
  }]).describe(
    "Number of members, 1 to 9. Default: 3, which tolerates one failure; 5 tolerate two. An even number " +
      "tolerates no more failures than one member less. With fewer the highest ordinals leave; their volumes stay.",
  ).default(3),
  baseServerId: withRules(z.int().min(1).max(MAX_BASE_SERVER_ID), [], [
    immutable(
      "the server ids are part of accounts and binary logs",
      "put the old value back; for other ids make a new Cluster and copy the data",
    ),
  ]).describe(
    "server_id of the first member; the others count up. Different Clusters that replicate from each other " +
      "need ranges that do not overlap. 1 to 4294967286. Default: 1000. Fixed after creation.",
  ).default(1000),
  multiMaster: z.boolean().describe(
    "The original name of multiPrimary, with the same meaning. Default: false.",
  ).optional(),
  nodeSelector: pod.nodeSelectorSchema.optional(),
  affinity: pod.affinitySchema.optional(),
  volumeClaimTemplate: volumeClaimSchema(
    DEFAULT_DATA_VOLUME,
    "The data volume of each member. Default: none, the data then lives and dies with the Pod.",
  ).optional(),
  backupVolumeClaimTemplate: volumeClaimSchema(
    DEFAULT_BACKUP_VOLUME,
    "Staging space for backups, mounted into the agent; kept for old manifests. Default: none.",
  ).optional(),
  rootPasswordSecret: pod.localReference(
    "Secret with the password of root under the key password. A changed one is in effect within two minutes, without a " +
      "restart, and the one before works for ten minutes more. Default: generated, NAME-root-password.",
  ).optional(),
  config: pod.localReference(
    "ConfigMap with the key my.cnf, read as mysqld reads it, between our defaults and what we enforce. The " +
      "condition Applied names the lines that do not count. Default: none. For a change the members are restarted " +
      "one after the other.",
  ).optional(),
  sslSecret: pod.localReference(
    "Secret with ca.crt, tls.crt and tls.key for the servers, which take renewed ones without a restart. Default: " +
      "each server makes its own.",
  ).optional(),
  securityContext: pod.securityContextSchema.optional(),
  tolerations: pod.tolerationsSchema.optional(),
  resources: pod.resourcesSchema.optional(),

  imagePullSecrets: pod.pullSecrets("Secrets for pulling the images. Default: none.").optional(),
  multiPrimary: z.boolean().describe(
    "Whether all members accept writes. Default: false, one primary. Conflicting transactions of two members " +
      "fail at commit, and a Service cannot tell which member a client should use. Fixed after creation.",
  ).optional(),
  mysqld: mysqldSchema.optional(),
  podMetadata: pod.podMetadataSchema.optional(),
  topologySpreadConstraints: pod.topologySpreadSchema.optional(),
  priorityClassName: z.string().min(1).max(253).describe(
    "PriorityClass of the Pods. Default: none.",
  ).optional(),
  terminationGracePeriodSeconds: z.int().min(10).max(3600).describe(
    "Seconds for a member to hand over the primary role and stop cleanly before it is killed. Default: 120.",
  ).default(120),
  ipAllowlist: z.array(withRules(
    z.string().max(49).regex(new RegExp(HOST_PATTERN), {
      error: "must be an IP address or a CIDR block",
    }),
    [{
      cel: "isIP(self) || isCIDR(self)",
      check: (text) => addressOrBlock.safeParse(text).success,
      message: "this is no IP address and no CIDR block",
      remedy: "write it as 10.1.2.3, 10.1.0.0/16 or 2001:db8::/32",
    }],
  )).max(64).meta({ "x-kubernetes-list-type": "atomic" })
    .describe(
      "Addresses or CIDR blocks that may connect to the members, those of monitoring too; so may Pods with the label " +
        "mysql.oracle.com/client-of: NAME. It takes a network that enforces NetworkPolicies. Default: all.",
    ).optional(),
  services: servicesSchema,
  recovery: recoverySchema,
  groupReplication: groupReplicationSchema,
  deletionPolicy: z.enum(["Retain", "Delete"]).describe(
    "What happens to the data volumes when the Cluster is deleted. Default: Retain; a new Cluster of the same " +
      "name would find them.",
  ).default("Retain"),
  paused: z.boolean().describe(
    "Whether the operator leaves everything as it is; the status and the archive are still kept. Default: false.",
  ).default(false),
  stopped: z.boolean().describe(
    "Whether all members are stopped, the first one last. Volumes, Services and Secrets stay, and the same group starts " +
      "again when this is taken back. Default: false.",
  ).default(false),
  initFrom: initFromSchema.optional(),
  archive: archiveSchema.optional(),
  metrics: metricsSchema.optional(),
};

type Fields = z.output<z.ZodObject<typeof fields>>;

const rules: Rule<Fields>[] = [{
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
  remedy: "give backupVolumeClaimTemplate another metadata.name, such as backup",
}, {
  cel: "!has(self.initFrom) || has(self.volumeClaimTemplate)",
  check: ({ initFrom, volumeClaimTemplate }) =>
    initFrom === undefined || volumeClaimTemplate !== undefined,
  at: "initFrom",
  message: "a backup is restored to a volume, and this Cluster has none",
  remedy: "set volumeClaimTemplate",
}];

const isMulti = (self: string): string =>
  `(${self}.?multiPrimary.orValue(false) || ${self}.?multiMaster.orValue(false))`;

const NEW_CLUSTER = "put the old value back, or make a new Cluster and copy the data";

const transitions: Transition[] = [{
  cel: `${isMulti("self")} == ${isMulti("oldSelf")}`,
  at: "multiPrimary",
  message: "a group does not change between one primary and many",
  remedy: NEW_CLUSTER,
}, {
  cel: "has(self.volumeClaimTemplate) == has(oldSelf.volumeClaimTemplate)",
  at: "volumeClaimTemplate",
  message: "the kind of storage is fixed after creation",
  remedy: NEW_CLUSTER,
}, {
  cel: "has(self.backupVolumeClaimTemplate) == has(oldSelf.backupVolumeClaimTemplate)",
  at: "backupVolumeClaimTemplate",
  message: "the Pods' volumes are fixed after creation",
  remedy: NEW_CLUSTER,
}, {
  cel: "!has(self.initFrom) || has(oldSelf.initFrom)",
  at: "initFrom",
  message: "a Cluster starts only once",
  remedy: "use a Restore to replace its data, or make a new Cluster",
}];

export const clusterSpecSchema = withRules(z.object(fields), rules, transitions)
  .describe("What the Cluster should be. Empty is fine: three members of the default version.");

/** As a user writes it and the API server may have stored it: almost everything optional. */
export type ClusterSpecInput = z.input<typeof clusterSpecSchema>;
