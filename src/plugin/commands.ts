// The table of the subcommands of `kubectl mysql`. Each runs with the user's own permissions.

import process from "node:process";
import { systemClock } from "../base/clock.ts";
import { approvePlan } from "./approve.ts";
import { CHANGES_COMMAND } from "./archive/changes-definition.ts";
import { UNDO_COMMAND } from "./undo/definition.ts";
import { listBackups } from "./backup/list.ts";
import { backUp } from "./backup/now.ts";
import { type Commands, defineCommand, OUTPUT_FLAG, YES_FLAG } from "./cli/command.ts";
import { terminalConfirm } from "./cli/terminal.ts";
import { annotate, connect, getCluster, resolveClusterName } from "./cluster-commands.ts";
import { COMPLETION_COMMAND } from "./completion.ts";
import { EXPORT_COMMAND, IMPORT_COMMAND } from "./dump/definitions.ts";
import { defineLifecycleCommand } from "./lifecycle.ts";
import { LOGS_COMMAND } from "./logs.ts";
import { MAINTAIN_COMMAND } from "./maintain.ts";
import { setPrimary } from "./primary.ts";
import { REPORT_COMMAND } from "./report/definition.ts";
import { STATUS_COMMAND } from "./status.ts";
import { top } from "./top/top.ts";
import { keepMember, verifyCluster, type VerifyIo } from "./verify.ts";
import { VERSION_COMMAND } from "./version.ts";
import { MOVE_VOLUMES_COMMAND } from "./volumes/move.ts";
import { WAIT_FLAGS } from "./wait.ts";
import { queryAsRoot } from "./row-values.ts";

const MEMBER_FLAGS = {
  replica: { help: "Use a secondary instead of the primary" },
  member: { value: "POD", help: "Use this member, even if it is outside the group" },
} as const;

export const PLUGIN_COMMANDS: Commands = {
  "status": STATUS_COMMAND,
  "connect": defineCommand({
    args: ["CLUSTER", "[DATABASE]", "[-- CLIENT_OPTION...]"],
    summary: "Run the mysql client as root",
    description: "Options after -- are passed to the client. They appear in the API server's " +
      "audit log, so they must not contain a password.",
    flags: {
      ...MEMBER_FLAGS,
      execute: {
        short: "e",
        value: "SQL",
        multiple: true,
        help: "Run SQL, and exit. Repeated values are joined, so end each with ;",
      },
    },
    examples: {
      "Open a prompt on the primary, in the database shop": "connect main shop",
      "Query a secondary": "connect main --replica -e 'SHOW DATABASES'",
      "Print one column per line": "connect main -e 'SHOW PROCESSLIST' -- --vertical",
      "Run a file, and print the results as tables": "connect main shop -- --table < report.sql",
    },
    run: connect,
  }),
  "top": defineCommand({
    args: ["[CLUSTER]"],
    summary: "Show what runs, what waits, and what takes space",
    flags: { ...MEMBER_FLAGS, ...OUTPUT_FLAG },
    examples: {
      "Inspect all members": "top main",
      "Inspect one member": "top main --member main-2",
    },
    run: (kubectl, [name], flags) =>
      top(kubectl, getCluster(kubectl, resolveClusterName(kubectl, name)), flags),
  }),
  "logs": LOGS_COMMAND,
  "restart": defineLifecycleCommand("restart"),
  "maintain": MAINTAIN_COMMAND,
  "move-volumes": MOVE_VOLUMES_COMMAND,
  "stop": defineLifecycleCommand("stop"),
  "start": defineLifecycleCommand("start"),
  "primary": defineCommand({
    args: ["POD"],
    summary: "Make this Pod the primary (a switchover)",
    flags: WAIT_FLAGS,
    examples: {
      "Request a switchover to main-1": "primary main-1",
      "Wait up to two minutes for it": "primary main-1 --wait --timeout 2m",
    },
    run: setPrimary,
  }),
  "plan approve": defineCommand({
    args: ["CLUSTER", "HASH"],
    summary: "Approve a recovery plan that status shows",
    description: "In a terminal, the command shows what the plan loses, and asks first. If it " +
      "is piped or has no terminal, it approves at once.",
    flags: YES_FLAG,
    examples: { "Approve the plan with this hash": "plan approve main 3f9a1c2b7d" },
    run: (kubectl, [name = "", hash = ""], { yes }) =>
      approvePlan({
        read: () => getCluster(kubectl, name),
        annotate: (annotation) => annotate(kubectl, name, annotation),
        confirm: yes ? undefined : terminalConfirm(),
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
      ...OUTPUT_FLAG,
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
        query: (member, sql) => queryAsRoot(kubectl, getCluster(kubectl, name), { member, sql }),
        clock: systemClock,
      };
      return keep === undefined ? verifyCluster(io, load) : keepMember(io, keep);
    },
  }),
  "backup now": defineCommand({
    args: ["CLUSTER"],
    summary: "Create a Backup",
    description: "The Backup follows the Cluster's BackupSchedule, but is never a differential. " +
      "A schedule of uploads goes before one of volume snapshots. " +
      "Without a schedule, it uses the storage and encryption key of spec.archive.",
    flags: {
      schedule: { value: "SCHEDULE", help: "Select one of several BackupSchedules" },
      ...WAIT_FLAGS,
      ...OUTPUT_FLAG,
    },
    examples: { "Back up now": "backup now main", "Wait for the result": "backup now main --wait" },
    run: backUp,
  }),
  "backup list": defineCommand({
    args: ["[CLUSTER]"],
    summary: "List the Backups and the recovery window",
    flags: OUTPUT_FLAG,
    examples: { "See what can be restored": "backup list main" },
    run: listBackups,
  }),
  "changes": CHANGES_COMMAND,
  "undo": UNDO_COMMAND,
  "import": IMPORT_COMMAND,
  "export": EXPORT_COMMAND,
  "report": REPORT_COMMAND,
  "version": VERSION_COMMAND,
  "completion": COMPLETION_COMMAND,
};
