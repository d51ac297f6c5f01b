// Reports a problem if the local copy of the InnoDB Cluster metadata has been dropped, or has been
// replaced by another Cluster's metadata. Group Replication keeps running without valid metadata,
// but joins, rejoins and switchovers fail.

import type { Finding } from "../../api/agent/findings.ts";
import { MAX_MEMBERS } from "../../api/names.ts";
import { describeError } from "../../base/errors.ts";
import type { PeriodicRunner } from "../../base/rounds.ts";
import {
  type AdminApiMetadata,
  type DataFacts,
  readGtidsAndMetadata,
} from "../../mysql/queries.ts";
import type { ContextFields } from "../context.ts";
import { type Facts, stateOf } from "../decide/facts.ts";
import { addressOfOrdinal, type Identity } from "../settings.ts";
import type { LocalServerObserver } from "./local.ts";

export type MetadataDamageObserverOptions = ContextFields<"identity" | "clock" | "log"> & {
  readonly local: Pick<LocalServerObserver, "session" | "invalidateData">;
};

type MetadataCheckInput = Pick<Facts, "cluster" | "local">;

const RECHECK_INTERVAL_MS = 2_000;

export class MetadataDamageObserver {
  readonly name = "metadata-check";
  findings: readonly Finding[] = [];
  readonly #options: MetadataDamageObserverOptions;
  #suspected = false;

  constructor(options: MetadataDamageObserverOptions) {
    this.#options = options;
  }

  /**
   * Starts a background check if the metadata looks damaged. The metadata cached by the agent's
   * main loop may be 30 s old, so damage is reported only after two new reads have confirmed it.
   */
  poll(input: MetadataCheckInput, rounds: Pick<PeriodicRunner, "startIfDue">): void {
    const { local } = input;
    if (local.server !== "up" || local.data === undefined) return;
    if (
      this.#suspected ||
      describeMetadataDamage(input, local.data, this.#options.identity) !== undefined
    ) {
      rounds.startIfDue(() => this.#confirm(input));
    }
  }

  async #confirm(input: MetadataCheckInput): Promise<number> {
    const { identity, local, log } = this.#options;
    const { session } = local;
    if (session === undefined) return RECHECK_INTERVAL_MS;
    try {
      const message = describeMetadataDamage(input, await readGtidsAndMetadata(session), identity);
      const isConfirmed = message !== undefined && this.#suspected;
      this.findings = isConfirmed ? [{ reason: "MetadataDamaged", message }] : [];
      this.#suspected = message !== undefined;
      if (message === undefined) local.invalidateData();
    } catch (error) {
      log.debug("cannot read the InnoDB Cluster metadata", { err: describeError(error) });
    }
    return RECHECK_INTERVAL_MS;
  }
}

/** Describes how the metadata is damaged. Undefined if it is intact or need not exist yet. */
export function describeMetadataDamage(
  { cluster, local }: MetadataCheckInput,
  { executed, groupName, metadata, userSchemas }: DataFacts,
  identity: Identity,
): string | undefined {
  if (local.server !== "up" || cluster?.bootstrap.at === undefined) return undefined;
  // Do not report damaged metadata in two cases. A server that belongs to another group is reported
  // as "ForeignData" instead. A joining server may not have received the metadata yet.
  const state = stateOf(local.member);
  if (groupName !== cluster.bootstrap.groupName || state === "RECOVERING") return undefined;
  const isMissing = metadata === undefined || metadata.clusters.length === 0;
  // An unfinished clone may have left some databases, but no GTIDs.
  if (isMissing && state !== "ONLINE" && (userSchemas === 0 || executed === "")) return undefined;
  const damage = isMissing
    ? "was dropped or emptied"
    : describeForeignMetadata(metadata, groupName, identity);
  if (damage === undefined) return undefined;
  return `mysql_innodb_cluster_metadata ${damage}. Switchovers fail and a restarted member cannot ` +
    "rejoin, so do not restart any member. Set spec.paused, drop that database on the primary and " +
    `rebuild it with MySQL Shell (dba create-cluster ${identity.clusterName} --adoptFromGR=true ` +
    "--manualStartOnBoot=true); deploy/docs/troubleshooting.md has the commands";
}

/** Whether `host:port` is the address of one of the Cluster's possible members. */
export function isMemberAddress(identity: Identity, address: string): boolean {
  return Array.from({ length: MAX_MEMBERS }, (_, n) => addressOfOrdinal(identity, n)).includes(
    address,
  );
}

/**
 * Describes the part of the metadata that belongs to another Cluster, or returns undefined if there
 * is none. If `groupName` is "", only the member addresses are checked.
 */
export function describeForeignMetadata(
  { clusters, instances }: AdminApiMetadata,
  groupName: string,
  identity: Identity,
): string | undefined {
  const outside = instances.find(({ address }) => !isMemberAddress(identity, address));
  const isOtherGroup = groupName !== "" && clusters.length > 0 &&
    clusters.every((one) => one.groupName !== groupName);
  if (isOtherGroup) return "was overwritten by that of another Cluster";
  return outside && `names ${outside.address.slice(0, 300)}, which is not a member of this Cluster`;
}
