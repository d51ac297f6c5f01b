// Pure: derives the state of replication from the source, with the cause and the remedy.

import type { ReplicaReport, ReplicaState } from "../../../api/agent/replica.ts";
import { subtractGtidSets } from "../../../mysql/replication/gtid.ts";
import { isSiteOpen, type SiteFault } from "../../../mysql/standby/site-record.ts";
import { describeFault, describeUnreceived } from "./describe-fault.ts";
import {
  foreignGtids,
  isChannelRunning,
  isPeerWritable,
  MAX_LAG_SECONDS,
  peerOf,
  shouldFollow,
  type SiteFacts,
  SOURCE_GRACE_MS,
} from "./facts.ts";

type Description = Pick<ReplicaReport, "state" | "message" | "errant" | "needsCopy">;

const MAX_ERROR_LENGTH = 600;
const RECLONE =
  "approve the reclone plan that kubectl mysql status shows, which copies the source again";
const UNTRUSTED_FUNCTION = /log_bin_trust_function_creators/;
/** The errors that may pass without a change of the data or the settings. */
const TRANSIENT_ERROR =
  /Lock wait timeout|Deadlock found|is full|No space left|was interrupted|before_commit|read-only/;

const state = (state: ReplicaState, message: string): Description => ({ state, message });

export function deriveReplicaState(facts: SiteFacts, lagSeconds: number | undefined): Description {
  const { channel, extra, record, source, spec, viewId, wanted } = facts;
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
  const fault = record.fault ??
    (extra.errant === "" ? undefined : { cause: "Errant", gtids: extra.errant });
  if (fault !== undefined) return describeRecordedFault(facts, fault);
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
  if (channel?.applier.error) return describeApplierError(channel.applier.error);
  if (channel?.receiver.error) {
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
    return state(
      "ReplicationStopped",
      "Replication is not started while spec.paused is set, or the spec is invalid",
    );
  }
  if (!isRunning) return state("Connecting", "Replication is starting");
  if (lagSeconds === undefined) return state("Connecting", "The lag is not known yet");
  if (lagSeconds <= spec.delaySeconds + MAX_LAG_SECONDS) {
    return state("Following", "The standby applies the source's transactions");
  }
  return state(
    "ReplicaLagging",
    "The standby is behind; see status.replica.lagSeconds. Check its CPU, disks and network, and " +
      "whether a client holds a lock on its primary",
  );
}

function describeApplierError(error: string): Description {
  const summary = summariseChannelError(error);
  const failure = `A transaction cannot be applied: ${summary}. The agent keeps retrying`;
  if (TRANSIENT_ERROR.test(summary)) return state("ReplicationStopped", failure);
  if (UNTRUSTED_FUNCTION.test(summary)) {
    const remedy = 'Set log_bin_trust_function_creators: "ON" in spec.mysqld, as at the source';
    return state("ReplicationStopped", `${failure}. ${remedy}`);
  }
  const remedy = "If a setting differs from the source's, set it in spec.mysqld. If a table " +
    "lacks a primary key or is not InnoDB, correct it at the source. In that case, or if the " +
    `data differs, ${RECLONE}`;
  return { ...state("ReplicationStopped", `${failure}. ${remedy}`), needsCopy: true };
}

function describeRecordedFault(facts: SiteFacts, fault: SiteFault): Description {
  const cause = describeFault(fault);
  // No new copy may be offered to a site whose peer has not taken over.
  if (!shouldFollow(facts)) {
    return state(
      "ReplicationStopped",
      `${cause}. To keep the peer's data, set spec.replica.enabled to true here and to false ` +
        "there, and approve the peer's plan. To keep this site's data, set it to false here, " +
        "and approve this site's plan",
    );
  }
  if (fault.cause === "Purged") {
    return state(
      "SourceLogsPurged",
      `${cause}. Switch the source over to a member that has them. Otherwise, keep its logs ` +
        `longer, and ${RECLONE}`,
    );
  }
  return {
    ...state(
      "ReplicaDiverged",
      `${cause}. The Cluster keeps its data and does not follow. ${
        adviseOnDivergence(facts, fault)
      }`,
    ),
    ...fault.gtids !== "" && { errant: fault.gtids },
  };
}

function adviseOnDivergence(facts: SiteFacts, { cause }: SiteFault): string {
  if (cause === "Anonymous") {
    return `Keep gtid_mode ON at the source, let it commit a transaction, and ${RECLONE}`;
  }
  const remedy = isPeerWritable(facts)
    ? "The peer is the active site. Keep or set spec.replica.enabled: true here, save any rows " +
      `that you need, and ${RECLONE}`
    : "If it has the data that applications need, as after a cut-over, set spec.replica.enabled " +
      "to false and approve the promotion. Only if the source has that data: save any rows from " +
      `here, and ${RECLONE}`;
  const cheapCure =
    ". If these transactions changed nothing that matters, you can instead commit " +
    "an empty one for each GTID at the source: SET gtid_next = 'GTID'; BEGIN; COMMIT";
  return cause === "Errant" ? remedy + cheapCure : remedy;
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

function describeAbsence(facts: SiteFacts): Description | undefined {
  const { channel, source } = facts;
  if (source.isReachable || source.failingMs < SOURCE_GRACE_MS) return undefined;
  return state(
    "SourceUnreachable",
    `Cannot read the source: ${source.error}. Check the server, the network and ` +
      "spec.replica.source, including its caBundle. Accounts do not follow the source's locks meanwhile" +
      (channel?.receiver.isRunning
        ? ". Replication keeps its earlier connection and settings"
        : "") +
      describeUnreceived(facts),
  );
}

/** Removes SQL text and changing numbers from a replication error. */
export function summariseChannelError(error: string): string {
  return error
    .replace(/ Query: [\s\S]*|; handler error [\s\S]*/, "")
    .replace(
      /^Worker \d+ | at (source|master) log \S*, end_log_pos \d+| This was attempt [^.]*\./g,
      "",
    )
    .slice(0, MAX_ERROR_LENGTH).replace(/[.\s]+$/, "");
}
