// Flag parsing: the flag type, the argument parser, and zod schemas for durations, addresses, lists
// and booleans. Pure. The flags themselves are defined in the *-flags.ts files.
//
// Every error names the flag and the values that it accepts.

import { parseArgs } from "node:util";
import { z } from "zod";
import { parseDurationMs } from "../base/duration.ts";
import { formatTable } from "../base/table.ts";

/** The definition of one flag, with the schema that parses its value. */
export type Flag<T extends z.ZodType = z.ZodType> = {
  readonly name: string;
  /** The value's type as shown by --help, such as `duration`, `host:port` or `true|false`. */
  readonly type: string;
  /** The default value, written as on the command line. Undefined if the flag has no default. */
  readonly default?: string;
  /** Environment variable that is read when the flag is not given. */
  readonly env?: string;
  /** Where the value is found in the configuration file, as a dotted path. */
  readonly file?: string;
  readonly unit?: string;
  readonly description: string;
  readonly schema: T;
};

export type FlagDefinitions = Readonly<Record<string, Flag>>;
export type FlagValues<T extends FlagDefinitions> = {
  readonly [K in keyof T]: z.output<T[K]["schema"]>;
};

/** Sources of flag values. Precedence: arguments, environment, file, default. */
export type FlagSources = {
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly file?: { readonly name: string; readonly content: unknown };
};

/** An invalid command line or configuration. The program exits with code 2. */
export class UsageError extends Error {
  override readonly name = "UsageError";
  readonly code = "USAGE";
}

export const durationMsSchema = z.string().transform((text, context) => {
  const value = parseDurationMs(text);
  if (value === undefined) {
    context.addIssue({ code: "custom", message: "a duration such as 30s, 10m or 1h30m" });
    return z.NEVER;
  }
  return value;
});

export const nonEmptyStringSchema = z.string().min(1, "a non-empty string");

export const anyStringSchema = z.string();

export const booleanFlagSchema = z.enum(["true", "false"], "true or false").transform((v) =>
  v === "true"
);

/** The schema of a flag whose value is an integer from `min` to `max`, inclusive. */
export function integerFlagSchema(min: number, max: number) {
  const allowed = `a whole number from ${min} to ${max}`;
  return z.string().regex(/^\d+$/, allowed).transform(Number)
    .refine((value) => value >= min && value <= max, allowed);
}

/** The schema of a flag whose value must be one of the given words. */
export function enumFlagSchema<const T extends readonly [string, ...string[]]>(words: T) {
  return z.enum(words, `one of ${words.join(", ")}`);
}

/** A comma-separated list. Items are trimmed, deduplicated and sorted; "" is the empty list. */
export const commaSeparatedListSchema = z.string().transform((value) =>
  [...new Set(value.split(",").map((item) => item.trim()).filter((item) => item !== ""))].sort()
);

/** A listen address: `host:port`, `[v6]:port` or `:port` (all addresses). Port 0 picks a port. */
export const listenAddressSchema = z.string().transform((value, context) => {
  const match = /^(?:\[([0-9a-fA-F:]+)\]|([^:[\]]*)):(\d{1,5})$/.exec(value);
  const port = Number(match?.[3]);
  if (match === null || port > 65_535) {
    context.addIssue({ code: "custom", message: "an address such as 127.0.0.1:8080 or :8080" });
    return z.NEVER;
  }
  return { address: match[1] ?? (match[2] || "::"), port };
});

/** Defines a flag whose value is a file system path. */
export function definePathFlag<const N extends string>(
  name: N,
  value: string,
  description: string,
) {
  return { name, type: "path", default: value, description, schema: nonEmptyStringSchema } as const;
}

/** As in oracle/mysql-operator, a flag may have one dash, and underscores in its name. */
function normalizeFlagName(argument: string): string {
  return argument.replace(/^--?(\w[^=]*)/, (_, name: string) => `--${name.replaceAll("_", "-")}`);
}

/** Maps flag names to values. Accepts `--name value`, `--name=value` and bare `--boolean`. */
function readArguments(flags: readonly Flag[], args: readonly string[]): Map<string, string> {
  const options = Object.fromEntries(
    flags.map(({ name, schema }) =>
      [name, { type: schema === booleanFlagSchema ? "boolean" : "string" }] as const
    ),
  );
  const spelled = args.map(normalizeFlagName);
  const given = new Map<string, string>();
  for (const token of parseArgs({ args: spelled, options, strict: false, tokens: true }).tokens) {
    const isOption = token.kind === "option";
    const flag = isOption && flags.find(({ name }) => name === token.name);
    if (!flag) {
      const what = isOption ? `flag ${token.rawName}` : `argument "${args[token.index]}"`;
      const known = flags.map(({ name }) => `--${name}`).join(", ");
      throw new UsageError(`Unknown ${what}: expected one of ${known}`);
    }
    // A separate value comes from `args`, because it may look like a flag and must not be changed.
    const separate = flag.schema === booleanFlagSchema ? "true" : args[token.index + 1];
    const value = token.inlineValue ? token.value : separate;
    if (value === undefined) {
      throw new UsageError(`Flag --${flag.name} has no value: it takes ${flag.type}`);
    }
    given.set(flag.name, value);
  }
  return given;
}

function readFromConfigFile(flag: Flag, content: unknown): string | undefined {
  if (flag.file === undefined) return undefined;
  let value = content;
  for (const step of flag.file.split(".")) {
    if (typeof value !== "object" || value === null) return undefined;
    value = (value as Record<string, unknown>)[step];
  }
  if (value === undefined || value === null || value === "") return undefined;
  return Array.isArray(value) ? value.join(",") : String(value);
}

/**
 * Parses the value of every flag in `table`.
 * @throws UsageError that names the invalid flag and the values that it accepts
 */
export function readFlags<T extends FlagDefinitions>(
  table: T,
  sources: FlagSources,
): FlagValues<T> {
  const given = readArguments(Object.values(table), sources.args);
  const values: Record<string, unknown> = {};
  for (const [key, flag] of Object.entries(table)) {
    const candidates: [string | undefined, string][] = [
      [given.get(flag.name), `--${flag.name}`],
      [flag.env && (sources.env[flag.env] || undefined), `--${flag.name} (from ${flag.env})`],
      [readFromConfigFile(flag, sources.file?.content), `"${flag.file}" in ${sources.file?.name}`],
      [flag.default, `--${flag.name} (default)`],
    ];
    const [value, origin] = candidates.find(([candidate]) => candidate !== undefined) ?? [];
    const parsed = flag.schema.safeParse(value);
    if (!parsed.success) {
      const allowed = value === undefined
        ? `it is required: ${flag.type}${flag.env ? `, also read from ${flag.env}` : ""}`
        : `"${value}" is not ${parsed.error.issues[0]?.message ?? flag.type}`;
      throw new UsageError(`Flag ${origin ?? `--${flag.name}`} is invalid: ${allowed}`);
    }
    values[key] = parsed.data;
  }
  return values as FlagValues<T>;
}

/** Renders the `--help` text for these flags, one line per flag, in the given order. */
export function renderFlagHelp(flags: readonly Flag[]): string {
  return formatTable(flags.map((flag) => {
    const notes = [
      ...(flag.default === undefined ? [] : [`default ${flag.default || '""'}`]),
      ...(flag.env === undefined ? [] : [`environment ${flag.env}`]),
    ];
    const suffix = notes.length === 0 ? "" : ` (${notes.join("; ")})`;
    return [`  --${flag.name} <${flag.type}>`, flag.description + suffix];
  }));
}
