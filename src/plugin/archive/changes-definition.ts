// The command line of `kubectl mysql changes`.

import { defineCommand } from "../cli/command.ts";
import { getCluster } from "../cluster-commands.ts";
import { listChanges } from "./changes.ts";

export const CHANGES_COMMAND = defineCommand({
  args: ["CLUSTER"],
  summary: "List what dropped, deleted or overwrote data",
  flags: {
    since: { value: "TIME|AGE", help: "Where the search starts (default: 24h)" },
    match: { value: "TEXT", help: "List only the changes that contain this text" },
  },
  examples: { "Find recent changes to a table": "changes main --since 2h --match orders" },
  run: async (kubectl, [name = ""], flags) => ({
    text: await listChanges(kubectl, getCluster(kubectl, name), flags),
  }),
});
