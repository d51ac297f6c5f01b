// Pure: classifies a failed run of MySQL Shell by what the caller can do about it.
//
// Errors are classified by number, because the prefix varies: the same error appears as "MYSQLSH
// 51155" and as "MySQL Error 51155". The few AdminAPI errors without a number are classified by
// text. Numbers 2000-2999 come from the client library. Other numbers below 10000 come from the
// server. Numbers of 51000 and above come from the AdminAPI.
//
// The agent never concludes from a MySQL Shell failure that no InnoDB Cluster exists. It uses SQL
// queries for that decision.

import type { ExecResult } from "../exec.ts";
import { parseShellOutput, type ShellOutput } from "./output.ts";
import { formatTruncatedNameList, type UnsupportedTables } from "./reboot-check.ts";
import { withoutRelayedValues } from "../error-text.ts";

export type ShellFailureKind =
  | "alreadyMember" // the instance is already in the cluster
  | "diverged" // the instance has errant transactions
  | "incompatible" // wrong version, configuration or certificates: a retry cannot help
  | "denied"
  | "unreachable" // a server is down or at its connection limit: nothing was changed
  | "usage" // a bug in the agent, or an unsupported MySQL Shell version
  | "other"; // any other failure: the agent rereads the servers' state and may retry

/** What is known about a failure's cause, if that decides the next step. */
export type Diagnosis = {
  readonly unsupportedTables?: UnsupportedTables;
  /** The logs that the server needs are missing or damaged, which a clone cures. */
  readonly needsClone?: true;
};

export type ShellFailure = Diagnosis & {
  readonly kind: ShellFailureKind;
  readonly code?: number;
  readonly message: string;
};

const ERROR_CODES_BY_KIND: Readonly<
  Record<Exclude<ShellFailureKind, "usage" | "other">, readonly number[]>
> = {
  alreadyMember: [51301, 51305, 51306],
  diverged: [51152],
  incompatible: [2026, 51107, 51150, 51312, 51604, 51605, 51606],
  unreachable: [1040, 1129, 1130, 1203, 2002, 2003, 2005],
  denied: [1044, 1045, 1142, 1143, 1227, 1820, 1862, 3118],
};

// Classifies the errors that have no number. Each text was taken from recorded MySQL Shell output
// or from MySQL Shell's source code.
const KIND_BY_ERROR_TEXT: readonly [RegExp, ShellFailureKind][] = [
  [/is already part of this InnoDB Cluster|already belongs to an InnoDB cluster/i, "alreadyMember"],
  [/^Unsupported server version|Instance check failed/, "incompatible"],
  [/has asynchronous replication configured|topology type .* does not match/, "incompatible"],
  [/is different from the value of the cluster/, "incompatible"],
  [/missing privileges|check account privileges/, "denied"],
  [/has a lower GTID when compared|^To reboot a Cluster with GTID confli/, "diverged"],
  [/unknown option --|is the last member of the cluster|is in Multi-Primary mode/, "usage"],
];
/**
 * TLS error 2026 usually means that the certificates are wrong. If its text matches this pattern,
 * the cause is different: the server died during the handshake.
 */
const HANDSHAKE_INTERRUPTED = /error:00000000:|unexpected eof while reading/;
const LABEL_IN_USE = /^Instance '(.+)' is already using label /;

const ERROR_LINE =
  /^(?:(?:MYSQLSH|MySQL Error|[A-Za-z]+Error|Error)(?: (\d+))?(?: \([0-9A-Z]{5}\))?: )?([\s\S]*?)\s*$/;

/**
 * Classifies the failure of a MySQL Shell run. Returns undefined if the run exited with code 0
 * before its timeout. `target` is the `host:port` of the instance that the run was meant to change.
 */
export function parseShellFailure(result: ExecResult, target?: string): ShellFailure | undefined {
  if (result.code === 0 && !result.timedOut) return undefined;
  if (result.error !== undefined) {
    return { kind: "usage", message: `cannot start MySQL Shell: ${result.error.message}` };
  }
  const output = parseShellOutput(result.stdout);
  const { code, message } = lastError(output, result);
  // The error "already using label" names the instance that already has the requested AdminAPI
  // label. If it names `target`, then `target` is already a member. If it names another instance,
  // the label is taken and a retry cannot help.
  const owner = LABEL_IN_USE.exec(message)?.[1];
  const kind = owner === undefined
    ? classifyFailure(result, code, message)
    : owner === target
    ? "alreadyMember"
    : "incompatible";
  return { kind, code, message: withoutRelayedValues(message), ...diagnose(output, code) };
}

