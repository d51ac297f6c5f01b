// Parses the command line into a command and its typed settings.
//
// Only this folder and main.ts read arguments and environment variables. Precedence: flag,
// environment, configuration file, default. --help and the flag reference are generated from the
// definitions in *-flags.ts. A secret must never be a flag, because every process in the Pod can
// read the arguments.

import { parse as parseYaml } from "yaml";
import packageJson from "../../package.json" with { type: "json" };
import { RELEASED_POD_VARIABLE } from "../api/labels.ts";
import { type AgentConfig, agentFlagDefinitions } from "./agent/flags.ts";
import { backupFlagDefinitions, copyFlagDefinitions, verifyFlagDefinitions } from "./jobs/flags.ts";
import { type Flag, type FlagValues, readFlags, renderFlagHelp, UsageError } from "./flags.ts";
import {
  type BackupChangesConfig,
  backupChangesFlagDefinitions,
  type BackupExtractConfig,
  backupExtractFlagDefinitions,
  type BackupListConfig,
  backupListFlagDefinitions,
  validateStorageFlags,
} from "./backup/offline-flags.ts";
import { operatorFlagDefinitions } from "./operator/flags.ts";
import type { OwnPod } from "./operator/own-image.ts";
import { FULL_IMAGE_REMEDY } from "./process-flags.ts";

export { UsageError } from "./flags.ts";

export const OPERATOR_VERSION: string = packageJson.version;
export const OPERATOR_CONFIG_FILE = "/etc/mysql-operator/mysql-operator-config.yaml";
export const RESOLV_CONF_PATH = "/etc/resolv.conf";

export const operatorFlags: readonly Flag[] = Object.values(operatorFlagDefinitions);
export const agentFlags: readonly Flag[] = Object.values(agentFlagDefinitions);
export const backupFlags: readonly Flag[] = Object.values(backupFlagDefinitions);

export type OperatorConfig = FlagValues<typeof operatorFlagDefinitions> & {
  readonly clusterDomain: string;
  /**
   * The operator's own Pod, if its image matters. Without --mysql-agent-image, the agents run this
   * Pod's image. With that flag, it is the minimal image, which the agents must not run.
   */
  readonly ownPod?: OwnPod;
};
export type BackupCommandConfig = FlagValues<typeof backupFlagDefinitions>;
export type CopyCommandConfig = FlagValues<typeof copyFlagDefinitions>;
export type VerifyCommandConfig = FlagValues<typeof verifyFlagDefinitions>;

/** The commands that a user runs outside Kubernetes. */
export type OfflineBackupCommand =
  | { readonly type: "backupList"; readonly config: BackupListConfig }
  | { readonly type: "backupChanges"; readonly config: BackupChangesConfig }
  | { readonly type: "backupExtract"; readonly config: BackupExtractConfig };

/** A parsed command line. */
export type ParsedCommand =
  | { readonly type: "operator"; readonly config: OperatorConfig }
  | { readonly type: "agentInit" | "agentRun"; readonly config: AgentConfig }
  | {
    readonly type: "backup";
    readonly verb:
      | "check"
      | "choose"
      | "search"
      | "create"
      | "restore"
      | "replay"
      | "undo"
      | "remove"
      | "mark"
      | "inspect"
      | "find-lost"
      | "dump"
      | "load";
    readonly config: BackupCommandConfig;
  }
  | { readonly type: "copy"; readonly config: CopyCommandConfig }
  | { readonly type: "verify"; readonly config: VerifyCommandConfig }
  | OfflineBackupCommand
  | { readonly type: "print"; readonly text: string };

export type CommandLine = {
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
  /**
   * Returns a file's content, or undefined if the file is missing. Only the `operator` command
   * calls it.
   */
  readonly readFile: (path: string) => string | undefined;
};

export const USAGE_TEXT = `Usage:
  operator [flags]     reconcile Clusters (alias: run)
  agent init [flags]   prepare one instance's files, then exit
  agent run [flags]    manage one instance
  backup list          show the backups and recovery windows in a bucket or folder
  backup extract       turn a backup into a data directory and binary logs
  backup changes       list the archived statements that dropped or changed data
  backup check         check access to a backup storage
  backup create        take a physical backup of a member and upload it
  backup restore       download a backup to a volume
  backup replay        replay binary logs on a restored backup (point-in-time recovery)
  backup undo          revert transactions in a live Cluster; kubectl mysql undo --apply starts it
  backup copy          check a running server and copy it to a volume
  backup remove        delete a Backup's data from the storage
  backup mark          mark a stored backup as rejected or doubtful
  backup inspect       check that the storage has a recreated Backup's data
  backup find-lost     check that the storage has the bases in --path, a comma-separated list
  verify               compare a Cluster's data; kubectl mysql verify starts it
  version              print the version
Run a command with --help to list its flags.`;

