// The command lines of `kubectl mysql import` and `export`.

import { defineCommand, YES_FLAG } from "../cli/command.ts";
import { getCluster } from "../cluster-commands.ts";
import type { Kubectl } from "../kubectl.ts";
import type { TransferFlags } from "./commands.ts";

export const IMPORT_COMMAND = defineCommand({
  args: ["CLUSTER", "FILE"],
  summary: "Load a dump into all members",
  description: "FILE may be - for the standard input.",
  flags: {
    "database": { value: "NAME", multiple: true, help: "The database for a dump that names none" },
    "rename": { value: "OLD=NEW", multiple: true, help: "Load a database under another name" },
    "definer": { value: "USER", help: "Replace each DEFINER that does not exist" },
    "allow-inexact": { help: "Go on if MySQL changes or skips a value" },
    "strict": { help: "Fail if it does, which is the default" },
    "allow-incomplete": { help: "Load a dump that seems to be truncated" },
    ...YES_FLAG,
  },
  examples: {
    "Load a dump": "import main shop.sql.gz",
    "Load a database beside the original": "import main shop.sql --rename shop=shop_copy",
  },
  run: transfer("runImport"),
});

export const EXPORT_COMMAND = defineCommand({
  args: ["CLUSTER", "FILE"],
  summary: "Dump databases to a file",
  description: "FILE is a new .sql, .gz or .zst file, or - for the standard output.",
  flags: {
    "database": { value: "NAME", multiple: true, help: "Dump only this database" },
    "table": {
      value: "[DATABASE.]TABLE",
      multiple: true,
      help: "Dump only this table, with its triggers",
    },
    "member": { value: "POD", help: "Read from this member instead of the primary" },
    "allow-inexact": { help: "Also dump what would not load back exactly" },
  },
  examples: {
    "Dump one database": "export main shop.sql.gz --database shop",
    "Dump one table": "export main orders.sql --table shop.orders",
  },
  run: transfer("runExport"),
});

/** Only these commands load the MySQL driver. */
function transfer(command: "runImport" | "runExport") {
  return async (
    kubectl: Kubectl,
    [name = "", file = ""]: readonly string[],
    flags: TransferFlags,
  ) => {
    const run = (await import("./commands.ts"))[command];
    return {
      text: await run(kubectl, { ...flags, file, getCluster: () => getCluster(kubectl, name) }),
    };
  };
}
