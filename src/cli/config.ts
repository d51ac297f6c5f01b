// What a command line asks for: the role, and its settings as typed values.
//
// With main.ts this is the only place that knows argument lists and environment variables; everything
// below gets typed values. Precedence: flag, environment, configuration file, default. The tables of
// flags (operator-flags.ts, agent-flags.ts) are data, from which --help and the README's tables are made.
// Nothing secret may ever become a flag: an argument list is readable by every process of the Pod.

import packageJson from "../../package.json" with { type: "json" };
import { agentTable } from "./agent-flags.ts";
import { backupTable } from "./backup-flags.ts";
import { load } from "../base/load.ts";
import { describeFlags, type Flag, type FlagValues, readFlags, UsageError } from "./flags.ts";
import {
  assertStorage,
  type ExtractConfig,
  extractTable,
  type ListConfig,
  listTable,
} from "./offline-flags.ts";
import { operatorTable } from "./operator-flags.ts";

export { UsageError } from "./flags.ts";

export const VERSION: string = packageJson.version;
export const CONFIG_FILE = "/etc/mysql-operator/mysql-operator-config.yaml";
export const RESOLVER_FILE = "/etc/resolv.conf";

export const operatorFlags: readonly Flag[] = Object.values(operatorTable);
export const agentFlags: readonly Flag[] = Object.values(agentTable);
export const backupFlags: readonly Flag[] = Object.values(backupTable);

export type OperatorConfig = FlagValues<typeof operatorTable> & {
  readonly clusterDomain: string;
  /** Whose image the agents get where none is told. */
  readonly ownPod?: { readonly name: string; readonly namespace: string };
};
export type AgentConfig = FlagValues<typeof agentTable>;
export type BackupConfig = FlagValues<typeof backupTable>;

/** The commands that a user runs outside Kubernetes. */
export type OfflineCommand =
  | { readonly type: "backupList"; readonly config: ListConfig }
  | { readonly type: "backupExtract"; readonly config: ExtractConfig };

/** What a command line asks for. */
export type Command =
  | { readonly type: "operator"; readonly config: OperatorConfig }
  | { readonly type: "agentInit" | "agentRun"; readonly config: AgentConfig }
  | {
    readonly type: "backup";
    readonly verb: "check" | "create" | "restore" | "replay" | "remove" | "dump" | "load";
    readonly config: BackupConfig;
  }
  | OfflineCommand
  | { readonly type: "print"; readonly text: string };

export type CommandLine = {
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Content of a file, undefined if there is none; only the operator reads any. */
  readonly readFile: (path: string) => string | undefined;
};

export const USAGE = `Usage:
  operator [flags]     reconcile Clusters; run is another name for it
  agent init [flags]   prepare one instance's files, then exit
  agent run [flags]    manage one instance
  backup list          show the backups and recovery windows in a bucket or folder
  backup extract       turn a backup into a data directory and binary logs
  backup check         whether a storage can be used
  backup create        copy a member and store the copy
  backup restore       bring a backup to an empty volume
  backup replay        go on from a restored backup to a later moment
  backup remove        remove what a Backup has stored
  version              print the version
Each takes --help.`;

/** Reads a command line. @throws UsageError: the program prints its message and exits with 2. */
export function parseCommandLine(line: CommandLine): Command {
  const [role, ...rest] = line.args;
  switch (role) {
    case "operator":
    case "run":
      return operatorCommand(line, rest);
    case "agent":
      return agentCommand(line, rest);
    case "backup":
      return backupCommand(line, rest);
    case "version":
    case "--version":
      return { type: "print", text: VERSION };
    case "help":
    case "--help":
    case "-h":
      return { type: "print", text: USAGE };
    default:
      throw new UsageError(
        role === undefined ? `No command given\n${USAGE}` : `Unknown command "${role}"\n${USAGE}`,
      );
  }
}

function operatorCommand(line: CommandLine, args: readonly string[]): Command {
  if (wantsHelp(args)) {
    return { type: "print", text: `operator [flags]\n${describeFlags(operatorFlags)}` };
  }
  if (args[0] === "version") return { type: "print", text: VERSION };
  const content = parseFile(line.readFile(CONFIG_FILE));
  const config = withVerbosity(readFlags(operatorTable, {
    args,
    env: line.env,
    file: { name: CONFIG_FILE, content },
  }));
  const watchNamespaces = [...new Set([...config.namespace, ...config.watchNamespaces])].sort();
  const clusterDomain = config.clusterDomain ?? domainOf(line.readFile(RESOLVER_FILE)) ??
    "cluster.local";
  const all = { ...config, watchNamespaces, clusterDomain };
  return { type: "operator", config: { ...all, ...agentImage(config.mysqlAgentImage, line.env) } };
}

