// Objects for table tests: a Cluster, its live objects, its Pods as kubelet and agent would show them.
// Every builder gives something consistent by default and refuses what cannot be.

import type {
  Cluster,
  ClusterSpecInput,
  ClusterStatus,
} from "../../../../src/api/cluster/cluster.ts";
import {
  type InstanceReport,
  renderInstanceReport,
} from "../../../../src/api/agent/instance-report.ts";
import { POD_PATHS } from "../../../../src/api/agent/pod-paths.ts";
import { parseFeatures } from "../../../../src/api/features.ts";
import {
  AGENT_REPORT_ANNOTATION,
  GROUP_ANNOTATION,
  selectorLabels,
} from "../../../../src/api/labels.ts";
import { Secret } from "../../../../src/base/secret.ts";
import {
  kindAndNameKey,
  kindAndNameOf,
} from "../../../../src/controllers/cluster/model/owned-objects.ts";
import { agentReportsByPod } from "../../../../src/controllers/cluster/observe/reports.ts";
import { type ClusterPlanOptions, planCluster } from "../../../../src/controllers/cluster/plan.ts";
import {
  type ClusterSnapshot,
  parseSpecOf,
} from "../../../../src/controllers/cluster/model/snapshot.ts";
import type { ContainerStatus, Pod, StatefulSet } from "../../../../src/api/kinds.ts";
import { RESTORE_STEPS } from "../../../../src/controllers/restore/cluster-steps.ts";
import { STANDBY_STEPS } from "../../../../src/controllers/standby/cluster-steps.ts";
import type { KubeObject } from "../../../../src/kube/object.ts";

export const NOW = Date.UTC(2026, 0, 2, 3, 4, 5);
export const NO_PENDING_CHANGES = { changes: [], members: [] };
export const SETTINGS = {
  serverRepository: "registry.example/mysql-server",
  agentImage: "registry.example/mysql-operator:1",
  imagePullPolicy: "IfNotPresent",
  clusterDomain: "cluster.local",
  operatorVersion: "0.7.0",
};
export const OPTIONS: ClusterPlanOptions = {
  settings: SETTINGS,
  passwords: {
    root: new Secret("root-password"),
    agent: new Secret("agent-password"),
    exporter: new Secret("exporter-password"),
    authority: () => ({ certificate: "ca-certificate", key: new Secret("ca-key") }),
  },
  resyncMs: 600_000,
  featureSteps: [RESTORE_STEPS, STANDBY_STEPS],
};

/** What a spec says of its volume. */
export const DATA_VOLUME = {
  volumeClaimTemplate: {
    metadata: { name: "data" },
    spec: { resources: { requests: { storage: "1Gi" } } },
  },
};

export function aCluster(spec: Cluster["spec"] & object = {}, status?: ClusterStatus): Cluster {
  return {
    apiVersion: "mysql.oracle.com/v1alpha1",
    kind: "Cluster",
    metadata: { name: "main", namespace: "db", uid: "uid-of-main", generation: 2 },
    spec,
    ...(status !== undefined && { status }),
  };
}

/** The status of a Cluster whose group exists. */
export function bootstrapped(status: ClusterStatus = {}): ClusterStatus {
  const at = "2026-01-01T00:00:00Z";
  return {
    bootstrap: { instance: "main-0", serverUuid: "u", intentAt: at, groupName: "g", at },
    ...status,
  };
}

type SnapshotOptions = Partial<Omit<ClusterSnapshot, "live">> & {
  readonly live?: readonly KubeObject[];
};

/** Adds the annotation that the operator keeps on a Cluster, unless it has one. */
function withGroupRecord(cluster: Cluster): Cluster {
  const { metadata, status } = cluster;
  const groupName = status?.bootstrap?.groupName;
  if (groupName === undefined) return cluster;
  const record = JSON.stringify({
    clusterUid: metadata.uid,
    groupName,
    caSecret: status?.caSecret,
  });
  const annotations = { [GROUP_ANNOTATION]: record, ...metadata.annotations };
  return { ...cluster, metadata: { ...metadata, annotations } };
}

