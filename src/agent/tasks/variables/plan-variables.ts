// Pure: gives each variable that the agent manages its value and the source of that value, and lists
// those that differ. The first source that has a value wins:
//
//   1. spec.groupReplication, or a lower write limit for a member that catches up (plan-quota.ts)
//   2. my.cnf, whose changes need the operator's approval (live-settings.ts)
//   3. spec.logs
//   4. an administrator's SET GLOBAL or SET PERSIST
//   5. automatic sizing (plan-sizes.ts), or the default
//
// The connection reserve is added on top (connection-reserve.ts), and no source sees it.

import type { Finding } from "../../../api/agent/findings.ts";
import { AGENT_USER } from "../../../api/names.ts";
import { PASSWORD_LENGTH_LIMIT } from "../../../mysql/config/enforced-settings.ts";
import {
  COLLECTION_VARIABLE,
  type CollectionSpec,
  decideRequiredCollection,
  parsePreemptiveCollection,
} from "../../../mysql/config/garbage-collection.ts";
import {
  decideTransactionSizeLimit,
  DEFAULT_TRANSACTION_SIZE_LIMIT,
} from "../../../mysql/config/sizing.ts";
import {
  deriveLastingQuota,
  planRequestedQuota,
  QUOTA_VARIABLE,
  type VariablesByName,
  type WriteLimitRequest,
} from "./plan-quota.ts";

export type GroupReplicationSettings = CollectionSpec & {
  readonly expelTimeoutSeconds: number;
  readonly autoRejoinTries: number;
  readonly transactionSizeLimit?: number | undefined;
  readonly flowControl?: { readonly maxQuota?: number | undefined } | undefined;
  /** The memory limit of mysqld's container, in bytes. */
  readonly memoryLimit?: number | undefined;
};

export type VariableTarget = {
  readonly name: string;
  /** Undefined means MySQL's default. */
  readonly value: string | number | undefined;
  readonly source: "spec.groupReplication" | "spec.logs" | "sizing" | "catch-up" | "default";
};

export type VariableFacts = {
  readonly variables: VariablesByName;
  /** The settings in the Pod's my.cnf. */
  readonly options: ReadonlyMap<string, string>;
  /** Undefined outside the group, where MySQL Shell sets these variables. */
  readonly group: GroupReplicationSettings | undefined;
  readonly writeLimit?: WriteLimitRequest | undefined;
  readonly isPrimary?: boolean;
  readonly isPaused?: boolean;
  /** Undefined while the spec is unknown. */
  readonly slowLog: {
    readonly file: string;
    readonly thresholdSeconds: number | undefined;
  } | undefined;
  /** The automatic sizes that may be set now. */
  readonly sizes: ReadonlyMap<string, number>;
};

export type VariablePlan = {
  readonly changes: readonly VariableTarget[];
  readonly findings: readonly Finding[];
};

const NOTHING: VariablePlan = { changes: [], findings: [] };
/** In the order in which they are reset. The file comes last, because it marks the log as ours. */
const SLOW_LOG_VARIABLES = ["slow_query_log", "long_query_time", "slow_query_log_file"];

export function planVariables(facts: VariableFacts): VariablePlan {
  const [group, slowLog] = [planGroupSettings(facts), planSlowLog(facts)];
  const differs = ({ name, value }: VariableTarget): boolean => {
    const running = facts.variables.get(name)?.value;
    return typeof value === "number" ? Math.abs(Number(running) - value) > 1e-6 : running !== value;
  };
  const limit = planWriteLimit(facts);
  const targets = [
    ...limit.changes,
    ...group.changes.filter(({ name }) => name !== QUOTA_VARIABLE || !limit.replacesQuota),
    ...slowLog.changes,
    ...targetsOf("sizing", [...facts.sizes]),
    ...planRowMetadata(facts),
    ...planPasswordLength(facts),
  ];
  const findings = [limit, group, slowLog].flatMap((plan) => plan.findings);
  return { changes: targets.filter(differs), findings };
}

