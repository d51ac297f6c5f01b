// Twenty states that an on-call engineer may find, each with the first line that status must print.

import type { InstanceReport } from "../../../src/api/agent/instance-report.ts";
import type { Pod } from "../../../src/api/kinds.ts";
import { transactionHistoryId } from "../../../src/api/backup/log-archive.ts";
import { parseClusterSpec } from "../../../src/api/cluster/cluster.ts";
import { POD_SPEC_HASH_ANNOTATION } from "../../../src/api/labels.ts";
import { podSpecHash } from "../../../src/controllers/cluster/render/pod-spec-hash.ts";
import { diskProblemWaitAction } from "../../../src/agent/decide/disk.ts";
import {
  aMember,
  anOnlinePod,
  aPod,
  bootstrapped,
  DATA_VOLUME,
} from "../controllers/cluster/builders.ts";
import { ago, group, leaseRenewed, type Stage, TWO_ONLINE, waitingPod } from "./staged-status.ts";

export const LONG_GTIDS =
  "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5:11-18,8a94f357-aab4-11df-86ab-c80aa9429562:1-3";

const onNode = (nodeName: string) => (pod: Pod): Pod => ({
  ...pod,
  spec: { ...pod.spec, nodeName },
});
const NEEDS_RESTART = { pending: ["back_log"] };
/** The operator restarts only Pods that have the hash of their spec. */
const withSpecHash = (pod: Pod): Pod => {
  const parsed = parseClusterSpec(DATA_VOLUME);
  if (!parsed.ok) throw new Error("the spec is invalid");
  const hash = { [POD_SPEC_HASH_ANNOTATION]: podSpecHash(parsed.spec) };
  const annotations = { ...pod.metadata.annotations, ...hash };
  return { ...pod, metadata: { ...pod.metadata, annotations } };
};
const starting = waitingPod(2, "ServerStarting", "mysqld is starting", { state: "Starting" });
const lostNode = (ordinal: number): Pod =>
  aPod(ordinal, {
    report: { role: "secondary" },
    containers: { ready: true },
    readySince: ago(40),
  });

const ARCHIVE = { archive: { storageProvider: { persistentVolumeClaim: { claimName: "logs" } } } };
const epoch = transactionHistoryId({ bootstrap: bootstrapped().bootstrap, restarts: [] }) ?? "";

const STANDBY = {
  replica: {
    enabled: true,
    source: {
      host: "east",
      port: 3306,
      credentialsSecret: { name: "east" },
      caBundle: "-----BEGIN CERTIFICATE-----",
    },
  },
};
const standbyIn = (state: "Following" | "SourceLogsPurged", message: string): Pod[] =>
  group({ replica: { role: "Standby", enabled: true, source: "east:3306", state, message } });

const fullDisk = diskProblemWaitAction({ type: "full", detail: "0 of 1Gi are free" } as never);
const rebootPlan: InstanceReport["plan"] = {
  hash: "3f9a1c2b7d",
  action: "RestartGroup",
  seed: "main-0",
  members: [
    { name: "main-0", fate: "Seed" },
    { name: "main-1", fate: "Absent", stopped: true },
    { name: "main-2", fate: "Absent", stopped: true },
  ],
};
const failedSchedule = {
  metadata: { name: "nightly", namespace: "db" },
  spec: { backupTemplate: { cluster: { name: "main" } } },
  status: {
    conditions: [{
      type: "Healthy",
      status: "False",
      reason: "BackupFailed",
      message: "Backup nightly-20260102 failed: the storage answered AccessDenied",
    }],
  },
};

