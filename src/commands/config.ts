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
import {
  type Flag,
  type FlagDefinitions,
  type FlagValues,
  readFlags,
  renderFlagHelp,
  UsageError,
} from "./flags.ts";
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

/** The `backup` commands that only Jobs run. They share their flags. */
const BACKUP_VERBS = [
  "check",
  "choose",
  "search",
  "create",
  "choose-donor",
  "prove",
  "restore",
  "replay",
  "undo",
  "remove",
  "mark",
  "inspect",
  "find-lost",
  "dump",
  "load",
] as const;
type BackupVerb = typeof BACKUP_VERBS[number];

/** A parsed command line. */
export type ParsedCommand =
  | { readonly type: "operator"; readonly config: OperatorConfig }
  | { readonly type: "agentInit" | "agentRun"; readonly config: AgentConfig }
  | { readonly type: "backup"; readonly verb: BackupVerb; readonly config: BackupCommandConfig }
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
  backup choose-donor  choose the member for a volume snapshot
  backup prove         start a server on a volume snapshot, and store its manifest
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

type CommandDefinition = {
  /** The words on the command line, such as "agent run". */
  readonly name: string;
  readonly flags: FlagDefinitions;
  /** Receives only the arguments after the name. */
  readonly parse: (line: CommandLine) => ParsedCommand;
};

const COMMANDS: readonly CommandDefinition[] = [
  { name: "operator", flags: operatorFlagDefinitions, parse: parseOperatorCommand },
  { name: "run", flags: operatorFlagDefinitions, parse: parseOperatorCommand },
  define("agent init", agentFlagDefinitions, (config) => ({ type: "agentInit", config })),
  define("agent run", agentFlagDefinitions, (config) => ({ type: "agentRun", config })),
  define(
    "backup list",
    backupListFlagDefinitions,
    (config, args) => checkOffline({ type: "backupList", config }, args),
  ),
  define(
    "backup extract",
    backupExtractFlagDefinitions,
    (config, args) => checkOffline({ type: "backupExtract", config }, args),
  ),
  define(
    "backup changes",
    backupChangesFlagDefinitions,
    (config, args) => checkOffline({ type: "backupChanges", config }, args),
  ),
  define("backup copy", copyFlagDefinitions, (config) => ({ type: "copy", config })),
  ...BACKUP_VERBS.map((verb) =>
    define(`backup ${verb}`, backupFlagDefinitions, (config) => ({ type: "backup", verb, config }))
  ),
  define("verify", verifyFlagDefinitions, (config) => ({ type: "verify", config })),
];

function define<T extends FlagDefinitions>(
  name: string,
  flags: T,
  build: (config: FlagValues<T>, args: readonly string[]) => ParsedCommand,
): CommandDefinition {
  return { name, flags, parse: (line) => build(withVerbosity(readFlags(flags, line)), line.args) };
}

/** Parses a command line. @throws UsageError, for which the program exits with code 2 */
export function parseCommandLine(line: CommandLine): ParsedCommand {
  const [role, verb = ""] = line.args;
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
  if (role === undefined) throw new UsageError(`No command given\n${USAGE_TEXT}`);
  if (role === "version" || role === "--version") return { type: "print", text: OPERATOR_VERSION };
  if (role === "help" || isHelpFlag(role)) return { type: "print", text: USAGE_TEXT };
  const command = COMMANDS.find(({ name }) => name === role || name === `${role} ${verb}`);
  const wantsHelp = line.args.some(isHelpFlag);
  if (command !== undefined) {
    const { flags, name, parse } = command;
    if (!wantsHelp) return parse({ ...line, args: line.args.slice(name.split(" ").length) });
    return { type: "print", text: `${name} [flags]\n${renderFlagHelp(Object.values(flags))}` };
  }
  const group = COMMANDS.map(({ name }) => name).filter((name) => name.startsWith(`${role} `));
  if (group.length === 0) throw new UsageError(`Unknown command "${role}"\n${USAGE_TEXT}`);
  if (wantsHelp) return { type: "print", text: group.map((name) => `${name} --help`).join("\n") };
  const verbs = group.map((name) => name.split(" ")[1]).join(", ");
  throw new UsageError(`Unknown ${role} command "${verb}": expected one of ${verbs}`);
}

function parseOperatorCommand(line: CommandLine): ParsedCommand {
  const { args } = line;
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

function checkOffline(command: OfflineBackupCommand, args: readonly string[]): ParsedCommand {
  // Reject a repeated --key-file, because the second value would silently replace the first.
  if (args.filter((argument) => /^--?key[-_]file(=|$)/.test(argument)).length > 1) {
    throw new UsageError("Flag --key-file is given twice: separate several files with commas");
  }
  validateStorageFlags(command.config);
  return command;
}

function isHelpFlag(argument: string): boolean {
  return argument === "--help" || argument === "-h";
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

function withVerbosity<T extends object>(config: T): T {
  const isVerbose = "verbosity" in config && Number(config.verbosity) >= 4;
  return isVerbose ? { ...config, logLevel: "debug" } : config;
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
