// Warns if DNS does not resolve the Cluster's names. The members use /etc/hosts, so they would stay
// healthy while no client or Job can find them.

import type { Finding } from "../../../api/agent/findings.ts";
import { describeError } from "../../../base/errors.ts";
import type { ContextFields } from "../../context.ts";
import type { QueryDns } from "../../observe/names.ts";
import type { Task, TaskDeclaration } from "../task.ts";

type Options = ContextFields<"identity" | "log"> & { readonly queryDns: QueryDns };

const RETRY_INTERVAL_MS = 5_000;
const FAILURES_BEFORE_WARNING = 4;

export class DnsChecker implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "dns",
    runsOn: "any",
    whilePaused: "run",
    writes: [],
    intervalMs: 30_000,
    activity: "checking DNS",
  };
  findings: readonly Finding[] = [];
  readonly #options: Options;
  #failures = 0;

  constructor(options: Options) {
    this.#options = options;
  }

  async run(): Promise<number | void> {
    const { identity, log, queryDns } = this.#options;
    const name = identity.primaryService?.host;
    if (name === undefined) return;
    try {
      await queryDns(name);
      this.#failures = 0;
      this.findings = [];
    } catch (error) {
      if (++this.#failures !== FAILURES_BEFORE_WARNING) return RETRY_INTERVAL_MS;
      log.warn("DNS does not resolve the primary Service", { name, err: error });
      const message = `DNS does not resolve ${name} (${describeError(error)}), so clients and ` +
        "backup Jobs may not find the Cluster. Check the DNS Pods, that NetworkPolicies allow " +
        "port 53, and that the name ends in the cluster domain; see deploy/docs/network.md";
      this.findings = [{ reason: "DnsUnavailable", message }];
      return RETRY_INTERVAL_MS;
    }
  }
}
