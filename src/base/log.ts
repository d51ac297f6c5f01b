// Structured logging: one line per record, with a constant lower-case message and the data in
// fields. Credentials are redacted in three ways:
// 1. An instance of the class Secret is printed as "[redacted]".
// 2. The value of a field with a name such as `password` is printed as "[redacted]".
// 3. Every string is passed through redact().

import { type Clock, formatMicroTime } from "./clock.ts";
import { describeError } from "./errors.ts";
import { isCredentialFieldName, redact } from "./secret.ts";

export type LogFields = Record<string, unknown>;
export type LogLevel = "debug" | "info" | "warn" | "error";

/**
 * A structured logger. Use `debug` for routine steps, `info` for changes, `warn` for problems that
 * the program handles itself, and `error` for problems that need a person's attention.
 */
export interface Logger {
  debug(msg: string, fields?: LogFields): void;
  info(msg: string, fields?: LogFields): void;
  warn(msg: string, fields?: LogFields): void;
  error(msg: string, fields?: LogFields): void;
  /** A logger that adds these fields to every record. */
  with(fields: LogFields): Logger;
}

export interface LoggerOptions {
  level: LogLevel;
  format: "json" | "text";
  /** Receives each line, without the newline. */
  write: (line: string) => void;
  clock: Clock;
}

/**
 * Returns a function that tells whether a text is new to it, so that a message can be logged only
 * once. To bound memory, the function forgets all texts once it has stored `capacity` of them.
 */
export function createFirstOccurrenceCheck(capacity = 1000): (text: string) => boolean {
  const known = new Set<string>();
  return (text) => {
    if (known.has(text)) return false;
    if (known.size >= capacity) known.clear();
    known.add(text);
    return true;
  };
}

const LEVEL_SEVERITY: Record<LogLevel, number> = { debug: 0, info: 1, warn: 2, error: 3 };

/** A logger that writes records of at least the given level. */
export function createLogger(options: LoggerOptions): Logger {
  const build = (bound: LogFields): Logger => {
    const at = (level: LogLevel) => (msg: string, fields: LogFields = {}): void => {
      if (LEVEL_SEVERITY[level] < LEVEL_SEVERITY[options.level]) return;
      const time = formatMicroTime(options.clock.now()).replace("000Z", "Z");
      options.write(FORMATS[options.format](time, level, { msg, ...bound, ...fields }));
    };
    return {
      debug: at("debug"),
      info: at("info"),
      warn: at("warn"),
      error: at("error"),
      with: (fields) => build({ ...bound, ...fields }),
    };
  };
  return build({});
}

const FORMATS = {
  json: (time: string, level: LogLevel, fields: LogFields): string =>
    stringify({ time, level, ...fields }),
  text: (time: string, level: LogLevel, { msg, ...rest }: LogFields): string => {
    const pairs = Object.entries(rest).map(([name, value]) => {
      const text = unquote(stringify({ [name]: value }), name);
      return `${name}=${text}`;
    });
    return [time, level.toUpperCase().padEnd(5), redact(String(msg)), ...pairs].join(" ");
  },
};

// Extracts the value from the JSON text {"name":value}. If the value is a string of one word, its
// quotes are removed.
function unquote(json: string, name: string): string {
  const value = json.slice(JSON.stringify(name).length + 2, -1);
  return /^"[^\s"\\]*"$/.test(value) ? value.slice(1, -1) : value;
}

function stringify(record: LogFields): string {
  const ancestors: unknown[] = [];
  return JSON.stringify(record, function (this: unknown, name: string, value: unknown) {
    if (isCredentialFieldName(name) && typeof value === "string") return "[redacted]";
    if (typeof value === "string") return redact(value);
    if (value instanceof Error) return describeError(value);
    if (typeof value === "bigint") return String(value);
    if (ArrayBuffer.isView(value)) return `[${value.byteLength} bytes]`;
    if (typeof value !== "object" || value === null) return value;
    while (ancestors.length > 0 && ancestors.at(-1) !== this) ancestors.pop();
    if (ancestors.includes(value)) return "[circular]";
    ancestors.push(value);
    return value instanceof Map || value instanceof Set ? [...value] : value;
  });
}

const silence = { debug() {}, info() {}, warn() {}, error() {} };
/** A logger that discards every record. */
export const silentLogger: Logger = { ...silence, with: () => silentLogger };