function planWriteLimit(facts: VariableFacts): VariablePlan & { readonly replacesQuota?: boolean } {
  const { group, isPaused, isPrimary, variables, writeLimit } = facts;
  const setTo = (value: number | undefined): VariableTarget[] =>
    targetsOf("catch-up", value === undefined ? [] : [[QUOTA_VARIABLE, value]]);
  // A limit must also end while the spec is not applied.
  if (!group || isPaused) return { changes: setTo(deriveLastingQuota(variables)), findings: [] };
  if (writeLimit === undefined) return NOTHING;
  const { findings, value } = planRequestedQuota(
    writeLimit,
    group.flowControl?.maxQuota,
    variables,
  );
  return {
    changes: setTo(value),
    findings: isPrimary ? findings : [],
    replacesQuota: value !== undefined,
  };
}

/** Running Pods up to 0.6.0: their my.cnf lacks this default. */
function planRowMetadata({ options, variables }: VariableFacts): VariableTarget[] {
  const name = "binlog_row_metadata";
  const { persisted, setBy, value } = variables.get(name) ?? {};
  const isUnset = value === "MINIMAL" && !options.has(name) && !setBy && persisted === undefined;
  return targetsOf("default", isUnset ? [[name, "FULL"]] : []);
}

/** Overrules every source, including SET PERSIST, because MySQL Shell fails with a higher value. */
function planPasswordLength({ variables }: VariableFacts): VariableTarget[] {
  const { max, name } = PASSWORD_LENGTH_LIMIT;
  return targetsOf("default", Number(variables.get(name)?.value) > max ? [[name, max]] : []);
}

function targetsOf(
  source: VariableTarget["source"],
  values: readonly (readonly [string, VariableTarget["value"]])[],
): VariableTarget[] {
  return values.map(([name, value]) => ({ name, value, source }));
}

function planGroupSettings({ group, variables }: VariableFacts): VariablePlan {
  if (group === undefined) return NOTHING;
  const isPreemptive = parsePreemptiveCollection(variables.get(COLLECTION_VARIABLE)?.value);
  // Other groups keep MySQL's limit, so that an operator upgrade makes no transaction fail.
  const sizeLimit = isPreemptive
    ? decideTransactionSizeLimit(group.memoryLimit)
    : DEFAULT_TRANSACTION_SIZE_LIMIT;
  // mysql/config/garbage-collection.ts explains why EVENTUAL must wait for the group's next reboot.
  const isUnsafe = isPreemptive && group.consistency === "EVENTUAL";
  const rows: [name: string, inSpec: VariableTarget["value"], fallback?: number][] = [
    ["group_replication_member_expel_timeout", group.expelTimeoutSeconds],
    ["group_replication_consistency", isUnsafe ? "BEFORE_ON_PRIMARY_FAILOVER" : group.consistency],
    ["group_replication_autorejoin_tries", group.autoRejoinTries],
    ["group_replication_transaction_size_limit", group.transactionSizeLimit, sizeLimit],
    [QUOTA_VARIABLE, group.flowControl?.maxQuota, 0],
  ];
  const values = rows
    .filter(([name, inSpec]) =>
      inSpec !== undefined || (variables.get(name)?.setBy || AGENT_USER) === AGENT_USER
    )
    .map(([name, inSpec, fallback]) => [name, inSpec ?? fallback] as const);
  return {
    changes: targetsOf("spec.groupReplication", values),
    findings: groupRestartWarnings(group, isPreemptive),
  };
}

/** Reports a change that waits for a reboot of the group. */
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

function planSlowLog({ options, slowLog, variables }: VariableFacts): VariablePlan {
  if (slowLog === undefined) return NOTHING;
  const { file, thresholdSeconds } = slowLog;
  const writesFiles = variables.get("log_output")?.value.startsWith("FILE");
  const conflicts = writesFiles
    ? SLOW_LOG_VARIABLES.filter((name) => options.has(name))
    : ["log_output"];
  if (thresholdSeconds !== undefined && conflicts.length === 0) {
    const values = {
      slow_query_log_file: file,
      long_query_time: thresholdSeconds,
      slow_query_log: "ON",
    };
    return { changes: targetsOf("spec.logs", Object.entries(values)), findings: [] };
  }
  const isOwn = variables.get("slow_query_log_file")?.value === file;
  const reset = SLOW_LOG_VARIABLES.filter((name) => isOwn && !options.has(name));
  const message = "spec.logs.slowQueries has no effect, because you have set " +
    `${conflicts.join(", ")}. Remove that setting`;
  return {
    changes: targetsOf("spec.logs", reset.map((name) => [name, undefined])),
    findings: thresholdSeconds === undefined ? [] : [{ reason: "SlowLogUnavailable", message }],
  };
}