export function aSnapshot(options: SnapshotOptions = {}): ClusterSnapshot {
  const cluster = withGroupRecord(options.cluster ?? aCluster());
  const live = new Map((options.live ?? []).map((object) => [kindAndNameOf(object), object]));
  return {
    now: NOW,
    features: parseFeatures("all"),
    ...parseSpecOf(cluster),
    missingReferences: [],
    nodes: new Map(),
    configChanges: [],
    claims: [],
    warnings: new Map(),
    pods: [],
    reports: agentReportsByPod(options.pods ?? [], cluster),
    ...options,
    cluster,
    live,
  };
}

/** All objects of a Cluster after its writes, with UIDs as the API server assigns them. */
export function liveObjects(cluster: Cluster): KubeObject[] {
  const fresh = { ...cluster };
  delete fresh.status;
  const madeFor = (snapshot: ClusterSnapshot) =>
    planCluster(snapshot, OPTIONS).actions.filter(({ object }) => object.kind !== "Cluster");
  const secrets = madeFor(aSnapshot({ cluster: fresh })).filter(({ type }) => type === "create");
  const live = secrets.map(({ object }) => object);
  // Tests take the StatefulSet from the end.
  const others = madeFor(aSnapshot({ cluster, live })).toSorted((a, b) =>
    Number(a.object.kind === "StatefulSet") - Number(b.object.kind === "StatefulSet")
  );
  return [...secrets, ...others].map(({ object }) => ({
    ...structuredClone(object),
    metadata: { ...structuredClone(object.metadata), uid: `uid-of-${kindAndNameOf(object)}` },
  }));
}

/** The Pod with its data in an emptyDir, as 0.6.0 created it without spec.volumeClaimTemplate. */
export function onEmptyDir(pod: Pod): Pod {
  const hosts = { name: "operator-hosts", mountPath: "/etc/hosts" };
  const volumeMounts = [{ name: "data", mountPath: POD_PATHS.volume }, hosts];
  const [containers, volumes] = [
    [{ name: "mysql", volumeMounts }],
    [{
      name: "data",
      emptyDir: {},
    }],
  ];
  return { ...pod, spec: { ...pod.spec, containers, volumes } };
}

/** As `liveObjects`, for a Cluster whose StatefulSet has no claim template. */
export function liveObjectsWithoutVolumes(cluster: Cluster): KubeObject[] {
  const live = liveObjects(cluster);
  const { spec } = live.at(-1) as StatefulSet;
  delete spec.volumeClaimTemplates;
  spec.template.spec.volumes?.push({ name: "data", emptyDir: {} });
  const writes = planCluster(aSnapshot({ cluster, live }), OPTIONS).actions.map(({ object }) =>
    object
  );
  return live.map((old) => writes.find((one) => kindAndNameOf(one) === kindAndNameOf(old)) ?? old);
}

export const SERVICE_ID = kindAndNameKey("Service", "main");

type PodOptions = {
  /** What the agent says; none if it has not reported. */
  readonly report?: Partial<InstanceReport>;
  readonly ready?: boolean;
  /** When the Ready condition last changed. */
  readonly readySince?: string;
  /** What the kubelet says of both containers. */
  readonly containers?: Partial<ContainerStatus>;
  readonly agent?: Partial<ContainerStatus>;
  readonly conditions?: NonNullable<Pod["status"]>["conditions"];
  readonly leaving?: boolean;
};