function classifyFailure(
  result: ExecResult,
  code: number | undefined,
  text: string,
): ShellFailureKind {
  if (result.signal !== null || result.timedOut) return "other"; // an interrupted call has an unknown effect
  if (result.code === 10) return "usage";
  if (code === 2026 && HANDSHAKE_INTERRUPTED.test(text)) return "unreachable";
  if (code === undefined) {
    return KIND_BY_ERROR_TEXT.find(([pattern]) => pattern.test(text))?.[1] ?? "other";
  }
  const kinds = Object.keys(ERROR_CODES_BY_KIND) as (keyof typeof ERROR_CODES_BY_KIND)[];
  return kinds.find((kind) => ERROR_CODES_BY_KIND[kind].includes(code)) ?? "other";
}

// For some failures, MySQL Shell's final error omits the cause, which appears only in an earlier
// message. The message after a heading lists the affected tables.
const ENGINE_HEADING = /^The following tables use a storage engine /;
const KEY_HEADING = /^The following tables do not have a Primary Key /;
const FAILURE_CAUSE_PATTERNS = [
  ENGINE_HEADING,
  KEY_HEADING,
  /^Found unexpected replication channel/,
  /^Failed to set '.+' as primary instance: /,
];
/** MySQL Shell has found that the binary logs cannot bring the server up to date. */
const PROVISIONING_ERROR_CODES = [51153, 51166];
/**
 * A failed start or recovery has the same error for every cause, including the network and settings.
 * Only the quoted server errors tell a damaged relay log or an unreadable binary log from those.
 * Error 3094 says that the applier, which opens the relay log, did not start. If the applier fails a
 * moment later, the same damage causes the general error 3092.
 */
const DAMAGED_LOG_PATTERN =
  /\[Error\].*(?:relay log|applier metadata|bad magic number)|Error 3094 |fatal error 1236/i;

function diagnose(output: ShellOutput, code = 0): Diagnosis {
  const withOtherEngine = listTablesAfter(ENGINE_HEADING, output);
  const withoutKey = listTablesAfter(KEY_HEADING, output);
  if (withOtherEngine.length + withoutKey.length > 0) {
    return { unsupportedTables: { withOtherEngine, withoutKey } };
  }
  const needsClone = PROVISIONING_ERROR_CODES.includes(code) ||
    output.messages.some(({ text }) => DAMAGED_LOG_PATTERN.test(text));
  return needsClone ? { needsClone } : {};
}

function listTablesAfter(heading: RegExp, { messages }: ShellOutput): string[] {
  const at = messages.findIndex(({ text }) => heading.test(text));
  return at < 0 ? [] : messages[at + 1]?.text.trim().split(", ") ?? [];
}

function describeFailureCause(output: ShellOutput): string {
  return FAILURE_CAUSE_PATTERNS.map((pattern) => {
    const cause = output.messages.find(({ text }) => pattern.test(text))?.text.trim();
    if (cause === undefined) return "";
    if (!cause.endsWith(":")) return ` (${cause})`;
    return ` (${cause} ${formatTruncatedNameList(listTablesAfter(pattern, output))})`;
  }).join("");
}

function lastError(output: ShellOutput, result: ExecResult): { code?: number; message: string } {
  const errors = output.messages.filter((message) => message.kind === "error");
  const last = errors.at(-1);
  if (last === undefined) {
    const how = result.signal === null ? `exit code ${result.code}` : `signal ${result.signal}`;
    const seen = output.rest.at(-1) ?? result.stderr.trim().split("\n").at(-1) ?? "";
    return { message: seen === "" ? `ended with ${how}` : `ended with ${how}: ${seen}` };
  }
  const match = ERROR_LINE.exec(last.text);
  const message = `${match?.[2] ?? last.text}${describeFailureCause(output)}`;
  return match?.[1] === undefined ? { message } : { code: Number(match[1]), message };
}
