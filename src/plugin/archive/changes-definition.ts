// The command line of `kubectl mysql changes`.

import { defineCommand, OUTPUT_FLAG } from "../cli/command.ts";
import { getCluster, resolveClusterName } from "../cluster-commands.ts";
import { listChanges } from "./changes.ts";
import { createIo } from "./io.ts";

export const CHANGES_COMMAND = defineCommand({
  args: ["[CLUSTER]"],
  summary: "List what dropped, deleted or overwrote data",
  description:
    "Searches the binary log archive. A run of similar transactions is one line, whose " +
    'GTID set you can pass to undo. A time is an age such as 1h30m, a date, or "2026-01-02 14:30 UTC". ' +
    "--match also lists other tables whose foreign keys may have cascaded; in JSON, such an " +
    "entry has isOtherTable.",
  flags: {
    since: { value: "TIME|AGE", help: "Where the search starts (default: 24h)" },
    until: { value: "TIME|AGE", help: "Where the search ends (default: the end of the archive)" },
    match: { value: "TEXT", help: "Find tables and statements with this text; includes inserts" },
    all: { help: "Also list small changes and inserts" },
    each: { help: "Like --all, but with a line for each transaction of a run" },
    ...OUTPUT_FLAG,
  },
  examples: {
    "Find recent changes to a table": "changes main --since 2h --match orders",
    "List everything in a period":
      "changes main --since 2026-01-02T14:00Z --until 2026-01-02T14:30Z --all",
    "Get the GTID sets for a script": "changes main --match orders -o json",
  },
  async run(kubectl, [name], flags) {
    const cluster = getCluster(kubectl, resolveClusterName(kubectl, name));
    return await listChanges(await createIo(kubectl, flags), cluster, flags);
  },
});
