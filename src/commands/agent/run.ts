// Creates all of the agent's components and connects them. This file contains no decision logic.
//
// On SIGTERM the agent starts no new action and waits for the running one, because MySQL Shell must
// not be killed in the middle of a group change. If the action is still running after
// SHUTDOWN_TIMEOUT_MS, the agent interrupts MySQL Shell. The agent's main loop stops last.

import { ActionRunner } from "../../agent/act/actor.ts";
import { SwitchoverBlockerKiller } from "../../agent/act/switchover/blockers.ts";
import { IdleConnectionCloser } from "../../agent/act/switchover/idle-closer.ts";
import { ClientRedirect } from "../../agent/act/switchover/redirect.ts";
import { MemberSessions } from "../../agent/act/switchover/sessions.ts";
import { SwitchoverWarnings } from "../../agent/act/switchover/warnings.ts";
import type { ContextWithoutLeaseOrShell } from "../../agent/context.ts";
import { decide } from "../../agent/decide/decide.ts";
import { SwitchoverAndShutdownHandler } from "../../agent/act/drain.ts";
import { isPrimary } from "../../agent/decide/facts.ts";
import { assertNoFileCopy, markVolumeIdle, markVolumeInUse } from "../../agent/init/file-copy.ts";
import { clientOptionFilePath } from "../../agent/init/init.ts";
import { isServerRunning } from "../../agent/init/running-marker.ts";
import { AgentLoop } from "../../agent/loop.ts";
import { AgentMetrics } from "../../agent/publish/metrics.ts";
import { ClusterResourceClient } from "../../agent/observe/cluster.ts";
import {
  MemberRestrictedMysqlShell,
  restrictSessionsToMembers,
} from "../../agent/observe/confine.ts";
import { DiskObserver } from "../../agent/observe/disk.ts";
import { ExpulsionObserver } from "../../agent/observe/expulsion.ts";
import { LocalServerObserver } from "../../agent/observe/local.ts";
import { resolveByHostsFile } from "../../agent/observe/names.ts";
import { PeerObserver } from "../../agent/observe/peers.ts";
import { ObservationCollector } from "../../agent/observe/observer.ts";
import { perform } from "../../agent/act/perform.ts";
import { isMainLoopStuck } from "../../agent/publish/probe.ts";
import { InstanceReportPublisher } from "../../agent/publish/publish.ts";
import { RoleLabelWriter } from "../../agent/publish/roles.ts";
import { AutoRejoinNoOpWriter } from "../../agent/act/join-heartbeat.ts";
import { type AgentSettings, type Identity, instanceIdentityOf } from "../../agent/settings.ts";
import {
  prepareForGroupAction,
  writeFirstSiteRecord,
} from "../../agent/standby/site-preparation.ts";
import { withChannelStopped } from "../../agent/standby/switchover.ts";
import { killClientConnections } from "../../mysql/clients/connections.ts";
import type { AgentConfig } from "./flags.ts";
import { createRoutes } from "./routes.ts";
import { readAgentSettings } from "./inputs.ts";
import { type AgentIo, createAgentIo } from "./io.ts";
import { clusters } from "../../api/group.ts";
import { AGENT_USER } from "../../api/names.ts";
import { type Clock, startDeadline, untilAborted } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { OPERATOR_VERSION } from "../config.ts";
import { connect, type KubeClient } from "../../kube/client.ts";
import { loadConnection } from "../../access/connection.ts";
import { pingServer } from "../../mysql/admin.ts";
import { createExec } from "../../mysql/exec.ts";
import { prepareForShutdown } from "../../mysql/statements.ts";
import { startHealthServer } from "../../runtime/health-server.ts";
import { LeaseLock } from "../../runtime/lease.ts";
import { type AgentTasks, createTasks } from "./tasks.ts";
import { startWatches } from "./watches.ts";

export type AgentOptions = AgentConfig & { readonly env: Record<string, string | undefined> };
export type AgentDeps = { readonly log: Logger; readonly clock: Clock };

/** How long a running action may continue after SIGTERM. */
const SHUTDOWN_TIMEOUT_MS = 60_000;
/**
 * The timeout of one Kubernetes API request. It is short, so that a slow request cannot hold up the
 * agent's main loop for long.
 */
export const API_REQUEST_TIMEOUT_MS = 5_000;

