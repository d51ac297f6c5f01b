// Reports that this server's copy of MySQL Shell's metadata was dropped, or replaced by another Cluster's. The group runs
// without it, but no member can join or return, and the primary cannot be switched.

import type { Finding } from "../../api/findings.ts";
import { MAX_MEMBERS } from "../../api/names.ts";
import { describeError } from "../../base/errors.ts";
import { Rounds } from "../../base/rounds.ts";
import { readJoinProgress } from "../../mysql/applier.ts";
import { type DataFacts, type MetadataFacts, readData } from "../../mysql/queries.ts";
import type { Uses } from "../context.ts";
import { stateOf } from "../decide/facts.ts";
import { addressOfOrdinal, type Identity } from "../settings.ts";
import type { LocalObserver } from "./local.ts";
import type { Task, TaskView } from "./task.ts";

export type MetadataOptions = Uses<"identity" | "clock" | "log"> & {
  readonly local: Pick<LocalObserver, "session" | "forgetData">;
};

const RECHECK_MS = 2_000;

export class MetadataObserver implements Task {
  findings: readonly Finding[] = [];
  readonly #options: MetadataOptions;
  readonly #rounds: Rounds;
  #suspected = false;

  constructor(options: MetadataOptions) {
    this.#options = options;
    this.#rounds = new Rounds(options.clock);
  }

  /** The loop's copy of the data raises the suspicion. It may be half a minute old, so two fresh readings confirm it. */
  look(view: TaskView): void {
    const { local } = view;
    if (local.server !== "up" || local.data === undefined) return;
    if (this.#suspected || judgeMetadata(view, local.data, this.#options.identity) !== undefined) {
      this.#rounds.begin(() => this.#confirm(view));
    }
  }

  async #confirm(view: TaskView): Promise<number> {
    const { identity, local, log } = this.#options;
    const { session } = local;
    if (session === undefined) return RECHECK_MS;
    try {
      const damage = judgeMetadata(view, await readData(session), identity);
      // A clone begins by dropping every database, one after the other.
      const isCloning = damage !== undefined &&
        (await readJoinProgress(session))?.startsWith("clone");
      const message = isCloning ? undefined : damage;
      const isConfirmed = message !== undefined && this.#suspected;
      this.findings = isConfirmed ? [{ reason: "MetadataDamaged", message }] : [];
      this.#suspected = message !== undefined;
      if (message === undefined) local.forgetData();
    } catch (error) {
      log.debug("metadata not read", { err: describeError(error) });
    }
    return RECHECK_MS;
  }
}

/** The finding's message; undefined if the metadata is this Cluster's, or need not be there yet. */
export function judgeMetadata(
  { cluster, local }: Pick<TaskView, "cluster" | "local">,
  { groupName, metadata, userSchemas }: DataFacts,
  identity: Identity,
): string | undefined {
  if (local.server !== "up" || cluster?.bootstrap.at === undefined) return undefined;
  // A server of another group is ForeignData, and one that is joining has not received everything yet.
  const state = stateOf(local.member);
  if (groupName !== cluster.bootstrap.groupName || state === "RECOVERING") return undefined;
  const isMissing = metadata === undefined || metadata.clusters.length === 0;
  if (isMissing && state !== "ONLINE" && userSchemas === 0) return undefined;
  const damage = isMissing ? "was dropped or emptied" : foreignPart(metadata, groupName, identity);
  if (damage === undefined) return undefined;
  return `mysql_innodb_cluster_metadata ${damage}. Switchovers fail and a restarted member cannot return, so restart ` +
    "nothing. Set spec.paused, drop that database on the primary and rebuild it with MySQL Shell (dba create-cluster " +
    `${identity.clusterName} --adoptFromGR=true --manualStartOnBoot=true); deploy/import.md has the commands`;
}

/** Whether `host:port` is the address of one of the Cluster's possible members. */
export function isOfCluster(identity: Identity, address: string): boolean {
  return Array.from({ length: MAX_MEMBERS }, (_, n) => addressOfOrdinal(identity, n)).includes(
    address,
  );
}

/** What in the metadata is not of this Cluster; undefined if nothing is. An empty `groupName` is not compared. */
export function foreignPart(
  { clusters, instances }: MetadataFacts,
  groupName: string,
  identity: Identity,
): string | undefined {
  const outside = instances.find(({ address }) => !isOfCluster(identity, address));
  const isOtherGroup = groupName !== "" && clusters.length > 0 &&
    clusters.every((one) => one.groupName !== groupName);
  if (isOtherGroup) return "was overwritten by that of another Cluster";
  return outside && `names ${outside.address.slice(0, 300)}, which is not a member of this Cluster`;
}