function agentImage(
  image: string | undefined,
  { MYSQL_AGENT_VERSION: tag, POD_NAME: name, POD_NAMESPACE: namespace }: CommandLine["env"],
): Pick<OperatorConfig, "mysqlAgentImage" | "ownPod"> {
  if (image !== undefined) return { mysqlAgentImage: withTag(image, tag) };
  if (name && namespace) return { mysqlAgentImage: undefined, ownPod: { name, namespace } };
  const { type, env } = operatorTable.mysqlAgentImage;
  throw new UsageError(
    `Flag --mysql-agent-image is wrong: outside of a Pod it is required: ${type}, also read from ${env}`,
  );
}

/** Kubernetes tells each Pod the domain of its Services. */
export function domainOf(resolver: string | undefined): string | undefined {
  return /^search\s(?:.*\s)?svc\.(\S+?)\.?(?:\s|$)/m.exec(resolver ?? "")?.[1];
}

function agentCommand({ env }: CommandLine, given: readonly string[]): Command {
  const verbs = { init: "agentInit", run: "agentRun" } as const;
  const asked = readVerb("agent", { verbs, flags: agentFlags, given });
  if ("text" in asked) return asked;
  const config = withVerbosity(readFlags(agentTable, { args: asked.args, env }));
  return { type: asked.verb, config };
}

function backupCommand({ env }: CommandLine, given: readonly string[]): Command {
  const [verb, ...args] = given;
  if (verb === "list" || verb === "extract") return offlineCommand(verb, { args, env });
  const verbs = {
    check: "check",
    create: "create",
    restore: "restore",
    replay: "replay",
    remove: "remove",
    dump: "dump",
    load: "load",
  } as const;
  const asked = readVerb("backup", {
    verbs,
    flags: backupFlags,
    given,
    others: ["list", "extract"],
  });
  if ("text" in asked) return asked;
  const config = withVerbosity(readFlags(backupTable, { args: asked.args, env }));
  return { type: "backup", verb: asked.verb, config };
}

function offlineCommand(
  verb: "list" | "extract",
  sources: Pick<CommandLine, "args" | "env">,
): Command {
  if (wantsHelp(sources.args)) {
    const flags = Object.values(verb === "list" ? listTable : extractTable);
    return { type: "print", text: `backup ${verb} [flags]\n${describeFlags(flags)}` };
  }
  // Otherwise only the last one would count.
  if (sources.args.filter((argument) => /^--?key[-_]file(=|$)/.test(argument)).length > 1) {
    throw new UsageError("Flag --key-file is given twice: separate several files with commas");
  }
  const command: OfflineCommand = verb === "list"
    ? { type: "backupList", config: readFlags(listTable, sources) }
    : { type: "backupExtract", config: readFlags(extractTable, sources) };
  assertStorage(command.config);
  return command;
}

type Verbs<T> = {
  readonly verbs: Readonly<Record<string, T>>;
  readonly flags: readonly Flag[];
  /** What follows the role: a verb and its flags. */
  readonly given: readonly string[];
  /** Verbs of the same role that have their own flags. */
  readonly others?: readonly string[];
};

function readVerb<T>(
  role: string,
  { verbs, flags, given, others = [] }: Verbs<T>,
): { type: "print"; text: string } | { verb: T; args: readonly string[] } {
  const [verb = "", ...args] = given;
  const names = Object.keys(verbs);
  if (wantsHelp(given)) {
    const more = others.map((other) => `${role} ${other} --help\n`).join("");
    return {
      type: "print",
      text: `${more}${role} ${names.join("|")} [flags]\n${describeFlags(flags)}`,
    };
  }
  const known = verbs[verb];
  if (known === undefined) {
    const allowed = [...names, ...others].join(", ");
    throw new UsageError(`Unknown ${role} command "${verb}": allowed are ${allowed}`);
  }
  return { verb: known, args };
}

function wantsHelp(args: readonly string[]): boolean {
  return args.some((argument) => argument === "--help" || argument === "-h");
}

function parseFile(content: string | undefined): unknown {
  if (content === undefined) return undefined;
  try {
    // Loaded when there is a file: most processes need no YAML.
    const yaml = load("yaml") as typeof import("yaml");
    return yaml.parse(content);
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new UsageError(`Cannot read ${CONFIG_FILE} as YAML: ${why}`, { cause });
  }
}

function withVerbosity<T extends { verbosity: number; logLevel: string }>(config: T): T {
  return config.verbosity >= 4 ? { ...config, logLevel: "debug" } : config;
}

/** The original names the agent's image without its tag and gives the tag by MYSQL_AGENT_VERSION. */
function withTag(image: string, tag: string | undefined): string {
  const hasTag = image.includes("@") || image.slice(image.lastIndexOf("/")).includes(":");
  return tag && !hasTag ? `${image}:${tag}` : image;
}