/** `agent run`: manages the instance until the signal is aborted, then shuts down gracefully. */
export async function runAgent(
  config: AgentOptions,
  deps: AgentDeps,
  signal: AbortSignal,
): Promise<void> {
  const connection = await loadConnection({ ...config, ...deps, run: createExec(deps.clock) });
  const userAgent = `mysql-operator-agent/${OPERATOR_VERSION}`;
  await using client = connect(connection, { userAgent, limitMs: API_REQUEST_TIMEOUT_MS, ...deps });
  const settings = await readAgentSettings(config);
  await startAgent(
    { config, settings, identity: instanceIdentityOf(config), client, ...deps },
    signal,
  );
}

export type StartAgentOptions = AgentDeps & {
  readonly config: AgentOptions;
  readonly settings: AgentSettings;
  readonly identity: Identity;
  readonly client: KubeClient;
};

/** Runs the agent with the given settings and API client. Resolves when it has stopped. */
export async function startAgent(parts: StartAgentOptions, signal: AbortSignal): Promise<void> {
  const { clock, config, log } = parts;
  const { marking } = await takeVolume(parts, signal);
  // `lifetime` stops the agent's components when it is aborted. It is separate from `signal`, which
  // SIGTERM aborts, so that a running action can finish first.
  const lifetime = new AbortController();
  const agent = assembleAgent(parts, createAgentIo(parts));
  // The kubelet starts mysqld as soon as the agent answers its startup probe.
  await agent.tasks.variables.prepareFirstStart();
  const server = await startHealthServer({
    address: config.healthAddress,
    port: config.healthPort,
    handle: createRoutes(
      { ...parts, ...agent, runDirectory: config.runDirectory },
      lifetime.signal,
    ),
  });
  log.info("agent started", { instance: parts.identity.podName, port: server.port });
  const looping = agent.loop.run(lifetime.signal);
  startWatches(
    { ...parts, ...agent, primaryService: parts.settings.primaryService },
    lifetime.signal,
  );
  await untilAborted(signal);
  log.info("agent stopping", { running: agent.actor.running?.type });
  // Running Pods up to 0.6.0: after a failed liveness probe, the kubelet waits for the Pod's whole
  // grace period before it kills the agent.
  if (isMainLoopStuck(agent.loop.state)) {
    lifetime.abort();
    throw new Error("the agent's main loop is stuck");
  }
  const deadline = startDeadline(clock, SHUTDOWN_TIMEOUT_MS);
  deadline.signal.addEventListener("abort", () => lifetime.abort());
  await agent.actor.stop();
  deadline.clear();
  lifetime.abort();
  await looping;
  await agent.tasks.runner.close();
  agent.local.close();
  agent.peers.close();
  agent.expulsion.close();
  await server.close();
  if (await isServerRunning(config.runDirectory)) return;
  await marking;
  await markVolumeIdle(config.volumeDirectory);
}

/** A full or stalled disk must not stop the agent of a running mysqld, so `marking` never fails. */
async function takeVolume(
  { client, config, identity, log, settings }: StartAgentOptions,
  signal: AbortSignal,
): Promise<{ readonly marking: Promise<void> }> {
  const { volumeDirectory } = config;
  const volume = { ...identity, volumeDirectory, clusterUid: settings.clusterUid };
  if (!await isServerRunning(config.runDirectory)) {
    const ref = { namespace: identity.namespace, name: identity.clusterName };
    const readAnnotations = async () =>
      (await client.of(clusters).get(ref, signal))?.metadata.annotations;
    await assertNoFileCopy(volume, readAnnotations);
  }
  const marking = markVolumeInUse(volume).catch((error: unknown) =>
    log.warn("cannot mark the volume as in use", { err: describeError(error) })
  );
  return { marking };
}

/**
 * Creates and connects all components of one agent, without starting them. Dependencies that all
 * components need, such as the clock and the logger, are passed in `context`.
 */
