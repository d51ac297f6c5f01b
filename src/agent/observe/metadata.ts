// Reports when the local copy of the InnoDB Cluster metadata was dropped, or replaced by another
// Cluster's. The group keeps running without it, but no member can join or rejoin, and switchovers
// fail.

import type { Finding } from "../../api/agent/findings.ts";
import { MAX_MEMBERS } from "../../api/names.ts";
import { describeError } from "../../base/errors.ts";
import type { Rounds } from "../../base/rounds.ts";
import { readJoinProgress } from "../../mysql/replication/applier.ts";
import { type DataFacts, type MetadataFacts, readData } from "../../mysql/queries.ts";
import type { Uses } from "../context.ts";
import { type Facts, stateOf } from "../decide/facts.ts";
import { addressOfOrdinal, type Identity } from "../settings.ts";
import type { LocalObserver } from "./local.ts";

export type MetadataOptions = Uses<"identity" | "clock" | "log"> & {
  readonly local: Pick<LocalObserver, "session" | "invalidateData">;
};

type MetadataView = Pick<Facts, "cluster" | "local">;

const RECHECK_MS = 2_000;

export class MetadataObserver {
  readonly name = "metadata-check";
  findings: readonly Finding[] = [];
  readonly #options: MetadataOptions;
  #suspected = false;

  constructor(options: MetadataOptions) {
    this.#options = options;
  }

  /** The loop's cached data may be 30 s old, so two fresh reads must confirm any damage. */
  poll(view: MetadataView, rounds: Pick<Rounds, "startIfDue">): void {
    const { local } = view;
    if (local.server !== "up" || local.data === undefined) return;
    if (
      this.#suspected ||
      describeMetadataDamage(view, local.data, this.#options.identity) !== undefined
    ) {
      rounds.startIfDue(() => this.#confirm(view));
    }
  }

  async #confirm(view: MetadataView): Promise<number> {
    const { identity, local, log } = this.#options;
    const { session } = local;
    if (session === undefined) return RECHECK_MS;
    try {
      const damage = describeMetadataDamage(view, await readData(session), identity);
      // A clone begins by dropping every database, including the metadata.
      const isCloning = damage !== undefined &&
        (await readJoinProgress(session))?.startsWith("clone");
      const message = isCloning ? undefined : damage;
      const isConfirmed = message !== undefined && this.#suspected;
      this.findings = isConfirmed ? [{ reason: "MetadataDamaged", message }] : [];
      this.#suspected = message !== undefined;
      if (message === undefined) local.invalidateData();
    } catch (error) {
      log.debug("cannot read the metadata", { err: describeError(error) });
    }
    return RECHECK_MS;
  }
}

/** Describes the damage. Undefined if the metadata is intact, or is not expected yet. */
export function describeMetadataDamage(
  { cluster, local }: MetadataView,
  { groupName, metadata, userSchemas }: DataFacts,
  identity: Identity,
): string | undefined {
  if (local.server !== "up" || cluster?.bootstrap.at === undefined) return undefined;
  // A server of another group is reported as ForeignData. A joining server may not have received
  // the metadata yet.
  const state = stateOf(local.member);
  if (groupName !== cluster.bootstrap.groupName || state === "RECOVERING") return undefined;
  const isMissing = metadata === undefined || metadata.clusters.length === 0;
  if (isMissing && state !== "ONLINE" && userSchemas === 0) return undefined;
  const damage = isMissing
    ? "was dropped or emptied"
    : describeForeignMetadata(metadata, groupName, identity);
  if (damage === undefined) return undefined;
  return `mysql_innodb_cluster_metadata ${damage}. Switchovers fail and a restarted member cannot ` +
    "rejoin, so do not restart any. Set spec.paused, drop that database on the primary and " +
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
 * Describes what in the metadata belongs to another Cluster, or returns undefined. An empty
 * `groupName` is not compared.
 */
export function describeForeignMetadata(
  { clusters, instances }: MetadataFacts,
  groupName: string,
  identity: Identity,
): string | undefined {
  const outside = instances.find(({ address }) => !isMemberAddress(identity, address));
  const isOtherGroup = groupName !== "" && clusters.length > 0 &&
    clusters.every((one) => one.groupName !== groupName);
  if (isOtherGroup) return "was overwritten by that of another Cluster";
  return outside && `names ${outside.address.slice(0, 300)}, which is not a member of this Cluster`;
}