export function aPod(ordinal: number, options: PodOptions = {}): Pod {
  const { report, ready = false, readySince = "2026-01-01T00:00:00Z" } = options;
  if (ready && options.conditions) throw new Error("a Pod that is ready has the usual conditions");
  const status = (name: string, more: Partial<ContainerStatus> = {}): ContainerStatus => ({
    name,
    ready,
    restartCount: 0,
    image: "",
    imageID: "",
    state: { running: {} },
    ...options.containers,
    ...more,
  });
  const name = `main-${ordinal}`;
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      name,
      namespace: "db",
      labels: selectorLabels("main"),
      ...(options.leaving && { deletionTimestamp: "2026-01-02T00:00:00Z" }),
      ...(report &&
        { annotations: { [AGENT_REPORT_ANNOTATION]: renderInstanceReport(aReport(report)) } }),
    },
    spec: { containers: [] },
    status: {
      phase: "Running",
      conditions: options.conditions ??
        [{ type: "Ready", status: ready ? "True" : "False", lastTransitionTime: readySince }],
      initContainerStatuses: [status("agent", options.agent)],
      containerStatuses: [status("mysql")],
    },
  };
}

export function aReport(report: Partial<InstanceReport> = {}): InstanceReport {
  return {
    observedAt: "2026-01-01T12:00:00Z",
    agentVersion: SETTINGS.operatorVersion,
    serverVersion: "9.7.4",
    state: "Online",
    quorum: true,
    members: [],
    hasData: true,
    mysqldRestarts: 0,
    ...report,
  };
}

/** A member of a group of `size` that is ONLINE and whose Pod is Ready; the first one is the primary. */
export function anOnlinePod(ordinal: number, size = 3, report: Partial<InstanceReport> = {}): Pod {
  return aPod(ordinal, {
    ready: true,
    report: {
      role: ordinal === 0 ? "primary" : "secondary",
      viewId: `1:${size}`,
      members: Array.from({ length: size }, (_, index) => aMember(index)),
      ...report,
    },
  });
}

export function aMember(ordinal: number, state = "ONLINE") {
  return {
    host: `main-${ordinal}.main.db.svc.cluster.local`,
    serverUuid: `uuid-${ordinal}`,
    state,
    role: ordinal === 0 ? "PRIMARY" : "SECONDARY",
  };
}

/** Every field that reaches an object. */
export const EVERYTHING: ClusterSpecInput = {
  version: "8.4",
  repository: "registry.example:5000/mysql",
  imagePullSecret: [{ name: "pull" }],
  members: 5,
  baseServerId: 2000,
  nodeSelector: { disk: "fast" },
  affinity: { nodeAffinity: {} },
  volumeClaimTemplate: {
    metadata: { name: "mysqldata", labels: { team: "a" } },
    spec: { storageClassName: "fast", resources: { requests: { storage: "10Gi" } } },
  },
  backupVolumeClaimTemplate: {
    metadata: { name: "staging" },
    spec: { resources: { requests: { storage: "1Gi" } } },
  },
  rootPasswordSecret: { name: "given-root" },
  config: { name: "given-config" },
  sslSecret: { name: "given-tls" },
  securityContext: { runAsUser: 999, fsGroup: 999 },
  tolerations: [{ key: "dedicated", operator: "Exists" }],
  resources: {
    server: { requests: { cpu: 2, memory: "4Gi" }, limits: { memory: "4Gi" } },
    agent: { requests: { cpu: "50m" } },
  },
  mysqld: { max_connections: 500, innodb_io_capacity: 2000 },
  podMetadata: { labels: { team: "a" }, annotations: { "prometheus.io/scrape": "false" } },
  topologySpreadConstraints: [
    { maxSkew: 1, topologyKey: "zone", whenUnsatisfiable: "DoNotSchedule" },
  ],
  priorityClassName: "database",
  terminationGracePeriodSeconds: 300,
  services: {
    primary: {
      type: "LoadBalancer",
      loadBalancerSourceRanges: ["10.0.0.0/8", "192.0.2.7", "2001:db8::1"],
    },
    replicas: { annotations: { lb: "internal" } },
  },
  recovery: { completeOutage: "Manual", diverged: "Reclone" },
  groupReplication: { expelTimeoutSeconds: 5, consistency: "AFTER" },
  deletionPolicy: "Delete",
};
