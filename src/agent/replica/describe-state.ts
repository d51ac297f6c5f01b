// Pure: derives the state of replication from the source, with the cause and the remedy.

import type { ReplicaReport, ReplicaState } from "../../api/agent/replica.ts";
import { describeGtidSet } from "../../mysql/replication/gtid.ts";
import { isSiteOpen } from "../../mysql/source/site-record.ts";
import {
  foreignGtids,
  isChannelRunning,
  isPeerWritable,
  peerOf,
  shouldFollow,
  type SiteFacts,
  SOURCE_GRACE_MS,
  subtractGtidSets,
} from "./facts.ts";

type Description = Pick<ReplicaReport, "state" | "message">;

const MAX_LAG_SECONDS = 30;
const MAX_ERROR_LENGTH = 600;
const RECREATE = "delete this Cluster and its volumes, and create it again with initFrom";

const state = (state: ReplicaState, message: string): Description => ({ state, message });

export function deriveReplicaState(facts: SiteFacts, lagSeconds: number): Description {
  const { channel, executed, extra, record, source, spec, viewId, wanted } = facts;
  if (isSiteOpen(record, viewId)) {
    const active = deriveActiveState(facts);
    const forced = `. The approved plan ${record.openedBy} has forced the promotion`;
    return record.openedBy === undefined ? active : state(active.state, active.message + forced);
  }
  if (spec === undefined || !record.mayFollow) {
    return state(
      "ReplicationStopped",
      "The Cluster is read-only and follows no source; see status.replica.cutover",
    );
  }
  if (!source.isReachable) {
    return describeAbsence(facts) ?? state("Connecting", "The source has not answered yet");
  }
  if (!shouldFollow(facts)) {
    const isAwaited = wanted === "Active" || peerOf(facts)?.requestedAt !== undefined;
    return state(
      isAwaited ? "Connecting" : "ReplicationStopped",
      "Both sites are read-only, and this one has the newest data. It follows once the peer is " +
        "active, which needs spec.replica.enabled: false there",
    );
  }
  if (extra.errant !== "") return describeDivergence(facts);
  if (channel?.applier.error) {
    return state(
      "ReplicationStopped",
      `A transaction cannot be applied: ${
        summariseChannelError(channel.applier.error)
      }. The agent keeps ` +
        `retrying. If a table lacks a primary key or is not InnoDB, correct it at the source, then ${RECREATE}`,
    );
  }
  if (channel?.receiver.error) {
    if (subtractGtidSets(source.purged, executed, channel.received) !== "") {
      return state(
        "SourceLogsPurged",
        "The source has purged binary logs that this standby needs. Switch the source over to a " +
          `member that has them. Otherwise, keep its logs longer, ${RECREATE}`,
      );
    }
    const error = summariseChannelError(channel.receiver.error);
    const remedy = /certificate/i.test(error)
      ? "Check caBundle. With verifyIdentity, host must be a DNS name in the source's certificate"
      : "Check the privilege REPLICATION SLAVE, and that the server IDs differ";
    return state(
      "ReplicationStopped",
      `Transactions cannot be received: ${error}. The agent keeps retrying. ${remedy}`,
    );
  }
  const isRunning = isChannelRunning(channel);
  if (!isRunning && wanted === undefined) {
    return state("ReplicationStopped", "Replication is not started while spec.paused is set");
  }
  if (!isRunning) return state("Connecting", "Replication is starting");
  if (lagSeconds <= spec.delaySeconds + MAX_LAG_SECONDS) {
    return state("Following", "The standby applies the source's transactions");
  }
  return state(
    "ReplicaLagging",
    "The standby is behind; see status.replica.lagSeconds. Check its CPU, disks and network, and " +
      "whether a client holds a lock on its primary",
  );
}

function describeDivergence(facts: SiteFacts): Description {
  const remedy = isPeerWritable(facts)
    ? "The peer is the active site. Keep or set spec.replica.enabled: true here, save any rows " +
      `that you need, ${RECREATE}`
    : "If it has the data that applications need, as after a cut-over, set spec.replica.enabled " +
      "to false and approve the plan. Only if the source has that data: save any rows from " +
      `here, ${RECREATE}`;
  return state(
    "ReplicaDiverged",
    `The source lacks ${describeGtidSet(facts.extra.errant)}, which may have changed data here. ` +
      `The Cluster keeps its data and does not follow. ${remedy}`,
  );
}

function deriveActiveState(facts: SiteFacts): Description {
  const { executed, source, spec } = facts;
  const active = state("Active", "The Cluster takes writes");
  if (!source.isReachable) return spec?.peer && describeAbsence(facts) || active;
  if (spec?.peer) {
    return !isPeerWritable(facts) ? active : state(
      "SourceStillWritten",
      "Both sites take writes. Set spec.replica.enabled to true on one of them",
    );
  }
  const lacked = subtractGtidSets(
    foreignGtids(facts, source.executed),
    executed,
    source.heartbeats,
  );
  return lacked === "" ? active : state(
    "SourceStillWritten",
    "The former source has transactions that this Cluster lacks. Stop its clients, copy the rows " +
      "that you need, and remove spec.replica",
  );
}

function describeAbsence({ channel, source }: SiteFacts): Description | undefined {
  if (source.isReachable || source.failingMs < SOURCE_GRACE_MS) return undefined;
  return state(
    "SourceUnreachable",
    `Cannot read the source: ${source.error}. Check the server, the network and spec.replica.source` +
      (channel?.receiver.isRunning
        ? ". Replication keeps its earlier connection and settings"
        : ""),
  );
}

/** Removes SQL text, row values and changing numbers from a replication error. */
export function summariseChannelError(error: string): string {
  return error
    .replace(/ Query: [\s\S]*| near '[\s\S]*|; handler error [\s\S]*/, "")
    .replace(/(entry|value:?) '[\s\S]*' for/, "$1 for")
    .replace(
      /^Worker \d+ | at (source|master) log \S*, end_log_pos \d+| This was attempt [^.]*\./g,
      "",
    )
    .slice(0, MAX_ERROR_LENGTH).replace(/[.\s]+$/, "");
}