export const ON_CALL_STATES: Readonly<Record<string, readonly [Stage, string]>> = {
  "healthy, with a current archive": [
    { spec: ARCHIVE, pods: group({ archived: { epoch, earliest: ago(1440), latest: ago(1) } }) },
    "Writes work. No action needed.",
  ],
  "healthy, all on one node": [
    { pods: group().map(onNode("node-a")) },
    "Writes work. No action needed.",
  ],
  "a rolling restart": [
    {
      pods: [...[0, 1].map((one) => anOnlinePod(one, 2, NEEDS_RESTART)), starting].map(
        withSpecHash,
      ),
    },
    "Writes work. No action needed yet; wait: MembersNotOnline, RestartNeeded.",
  ],
  "a failover in progress": [{
    minutes: 0.1,
    pods: [
      waitingPod(0, "ServerDown", "mysqld is not running; it will be restarted automatically", {
        state: "Down",
      }),
      ...[1, 2].map((ordinal) =>
        anOnlinePod(ordinal, 3, { members: [aMember(0, "UNREACHABLE"), aMember(1), aMember(2)] })
      ),
    ],
  }, "Writes fail. No action needed yet; wait: MembersNotOnline, NoPrimary."],
  "a member that has been cloning for two hours": [{
    minutes: 120,
    pods: [
      ...TWO_ONLINE,
      aPod(2, {
        report: {
          state: "Offline",
          action: { type: "clone", since: ago(120), attempt: 1 },
          progress: "clone: FILE COPY 80 %",
        },
      }),
    ],
  }, "Writes work. No action needed yet; wait: MembersNotOnline."],
  "a member whose node has been gone for 40 minutes": [
    { minutes: 40, pods: [...TWO_ONLINE, lostNode(2)] },
    "Writes work. Action needed: MembersNotOnline.",
  ],
  "a lost quorum with a plan to approve": [{
    minutes: 3,
    pods: [
      waitingPod(0, "CompleteOutage", "no group is running, and main-1, main-2 do not answer", {
        plan: rebootPlan,
      }),
    ],
  }, "Writes fail. Action needed: a plan to approve, CompleteOutage."],
  "a full disk on the primary": [
    { pods: group({ waiting: { reason: "DiskFull", message: fullDisk.message, since: ago(1) } }) },
    "Writes fail. Action needed: DiskFull.",
  ],
  "failing backups": [
    { evidence: { schedules: [failedSchedule as never] } },
    "Writes work. Action needed: BackupFailed.",
  ],
  "a gap in the archive": [{
    spec: ARCHIVE,
    pods: group({
      lacksBackup: true,
      archived: {
        epoch,
        latest: ago(1),
        gap: {
          at: ago(20),
          cause: `the transactions ${LONG_GTIDS} were purged before they were archived`,
        },
      },
    }),
  }, "Writes work. Action needed: NoBackup."],
  "a secondary with differing data": [{
    status: {
      verification: {
        state: "Different",
        startedAt: ago(9),
        completedAt: ago(5),
        message: "shop.item differs on main-2",
        differing: [{ name: "main-2", since: ago(9) }],
      },
    },
  }, "Writes work. Action needed: DataDiffers."],
  "a restart that a quota refuses": [{
    pods: [0, 1, 2].map((one) => withSpecHash(anOnlinePod(one, 3, NEEDS_RESTART))),
    snapshot: {
      platformRefusals: {
        replacement: { words: "exceeded quota: team, requested: cpu=4", isTransient: false },
      },
    },
  }, "Writes work. Action needed: ChangeRefused, RestartNeeded."],
  "a standby that follows": [
    {
      spec: STANDBY,
      pods: standbyIn("Following", "The standby applies the source's transactions"),
    },
    "No writes, because it is a standby. No action needed.",
  ],
  "a standby whose source has purged its logs": [
    {
      spec: STANDBY,
      pods: standbyIn(
        "SourceLogsPurged",
        "The source has purged transactions that this site lacks",
      ),
    },
    "No writes, because it is a standby. Action needed: a plan to approve, SourceLogsPurged, ReclonePending.",
  ],
  "stopped since yesterday": [
    { spec: { stopped: true }, pods: [], minutes: 1000 },
    "No writes, because it is stopped. No action needed.",
  ],
  "the operator is down": [
    { minutes: 90, evidence: { leases: [leaseRenewed(90)] } },
    "Writes work. Action needed: OperatorDown.",
  ],
  "the operator is down, and the primary's Pod has failed since": [
    { minutes: 90, evidence: { leases: [leaseRenewed(90)], pods: group().with(0, aPod(0)) } },
    "It is unknown whether writes work. Action needed: OperatorDown, StatusOutdated.",
  ],
  "clients have used up max_connections": [{
    pods: group({
      findings: [{
        reason: "ConnectionsExhausted",
        message: "clients have used up max_connections (151). Shrink their pools, or raise it",
      }],
    }),
  }, "Writes may fail. Action needed: ConnectionsExhausted."],
  "an agent has closed a blocking client": [{
    minutes: 4,
    pods: group({
      findings: [{
        reason: "BlockingClientsClosed",
        message:
          'closed connection 81 (user "report", idle transaction), which blocked replication',
      }],
    }, 1),
  }, "Writes work. No action needed."],
  "a secondary has been lagging for two minutes": [{
    minutes: 2,
    pods: group({
      findings: [{
        reason: "MemberLagging",
        message: "the member is over 60 s behind its group, and has left the read Services",
      }],
    }, 2),
  }, "Writes work. No action needed yet; wait: MemberLagging."],
};
