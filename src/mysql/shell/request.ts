// Pure: the MySQL Shell calls that the agent can make, and their command lines. The type
// `ShellCall` lists every possible call, so no other command can run and user input never becomes
// an option name.
//
// The password is passed only in an option file. That file is named by --defaults-file, which must
// be the first argument. MySQL Shell's interactive prompts are disabled. Options with free text
// carry the type suffix `:str`, because MySQL Shell would otherwise read "123" as a number and
// "true" as a boolean. No positional argument begins with "-", so none is mistaken for an option.
// ../README.md explains the options.

import type { ExecRequest } from "../exec.ts";

export type Endpoint = { readonly host: string; readonly port: number };

export type CreateClusterOptions = {
  readonly multiPrimary: boolean;
  readonly expelTimeoutSeconds: number;
  readonly autoRejoinTries: number;
  readonly consistency?: string | undefined;
};

/**
 * A call of MySQL Shell. `target` is the instance that the call changes, which need not be the
 * server that MySQL Shell connects to.
 */
export type ShellCall =
  | {
    readonly type: "create-cluster";
    readonly name: string;
    readonly options: CreateClusterOptions;
  }
  | {
    readonly type: "add-instance";
    readonly target: Endpoint;
    readonly label: string;
    /**
     * How many times the new member tries to rejoin after an expulsion
     * (group_replication_autorejoin_tries). If unset, MySQL Shell's default applies.
     */
    readonly autoRejoinTries?: number | undefined;
  }
  /** MySQL Shell refuses a rejoin that needs a clone. */
  | { readonly type: "rejoin-instance"; readonly target: Endpoint }
  | { readonly type: "remove-instance"; readonly target: Endpoint; readonly force: boolean }
  | {
    readonly type: "set-primary-instance";
    readonly target: Endpoint;
    readonly runningTransactionsTimeoutSeconds: number;
  }
  /**
   * Sets a member's AdminAPI label to the name of its Pod. The first member needs this call,
   * because create-cluster uses that member's address as its label.
   */
  | { readonly type: "set-label"; readonly target: Endpoint; readonly label: string }
  /**
   * Reboots the group after a complete outage, starting with the member `seed`. Unless `force` is
   * set, MySQL Shell refuses if another member has a transaction that `seed` lacks.
   */
  | {
    readonly type: "reboot-cluster";
    readonly name: string;
    readonly seed: Endpoint;
    readonly force: boolean;
  }
  /** Writes new metadata for the running group. */
  | { readonly type: "adopt-group"; readonly name: string }
  | { readonly type: "status" };

export type ShellCallType = ShellCall["type"];

/** The paths that a run of MySQL Shell needs. */
export type ShellPaths = {
  readonly file: string;
  /**
   * The option file with the user and password. It has mode 0600 and is on a memory-backed volume.
   */
  readonly optionFile: string;
  /** Writable folder for the Shell's log and configuration. */
  readonly workDirectory: string;
  /** The PATH variable for MySQL Shell, taken from the agent's environment. */
  readonly path: string;
  /** This member's address in /etc/hosts, if the agent maintains that file. */
  readonly hostsAddress?: string | undefined;
};

const MINUTE_MS = 60_000;

// add-instance and rejoin-instance may have to apply a long statement, so their timeouts only catch
// a hung run. The agent follows the progress with SQL.
const TIMEOUT_MS_BY_CALL: Record<ShellCallType, number> = {
  "create-cluster": 5 * MINUTE_MS,
  "add-instance": 24 * 60 * MINUTE_MS,
  "rejoin-instance": 24 * 60 * MINUTE_MS,
  "remove-instance": 5 * MINUTE_MS,
  "set-primary-instance": 2 * MINUTE_MS,
  "set-label": MINUTE_MS,
  // This timeout is long, because rebooting the group also rejoins the other members.
  "reboot-cluster": 60 * MINUTE_MS,
  "adopt-group": 5 * MINUTE_MS,
  status: 90_000,
};

/**
 * Builds the command line for a call. `session` is the address that MySQL Shell connects to.
 * @throws if a host name, cluster name or label is invalid
 */
export function buildShellCommand(
  call: ShellCall,
  session: Endpoint,
  paths: ShellPaths,
): ExecRequest {
  return {
    file: paths.file,
    args: [
      `--defaults-file=${paths.optionFile}`,
      "--mysql",
      "--no-wizard",
      "--json=raw",
      "--quiet-start=2",
      "--disable-plugins",
      "--disable-builtin-plugins",
      `--log-file=${paths.workDirectory}/mysqlsh.log`,
      "--log-level=warning",
      "--connect-timeout=5000",
      `--host=${validateHost(session.host)}`,
      `--port=${session.port}`,
      "--",
      ...callArguments(call),
    ],
    env: shellEnvironment(paths),
    cwd: paths.workDirectory,
    timeoutMs: TIMEOUT_MS_BY_CALL[call.type],
    killAfterMs: 2 * MINUTE_MS,
  };
}

/**
 * With this option, a member that drops out of the group disconnects its clients by itself, even if
 * its agent is down.
 */
