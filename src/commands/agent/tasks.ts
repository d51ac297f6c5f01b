// Creates the tasks of agent/task-list.ts. Each gets the same options, and declares those that it uses.

import { readFile } from "node:fs/promises";
import type { ActionRunner } from "../../agent/act/actor.ts";
import type { SwitchoverAndShutdownHandler } from "../../agent/act/drain.ts";
import type { SwitchoverWarnings } from "../../agent/act/switchover/warnings.ts";
import type { ContextWithoutLeaseOrShell } from "../../agent/context.ts";
import { replaceFile } from "../../agent/init/files.ts";
import { caBundlePath } from "../../agent/init/init.ts";
import { dataDirectoryPath } from "../../agent/init/scripts.ts";
import { issuedTlsDirectory, renewServerCertificate } from "../../agent/init/server-certificate.ts";
import { findVerifyingCaFile, readSmallFile } from "../../agent/init/trust.ts";
import type { ClusterResourceClient } from "../../agent/observe/cluster.ts";
import { PageRecords } from "../../agent/observe/damage.ts";
import type { ExpulsionObserver } from "../../agent/observe/expulsion.ts";
import type { LocalServerObserver } from "../../agent/observe/local.ts";
import { GtidMisnumberingMarkerFile } from "../../agent/observe/misnumbering.ts";
import { queryDns } from "../../agent/observe/names.ts";
import type { ObservationCollector } from "../../agent/observe/observer.ts";
import { DataVolumeFiles } from "../../agent/observe/volume.ts";
import type { AgentMetrics } from "../../agent/publish/metrics.ts";
import type { InstanceReportPublisher } from "../../agent/publish/publish.ts";
import type { RoleLabelWriter } from "../../agent/publish/roles.ts";
import { readPeerSiteGtids, skippedByPeerSite } from "../../agent/standby/peer-position.ts";
import { PasswordRotatingConnector } from "../../agent/tasks/accounts/secret-login.ts";
import { ApplicationReferences } from "../../agent/tasks/applications/references.ts";
import { PeerAndArchiveGtidTracker } from "../../agent/tasks/limits/log-readers.ts";
import { TaskRunner } from "../../agent/tasks/task-runner.ts";
import type { TaskClass } from "../../agent/tasks/task.ts";
import { MEMBERS_CA_FILE, POD_PATHS } from "../../api/agent/pod-paths.ts";
import type { ReplicaSpec } from "../../api/cluster/replica-fields.ts";
import { createEventLogReader } from "../../mysql/archive/event-log.ts";
import type { Login, Session } from "../../mysql/session.ts";
import type { LeaseLock } from "../../runtime/lease.ts";
import type { AgentConfig } from "./flags.ts";
import type { AgentIo } from "./io.ts";

import * as taskList from "../../agent/task-list.ts";

type Components = ContextWithoutLeaseOrShell & {
  readonly local: LocalServerObserver;
  readonly observer: ObservationCollector;
  readonly actor: ActionRunner;
  readonly expulsion: ExpulsionObserver;
  readonly lease: Pick<LeaseLock, "observe">;
  readonly drainer: SwitchoverAndShutdownHandler;
  readonly switchoverWarnings: SwitchoverWarnings;
  readonly publisher: InstanceReportPublisher;
  readonly roles: RoleLabelWriter;
  readonly cluster: ClusterResourceClient;
  readonly metrics: AgentMetrics;
};

export type AgentTasks = {
  readonly runner: TaskRunner;
  readonly site: taskList.SiteTask;
  readonly variables: taskList.VariableReconciler;
};

export function createTasks(components: Components, config: AgentConfig, io: AgentIo): AgentTasks {
  const { clock, local, metrics, tls } = components;
  const { runDirectory, volumeDirectory } = config;
  const openAs = (login: Login): Promise<Session> => local.open(() => Promise.resolve(login));
  const connector = { ...components, open: openAs };
  const base = {
    ...io,
    ...components,
    runDirectory,
    volumeDirectory,
    dataDirectory: dataDirectoryPath(config),
    volume: new DataVolumeFiles(volumeDirectory),
    misnumbering: io.misnumbering ?? new GtidMisnumberingMarkerFile(dataDirectoryPath(config)),
    pages: io.pages ?? new PageRecords(dataDirectoryPath(config)),
    slowLogFile: `${POD_PATHS.slowLog}/slow.log`,
    tlsDirectory: tls ? config.tlsDirectory : issuedTlsDirectory(config),
    caFile: caBundlePath(config.agentDirectory),
    shareCaBundle: async (bundle: string) => {
      const file = `${runDirectory}/${MEMBERS_CA_FILE}`;
      const text = findVerifyingCaFile(config) ? bundle : "";
      if (readSmallFile(file) !== text) await replaceFile(file, text, 0o644);
    },
    renewCertificate: (extraNames: readonly string[] | undefined) =>
      renewServerCertificate({ ...config, ...components, extraNames }, clock.now()),
    readMyCnf: () => readFile(`${runDirectory}/my.cnf`, "utf8"),
    readEventLog: createEventLogReader(dataDirectoryPath(config), components.log),
    openAs,
    queryDns,
    /** Connects to `spec.replica.source`. `open` connects only to members. */
    openSource: io.open,
    rootConnector: new PasswordRotatingConnector({
      ...connector,
      ...io.rootAccount,
      openRescue: () => local.open(),
    }),
    // Failed logins never lock the agents' account, so a refused password can be retried at once.
    agentConnector: new PasswordRotatingConnector({ ...connector, ...io.agentAccount, retryMs: 0 }),
    references: new ApplicationReferences(components),
    readers: new PeerAndArchiveGtidTracker({ ...components, skippedByPeerSite }),
    readPeerSite: (spec: ReplicaSpec): Promise<string> =>
      readPeerSiteGtids(spec, { clock, credentials, openSource: io.open }),
    place: io.openArchive,
    openSession: () => local.open(),
    openRootSession: () => local.open(io.rootAccount.login),
    reached: (until: number) => metrics.setArchivedUntil(until),
  };

  // These tasks are also inputs of others.
  const root = new taskList.RootPasswordRotation(base);
  const credentials = new taskList.SourceCredentials(components);
  const pending = new taskList.PendingRestartChecker(base);
  const site = new taskList.SiteTask({ ...base, credentials, root });
  const resources = new taskList.MemoryAndVolumeLimitsObserver({ ...base, pending });
  const writeLimit = new taskList.WriteLimitObserver(base);
  const variables = new taskList.VariableReconciler({
    ...base,
    pending,
    resources,
    site,
    writeLimit,
  });
  const archiver = new taskList.BinlogArchiver({ ...base, site });
  const purger = new taskList.BinaryLogPurger({ ...base, archiver, resources });
  const accounts = new taskList.AccountRepairTask({ ...base, root });
  const lag = new taskList.MemberLagObserver(base);
  const shared = {
    accounts,
    archiver,
    credentials,
    lag,
    pending,
    purger,
    resources,
    root,
    site,
    variables,
    writeLimit,
  };

  const options = { ...base, ...shared };
  const classes: readonly TaskClass<typeof options>[] = Object.values(taskList);
  const tasks = classes.filter(({ declaration }) => io.runsTask?.(declaration) ?? true)
    .map((Class) =>
      Object.values(shared).find((one) => one.constructor === Class) ?? new Class(options)
    );
  return { runner: new TaskRunner(tasks, components), site, variables };
}
