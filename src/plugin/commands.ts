// The table of the subcommands of `kubectl mysql`. Each runs with the user's own permissions.

import process from "node:process";
import { systemClock } from "../base/clock.ts";
import { approvePlan } from "./approve.ts";
import { CHANGES_COMMAND } from "./archive/changes-definition.ts";
import { UNDO_COMMAND } from "./archive/undo-definition.ts";
import { backUp } from "./backup.ts";
import { type Commands, defineCommand, YES_FLAG } from "./cli/command.ts";
import { askInTerminal, terminalConfirm } from "./cli/terminal.ts";
import { annotate, connect, getCluster, setPrimary, status, top } from "./cluster-commands.ts";
import { EXPORT_COMMAND, IMPORT_COMMAND } from "./dump/definitions.ts";
import { keepMember, verifyCluster, type VerifyIo } from "./verify.ts";

const MEMBER_FLAGS = {
  replica: { help: "Use a secondary instead of the primary" },
  member: { value: "POD", help: "Use this member, even if it is outside the group" },
} as const;

export const PLUGIN_COMMANDS: Commands = {
  "status": defineCommand({
    args: ["CLUSTER"],
    summary: "Show the members, problems and recent Events",
    flags: {},
    examples: { "Show the Cluster main in the namespace shop": "status main -n shop" },
    run: status,
  }),
  "connect": defineCommand({
    args: ["CLUSTER"],
    summary: "Run the mysql client as root",
    flags: MEMBER_FLAGS,
    examples: { "Open a prompt on the primary": "connect main" },
    run: connect,
  }),
  "top": defineCommand({
    args: ["CLUSTER"],
    summary: "Show the costliest statements and the lock waits",
    flags: MEMBER_FLAGS,
    examples: {
      "Inspect the primary and any lagging members": "top main",
      "Inspect one member": "top main --member main-2",
    },
    run: top,
  }),
  "logs": defineCommand({
    args: ["POD"],
    summary: "Print the logs of mysqld and the agent",
    flags: { follow: { short: "f", help: "Stream the logs" } },
    examples: { "Stream a member's logs": "logs main-0 --follow" },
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
  }),
  "primary": defineCommand({
    args: ["POD"],
    summary: "Make this Pod the primary (a switchover)",
    flags: {},
    examples: { "Request a switchover to main-1": "primary main-1" },
    run: setPrimary,
  }),
  "plan approve": defineCommand({
    args: ["CLUSTER", "HASH"],
    summary: "Approve a recovery plan that status shows",
    description: "In a terminal, the command shows what the plan loses, and asks first.",
    flags: YES_FLAG,
    examples: { "Approve the plan with this hash": "plan approve main 3f9a1c2b7d" },
    run: (kubectl, [name = "", hash = ""], { yes }) =>
      approvePlan({
        read: () => getCluster(kubectl, name),
        annotate: (annotation) => annotate(kubectl, name, annotation),
        ask: terminalConfirm() && !yes ? askInTerminal : undefined,
      }, hash),
  }),
  "verify": defineCommand({
    args: ["CLUSTER"],
    summary: "Compare the data of the members",
    description: "A standby is also compared with its source. The exit code is 0 for Equal, " +
      "1 for Different and 3 for Undecided.",
    flags: {
      load: { value: "PERCENT", help: "Limit the comparison's load, from 1 to 100" },
      keep: { value: "POD", help: "After a difference, name the member whose data is right" },
    },
    examples: {
      "Compare the members": "verify main",
      "Get a plan that keeps the data of main-1": "verify main --keep main-1",
    },
    run: (kubectl, [name = ""], { keep, load }) => {
      const io: VerifyIo = {
        read: () => getCluster(kubectl, name),
        annotate: (...annotations) => annotate(kubectl, name, ...annotations),
        progress: (line) => process.stderr.write(line),
        clock: systemClock,
      };
      return keep === undefined ? verifyCluster(io, load) : keepMember(io, keep);
    },
  }),
  "backup now": defineCommand({
    args: ["CLUSTER"],
    summary: "Create a Backup",
    flags: { schedule: { value: "NAME", help: "Use the template of this BackupSchedule" } },
    examples: { "Back up now": "backup now main" },
    run: backUp,
  }),
  "changes": CHANGES_COMMAND,
  "undo": UNDO_COMMAND,
  "import": IMPORT_COMMAND,
  "export": EXPORT_COMMAND,
};