export function assembleAgent(parts: StartAgentOptions, io: AgentIo) {
  const { client, clock, config, identity, log, settings } = parts;
  const open = restrictSessionsToMembers(resolveByHostsFile(io.open, io.hosts), identity);
  const context: ContextWithoutLeaseOrShell = {
    ...settings,
    identity,
    clock,
    log,
    client,
    open,
    login: io.login,
  };
  const { agentDirectory } = config;
  const programs = {
    optionFile: clientOptionFilePath(agentDirectory),
    path: config.env.PATH ?? "/usr/local/bin:/usr/bin:/bin",
  };
  const metrics = new AgentMetrics(identity);

  // Components that observe the local server, its peers and the Cluster.
  const expulsion = new ExpulsionObserver(context);
  const server = identity.local;
  const local = new LocalServerObserver({
    ...context,
    server,
    isRunning: io.isRunning,
    misnumbering: io.misnumbering,
    applierErrors: io.applierErrors,
    clones: io.clones,
    pages: io.pages,
    checkExpulsion: (member) => expulsion.check(member),
    ping: (signal) => pingServer(io.exec, server, { ...programs, file: config.adminFile }, signal),
  });
  const peers = new PeerObserver(context);
  const cluster = new ClusterResourceClient(context);
  const disk = new DiskObserver(io.disk, clock);
  const { readRestored, rootAccount, saveErrant } = io;
  const observer = new ObservationCollector({
    ...context,
    local,
    peers,
    cluster,
    disk,
    readRestored,
  });

  // Components that write the instance report, the role labels and the primary Service.
  const publisher = new InstanceReportPublisher(context);
  const roles = new RoleLabelWriter({
    ...context,
    confirmPrimary: async (signal) => {
      const view = await local.observe(signal);
      return view.server === "up" && isPrimary(view.member);
    },
  });

  // Components that change the group.
  const shell = new MemberRestrictedMysqlShell({
    ...context,
    local,
    exec: io.exec,
    places: {
      ...programs,
      file: config.shellFile,
      workDirectory: `${agentDirectory}/shell`,
      hostsAddress: io.hosts?.lookUp(identity.endpointOf(identity.ordinal).host),
    },
    seconds: metrics.shellSeconds,
  });
  const lease = new LeaseLock({
    ...context,
    namespace: identity.namespace,
    name: settings.leaseName,
    identity: `${identity.podName}_${identity.podUid}`,
  });
  const switchoverWarnings = new SwitchoverWarnings(clock);
  const drainer: SwitchoverAndShutdownHandler = new SwitchoverAndShutdownHandler({
    ...context,
    lease,
    shell,
    roles,
    observe: (signal) => local.observe(signal),
    blockersOf: (primary) =>
      new SwitchoverBlockerKiller({ ...context, rootAccount, switchoverWarnings }, primary),
    redirectOf: (primary, target) => new ClientRedirect({ ...context, roles }, primary, target),
    withChannelStopped: (primary, run) =>
      tasks.site.mayHaveChannel
        ? withChannelStopped(new MemberSessions(context), primary, run)
        : run(),
    closerOf: (member) => new IdleConnectionCloser(context, member),
    endClients: async () => local.session && await killClientConnections(local.session, AGENT_USER),
    close: async () => local.session && await prepareForShutdown(local.session),
  });
  const switchOver: SwitchoverAndShutdownHandler["switchOverTo"] = (request, signal) =>
    drainer.switchOverTo(request, signal);
  const performOptions = {
    ...context,
    shell,
    local,
    cluster,
    saveErrant,
    switchOver,
    prepareToLeave: (signal: AbortSignal) => drainer.prepareToLeave(signal),
    serverFiles: io.serverFiles,
    prepareForGroupAction,
    writeFirstSiteRecord,
  };
  const actor: ActionRunner = new ActionRunner({
    ...context,
    lease,
    metrics,
    observeAgain: async (how, signal) => {
      local.invalidateData();
      const options = { fresh: true, readCluster: how === "withApi", signal };
      return await observer.allFacts(await local.observe(signal), actor.history, options);
    },
    decide: (facts) => decide({ ...facts, now: clock.monotonic() }),
    perform: (action, facts, permit) => perform(action, facts, { permit, options: performOptions }),
    ended: () => local.invalidateData(),
  });

  const tasks: AgentTasks = createTasks(
    {
      ...context,
      actor,
      cluster,
      drainer,
      expulsion,
      lease,
      local,
      metrics,
      observer,
      publisher,
      roles,
      switchoverWarnings,
    },
    config,
    io,
  );

  const loop = new AgentLoop({
    ...context,
    observer,
    local,
    peers,
    cluster,
    disk,
    expulsion,
    countRestarts: io.countRestarts,
    actor,
    drainer,
    heartbeat: new AutoRejoinNoOpWriter(context),
    tasks: tasks.runner,
    publisher,
    roles,
    metrics,
  });
  return { actor, clock, cluster, drainer, expulsion, local, loop, metrics, peers, roles, tasks };
}
