// Creates the agent's background tasks, in the order in which the agent's main loop polls them.

import { readFile } from "node:fs/promises";
import { POD_PATHS } from "../api/agent/pod-paths.ts";
import type { Secret } from "../base/secret.ts";
import type { readAccounts } from "../mysql/accounts/stored-accounts.ts";
import type { Login, Session } from "../mysql/session.ts";
import type { ActionRunner } from "./act/actor.ts";
import type { SwitchoverAndShutdownHandler } from "./act/drain.ts";
import type { ContextWithoutLeaseOrShell, OpenSession } from "./context.ts";
import type { ClusterResourceClient } from "./observe/cluster.ts";
import type { LocalServerObserver } from "./observe/local.ts";
import { MetadataDamageObserver } from "./observe/metadata.ts";
import type { GtidMisnumberingMarkerFile } from "./observe/misnumbering.ts";
import type { ObservationCollector } from "./observe/observer.ts";
import { RebootAndUpgradeChecker } from "./observe/obstacles.ts";
import { type MyCnfFilesReader, PendingRestartChecker } from "./observe/pending.ts";
import type { DataVolumeFiles } from "./observe/volume.ts";
import type { AgentMetrics } from "./publish/metrics.ts";
import type { InstanceReportTaskFields } from "./publish/report.ts";
import type { RoleLabelWriter } from "./publish/roles.ts";
import { AbandonedRedirectCleaner } from "./tasks/abandoned-redirect.ts";
import { AccountRepairTask } from "./tasks/accounts/account-keeper.ts";
import { AgentPasswordRotation } from "./tasks/accounts/agent-password.ts";
import { ExporterAccountSync } from "./tasks/accounts/exporter-account.ts";
import { RootPasswordRotation } from "./tasks/accounts/password-rotation.ts";
import {
  PasswordRotatingConnector,
  type SecretBackedAccount,
} from "./tasks/accounts/secret-login.ts";
import { ApplicationSync } from "./tasks/applications/application-sync.ts";
import { ApplicationReferences } from "./tasks/applications/references.ts";
import { RevokedConnectionCloser } from "./tasks/applications/revoked-connections.ts";
import type { BinlogArchiver } from "./tasks/archive/archive.ts";
import { CertificateReloader } from "./tasks/certificates.ts";
import { ConnectionLimitRaiser } from "./tasks/connection-reserve.ts";
import { ErrantTransactionObserver } from "./tasks/drift/errant-transactions.ts";
import { GtidMismatchDetector } from "./tasks/drift/gtid-numbering.ts";
import { VariableOverrideObserver } from "./tasks/drift/overrides.ts";
import { SchemaDriftDetector } from "./tasks/drift/schemas.ts";
import { ElectionWeightAdjuster } from "./tasks/election-weight.ts";
import { EventSchedulerSuspender } from "./tasks/event-scheduler.ts";
import { MemoryAndVolumeLimitsObserver } from "./tasks/limits/granted-resources.ts";
import { KilledShutdownObserver } from "./tasks/limits/killed-shutdown.ts";
import { BinaryLogPurger } from "./tasks/limits/log-purger.ts";
import { PeerAndArchiveGtidTracker } from "./tasks/limits/log-readers.ts";
import { OutOfMemoryObserver } from "./tasks/limits/out-of-memory.ts";
import { PrimaryServiceReadinessTask } from "./tasks/primary-endpoint.ts";
import { MissingDefinerObserver } from "./standby/missing-definers.ts";
import { PeerAccountSync } from "./standby/peer-account.ts";
import { readPeerSiteGtids } from "./standby/peer-position.ts";
import { ProgramPublisher } from "./standby/program-publisher.ts";
import { SavedRelayLogCleaner } from "./standby/saved-log-cleaner.ts";
import { SiteTask } from "./standby/site-task.ts";
import { SourceCredentials } from "./standby/source-credentials.ts";
import { ScheduledEventEnabler } from "./tasks/scheduled-events.ts";
import { ArchitectureObserver } from "./tasks/settings/architectures.ts";
import { GroupSettingsSync } from "./tasks/settings/group-settings.ts";
import { LiveSettingsApplier } from "./tasks/settings/live-settings.ts";
import { SettingsSaver } from "./tasks/settings/settings-saver.ts";
import { SlowQueryLogger } from "./tasks/settings/slow-queries.ts";
import { ServerSizer } from "./tasks/sizing/server-sizer.ts";
import { VolumeGrowthObserver } from "./tasks/sizing/volume-growth.ts";
import { WarmUpObserver } from "./tasks/sizing/warm-up.ts";
import { SwitchoverBlockerCheck } from "./tasks/switchover-check.ts";
import type { TaskList } from "./tasks/task-runner.ts";
import type { Task, TaskInput } from "./tasks/task.ts";

