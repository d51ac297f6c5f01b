// The agent's access to its Cluster object. This file reads the Cluster, and writes
// `status.bootstrap` and `status.recovery`. Before the group is created, it also reads the other
// members' Pods and volume claims.
//
// The Cluster is cached and refreshed in the background, so the agent's main loop never waits for
// the API server. If the refreshes keep failing, the cached copy expires.

import { formatTime, parseTime } from "../../base/clock.ts";
import { describeError, isAbortError } from "../../base/errors.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { isDiskReason } from "../../api/agent/wait-reasons.ts";
import { clusters } from "../../api/group.ts";
import { parseInstanceReport } from "../../api/agent/instance-report.ts";
import {
  AGENT_REPORT_ANNOTATION,
  APPLICATIONS_REVISION_ANNOTATION,
  APPROVE_PLAN_ANNOTATION,
  SET_PRIMARY_ANNOTATION,
  UPGRADE_SWITCHOVER_ANNOTATION,
} from "../../api/labels.ts";
import { dataClaimName, podName } from "../../api/names.ts";
import { findEarlierGroup, listInheritedWaivers } from "../../api/agent/recreation.ts";
import { readSwitchoverInputs } from "../../api/agent/switchover.ts";
import { trustEvidenceOf } from "../../api/agent/fitness.ts";
import { isConflict } from "../../kube/api-error.ts";
import { persistentVolumeClaims, pods } from "../../api/kinds.ts";
import type { ClusterFacts, PeerVolume } from "../decide/facts.ts";
import type { ContextFields } from "../context.ts";
import { addressOfOrdinal } from "../settings.ts";
import { deriveAgentSpec } from "./spec.ts";

type ClusterOptions = ContextFields<"client" | "identity" | "dataClaim" | "clock" | "log">;

/**
 * How long the cached Cluster is valid. Before an action, the agent always reads the Cluster again.
 */
const CACHE_TTL_MS = 60_000;
const MIN_REFRESH_INTERVAL_MS = 1_000;
const MAX_WRITE_ATTEMPTS = 5;

/** Reads and caches the Cluster, and writes the agent's parts of its status. */
export class ClusterResourceClient {
  readonly #options: ClusterOptions;
  #facts: ClusterFacts | undefined;
  #reading = false;
  #hasChanged = false;
  #triedAt = -Infinity;
  #failing = false;

  constructor(options: ClusterOptions) {
    this.#options = options;
  }

  /** The cached Cluster, or undefined once it has expired. */
  get facts(): ClusterFacts | undefined {
    const age = this.#options.clock.monotonic() - (this.#facts?.at ?? -Infinity);
    return age < CACHE_TTL_MS ? this.#facts : undefined;
  }

  /**
   * Call on a watch event for the Cluster, to make the next refresh happen sooner. Periodic
   * refreshes continue regardless, because a watch can stop delivering events without an error.
   */
  noteChange(): void {
    this.#hasChanged = true;
  }

