// Pure: parses a command line against the table of commands, and names what is wrong with it.

import { parseArgs } from "node:util";
import {
  type Command,
  CommandLineError,
  type Commands,
  type Flag,
  type Flags,
  GLOBAL_FLAGS,
  KUBECTL_FLAGS,
} from "./command.ts";
import { renderCommandHelp, renderOverview, renderUsage } from "./help.ts";

export type Invocation = {
  readonly command: Command;
  readonly args: readonly string[];
  readonly flags: Readonly<Record<string, unknown>>;
  readonly kubectlFlags: readonly string[];
};
type Option = {
  readonly name: string;
  readonly rawName: string;
  readonly value: string | undefined;
  readonly inlineValue: boolean | undefined;
};
type Tokens = { readonly positionals: string[]; readonly options: Option[] };
type Scan = Tokens & { readonly name: string; readonly command: Command | undefined };

/** As in the output of `kubectl get -o name`. */
const RESOURCE_PREFIX = /^(pods?|myc|(mysql)?clusters?(\.mysql\.oracle\.com)?)\//i;

/** @throws CommandLineError */
export function parseCommandLine(
  commands: Commands,
  argv: readonly string[],
): Invocation | { readonly help: string } {
  const { command, name, options, positionals } = scanCommandLine(commands, argv);
  const has = (flag: string): boolean => options.some((option) => option.name === flag);
  if (has("help")) {
    const topic = Object.entries(commands)
      .find(([one]) => command ? one === name : one.startsWith(`${positionals[0]} `));
    return { help: topic ? renderCommandHelp(...topic) : renderOverview(commands) };
  }
  if (command === undefined) {
    if (positionals[0] === "help") {
      return parseCommandLine(commands, ["-h", ...positionals.slice(1)]);
    }
    if (has("version")) return parseCommandLine(commands, ["version", "--client"]);
    throw new CommandLineError(describeUnknownCommand(commands, { options, positionals }));
  }
  const refuse = (why: string): never => {
    throw new CommandLineError(
      `${why}\n${renderUsage(name, command)}\nFor flags and examples: kubectl mysql ${name} --help`,
    );
  };
  const accepted = new Map(Object.entries({ ...GLOBAL_FLAGS, ...command.flags }));
  const flags: Record<string, unknown> = {};
  for (const option of options) {
    const flag = accepted.get(option.name) ?? refuse(`${name} does not take ${option.rawName}`);
    const value = parseValue(option, flag, refuse);
    flags[option.name] = flag.multiple ? [flags[option.name] ?? [], value].flat() : value;
  }
  const missing = command.args.slice(positionals.length).filter((arg) => !arg.startsWith("["));
  if (missing.length > 0) refuse(`${name} needs ${missing.join(" and ")}`);
  if (positionals.length > command.args.length && !command.args.at(-1)?.includes("...")) {
    refuse(`unexpected argument "${positionals[command.args.length]}"`);
  }
  const args = positionals.map((value, at) =>
    /CLUSTER|POD/.test(command.args[at] ?? "") ? value.replace(RESOURCE_PREFIX, "") : value
  );
  // kubectl would take an empty name for all objects, and a leading dash for a flag.
  args.forEach((value, at) => {
    const arg = command.args[at] ?? "";
    if (/CLUSTER|POD/.test(arg) && /^(-|$)|\//.test(value)) {
      refuse(`"${value}" is not a valid ${arg}`);
    }
  });
  return { command, args, flags, kubectlFlags: kubectlFlagsOf(options) };
}

/** Finds the command, which flags may precede, and refuses nothing. */
export function scanCommandLine(commands: Commands, argv: readonly string[]): Scan {
  const all = declarationsOf(commands);
  const tokens = tokenize(argv, all);
  const [name = "", command] = Object.entries(commands)
    .find(([name]) => name.split(" ").every((word, at) => tokens.positionals[at] === word)) ?? [];
  if (command === undefined) return { ...tokens, name, command };
  const { options, positionals } = tokenize(argv, [command.flags, ...all]);
  return { name, command, options, positionals: positionals.slice(name.split(" ").length) };
}

export function kubectlFlagsOf(options: readonly Option[]): string[] {
  return options.filter(({ name }) => Object.hasOwn(KUBECTL_FLAGS, name))
    .map(({ name, value = "true" }) => `--${name}=${value}`);
}

function declarationsOf(commands: Commands): Flags[] {
  return [GLOBAL_FLAGS, ...Object.values(commands).map(({ flags }) => flags)];
}

/** The first declaration of a name or letter applies. */
function tokenize(argv: readonly string[], declarations: readonly Flags[]): Tokens {
  const options: Record<string, { type: "string" | "boolean"; short?: string }> = {};
  for (const [name, { short, value }] of declarations.flatMap((flags) => Object.entries(flags))) {
    options[name] ??= { type: value ? "string" : "boolean", ...(short && { short }) };
  }
  const { positionals, tokens } = parseArgs({
    args: [...argv],
    options,
    strict: false,
    tokens: true,
  });
  return {
    positionals,
    options: tokens.filter((token) => token.kind === "option").map((token) =>
      token.inlineValue && !token.rawName.startsWith("--")
        ? { ...token, value: token.value.replace(/^=/, "") } // -o=json
        : token
    ),
  };
}

function parseValue(
  { inlineValue, name, rawName, value }: Option,
  flag: Flag,
  refuse: (why: string) => never,
): string | boolean {
  if (flag.value === undefined) {
    if (value === undefined || value === "true") return true;
    if (name === "dry-run" && /^(client|server)$/.test(value)) return true;
    return value === "false" ? false : refuse(`${rawName} takes true, false or no value`);
  }
  // The next flag is no value, but SQL may begin with a comment.
  if (value === undefined || !inlineValue && /^--?[a-z]|^--$/i.test(value)) {
    return refuse(`${rawName} needs a value: --${name}=${flag.value}`);
  }
  if (flag.choices?.includes(value) === false) {
    refuse(`${rawName} must be ${flag.choices.join(" or ")}, not "${value}"`);
  }
  return value;
}

function describeUnknownCommand(
  commands: Commands,
  { options, positionals: [first, second] }: Tokens,
): string {
  // The value of an unknown flag looks like a command.
  const known = declarationsOf(commands).flatMap(Object.keys);
  const { rawName } = options.find(({ name }) => !known.includes(name)) ?? {};
  if (rawName !== undefined) return `unknown flag ${rawName}`;
  const overview = renderOverview(commands).trimEnd();
  if (first === undefined) return `a command is needed\n\n${overview}`;
  const names = Object.keys(commands);
  const isGroup = second !== undefined && names.some((name) => name.startsWith(`${first} `));
  const typed = isGroup ? `${first} ${second}` : first;
  return `unknown command "${typed}"\n\n${overview}`;
}