export type TaskDependencies = {
  readonly local: LocalServerObserver;
  readonly observer: ObservationCollector;
  readonly actor: ActionRunner;
  readonly drainer: SwitchoverAndShutdownHandler;
  readonly roles: RoleLabelWriter;
  readonly archive: BinlogArchiver;
  readonly cluster: ClusterResourceClient;
  readonly metrics: AgentMetrics;
  /** Connects to `spec.replica.source`. The context's `open` connects only to members. */
  readonly openSource: OpenSession;
  readonly volumeDirectory: string;
  readonly dataDirectory: string;
  readonly runDirectory: string;
  /** The server's certificates; undefined if the server generates its own. */
  readonly tlsDirectory: string | undefined;
  readonly renewCertificate: () => Promise<void>;
  /** The bundle of trusted CA certificates. */
  readonly caFile: string;
  readonly serverFiles: MyCnfFilesReader;
  readonly rootAccount: SecretBackedAccount;
  readonly agentAccount: SecretBackedAccount;
  /** Writes the agents' password to the files that MySQL Shell and mysqld read when they start. */
  readonly adoptPassword: (password: Secret) => Promise<void>;
  readonly readExporterPassword: () => Promise<Secret | undefined>;
  /** The data volume. Undefined in simulation tests, whose fake servers have no files. */
  readonly volume: DataVolumeFiles | undefined;
  /** The file that marks this member's GTID numbering as wrong. Undefined in simulation tests. */
  readonly misnumbering: GtidMisnumberingMarkerFile | undefined;
  /** Reads the MySQL grant tables. Undefined in simulation tests, whose fake servers have none. */
  readonly readAccounts: typeof readAccounts | undefined;
};

export function createBackgroundTasks(
  context: ContextWithoutLeaseOrShell,
  deps: TaskDependencies,
): TaskList & { readonly mayHaveChannel: () => boolean } {
  const { actor, adoptPassword, archive, drainer, local, observer, readAccounts } = deps;
  const { misnumbering, readExporterPassword, rootAccount, runDirectory, serverFiles } = deps;
  const openAs = (login: Login): Promise<Session> => local.open(() => Promise.resolve(login));
  const root = new PasswordRotatingConnector({ ...context, ...rootAccount, open: openAs });
  // Failed logins never lock the agents' account, so a refused password can be retried at once.
  const agent = new PasswordRotatingConnector({
    ...context,
    ...deps.agentAccount,
    open: openAs,
    retryMs: 0,
  });
  const rootRotation = new RootPasswordRotation({ ...context, root, openAs });
  const exporter = new ExporterAccountSync({ ...context, local, readExporterPassword });
  const accountKeeper = readAccounts &&
    new AccountRepairTask({
      ...context,
      rootAccount,
      rootRotation,
      exporter,
      readAccounts,
      onHealthy: () => root.forgetRefusal(),
    });
  const references = new ApplicationReferences(context);
  const obstacles = new RebootAndUpgradeChecker({ ...context, local });
  const credentials = new SourceCredentials(context);
  const tuning = createTuningTasks(context, deps, credentials);
  const { cluster, dataDirectory, metrics, openSource } = deps;
  const site = new SiteTask({
    ...context,
    cluster,
    credentials,
    dataDirectory,
    local,
    metrics,
    openSource,
    root: rootRotation,
    runDirectory,
  });
  return {
    prepare: tuning.prepare,
    close: () => site.close(),
    mayHaveChannel: () => site.mayHaveChannel,
    early: [
      new CertificateReloader({
        ...context,
        local,
        directory: deps.tlsDirectory,
        caFile: deps.caFile,
        renew: deps.renewCertificate,
      }),
      new ElectionWeightAdjuster({ ...context, local }),
      new GroupSettingsSync({ ...context, local, site }),
      new WarmUpObserver(local),
    ],
    regular: [
      site, // first, because later tasks read its role
      credentials,
      reportingTask("obstacles", (view) => ({ obstacles: obstacles.poll(view) })),
      // rootRotation must come before ScheduledEventEnabler, which logs in as root. On a new
      // primary, that login may work only after root's password has been rotated.
      rootRotation,
      new ScheduledEventEnabler({ ...context, root: rootRotation, site }),
      new PeerAccountSync({ ...context, credentials, local, root: rootRotation }),
      new ProgramPublisher({ local, root: rootRotation }),
      new MissingDefinerObserver(rootRotation, context.clock),
      ...deps.volume === undefined ? [] : [new SavedRelayLogCleaner({ local, dataDirectory })],
      new ApplicationSync({ ...context, root: rootRotation, openAs, references, site }),
      new RevokedConnectionCloser({ ...context, local }),
      exporter,
      archive,
      new AgentPasswordRotation({ account: agent, openAs, adoptPassword }),
      ...tuning.regular,
      new SwitchoverBlockerCheck({ ...context, rootAccount, observer, actor, drainer }),
      new AbandonedRedirectCleaner({ ...context, local, roles: deps.roles }),
      new ConnectionLimitRaiser({ ...context, local, runDirectory }),
      actionFindingsTask(actor, drainer),
      new MetadataDamageObserver({ ...context, local }),
      new VariableOverrideObserver({ ...context, local, serverFiles }),
      new SchemaDriftDetector({ ...context, local }),
      new ErrantTransactionObserver({ ...context, local }),
      ...misnumbering ? [new GtidMismatchDetector({ ...context, local, misnumbering })] : [],
      ...accountKeeper === undefined ? [] : [accountKeeper],
      new PrimaryServiceReadinessTask(context),
      new EventSchedulerSuspender({ local, site }),
    ],
  };
}

