// Pure: the MySQL Shell calls that the agent can make, and their command lines. The calls are a
// closed union, so that nothing else can be run and no user input becomes the name of an option.
//
// The password is only in the option file, which must be the first argument. Prompts are off. Every
// free text is typed as `:str`, because MySQL Shell would otherwise read 123 or true as a number or
// boolean. No positional argument begins with "-". ../README.md explains the options.

import type { ExecRequest } from "../exec.ts";

export type Endpoint = { readonly host: string; readonly port: number };
export type RecoveryMethod = "clone" | "incremental";

export type CreateOptions = {
  readonly multiPrimary: boolean;
  readonly expelTimeoutSeconds: number;
  readonly autoRejoinTries: number;
  readonly consistency?: string | undefined;
};

/** Every call of MySQL Shell. A `target` may or may not be the server that it connects to. */
export type ShellCall =
  | { readonly type: "create-cluster"; readonly name: string; readonly options: CreateOptions }
  | {
    readonly type: "add-instance";
    readonly target: Endpoint;
    readonly label: string;
    readonly method: RecoveryMethod;
    /**
     * The value that create-cluster gave the first member. If unset, MySQL Shell's default applies.
     */
    readonly autoRejoinTries?: number | undefined;
  }
  | {
    readonly type: "rejoin-instance";
    readonly target: Endpoint;
    /** If unset, MySQL Shell chooses, and refuses to rejoin if transactions would be lost. */
    readonly method?: RecoveryMethod | undefined;
  }
  | { readonly type: "remove-instance"; readonly target: Endpoint; readonly force: boolean }
  | {
    readonly type: "set-primary-instance";
    readonly target: Endpoint;
    readonly runningTransactionsTimeoutSeconds: number;
  }
  /**
   * Labels a member with its Pod's name. create-cluster labels the first member with its address.
   */
  | { readonly type: "set-label"; readonly target: Endpoint; readonly label: string }
  /**
   * `seed` must have all transactions. MySQL Shell rejects any other seed unless `force` is set.
   */
  | {
    readonly type: "reboot-cluster";
    readonly name: string;
    readonly seed: Endpoint;
    readonly force: boolean;
  }
  | { readonly type: "status" };

export type ShellCallType = ShellCall["type"];

/** The paths that a run of MySQL Shell needs. */
export type ShellPaths = {
  readonly file: string;
  /** Option file with [client] user and password; 0600 on a memory volume. */
  readonly optionFile: string;
  /** Writable folder for the Shell's log and configuration. */
  readonly workDirectory: string;
  /** The PATH variable for MySQL Shell, taken from the agent's environment. */
  readonly path: string;
};

const MINUTE_MS = 60_000;

// Adding or rejoining may clone the entire database, so their timeouts only catch a hung run. The
// agent follows the clone's progress with SQL.
const TIMEOUT_MS: Record<ShellCallType, number> = {
  "create-cluster": 5 * MINUTE_MS,
  "add-instance": 24 * 60 * MINUTE_MS,
  "rejoin-instance": 24 * 60 * MINUTE_MS,
  "remove-instance": 5 * MINUTE_MS,
  "set-primary-instance": 2 * MINUTE_MS,
  "set-label": MINUTE_MS,
  // A reboot also rejoins the other members.
  "reboot-cluster": 60 * MINUTE_MS,
  status: 90_000,
};

/** Builds the command line for a call that connects to `session`. @throws on an invalid name */
export function shellRequest(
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
    timeoutMs: TIMEOUT_MS[call.type],
    killAfterMs: 2 * MINUTE_MS,
  };
}

/** A member that loses the majority disconnects its clients by itself, even without an agent. */
const EXIT_STATE_ACTION = "--exitStateAction=OFFLINE_MODE";

function callArguments(call: ShellCall): string[] {
  switch (call.type) {
    case "create-cluster":
      return [
        "dba",
        "create-cluster",
        validateClusterName(call.name),
        ...createOptions(call.options),
      ];
    case "add-instance":
      return [
        "cluster",
        "add-instance",
        address(call.target),
        `--recoveryMethod=${call.method}`,
        "--recoveryProgress=0",
        `--label:str=${escaped(call.label)}`,
        EXIT_STATE_ACTION,
        ...(call.autoRejoinTries === undefined
          ? []
          : [`--autoRejoinTries=${call.autoRejoinTries}`]),
      ];
    case "rejoin-instance":
      return [
        "cluster",
        "rejoin-instance",
        address(call.target),
        ...(call.method === undefined ? [] : [`--recoveryMethod=${call.method}`]),
        "--recoveryProgress=0",
      ];
    case "remove-instance":
      return ["cluster", "remove-instance", address(call.target), `--force=${call.force}`];
    case "set-primary-instance":
      return [
        "cluster",
        "set-primary-instance",
        address(call.target),
        `--runningTransactionsTimeout=${call.runningTransactionsTimeoutSeconds}`,
      ];
    case "set-label":
      return [
        "cluster",
        "set-instance-option",
        address(call.target),
        "label",
        validateLabel(call.label),
      ];
    case "reboot-cluster":
      return [
        "dba",
        "reboot-cluster-from-complete-outage",
        validateClusterName(call.name),
        `--primary=${address(call.seed)}`,
        `--force=${call.force}`,
      ];
    case "status":
      return ["cluster", "status"];
  }
}

function createOptions(options: CreateOptions): string[] {
  return [
    "--communicationStack=MYSQL",
    // Every transaction since the beginning is in the binary logs: an empty member needs no clone.
    "--gtidSetIsComplete=true",
    // The agent starts Group Replication itself: an automatic start that finds no group blocks for
    // 60 s.
    "--manualStartOnBoot=true",
    EXIT_STATE_ACTION,
    `--expelTimeout=${options.expelTimeoutSeconds}`,
    `--autoRejoinTries=${options.autoRejoinTries}`,
    ...(options.consistency === undefined
      ? []
      : [`--consistency:str=${escaped(options.consistency)}`]),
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
  };
}

/** Formats an instance as `host:port`. @throws if the host is not a valid DNS name */
export function address(endpoint: Endpoint): string {
  return `${validateHost(endpoint.host)}:${endpoint.port}`;
}

function validateHost(host: string): string {
  if (/^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/i.test(host) && host.length <= 253) return host;
  throw new Error(`Cannot pass host ${JSON.stringify(host)} to MySQL Shell: not a DNS name`);
}

function validateClusterName(name: string): string {
  if (/^[a-z_][-a-z0-9_.]{0,62}$/i.test(name)) return name;
  throw new Error(`Cannot create cluster ${JSON.stringify(name)}: not a name MySQL Shell accepts`);
}

// A positional argument cannot be typed, so MySQL Shell would read 123, true or null as such a
// value. The name of a StatefulSet's Pod is never ambiguous.
function validateLabel(label: string): string {
  if (/^[a-z][-a-z0-9.]*-\d+$/.test(label)) return label;
  throw new Error(
    `Cannot name a member ${
      JSON.stringify(label)
    }: the label must be the name of a StatefulSet's Pod`,
  );
}

// MySQL Shell unescapes these characters in every string value.
function escaped(text: string): string {
  return text.replace(/[\\"',=]/g, "\\$&");
}
