// Sizes the local server's caches and binary log files for its container and its volume. The values
// are set on the running server after each start, so that neither an older Pod nor a resized one
// needs a restart. A variable that the user has set is left alone.

import type { Finding } from "../../../api/agent/findings.ts";
import { describeError } from "../../../base/errors.ts";
import { acquireTaskLock, awaitBinaryLog } from "../../../mysql/binlog/binary-logs.ts";
import { decideCacheSizes } from "../../../mysql/config/cache-sizes.ts";
import { logBudget } from "../../../mysql/binlog/retention.ts";
import type { Session } from "../../../mysql/session.ts";
import { readVariables, setUntilRestart, type Variable } from "../../../mysql/config/variables.ts";
import type { Uses } from "../../context.ts";
import { isOnline } from "../../decide/facts.ts";
import type { GrantedResources, GrantedResourcesObserver } from "./granted-resources.ts";
import { FULL_BYTES } from "../../observe/disk.ts";
import { RepeatedFailure } from "../../observe/failures.ts";
import type { LocalObserver } from "../../observe/local.ts";
import type { Volume } from "../../observe/volume.ts";
import type { Task, TaskRounds, TaskView } from "../task.ts";

type SizesOptions = Uses<"log"> & {
  readonly local: Pick<LocalObserver, "session" | "withSession">;
  readonly resources: Pick<GrantedResourcesObserver, "poll">;
  readonly volume: Pick<Volume, "space">;
};

export type SizeFacts = GrantedResources & {
  /** The value of spec.groupReplication.messageCacheSize. */
  readonly messageCacheSize: number | undefined;
};

const MESSAGE_CACHE = "group_replication_message_cache_size";
const BUFFER_POOL = "innodb_buffer_pool_size";
const LOG_FILE = "max_binlog_size";
const NAMES = [BUFFER_POOL, LOG_FILE, ...Object.keys(decideCacheSizes({}, 0))];

const INTERVAL_MS = 60_000;
const RETRY_MS = 2_000;

export class ServerSizes implements Task {
  readonly name = "server-sizes";
  readonly #options: SizesOptions;
  readonly #failure = new RepeatedFailure(
    "sizing mysqld's caches and binary log files",
    "Set these variables in the spec instead; deploy/docs/configure.md lists them",
  );
  #last: { readonly session: Session; readonly facts: string } | undefined;
  #messageCacheSize: number | undefined;

  constructor(options: SizesOptions) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    return this.#failure.findings;
  }

  poll({ cluster, local }: TaskView, rounds: TaskRounds): void {
    const { resources, local: { session } } = this.#options;
    const granted = resources.poll();
    if (session === undefined) return;
    // The spec's value stays in effect while the Cluster cannot be read, is invalid or is paused.
    if (cluster?.groupReplication !== undefined && !cluster.paused) {
      this.#messageCacheSize = cluster.groupReplication.messageCacheSize;
    }
    const facts = { ...granted, messageCacheSize: this.#messageCacheSize };
    const current = { session, facts: JSON.stringify(facts) };
    // A new session can mean a new mysqld.
    if (this.#last?.session !== session || this.#last.facts !== current.facts) rounds.hurry();
    this.#last = current;
    const isMember = local.server === "up" && isOnline(local.member);
    rounds.startIfDue(() => this.#round(session, facts, isMember));
  }

  async #round(session: Session, facts: SizeFacts, isMember: boolean): Promise<number> {
    try {
      const isSettled = await this.#apply(session, facts);
      this.#failure.succeeded();
      return isSettled ? INTERVAL_MS : RETRY_MS;
    } catch (error) {
      // Group Replication refuses its variables while it starts or stops.
      if (isMember) this.#failure.failed(error);
      this.#options.log.debug("cannot set the cache and binary log sizes", {
        err: describeError(error),
      });
      return RETRY_MS;
    }
  }

  /**
   * Sets the variables that differ. Returns false if there were any, so that a round soon verifies
   * them.
   */
  async #apply(shared: Session, facts: SizeFacts): Promise<boolean> {
    const { local, log, volume } = this.#options;
    const { free, total } = await volume.space();
    const volumeBytes = Math.min(facts.volumeBytes, total);
    const changes = planSizes(await readVariables(shared, NAMES), { ...facts, volumeBytes });
    if (changes.size === 0) return true;
    await local.withSession(async (session) => {
      await acquireTaskLock(session, "sizes");
      for (const [name, value] of changes) {
        if (name === LOG_FILE) {
          if (free < FULL_BYTES) continue;
          await awaitBinaryLog(session);
        }
        await setUntilRestart(session, name, value);
        log.info("server variable set", { name, value });
      }
    });
    return false;
  }
}

/** Returns the variables that need to be set, with their values. Pure. */
export function planSizes(
  variables: ReadonlyMap<string, Variable>,
  { memory, messageCacheSize, volumeBytes }: SizeFacts,
): Map<string, number> {
  const sizes = {
    ...decideCacheSizes(memory, Number(variables.get(BUFFER_POOL)?.value ?? 0)),
    [LOG_FILE]: logBudget(volumeBytes).file,
  };
  const changes = new Map<string, number>();
  for (const [name, size] of Object.entries(sizes)) {
    const variable = variables.get(name);
    if (variable === undefined) continue;
    const fromSpec = name === MESSAGE_CACHE ? messageCacheSize : undefined;
    const wanted = fromSpec ?? (variable.isUsers ? undefined : size);
    if (wanted !== undefined && wanted !== Number(variable.value)) changes.set(name, wanted);
  }
  return changes;
}