/** Creates the tasks that apply changed settings and fit mysqld to its memory and its volume. */
function createTuningTasks(
  context: ContextWithoutLeaseOrShell,
  deps: TaskDependencies,
  credentials: SourceCredentials,
): Pick<TaskList, "prepare" | "regular"> {
  const { local, rootAccount, runDirectory, serverFiles, volume } = deps;
  if (volume === undefined) return { regular: [] };
  const resources = new MemoryAndVolumeLimitsObserver(context);
  const readMyCnf = (): Promise<string> => readFile(`${runDirectory}/my.cnf`, "utf8");
  const parts = { ...context, local, readMyCnf, resources, runDirectory, volume };
  const sizer = new ServerSizer(parts);
  const pending = new PendingRestartChecker({ ...context, serverFiles });
  return {
    prepare: () => sizer.prepareFirstStart(),
    regular: [
      new LiveSettingsApplier({ ...parts, pending, sizer }),
      new SettingsSaver({ pending, volumeDirectory: deps.volumeDirectory }),
      sizer,
      new BinaryLogPurger({
        ...parts,
        readers: new PeerAndArchiveGtidTracker(context),
        archive: context.archive === undefined ? undefined : deps.archive,
        readPeerSite: (spec) =>
          readPeerSiteGtids(spec, { ...context, credentials, openSource: deps.openSource }),
        rootLogin: rootAccount.login,
      }),
      new OutOfMemoryObserver(runDirectory, context.clock),
      new KilledShutdownObserver(runDirectory, context.clock),
      new ArchitectureObserver(context),
      new VolumeGrowthObserver(parts),
      new SlowQueryLogger({ ...parts, directory: POD_PATHS.slowLog }),
    ],
  };
}

/**
 * Creates a Task that calls `read` on every poll and adds the result to the instance report. `read`
 * must schedule any I/O itself.
 */
function reportingTask(name: string, read: (view: TaskInput) => InstanceReportTaskFields): Task {
  let report: InstanceReportTaskFields = {};
  return {
    name,
    get report() {
      return report;
    },
    poll(view) {
      report = read(view);
    },
  };
}

/**
 * Creates a Task that only adds warnings to the instance report. The warnings are about failing
 * agent actions and about refused requests to the agent's drain endpoint.
 */
function actionFindingsTask(actor: ActionRunner, drainer: SwitchoverAndShutdownHandler): Task {
  return {
    name: "action-findings",
    get findings() {
      return [...actor.findings, ...drainer.refusals.findings];
    },
    poll() {},
  };
}
