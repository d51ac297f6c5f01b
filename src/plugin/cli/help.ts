// Pure: renders the help from the table of commands.

import { formatTable } from "../../base/table.ts";
import { type Command, type Commands, type Flags, KUBECTL_FLAGS } from "./command.ts";
import { paragraphs, wrap } from "./wrap.ts";

const WIDTH = 80;

export function renderOverview(commands: Commands): string {
  const rows = Object.entries(commands).map(([name, { args, summary }]) =>
    [[name, ...args.filter((arg) => !arg.startsWith("["))].join(" "), summary] as const
  );
  const passed = Object.keys(KUBECTL_FLAGS).map((name) => `--${name}`).join(", ");
  return paragraphs(
    "Manage MySQL Clusters.",
    "Usage: kubectl mysql COMMAND [flags]",
    `Commands:\n${renderList(rows)}`,
    wrap(`These flags are passed on to kubectl: -n, ${passed}.`, WIDTH),
    "For flags and examples: kubectl mysql COMMAND --help",
  );
}

export function renderCommandHelp(name: string, command: Command): string {
  const { description = "", examples, flags, summary } = command;
  const lines = Object.entries(examples).map(([purpose, line]) =>
    `  # ${purpose}\n  kubectl mysql ${line}`
  );
  return paragraphs(
    `${summary}.`,
    wrap(description, WIDTH),
    renderUsage(name, command),
    `Examples:\n${lines.join("\n\n")}`,
    renderFlags(flags),
    "kubectl's flags, such as --namespace and --context, also apply.",
  );
}

export function renderUsage(name: string, { args }: Command): string {
  const dashes = args.findIndex((arg) => arg.startsWith("[--"));
  const words = args.toSpliced(dashes < 0 ? args.length : dashes, 0, "[flags]");
  return `Usage: kubectl mysql ${name} ${words.join(" ")}`;
}

function renderFlags(flags: Flags): string {
  const rows = Object.entries(flags).map(([name, { help, multiple, short, value = "" }]) =>
    [
      `${short ? `-${short},` : "   "} --${name} ${value}`.trimEnd(),
      multiple ? `${help} (repeatable)` : help,
    ] as const
  );
  return rows.length === 0 ? "" : `Flags:\n${renderList(rows)}`;
}

function renderList(rows: readonly (readonly [string, string])[]): string {
  const indent = Math.max(...rows.map(([term]) => term.length)) + 4;
  return wrap(formatTable(rows.map((row) => ["", ...row])), WIDTH, indent);
}