/** The minimal image sets this variable. It has only the code of the `operator` command. */
export const isMinimalImage = (env: CommandLine["env"]): boolean => env["OPERATOR_ONLY"] === "true";

/** Parses a command line. @throws UsageError, for which the program exits with code 2 */
export function parseCommandLine(line: CommandLine): ParsedCommand {
  const [role, ...rest] = line.args;
  if ((role === "agent" || role === "backup" || role === "verify") && isMinimalImage(line.env)) {
    throw new UsageError(
      `The minimal image runs only the operator: run "${role}" from the full image, such as REGISTRY/mysql-operator:${OPERATOR_VERSION}`,
    );
  }
  const releasedUid = line.env[RELEASED_POD_VARIABLE];
  if (releasedUid !== undefined && releasedUid !== line.env[agentFlagDefinitions.podUid.env]) {
    throw new UsageError(
      "This Pod does nothing, because the operator has not released it: it is a copy of a Job's Pod. Delete it",
    );
  }
  switch (role) {
    case "operator":
    case "run":
      return operatorCommand(line, rest);
    case "agent":
      return agentCommand(line, rest);
    case "backup":
      return backupCommand(line, rest);
    case "verify":
      return verifyCommand({ args: rest, env: line.env });
    case "version":
    case "--version":
      return { type: "print", text: OPERATOR_VERSION };
    case "help":
    case "--help":
    case "-h":
      return { type: "print", text: USAGE_TEXT };
    default:
      throw new UsageError(
        role === undefined
          ? `No command given\n${USAGE_TEXT}`
          : `Unknown command "${role}"\n${USAGE_TEXT}`,
      );
  }
}

function operatorCommand(line: CommandLine, args: readonly string[]): ParsedCommand {
  if (wantsHelp(args)) {
    return { type: "print", text: `operator [flags]\n${renderFlagHelp(operatorFlags)}` };
  }
  if (args[0] === "version") return { type: "print", text: OPERATOR_VERSION };
  const content = parseConfigFile(line.readFile(OPERATOR_CONFIG_FILE));
  const config = withVerbosity(readFlags(operatorFlagDefinitions, {
    args,
    env: line.env,
    file: { name: OPERATOR_CONFIG_FILE, content },
  }));
  const watchNamespaces = [...new Set([...config.namespace, ...config.watchNamespaces])].sort();
  const clusterDomain = config.clusterDomain ??
    clusterDomainFromResolvConf(line.readFile(RESOLV_CONF_PATH)) ??
    "cluster.local";
  const all = { ...config, watchNamespaces, clusterDomain };
  return { type: "operator", config: { ...all, ...agentImage(config.mysqlAgentImage, line.env) } };
}

function agentImage(
  image: string | undefined,
  variables: CommandLine["env"],
): Pick<OperatorConfig, "mysqlAgentImage" | "ownPod"> {
  const { MYSQL_AGENT_VERSION: tag, POD_NAME: name, POD_NAMESPACE: namespace } = variables;
  const own = name && namespace ? { ownPod: { name, namespace } } : undefined;
  const isMinimal = isMinimalImage(variables);
  if (image !== undefined) return { mysqlAgentImage: withTag(image, tag), ...(isMinimal && own) };
  if (isMinimal) {
    throw new UsageError(
      `The agents' image is not set, and the minimal image cannot run agents: ${FULL_IMAGE_REMEDY}`,
    );
  }
  if (own) return { mysqlAgentImage: undefined, ...own };
  const { type, env } = operatorFlagDefinitions.mysqlAgentImage;
  throw new UsageError(
    `Flag --mysql-agent-image is required when the operator runs outside a Pod: pass the ${type} in this flag or in ${env}`,
  );
}

/** Extracts the cluster's DNS domain from the search list in a Pod's /etc/resolv.conf. */
export function clusterDomainFromResolvConf(resolver: string | undefined): string | undefined {
  return /^search\s(?:.*\s)?svc\.(\S+?)\.?(?:\s|$)/m.exec(resolver ?? "")?.[1];
}

function agentCommand({ env }: CommandLine, given: readonly string[]): ParsedCommand {
  const verbs = { init: "agentInit", run: "agentRun" } as const;
  const parsed = parseSubcommand("agent", { verbs, flags: agentFlags, given });
  if ("text" in parsed) return parsed;
  const config = withVerbosity(readFlags(agentFlagDefinitions, { args: parsed.args, env }));
  return { type: parsed.verb, config };
}