  /**
   * Reads the Cluster in the background if `everyMs` has passed since the last attempt. After a
   * watch event, the interval is at most one second.
   */
  refresh(everyMs: number, signal: AbortSignal): void {
    const dueMs = this.#hasChanged ? Math.min(everyMs, MIN_REFRESH_INTERVAL_MS) : everyMs;
    if (this.#reading || this.#options.clock.monotonic() - this.#triedAt < dueMs) return;
    this.read(signal).catch((error: unknown) => {
      if (!this.#failing && !isAbortError(error)) {
        this.#options.log.warn("cannot read the Cluster", { err: describeError(error) });
      }
      this.#failing = true; // log only the first of consecutive failures
    });
  }

  /**
   * Reads the Cluster, bypassing the cache. @throws if it is gone or the API server is unavailable
   */
  async read(signal: AbortSignal): Promise<ClusterFacts> {
    this.#reading = true;
    this.#hasChanged = false;
    this.#triedAt = this.#options.clock.monotonic();
    try {
      const at = this.#triedAt;
      const { namespace, clusterName: name } = this.#options.identity;
      const cluster = await this.#options.client.of(clusters).get({ namespace, name }, signal);
      if (cluster === undefined) throw new Error(`Cluster ${namespace}/${name} does not exist`);
      this.#failing = false;
      return this.#facts = isSameVersion(this.#facts, cluster)
        ? { ...this.#facts, at }
        : withPlanSeenAt(extractClusterFacts(cluster, at), this.#facts);
    } finally {
      this.#reading = false;
    }
  }

  /**
   * Checks, for each other member, whether its volume may already hold data.
   * @throws if the API server is unavailable
   */
  async claims(cluster: ClusterFacts, signal: AbortSignal): Promise<PeerVolume[]> {
    const { identity } = this.#options;
    const others = Array.from({ length: cluster.members }, (_, ordinal) => ordinal)
      .filter((ordinal) => ordinal !== identity.ordinal);
    return await Promise.all(others.map(async (ordinal) => ({
      address: addressOfOrdinal(identity, ordinal),
      mayHoldData: await this.#mayHoldData(ordinal, cluster, signal),
    })));
  }

  async #mayHoldData(
    ordinal: number,
    cluster: ClusterFacts,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { client, identity, dataClaim } = this.#options;
    const { namespace, clusterName } = identity;
    const name = podName(clusterName, ordinal);
    const pod = await client.of(pods).get({ namespace, name }, signal);
    const report = parseInstanceReport(pod?.metadata.annotations?.[AGENT_REPORT_ANNOTATION]);
    if (report?.hasData === true) return true;
    if (dataClaim === null) return false;
    const ref = { namespace, name: dataClaimName(dataClaim, name) };
    const claim = await client.of(persistentVolumeClaims).get(ref, signal);
    const claimCreatedAt = parseTime(claim?.metadata.creationTimestamp);
    const clusterCreatedAt = parseTime(cluster.createdAt);
    if (claim === undefined) return false;
    return claimCreatedAt === undefined || clusterCreatedAt === undefined ||
      claimCreatedAt < clusterCreatedAt;
  }

  /**
   * Writes `status.bootstrap` or `status.recovery`. `change` computes the value from a fresh read,
   * or returns undefined to skip the write.
   * @throws after several conflicts, or when the API server does not answer
   */
  async writeStatus(
    part: "bootstrap" | "recovery",
    change: (cluster: ClusterFacts, now: string) => Record<string, unknown> | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    const { client, clock, identity } = this.#options;
    const ref = { namespace: identity.namespace, name: identity.clusterName };
    for (let attempt = 1;; attempt++) {
      const cluster = await this.read(signal);
      const value = change(cluster, formatTime(clock.now()));
      if (value === undefined) return;
      const body = {
        metadata: { resourceVersion: cluster.resourceVersion, uid: cluster.uid },
        status: { [part]: value },
      };
      try {
        const request = { subresource: "status", body };
        const written = await client.of(clusters).patch(ref, request, signal);
        this.#facts = withPlanSeenAt(extractClusterFacts(written, clock.monotonic()), this.#facts);
        return;
      } catch (error) {
        // The operator often writes the same object. After a conflict, read it again and retry.
        if (!isConflict(error) || attempt === MAX_WRITE_ATTEMPTS) throw error;
      }
    }
  }
}

// Times the last plan on this agent's clock, because the recorded time is from another node's.
function withPlanSeenAt(facts: ClusterFacts, before: ClusterFacts | undefined): ClusterFacts {
  const { lastPlan } = facts;
  if (lastPlan === undefined) return facts;
  const { at, hash, seenAt = facts.at } = before?.lastPlan ?? {};
  const isSameStart = hash === lastPlan.hash && at === lastPlan.at;
  return { ...facts, lastPlan: { ...lastPlan, seenAt: isSameStart ? seenAt : facts.at } };
}

// Whether the Cluster is unchanged since the last read, so that it need not be parsed again.
function isSameVersion(
  known: ClusterFacts | undefined,
  { metadata }: Cluster,
): known is ClusterFacts {
  return known !== undefined && metadata.resourceVersion !== undefined &&
    known.uid === metadata.uid && known.resourceVersion === metadata.resourceVersion;
}

/**
 * Extracts the fields of the Cluster that decisions need. `at` is the monotonic time of the read.
 */
export function extractClusterFacts(cluster: Cluster, at: number): ClusterFacts {
  const { invalidSpec, spec } = deriveAgentSpec(cluster);
  const { metadata, status } = cluster;
  const { action, at: startedAt = "", completedAt, instance = "", plan: hash } = status?.recovery ??
    {};
  return {
    at,
    uid: metadata.uid ?? "",
    resourceVersion: metadata.resourceVersion ?? "",
    createdAt: metadata.creationTimestamp ?? "",
    members: spec.members,
    recovery: spec.recovery,
    spec,
    invalidSpec,
    groupReplication: spec.groupReplication,
    approvedPlan: metadata.annotations?.[APPROVE_PLAN_ANNOTATION],
    wantedPrimary: metadata.annotations?.[SET_PRIMARY_ANNOTATION],
    upgradeCandidate: metadata.annotations?.[UPGRADE_SWITCHOVER_ANNOTATION],
    applicationsRevision: metadata.annotations?.[APPLICATIONS_REVISION_ANNOTATION],
    switchover: readSwitchoverInputs(cluster),
    completedPlan: completedAt === undefined ? undefined : hash,
    lastPlan: hash === undefined
      ? undefined
      : { hash, action, instance, at: startedAt, isCompleted: completedAt !== undefined },
    ...trustEvidenceOf(status),
    restarts: status?.recovery?.restarts ?? [],
    stopped: (status?.instances ?? []).filter(({ stopped }) => stopped !== undefined)
      .map(({ name }) => name),
    podsWithDiskProblem: (status?.instances ?? [])
      .filter(({ waiting }) => isDiskReason(waiting))
      .map(({ name }) => name),
    unknownPods: (status?.instances ?? []).filter(({ state }) => state === "Unknown")
      .map(({ name }) => name),
    paused: spec.paused,
    wasStopped: status?.stopped !== undefined,
    deleting: metadata.deletionTimestamp !== undefined,
    bootstrap: status?.bootstrap ?? {},
    earlierGroup: findEarlierGroup(cluster),
    inheritedWaivers: listInheritedWaivers(cluster),
    startsFromBackup: status?.bootstrap?.restore !== undefined || spec.initFrom !== undefined,
  };
}
