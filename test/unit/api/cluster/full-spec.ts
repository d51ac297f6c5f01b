// A valid Cluster.spec with every field set. The tables of invalid input start from it, so that
// each row is wrong in one place only. It omits the aliases `imagePullSecret` and `multiMaster`,
// and `initFrom.backup` and `initFrom.clone`, because a Cluster has only one initial source.

import type { ClusterSpecInput } from "../../../../src/api/cluster/cluster.ts";

const claim = (name: string) => ({
  apiVersion: "v1",
  kind: "PersistentVolumeClaim",
  metadata: { name, labels: { tier: "fast" }, annotations: { "example.com/note": "text" } },
  spec: {
    accessModes: ["ReadWriteOnce" as const],
    resources: { requests: { storage: "10Gi" }, limits: { storage: "20Gi" } },
    storageClassName: "standard",
    volumeMode: "Filesystem" as const,
    volumeName: "made-beforehand",
    selector: { matchLabels: { disk: "ssd" } },
    volumeAttributesClassName: "gold",
  },
});

export const fullSpec = {
  metrics: {
    resources: { requests: { cpu: "1" }, limits: { memory: "1Gi" } },
    exporterImage: "example.com/exporter:1",
    serviceMonitor: true,
  },
  logs: { slowQueries: { thresholdSeconds: 0.5 } },
  volumeAutoExpansion: { maxSize: "100Gi" },
  jobResources: {
    server: { requests: { cpu: "1" }, limits: { memory: "1Gi" } },
    program: { requests: { cpu: "1" }, limits: { memory: "1Gi" } },
  },
  jobVolume: { size: "2Gi", storageClassName: "local", volumeAttributesClassName: "fast" },
  allowedClients: [{
    namespaceSelector: { matchLabels: { a: "b" } },
    podSelector: { matchLabels: { c: "d" } },
  }],
  verifySchedule: "0 3 * * 0",
  maintenanceWindow: { days: ["Sunday"], start: "02:00", duration: "2h", timeZone: "UTC" },
  certificateNames: ["db.example.com", "*.example.com", "203.0.113.7", "2001:db8::1"],
  ipAllowlist: ["10.0.0.0/8", "2001:db8::1"],
  version: "9.7.4-2",
  repository: "registry.example.com:5000/mysql/community-server",
  members: 5,
  baseServerId: 2000,
  nodeSelector: { "kubernetes.io/os": "linux" },
  affinity: { nodeAffinity: {}, podAffinity: {}, podAntiAffinity: {} },
  volumeClaimTemplate: claim("data"),
  backupVolumeClaimTemplate: claim("backup"),
  rootPasswordSecret: { name: "root" },
  config: { name: "tuning" },
  sslSecret: { name: "tls" },
  securityContext: {
    runAsUser: 999,
    runAsGroup: 999,
    fsGroup: 999,
    runAsNonRoot: true,
    seccompProfile: { type: "Localhost", localhostProfile: "a.json" },
  },
  tolerations: [{
    key: "dedicated",
    operator: "Equal",
    value: "mysql",
    effect: "NoExecute",
    tolerationSeconds: 60,
  }],
  resources: {
    server: { requests: { cpu: 2, memory: "4Gi" }, limits: { cpu: "2500m", memory: "4Gi" } },
    agent: { requests: { cpu: "50m", memory: "64Mi" }, limits: { memory: "128Mi" } },
  },
  imagePullSecrets: [{ name: "registry" }],
  multiPrimary: true,
  mysqld: { max_connections: 500, "validate_password.policy": "STRONG" },
  podMetadata: { labels: { team: "a" }, annotations: { "example.com/a": "b" } },
  topologySpreadConstraints: [{
    maxSkew: 1,
    topologyKey: "topology.kubernetes.io/zone",
    whenUnsatisfiable: "ScheduleAnyway",
    labelSelector: { matchLabels: { app: "x" } },
    minDomains: 2,
  }],
  preferSameArchitecture: false,
  priorityClassName: "database",
  generateCertificates: false,
  sidecars: [{
    name: "shipper",
    image: "shipper:1",
    ports: [{ containerPort: 2020 }],
    args: ["-v"],
  }],
  volumes: [{ name: "plugins", configMap: { name: "plugins" } }],
  server: {
    env: [{ name: "TZ", value: "UTC" }],
    volumeMounts: [{ name: "plugins", mountPath: "/opt/plugins", readOnly: true }],
  },
  serviceAccountMetadata: { annotations: { "example.com/role": "backups" } },
  terminationGracePeriodSeconds: 300,
  services: {
    primary: {
      type: "LoadBalancer",
      annotations: { "example.com/lb": "internal" },
      loadBalancerSourceRanges: ["10.0.0.0/8"],
    },
    replicas: {
      type: "NodePort",
      annotations: { a: "b" },
      loadBalancerSourceRanges: ["::/0"],
      trafficDistribution: "PreferClose",
    },
    readable: { trafficDistribution: "PreferSameZone" },
  },
  recovery: { completeOutage: "Manual", diverged: "Reclone" },
  groupReplication: {
    expelTimeoutSeconds: 5,
    unreachableMajorityTimeoutSeconds: 20,
    consistency: "AFTER",
    autoRejoinTries: 5,
    flowControl: { maxQuota: 500, limitForCatchUp: false },
  },
  replicationLag: { maxSeconds: 30, closeBlockingClientsAfterSeconds: 20 },
  deletionPolicy: "Delete",
  paused: true,
  stopped: true,
  archive: {
    storageProvider: { persistentVolumeClaim: { claimName: "archive", path: "a/b" } },
    encryptionKeySecret: { name: "key" },
    intervalSeconds: 5,
  },
  initFrom: {
    until: { time: "2026-01-02T03:04:05Z" },
    location: {
      storageProvider: {
        s3: {
          bucket: "backups",
          region: "eu-west-1",
          endpoint: "https://storage.example.com:9000",
          forcePathStyle: true,
          credentialsSecret: { name: "keys" },
          serviceAccountName: "backups",
          prefix: "mysql/production",
          caBundle: "-----BEGIN CERTIFICATE-----",
          serverSideEncryption: { type: "aws:kms", keyId: "arn:aws:kms:eu-west-1:1:key/a" },
        },
      },
      path: "db.main.0a1b2c3d/backups/20260102T030405Z-1-1",
      encryptionKeySecret: { name: "key" },
    },
  },
} satisfies ClusterSpecInput;

/** The full spec of a standby, which cannot be multi-primary. */
export const standbySpec = {
  ...fullSpec,
  multiPrimary: false,
  initFrom: { source: { method: "Dump", host: "2001:db8::1", port: 3308 } },
  replica: {
    enabled: true,
    source: {
      host: "old.example.com",
      port: 3307,
      credentialsSecret: { name: "old" },
      caBundle: "-----BEGIN CERTIFICATE-----",
      insecureSkipTLSVerify: false,
      verifyIdentity: true,
    },
    peer: false,
    delaySeconds: 60,
  },
} satisfies ClusterSpecInput;
