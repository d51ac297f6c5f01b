// The declaration of a subcommand. Parsing, help and completion all follow from it.

import type { Kubectl } from "../kubectl.ts";

export type Flag = {
  readonly help: string;
  /** The value's placeholder, such as POD. A flag without one is a switch. */
  readonly value?: string;
  readonly short?: string;
  readonly multiple?: true;
  readonly choices?: readonly string[];
};
export type Flags = Readonly<Record<string, Flag>>;

type ValueOf<F> = F extends { multiple: true } ? readonly string[]
  : F extends { value: string } ? string
  : boolean;
export type FlagValues<F extends Flags> = { readonly [K in keyof F]?: ValueOf<F[K]> | undefined };

export type PluginCommandResult = {
  readonly text: string;
  /** What `--output` prints instead of the text. */
  readonly data?: unknown;
  readonly code?: number;
  /** Sends the text to the standard output, although the exit code is not 0. */
  readonly isResult?: boolean;
};

export type Command<F extends Flags = Flags, Values = object> = {
  /** Such as `CLUSTER`, `[OPTIONAL]` or `[REPEATED...]`. CLUSTER, POD, HASH and FILE complete. */
  readonly args: readonly string[];
  /** One short line for the list of commands. */
  readonly summary: string;
  readonly description?: string;
  readonly flags: F;
  /** Command lines without `kubectl mysql`, keyed by their purpose. */
  readonly examples: Readonly<Record<string, string>>;
  readonly run: (
    kubectl: Kubectl,
    args: readonly string[],
    flags: Values,
  ) => PluginCommandResult | Promise<PluginCommandResult>;
};
/** Keyed by the words on the command line. */
export type Commands = Readonly<Record<string, Command>>;

/** Derives the type of `run`'s flags from their declaration, which the parser enforces. */
export function defineCommand<const F extends Flags>(command: Command<F, FlagValues<F>>): Command {
  return command as Command;
}

/** The command line is wrong. The plugin exits with code 2. */
export class CommandLineError extends Error {
  override readonly name = "CommandLineError";
  readonly code = "USAGE";
}

export const YES_FLAG = {
  yes: { short: "y", help: "Do not ask for confirmation" },
} as const;
export const OUTPUT_FLAG = {
  output: { short: "o", value: "FORMAT", choices: ["json", "yaml"], help: "Print json or yaml" },
} as const;

/** kubectl's own flags, which are passed on to every kubectl call. */
export const KUBECTL_FLAGS: Flags = {
  "namespace": { short: "n", value: "NAMESPACE", help: "The namespace of the Cluster" },
  "context": { value: "CONTEXT", help: "The kubeconfig context" },
  "kubeconfig": { value: "FILE", help: "The kubeconfig file" },
  "cluster": { value: "NAME", help: "The kubeconfig cluster" },
  "user": { value: "NAME", help: "The kubeconfig user" },
  "as": { value: "NAME", help: "The user to impersonate" },
  "as-group": { value: "NAME", multiple: true, help: "A group to impersonate" },
  "as-uid": { value: "UID", help: "The UID to impersonate" },
  "server": { short: "s", value: "URL", help: "The address of the API server" },
  "request-timeout": { value: "DURATION", help: "The time limit of each request" },
  "cache-dir": { value: "FILE", help: "kubectl's cache directory" },
  "certificate-authority": { value: "FILE", help: "The CA certificate of the API server" },
  "client-certificate": { value: "FILE", help: "The client certificate" },
  "client-key": { value: "FILE", help: "The client certificate's key" },
  "tls-server-name": { value: "NAME", help: "The name in the API server's certificate" },
  "insecure-skip-tls-verify": { help: "Do not check the API server's certificate" },
};
export const GLOBAL_FLAGS: Flags = {
  ...KUBECTL_FLAGS,
  help: { short: "h", help: "Show the flags and examples" },
};
