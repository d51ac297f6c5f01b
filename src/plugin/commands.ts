// The list of the subcommands of `kubectl mysql`. Each runs with the user's own permissions.

import process from "node:process";
import { systemClock } from "../base/clock.ts";
import { approvePlan, askInTerminal } from "./approve.ts";
import { listChanges, type SearchFlags } from "./archive/changes.ts";
import { backUp } from "./backup.ts";
import {
  annotate,
  connect,
  getCluster,
  type PluginCommandResult,
  setPrimary,
  status,
  top,
} from "./cluster-commands.ts";
import type { Kubectl } from "./kubectl.ts";
import type { TransferFlags } from "./dump/commands.ts";
import { planUndo, type UndoFlags } from "./archive/undo.ts";
import { keepMember, verifyCluster, type VerifyIo } from "./verify.ts";

export type PluginCommandOptions = TransferFlags & SearchFlags & UndoFlags & {
  readonly replica?: boolean | undefined;
  readonly yes?: boolean | undefined;
  readonly follow?: boolean | undefined;
  readonly schedule?: string | undefined;
  readonly keep?: string | undefined;
  readonly load?: string | undefined;
};
type Run = (
  kubectl: Kubectl,
  names: readonly string[],
  options: PluginCommandOptions,
) => PluginCommandResult | Promise<PluginCommandResult>;
type Command = {
  readonly names: string;
  readonly summary: string;
  readonly run: Run;
  /** If given, the command refuses the plugin's other flags. */
  readonly flags?: readonly string[];
};

/** The subcommands, keyed by their name on the command line. */
export const PLUGIN_COMMANDS: Readonly<Record<string, Command>> = {
  "status": {
    names: "CLUSTER",
    summary: "show each member's role and lag, the Cluster's problems and recent Events",
    run: status,
  },
  "connect": {
    names: "CLUSTER",
    summary: "open a mysql prompt on the primary, a secondary (--replica) or --member POD",
    run: connect,
  },
  "top": {
    names: "CLUSTER",
    summary: "show the costliest statements and the current lock waits",
    run: top,
  },
  "import": {
    names: "CLUSTER FILE",
    summary: "load a dump into all members; FILE may be - for the standard input",
    flags: ["database NAME", "rename OLD=NEW", "definer USER", "strict", "allow-incomplete"],
    run: transfer("runImport"),
  },
  "export": {
    names: "CLUSTER FILE",
    summary: "dump databases to a new .sql, .gz or .zst file, or - for the standard output",
    flags: ["database NAME", "member POD", "allow-inexact"],
    run: transfer("runExport"),
  },
  "verify": {
    names: "CLUSTER",
    summary:
      "compare the data of the members, and of a standby's source, or choose the data to keep",
    flags: ["load PERCENT", "keep POD"],
    run: (kubectl, [name = ""], { keep, load }) => {
      const io: VerifyIo = {
        read: () => getCluster(kubectl, name),
        annotate: (...annotations) => annotate(kubectl, name, ...annotations),
        progress: (line) => process.stderr.write(line),
        clock: systemClock,
      };
      return keep === undefined ? verifyCluster(io, load) : keepMember(io, keep);
    },
  },
  "primary": { names: "POD", summary: "make this Pod the primary (a switchover)", run: setPrimary },
  "plan approve": {
    names: "CLUSTER HASH",
    summary: "approve a plan that the status command shows; --yes skips the question",
    run: (kubectl, [name = "", hash = ""], { yes }) =>
      approvePlan({
        read: () => getCluster(kubectl, name),
        annotate: (annotation) => annotate(kubectl, name, annotation),
        ask: process.stdin.isTTY && process.stdout.isTTY && !yes ? askInTerminal : undefined,
      }, hash),
  },
  "backup now": {
    names: "CLUSTER",
    summary: "create a Backup from a BackupSchedule; --schedule NAME selects the schedule",
    run: backUp,
  },
  "changes": {
    names: "CLUSTER",
    summary: "list the archived statements that dropped, deleted or overwrote data",
    flags: ["since TIME|AGE", "match TEXT"],
    run: async (kubectl, [name = ""], flags) => ({
      text: await listChanges(kubectl, getCluster(kubectl, name), flags),
    }),
  },
  "undo": {
    names: "CLUSTER GTID",
    summary: "restore to just before that change, or to a time, into a new Cluster",
    flags: ["into NAME", "in-place"],
    run(kubectl, [name = "", target = ""], flags) {
      const { object, steps } = planUndo(getCluster(kubectl, name), target, flags);
      return { text: kubectl.run(["create", "--filename=-"], JSON.stringify(object)) + steps };
    },
  },
  "logs": {
    names: "POD",
    summary: "print a member's server and agent logs; --follow streams them",
    run: (kubectl, [pod = ""], { follow = false }) => ({
      text: "",
      code: kubectl.runInteractive([
        "logs",
        pod,
        "--all-containers",
        "--ignore-errors", // otherwise kubectl fails if a container has not started yet
        "--prefix",
        `--follow=${follow}`,
      ]),
    }),
  },
};

/** Only these commands load the MySQL driver. */
function transfer(command: "runImport" | "runExport"): Run {
  return async (kubectl, [name = "", file = ""], flags) => {
    const run = (await import("./dump/commands.ts"))[command];
    return {
      text: await run(kubectl, { ...flags, file, getCluster: () => getCluster(kubectl, name) }),
    };
  };
}