const EXIT_STATE_ACTION = "--exitStateAction=OFFLINE_MODE";

function callArguments(call: ShellCall): string[] {
  switch (call.type) {
    case "create-cluster":
      return [
        "dba",
        "create-cluster",
        validateClusterName(call.name),
        ...createClusterArguments(call.options),
      ];
    case "add-instance":
      return [
        "cluster",
        "add-instance",
        formatEndpoint(call.target),
        "--recoveryMethod=incremental",
        "--recoveryProgress=0",
        `--label:str=${escapeOptionValue(call.label)}`,
        EXIT_STATE_ACTION,
        ...(call.autoRejoinTries === undefined
          ? []
          : [`--autoRejoinTries=${call.autoRejoinTries}`]),
      ];
    case "rejoin-instance":
      return [
        "cluster",
        "rejoin-instance",
        formatEndpoint(call.target),
        "--recoveryProgress=0",
      ];
    case "remove-instance":
      return ["cluster", "remove-instance", formatEndpoint(call.target), `--force=${call.force}`];
    case "set-primary-instance":
      return [
        "cluster",
        "set-primary-instance",
        formatEndpoint(call.target),
        `--runningTransactionsTimeout=${call.runningTransactionsTimeoutSeconds}`,
      ];
    case "set-label":
      return [
        "cluster",
        "set-instance-option",
        formatEndpoint(call.target),
        "label",
        validateLabel(call.label),
      ];
    case "reboot-cluster":
      return [
        "dba",
        "reboot-cluster-from-complete-outage",
        validateClusterName(call.name),
        `--primary=${formatEndpoint(call.seed)}`,
        `--force=${call.force}`,
      ];
    case "adopt-group":
      return [
        "dba",
        "create-cluster",
        validateClusterName(call.name),
        "--adoptFromGR=true",
        "--manualStartOnBoot=true",
      ];
    case "status":
      return ["cluster", "status"];
  }
}

function createClusterArguments(options: CreateClusterOptions): string[] {
  return [
    "--communicationStack=MYSQL",
    // Declares that the binary logs hold every transaction, so an empty member can join without a
    // clone.
    "--gtidSetIsComplete=true",
    // The agent starts Group Replication itself. If mysqld started it at boot and found no running
    // group, the attempt would block for 60 s.
    "--manualStartOnBoot=true",
    EXIT_STATE_ACTION,
    `--expelTimeout=${options.expelTimeoutSeconds}`,
    `--autoRejoinTries=${options.autoRejoinTries}`,
    ...(options.consistency === undefined
      ? []
      : [`--consistency:str=${escapeOptionValue(options.consistency)}`]),
    ...(options.multiPrimary ? ["--multiPrimary=true", "--force=true"] : []),
  ];
}

function shellEnvironment(paths: ShellPaths): Record<string, string> {
  return {
    PATH: paths.path,
    HOME: paths.workDirectory,
    TMPDIR: paths.workDirectory,
    MYSQLSH_USER_CONFIG_HOME: paths.workDirectory,
    LC_ALL: "C.UTF-8",
    MYSQLSH_TERM_COLOR_MODE: "nocolor",
    MYSQLSH_CREDENTIAL_STORE_SAVE_PASSWORDS: "never",
    MYSQLSH_CREDENTIAL_STORE_HELPER: "<disabled>",
    // The Shell also asks DNS for each member's IPv4 address, and ignores a failure. With a silent
    // server, each such lookup would take 20 s.
    ...paths.hostsAddress?.includes(":") && { RES_OPTIONS: "timeout:1 attempts:1" },
  };
}

/** Formats an instance as `host:port`. @throws if the host is not a valid DNS name */
export function formatEndpoint(endpoint: Endpoint): string {
  return `${validateHost(endpoint.host)}:${endpoint.port}`;
}

function validateHost(host: string): string {
  if (/^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/i.test(host) && host.length <= 253) return host;
  throw new Error(`Cannot pass host ${JSON.stringify(host)} to MySQL Shell: it is not a DNS name`);
}

function validateClusterName(name: string): string {
  if (/^[a-z_][-a-z0-9_.]{0,62}$/i.test(name)) return name;
  throw new Error(
    `Cannot create cluster ${JSON.stringify(name)}: it is not a name MySQL Shell accepts`,
  );
}

// Checks that an AdminAPI label has the form of a StatefulSet's Pod name, such as "db-0". Other
// labels are unsafe, because MySQL Shell would read "123" as a number, "true" as a boolean and
// "null" as null. The usual remedy, the type suffix `:str`, does not work on positional arguments
// such as the label.
function validateLabel(label: string): string {
  if (/^[a-z][-a-z0-9.]*-\d+$/.test(label)) return label;
  throw new Error(
    `Cannot give a member the AdminAPI label ${
      JSON.stringify(label)
    }: the label must be the name of a StatefulSet's Pod`,
  );
}

// Escapes the characters that MySQL Shell treats specially in a string value.
function escapeOptionValue(text: string): string {
  return text.replace(/[\\"',=]/g, "\\$&");
}
