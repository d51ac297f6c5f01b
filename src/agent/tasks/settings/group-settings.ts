// Applies spec.groupReplication to the local server without a restart. There are two exceptions.
// unreachableMajorityTimeoutSeconds is written to the option file and takes effect after a restart.
// preemptiveGarbageCollection takes effect when the group is rebooted.

import type { Finding } from "../../../api/agent/findings.ts";
import { quantityValue } from "../../../api/quantity.ts";
import type { Logger } from "../../../base/log.ts";
import {
  type CollectionSpec,
  decideRequiredCollection,
} from "../../../mysql/config/garbage-collection.ts";
import {
  type GroupReplicationSettings,
  planGroupSettings,
  readGroupSettings,
  setGroupSettings,
} from "../../../mysql/config/group-settings.ts";
import { isOnline } from "../../decide/facts.ts";
import { ConsecutiveFailureCounter } from "../../observe/failures.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import {
  type LocalStateTaskInput,
  siteRoleOf,
  type SiteRoleOption,
  type Task,
  type TaskScheduler,
} from "../task.ts";

type GroupSettingsOptions = SiteRoleOption & {
  readonly local: Pick<LocalServerObserver, "session" | "withSession">;
  readonly log: Logger;
};

const SYNC_INTERVAL_MS = 30_000;

/** Pure: reports a change that waits for a reboot of the group. */
export function groupRestartWarnings(
  spec: CollectionSpec,
  isPreemptive: boolean | undefined,
): Finding[] {
  const required = decideRequiredCollection(spec);
  if (required === undefined || isPreemptive !== !required) return [];
  const change = spec.consistency === "EVENTUAL"
    ? "consistency EVENTUAL needs preemptive garbage collection turned off, which"
    : "preemptiveGarbageCollection";
  const message =
    `spec.groupReplication.${change} takes effect only when the whole group starts. ` +
    "Set spec.stopped, wait until all Pods are gone, and remove it again; or revert the change";
  return [{ reason: "GroupRestartNeeded", message }];
}

export class GroupSettingsSync implements Task<LocalStateTaskInput> {
  readonly name = "group-settings";
  readonly retryMs = SYNC_INTERVAL_MS;
  readonly #options: GroupSettingsOptions;
  readonly #failure = new ConsecutiveFailureCounter(
    "applying spec.groupReplication",
    "Correct the rejected value in spec.groupReplication, or see the agent's log on this member",
  );
  /**
   * The last seen value of spec.groupReplication, as JSON. Empty while this task is inactive, for
   * example because the member is not ONLINE.
   */
  #wanted = "";
  #pending: readonly Finding[] = [];

  constructor(options: GroupSettingsOptions) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    return [...this.#pending, ...this.#failure.findings];
  }

  poll(
    { cluster, local }: Pick<LocalStateTaskInput, "cluster" | "local">,
    scheduler: TaskScheduler,
  ): void {
    const isMember = local.server === "up" && isOnline(local.member);
    // A standby must accept every transaction that its source has committed.
    const unlimited = siteRoleOf(this.#options) === "standby" && { transactionSizeLimit: 0 };
    // The spec's limit is the same for all members, each of which must hold the transaction.
    const limit = cluster?.spec?.resources?.server?.limits?.["memory"];
    const memoryLimit = quantityValue(limit ?? 0) || undefined;
    const wanted = cluster?.groupReplication &&
      { ...cluster.groupReplication, ...unlimited, memoryLimit };
    if (!isMember || wanted === undefined || cluster?.paused || cluster?.deleting) {
      this.#wanted = "";
      this.#pending = [];
      return this.#failure.succeeded();
    }
    // Apply the settings at once when they change. Do the same when the member is ONLINE again,
    // because MySQL Shell overwrites the transaction size limit during a rejoin or a group reboot.
    const text = JSON.stringify(wanted);
    if (text !== this.#wanted) scheduler.hurry();
    this.#wanted = text;
    scheduler.startIfDue(() => this.#apply(wanted));
  }

  async #apply(wanted: GroupReplicationSettings & CollectionSpec): Promise<number> {
    const { local, log } = this.#options;
    try {
      // Read the variables on the agent's shared MySQL session, which is much cheaper than a new
      // login. Set them on a separate session, because a SET statement may block on disk I/O.
      const running = await (local.session
        ? readGroupSettings(local.session)
        : local.withSession(readGroupSettings));
      this.#pending = groupRestartWarnings(wanted, running.isPreemptive);
      const names = planGroupSettings(wanted, running).length === 0
        ? []
        : await local.withSession((session) =>
          setGroupSettings(session, wanted)
        );
      this.#failure.succeeded();
      if (names.length > 0) log.info("Group Replication settings changed", { settings: names });
    } catch (error) {
      this.#failure.failed(error);
      throw error;
    }
    return SYNC_INTERVAL_MS;
  }
}
