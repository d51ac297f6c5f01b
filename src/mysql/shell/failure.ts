// Pure: why a run of MySQL Shell failed, as a closed union of what the caller can do about it.
//
// The error number decides, never its type or its text (one number comes as "MYSQLSH 51155" and as
// "MySQL Error 51155"), except for the few AdminAPI errors that have no number. Below 10000 the number is
// the server's, 2000-2999 the client library's, from 51000 the AdminAPI's. A failure never means "there
// is no cluster": that is decided by facts read with SQL.

import type { ExecResult } from "../exec.ts";
import { parseShellOutput, type ShellOutput } from "./output.ts";

export type ShellFailureKind =
  | "alreadyMember" // what was asked for is so already
  | "diverged" // transactions that the group does not have
  | "incompatible" // version, configuration or certificates: trying again cannot help
  | "denied"
  | "unreachable" // a server does not answer, or takes no more connections: nothing was tried
  | "usage" // our mistake or another Shell version
  | "other"; // look again, then try again

export type ShellFailure = {
  readonly kind: ShellFailureKind;
  readonly code?: number;
  readonly message: string;
};

const BY_CODE: Readonly<Record<Exclude<ShellFailureKind, "usage" | "other">, readonly number[]>> = {
  alreadyMember: [51301, 51305, 51306],
  diverged: [51152],
  incompatible: [2026, 51107, 51150, 51312, 51604, 51605, 51606],
  unreachable: [1040, 1129, 1130, 1203, 2002, 2003, 2005],
  denied: [1044, 1045, 1142, 1143, 1227, 1820, 1862, 3118],
};

// Texts of errors without a number; each is in a recorded transcript or in the Shell's source.
const BY_TEXT: readonly [RegExp, ShellFailureKind][] = [
  [/is already part of this InnoDB Cluster|already belongs to an InnoDB cluster/i, "alreadyMember"],
  [/^Unsupported server version|Instance check failed/, "incompatible"],
  [/has asynchronous replication configured|topology type .* does not match/, "incompatible"],
  [/is different from the value of the cluster/, "incompatible"],
  [/missing privileges|check account privileges/, "denied"],
  [/has a lower GTID when compared|^To reboot a Cluster with GTID confli/, "diverged"],
  [/unknown option --|is the last member of the cluster|is in Multi-Primary mode/, "usage"],
];
/** Error 2026 of a server that died during the TLS handshake, which says nothing about certificates. */
const HANDSHAKE_CUT = /error:00000000:|unexpected eof while reading/;
const LABEL_IN_USE = /^Instance '(.+)' is already using label /;

const ERROR_LINE =
  /^(?:(?:MYSQLSH|MySQL Error|[A-Za-z]+Error|Error)(?: (\d+))?(?: \([0-9A-Z]{5}\))?: )?([\s\S]*?)\s*$/;

/**
 * The failure of a run, or undefined if it succeeded: only the exit code decides that. `target` is the `host:port` that
 * the call was about.
 */
export function parseShellFailure(result: ExecResult, target?: string): ShellFailure | undefined {
  if (result.code === 0 && !result.timedOut) return undefined;
  if (result.error !== undefined) {
    return { kind: "usage", message: `cannot start MySQL Shell: ${result.error.message}` };
  }
  const output = parseShellOutput(result.stdout);
  const { code, message } = lastError(output, result);
  const known = code === undefined ? {} : { code };
  // A member that is added again is refused for its own label; the label of another one stays taken.
  const owner = LABEL_IN_USE.exec(message)?.[1];
  const kind = owner === undefined
    ? kindOf(result, code, message)
    : owner === target
    ? "alreadyMember"
    : "incompatible";
  return { kind, ...known, message };
}

function kindOf(result: ExecResult, code: number | undefined, text: string): ShellFailureKind {
  if (result.signal !== null || result.timedOut) return "other"; // its effect is unknown
  if (result.code === 10) return "usage";
  if (code === 2026 && HANDSHAKE_CUT.test(text)) return "unreachable";
  if (code === undefined) return BY_TEXT.find(([pattern]) => pattern.test(text))?.[1] ?? "other";
  const kinds = Object.keys(BY_CODE) as (keyof typeof BY_CODE)[];
  return kinds.find((kind) => BY_CODE[kind].includes(code)) ?? "other";
}

// Said before a verdict that does not repeat it; a list follows as a message of its own.
const REASON =
  /do not have a Primary Key or equivalent column:|^Found unexpected replication channel/;

function reasonFor({ messages }: ShellOutput): string {
  const at = messages.findIndex(({ text }) => REASON.test(text));
  if (at < 0) return "";
  const texts = messages.slice(at, at + 2).map(({ text }) => text.trim());
  return ` (${texts[0]?.endsWith(":") ? texts.join(" ") : texts[0]})`;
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
  const message = `${match?.[2] ?? last.text}${reasonFor(output)}`;
  return match?.[1] === undefined ? { message } : { code: Number(match[1]), message };
}
