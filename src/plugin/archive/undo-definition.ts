// The command line of `kubectl mysql undo`.

import { defineCommand } from "../cli/command.ts";
import { getCluster } from "../cluster-commands.ts";
import { planUndo } from "./undo.ts";

export const UNDO_COMMAND = defineCommand({
  args: ["CLUSTER", "GTID"],
  summary: "Restore to just before a change, or to a time",
  flags: {
    "into": { value: "NAME", help: "The name of the new Cluster (default: CLUSTER-undo)" },
    "in-place": { help: "Restore the Cluster itself, and discard all later writes" },
  },
  examples: { "Restore a copy as of a time": "undo main 2026-01-02T03:04:05Z" },
  run(kubectl, [name = "", target = ""], flags) {
    const { object, steps } = planUndo(getCluster(kubectl, name), target, flags);
    return { text: kubectl.run(["create", "--filename=-"], JSON.stringify(object)) + steps };
  },
});
