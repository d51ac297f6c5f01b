// Keeps the members' addresses in /etc/hosts (init/hosts-file.ts). They come from the members' Pods.
// If a Pod cannot be read, its address comes from DNS, and otherwise the last one stays.

import { pods, services } from "../../../api/kinds.ts";
import { podName, primaryServiceName } from "../../../api/names.ts";
import { isForbidden } from "../../../kube/api-error.ts";
import type { ContextFields } from "../../context.ts";
import {
  classifyOrdinals,
  decidePodAddress,
  familyOf,
  NO_ADDRESS,
  type Presence,
} from "../../decide/addresses.ts";
import { type Addresses, type HostsFile, parseAddresses } from "../../init/hosts-file.ts";
import type { QueryDns } from "../../observe/names.ts";
import type { Task, TaskDeclaration, TaskView } from "../task.ts";

type Options = ContextFields<"client" | "clock" | "identity" | "log"> & {
  readonly hosts?: HostsFile | undefined;
  readonly queryDns: QueryDns;
};

/** While a member is missing. A new Pod has its address several seconds before its mysqld starts. */
const FAST_INTERVAL_MS = 1_000;
/** While a member has been missing for SLOW_DOWN_AFTER_MS without any change of the Cluster. */
const SLOW_INTERVAL_MS = 5_000;
const SLOW_DOWN_AFTER_MS = 60_000;
const RESYNC_INTERVAL_MS = 30_000;

export class MemberAddressWriter implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "member-addresses",
    runsOn: "any",
    whilePaused: "run",
    writes: ["the members' addresses in /etc/hosts"],
    intervalMs: RESYNC_INTERVAL_MS,
    retryMs: FAST_INTERVAL_MS,
    isEarly: true,
    activity: "writing the members' addresses to /etc/hosts",
    testedBy: "unit/agent/tasks/network/member-addresses.test.ts",
  };
  readonly #options: Options;
  readonly #closing = new AbortController();
  /** The entries of the kubelet and of `hostAliases`, which take precedence. */
  readonly #base: Addresses;
  readonly #entries: Map<string, string>;
  /** The last known spec.members. */
  #members = 0;
  #presence: readonly Presence[] = [];
  #family: string | undefined;
  #isApiAway = false;
  #resyncedAt = -Infinity;
  #change = { key: "", at: -Infinity };

  constructor(options: Options) {
    this.#options = options;
    const { base = "", entries } = options.hosts?.read() ?? {};
    this.#base = parseAddresses(base);
    this.#entries = new Map(entries);
    // Running Pods up to 0.6.0: this enables the entries that such an agent has left as comments.
    options.hosts?.write(this.#entries);
  }

  isNeeded(): boolean {
    return this.#options.hosts !== undefined;
  }

  observe({ cluster, local }: TaskView): void {
    if (!this.isNeeded()) return;
    const { clock, identity } = this.#options;
    this.#members = cluster?.members ?? this.#members;
    this.#presence = classifyOrdinals(identity, local, this.#members);
    const key = `${this.#presence} ${cluster?.resourceVersion}`;
    if (key !== this.#change.key) this.#change = { key, at: clock.monotonic() };
  }

  rerunKey(): string {
    return this.#change.key;
  }

  async run({ cluster }: TaskView): Promise<number> {
    const { clock, hosts } = this.#options;
    const now = clock.monotonic();
    const isResync = now - this.#resyncedAt >= RESYNC_INTERVAL_MS;
    if (isResync) this.#resyncedAt = now;
    if (isResync || this.#isApiAway) await this.#updateService();
    // Without the Cluster, any ordinal may belong to a new member.
    const knowsMembers = cluster !== undefined && !this.#isApiAway;
    await Promise.all(this.#presence.map(async (presence, ordinal) => {
      if (presence === "unused" && knowsMembers) this.#set(ordinal, undefined);
      else if (presence !== "online" || isResync) await this.#update(ordinal);
    }));
    if (!this.#closing.signal.aborted) hosts?.write(this.#entries);
    if (knowsMembers && !this.#presence.includes("missing")) return RESYNC_INTERVAL_MS;
    return now - this.#change.at < SLOW_DOWN_AFTER_MS ? FAST_INTERVAL_MS : SLOW_INTERVAL_MS;
  }

  /** The entries stay, because mysqld keeps running and must not depend on DNS. */
  close(): void {
    this.#closing.abort();
  }

  // A switchover connects through the primary Service. The headless Service has the same IP family.
  async #updateService(): Promise<void> {
    const { client, identity: { clusterName, namespace, primaryService } } = this.#options;
    try {
      const ref = { namespace, name: primaryServiceName(clusterName) };
      const { spec } = await client.of(services).get(ref, this.#closing.signal) ?? {};
      this.#isApiAway = false;
      this.#family = spec?.ipFamilies?.[0] ?? this.#family;
      if (!primaryService || !spec?.clusterIP) return;
      this.#entries.set(primaryService.host, spec.clusterIP);
      this.#entries.set(ref.name, spec.clusterIP); // for kubectl mysql connect
    } catch {
      this.#isApiAway = true;
    }
  }

  async #update(ordinal: number): Promise<void> {
    const { client, identity, queryDns } = this.#options;
    const { clusterName, namespace } = identity;
    const { host } = identity.endpointOf(ordinal);
    if (this.#base.has(host)) return;
    if (!this.#isApiAway) {
      try {
        const ref = { namespace, name: podName(clusterName, ordinal) };
        const pod = await client.of(pods).get(ref, this.#closing.signal);
        return this.#set(ordinal, decidePodAddress(pod, clusterName, this.#family));
      } catch (error) {
        // During scaling, the agents' Role may not include this Pod.
        this.#isApiAway ||= !isForbidden(error);
      }
    }
    this.#set(ordinal, await queryDns(host).catch(() => this.#entries.get(host)));
  }

  #set(ordinal: number, found: string | undefined): void {
    const { identity, log } = this.#options;
    const { host } = identity.endpointOf(ordinal);
    if (this.#base.has(host)) return;
    // After a node's restart, an outdated address can be the one that this Pod has now.
    const own = this.#base.get(identity.podName) ?? "";
    const isUsable = found !== undefined && (found !== own || ordinal === identity.ordinal);
    const address = isUsable ? found : NO_ADDRESS[familyOf(own)];
    if (isUsable && address !== this.#entries.get(host)) {
      log.info("member address changed", { host, address });
    }
    this.#entries.set(host, address);
  }
}