function backupCommand({ env }: CommandLine, given: readonly string[]): ParsedCommand {
  const [verb, ...args] = given;
  if (verb === "list" || verb === "changes" || verb === "extract") {
    return offlineCommand(verb, { args, env });
  }
  if (verb === "copy") return copyCommand({ args, env });
  const verbs = {
    check: "check",
    choose: "choose",
    search: "search",
    create: "create",
    restore: "restore",
    replay: "replay",
    undo: "undo",
    remove: "remove",
    mark: "mark",
    inspect: "inspect",
    "find-lost": "find-lost",
    dump: "dump",
    load: "load",
  } as const;
  const parsed = parseSubcommand("backup", {
    verbs,
    flags: backupFlags,
    given,
    others: ["list", "extract", "changes", "copy"],
  });
  if ("text" in parsed) return parsed;
  const config = withVerbosity(readFlags(backupFlagDefinitions, { args: parsed.args, env }));
  return { type: "backup", verb: parsed.verb, config };
}

function copyCommand(sources: Pick<CommandLine, "args" | "env">): ParsedCommand {
  if (wantsHelp(sources.args)) {
    const help = renderFlagHelp(Object.values(copyFlagDefinitions));
    return { type: "print", text: `backup copy [flags]\n${help}` };
  }
  return { type: "copy", config: withVerbosity(readFlags(copyFlagDefinitions, sources)) };
}

function verifyCommand(sources: Pick<CommandLine, "args" | "env">): ParsedCommand {
  if (wantsHelp(sources.args)) {
    const help = renderFlagHelp(Object.values(verifyFlagDefinitions));
    return { type: "print", text: `verify [flags]\n${help}` };
  }
  return { type: "verify", config: withVerbosity(readFlags(verifyFlagDefinitions, sources)) };
}

function offlineCommand(
  verb: "list" | "extract" | "changes",
  sources: Pick<CommandLine, "args" | "env">,
): ParsedCommand {
  if (wantsHelp(sources.args)) {
    const flags = Object.values(
      {
        list: backupListFlagDefinitions,
        extract: backupExtractFlagDefinitions,
        changes: backupChangesFlagDefinitions,
      }[verb],
    );
    return { type: "print", text: `backup ${verb} [flags]\n${renderFlagHelp(flags)}` };
  }
  // Reject a repeated --key-file, because the second value would silently replace the first.
  if (sources.args.filter((argument) => /^--?key[-_]file(=|$)/.test(argument)).length > 1) {
    throw new UsageError("Flag --key-file is given twice: separate several files with commas");
  }
  const command: OfflineBackupCommand = verb === "list"
    ? { type: "backupList", config: readFlags(backupListFlagDefinitions, sources) }
    : verb === "changes"
    ? { type: "backupChanges", config: readFlags(backupChangesFlagDefinitions, sources) }
    : { type: "backupExtract", config: readFlags(backupExtractFlagDefinitions, sources) };
  validateStorageFlags(command.config);
  return command;
}

type SubcommandOptions<T> = {
  readonly verbs: Readonly<Record<string, T>>;
  readonly flags: readonly Flag[];
  /** The arguments after `agent` or `backup`: the subcommand and its flags. */
  readonly given: readonly string[];
  /**
   * The names of further subcommands, which are parsed elsewhere because they have different flags.
   * Here the names are used only in help and error messages.
   */
  readonly others?: readonly string[];
};

function parseSubcommand<T>(
  role: string,
  { verbs, flags, given, others = [] }: SubcommandOptions<T>,
): { type: "print"; text: string } | { verb: T; args: readonly string[] } {
  const [verb = "", ...args] = given;
  const names = Object.keys(verbs);
  if (wantsHelp(given)) {
    const more = others.map((other) => `${role} ${other} --help\n`).join("");
    return {
      type: "print",
      text: `${more}${role} ${names.join("|")} [flags]\n${renderFlagHelp(flags)}`,
    };
  }
  const known = verbs[verb];
  if (known === undefined) {
    const allowed = [...names, ...others].join(", ");
    throw new UsageError(`Unknown ${role} command "${verb}": expected one of ${allowed}`);
  }
  return { verb: known, args };
}

function wantsHelp(args: readonly string[]): boolean {
  return args.some((argument) => argument === "--help" || argument === "-h");
}

function parseConfigFile(content: string | undefined): unknown {
  if (content === undefined) return undefined;
  try {
    return parseYaml(content);
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new UsageError(`Cannot read ${OPERATOR_CONFIG_FILE} as YAML: ${why}`, { cause });
  }
}

function withVerbosity<T extends { verbosity: number; logLevel: string }>(config: T): T {
  return config.verbosity >= 4 ? { ...config, logLevel: "debug" } : config;
}

/**
 * Appends `tag` to the image name unless the name already has a tag or a digest. Manifests for
 * oracle/mysql-operator need this, because they give the agent's tag separately in the environment
 * variable MYSQL_AGENT_VERSION.
 */
function withTag(image: string, tag: string | undefined): string {
  const hasTag = image.includes("@") || image.slice(image.lastIndexOf("/")).includes(":");
  return tag && !hasTag ? `${image}:${tag}` : image;
}
