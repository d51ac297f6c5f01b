// Wires up the operator: API client, watches, controllers, leader election, health and metrics.
//
// Every replica runs the watches, so that a standby takes over with warm caches. Only the leader,
// which holds the Lease, runs reconciles. Its API client blocks all writes as soon as the Lease may
// have expired. A replica that loses the Lease exits and restarts as a standby, so none of its
// reconciles can overlap with the new leader's.

import { hostname } from "node:os";
import { loadConnection } from "../../access/connection.ts";
import { DEFAULT_IMAGE_REPOSITORY } from "../../api/cluster/repositories.ts";
import { type Clock, startDeadline, untilAborted } from "../../base/clock.ts";
import { createAbortError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { MetricRegistry } from "../../base/metrics.ts";
import { createAuthorityController } from "../../controllers/authority/controller.ts";
import { registerDataMetrics } from "../../controllers/cluster/data-metrics.ts";
import { isMinimalImage, OPERATOR_VERSION, type OperatorConfig } from "../config.ts";
import {
  ClusterCountMetrics,
  clusterWatches,
  createClusterController,
} from "../../controllers/cluster/controller.ts";
import { registerConditionMetrics } from "../../controllers/cluster/metrics.ts";
import { EventRecorder } from "../../controllers/write/recorder.ts";
import { connect } from "../../kube/client.ts";
import { createExec } from "../../mysql/exec.ts";
import { loadFeatures } from "./features.ts";
import { readOwnImage, refuseOwnImage } from "./own-image.ts";
import {
  type HealthResponse,
  type HealthServer,
  startHealthServer,
} from "../../runtime/health-server.ts";
import { OPERATOR_NAME } from "../../api/names.ts";
import { LeaseLock } from "../../runtime/lease.ts";
import { Stores } from "../../runtime/stores.ts";

const EVENT_FLUSH_TIMEOUT_MS = 2_000;

export type OperatorDeps = {
  readonly log: Logger;
  readonly clock: Clock;
  /** Used only to find the API server, and to recognize the minimal image. */
  readonly env: Record<string, string | undefined>;
};

/** Runs until aborted. @throws if the Lease is lost or a port cannot be bound */
export async function runOperator(
  config: OperatorConfig,
  { clock, env, log }: OperatorDeps,
  signal: AbortSignal,
): Promise<void> {
  // The minimal image may start no process, so it refuses a kubeconfig with a credential plugin.
  const plugins = isMinimalImage(env) ? {} : { run: createExec(clock) };
  const connection = await loadConnection({ ...config, env, log, clock, ...plugins });
  const metrics = new MetricRegistry();
  const client = connect(connection, {
    userAgent: `${OPERATOR_NAME}/${OPERATOR_VERSION}`,
    log,
    clock,
    metrics,
  });
  const replica = config.hostname ?? hostname();
  log.info("operator starting", {
    version: OPERATOR_VERSION,
    server: connection.server,
    replica,
    features: [...config.features].join() || "core",
  });
  const servers: HealthServer[] = [];
  try {
    const lock = config.leaderElect
      ? new LeaseLock({
        namespace: config.leaderElectionNamespace ?? connection.namespace,
        name: OPERATOR_NAME,
        // The random suffix gives a restarted container a new identity in the leader election.
        identity: `${replica}_${Math.floor(clock.random() * 2 ** 32).toString(16)}`,
        mayCreate: true,
        client,
        clock,
        log,
      })
      : undefined;
    const guarded = client.withGuard(() => {
      if (lock?.held === false) throw createAbortError("this replica is not the leader");
    });
    const recorder = new EventRecorder({
      client: guarded,
      component: OPERATOR_NAME,
      instance: replica,
      clock,
      log,
    });
    const { features, watchNamespaces: namespaces } = config;
    const wirings = await loadFeatures(features, { client, namespaces, clock, log });
    const [availability] = wirings.flatMap((one) => one.availability ?? []);
    const [findUserAuthorities] = wirings.flatMap((one) => one.findUserAuthorities ?? []);
    const featureSteps = wirings.flatMap((one) => one.clusterSteps ?? []);
    const watched = [...clusterWatches(namespaces), ...wirings.flatMap((one) => one.watched ?? [])];
    // All controllers share these caches. `name` only sets the label controller="cluster" on the
    // watch metrics, because dashboards filter on that label.
    const stores = new Stores({ name: "cluster", client, watched, clock, log, metrics });
    registerConditionMetrics(metrics, stores);
    registerDataMetrics(metrics, stores);
    const leading = Promise.withResolvers<void>();
    const settings = renderSettings(config);
    const { ownPod, mysqlAgentImage } = config;
    const readyToReconcile = leading.promise.then(async () => {
      if (ownPod && !mysqlAgentImage) {
        settings.agentImage = await readOwnImage(ownPod, client, signal);
      }
      await availability?.checked;
    });
    readyToReconcile.catch(() => {}); // the controllers await this promise and report its error
    const controllerOptions = {
      client: guarded,
      recorder,
      stores,
      clock,
      log,
      metrics,
      startWhen: readyToReconcile,
      features,
      availability: availability ?? { isDisabled: false, onChange() {} },
      workers: config.workers,
      restrictsJobAccess: config.restrictsJobAccess,
      atomicSnapshotDrivers: config.atomicSnapshotDrivers,
    };
    const controllers = [
      createClusterController({
        ...controllerOptions,
        counter: new ClusterCountMetrics(metrics, replica),
        plan: { settings, resyncMs: config.minResyncPeriodMs, featureSteps },
      }),
      createAuthorityController({ ...controllerOptions, findUserAuthorities }),
      ...wirings.flatMap((one) => one.createTasks?.({ ...controllerOptions, settings }) ?? []),
    ];

    let hasLed = false;
    const health = (path: string): HealthResponse =>
      answerHealthProbe(path, { hasLost: hasLed && lock?.held === false, missing: stores.missing });
    servers.push(await serve(config.healthAddress, health));
    servers.push(await serve(config.metricsAddress, (path) => answerMetrics(path, metrics)));
    const [healthPort, metricsPort] = servers.map(({ port }) => port);
    log.info("serving", { healthPort, metricsPort });
    // A replica that refuses never becomes ready, so a rollout keeps the previous replicas.
    if (ownPod && mysqlAgentImage) {
      await refuseOwnImage(ownPod, mysqlAgentImage, { client, clock, log }, signal);
    }

    const { gauge } = metrics.labelled({ name: OPERATOR_NAME });
    const leads = lock && gauge("leader_election_master_status", "1 if this replica is the leader");
    leads?.(0);
    await runWithLeaderElection({
      lock,
      recorder,
      clock,
      log,
      tasks: [stores, ...controllers],
      graceMs: config.shutdownGraceMs,
      begin() {
        leads?.(1);
        hasLed = true;
        leading.resolve();
      },
      end: () => leads?.(0),
    }, signal);
  } finally {
    await Promise.all(servers.map((server) => server.close()));
    await client.close();
    log.info("operator stopped");
  }
}

export type LeaderElectionOptions = {
  /** Undefined if leader election is off. */
  readonly lock: Pick<LeaseLock, "acquire"> | undefined;
  /** Each task runs until aborted. If one ends early, all are stopped. */
  readonly tasks: readonly { run(signal: AbortSignal): Promise<void> }[];
  readonly recorder: Pick<EventRecorder, "flush">;
  /** How long to wait for the tasks on shutdown. */
  readonly graceMs: number;
  readonly clock: Clock;
  readonly log: Logger;
  /** begin() is called when this replica becomes the leader, and end() when it shuts down. */
  begin(): void;
  end(): void;
};

/**
 * Runs the tasks, first as a standby and then as the leader. It stops when the signal is aborted,
 * the Lease is lost or a task ends. To stop, it aborts the tasks, then flushes their Events, and
 * finally releases the Lease.
 * @throws if a task failed or the Lease was lost
 */
export async function runWithLeaderElection(
  { lock, tasks, recorder, graceMs, clock, log, begin, end }: LeaderElectionOptions,
  signal: AbortSignal,
): Promise<void> {
  const stop = new AbortController();
  const follow = (): void => stop.abort(signal.reason);
  signal.addEventListener("abort", follow, { once: true });
  if (signal.aborted) follow();
  const failures: unknown[] = [];
  const running = tasks.map(async (task) => {
    await task.run(stop.signal).catch((error: unknown) => failures.push(error));
    stop.abort();
  });

  const held = await lock?.acquire(stop.signal);
  if (!stop.signal.aborted) {
    if (held) log.info("leading", { lease: OPERATOR_NAME });
    begin();
    await Promise.race(
      [held && untilAborted(held.lost), untilAborted(stop.signal)].filter(Boolean),
    );
  }
  const isLost = !stop.signal.aborted;
  end();
  stop.abort(held?.lost.reason);
  signal.removeEventListener("abort", follow);

  const grace = startDeadline(clock, graceMs);
  await Promise.race([Promise.all(running), untilAborted(grace.signal)]);
  grace.clear();
  if (grace.expired) log.warn("shutdown grace period expired with work still running", { graceMs });
  await recorder.flush(EVENT_FLUSH_TIMEOUT_MS);
  await held?.release(); // release the Lease last, because a standby takes over as soon as it is free
  if (failures.length > 0) throw failures[0];
  if (!isLost) return;
  const message =
    `Lost the leader election Lease ${OPERATOR_NAME}: exiting to restart as a standby`;
  throw new Error(message, { cause: held?.lost.reason });
}

function renderSettings(config: OperatorConfig) {
  const { clusterDomain, imagePullPolicy, mysqlAgentImage, mysqlServerImage } = config;
  return {
    clusterDomain,
    imagePullPolicy,
    agentImage: mysqlAgentImage ?? "",
    serverRepository: mysqlServerImage ?? DEFAULT_IMAGE_REPOSITORY,
    hasDefaultRepository: mysqlServerImage === undefined,
    operatorVersion: OPERATOR_VERSION,
  };
}

function serve(
  address: OperatorConfig["healthAddress"],
  answer: (path: string) => HealthResponse,
): Promise<HealthServer> {
  return startHealthServer({ ...address, handle: ({ path }) => answer(path) });
}

function answerMetrics(path: string, metrics: MetricRegistry): HealthResponse {
  if (path !== "/metrics") return text(404, "not found");
  return { ...text(200, metrics.render()), contentType: "text/plain; version=0.0.4" };
}

/**
 * Answers /healthz and /readyz. A replica is ready when its watch caches have synced, even as a
 * standby. A replica that has lost the Lease should exit by itself. In case it hangs instead,
 * /healthz fails so that the kubelet restarts it.
 */
export function answerHealthProbe(
  path: string,
  { hasLost, missing }: { readonly hasLost: boolean; readonly missing: readonly string[] },
): HealthResponse {
  switch (path) {
    case "/healthz":
      return hasLost
        ? text(503, "the Lease is lost, but this process has not exited")
        : text(200, "ok");
    case "/readyz":
      return missing.length === 0
        ? text(200, "ok")
        : text(503, `caches not synced yet: ${missing.join(", ")}`);
    default:
      return text(404, "not found");
  }
}

function text(status: number, body: string): HealthResponse {
  return { status, body: `${body}\n`, contentType: "text/plain" };
}
