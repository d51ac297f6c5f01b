// The command line of `kubectl mysql undo`.

import process from "node:process";
import { text as readText } from "node:stream/consumers";
import {
  CommandLineError,
  defineCommand,
  type PluginCommandResult,
  YES_FLAG,
} from "../cli/command.ts";
import { getCluster } from "../cluster-commands.ts";
import { KubectlError } from "../kubectl.ts";
import { applyUndo } from "./apply.ts";
import { createIo, type UndoIo } from "../archive/io.ts";
import {
  describeImpossibleTarget,
  hasKnownStart,
  parseUndoTarget,
  type UndoFlags,
} from "./request.ts";
import { restoreCopy, restoreInPlace } from "./restore.ts";

const GTIDS = "3e11fa47-71ca-11e1-9e33-c80aa9429562:4711";
const PREREQUISITES = [
  ["skip-conflicts", "apply"],
  ["accept-repaired", "apply"],
  ["save-skipped", "skip-conflicts"],
] as const;

export const UNDO_COMMAND = defineCommand({
  args: ["CLUSTER", "GTIDS|TIME"],
  summary: "Revert a mistake, or restore the data from before it",
  description:
    "With --apply, a Job reverts the transactions in the running Cluster, and keeps all other " +
    "writes. It exits with 3 if conflicts prevent that, with 4 if it stopped partway and " +
    "must be repeated, and with 5 if it skipped rows. Without --apply or --in-place, a new Cluster gets the data from just " +
    "before the first GTID, or as of the time. Take GTIDS from kubectl mysql changes; - reads " +
    "them from the standard input.",
  flags: {
    "apply": { help: "Revert these transactions in the running Cluster" },
    "skip-conflicts": {
      help: "With --apply: leave rows with conflicts as they are, and list them",
    },
    "save-skipped": {
      value: "FILE",
      help: "With --skip-conflicts: save the old, damaged and current values of those rows",
    },
    "accept-repaired": {
      help: "With --apply: count rows that have their old values again as undone",
    },
    "into": { value: "NAME", help: "The name of the new Cluster (default: CLUSTER-undo)" },
    "in-place": { help: "Restore the Cluster itself, and discard all later writes" },
    "dry-run": { help: "Check and show what would happen, but change nothing" },
    "follow": { short: "f", help: "Wait for the restore, and exit with its result" },
    ...YES_FLAG,
  },
  examples: {
    "Revert a transaction": `undo main ${GTIDS} --apply`,
    "Count the rows of a run of transactions": `undo main ${GTIDS}-4910 --apply --dry-run`,
    "Restore a copy as of ten minutes ago": "undo main 10m --follow",
    "Discard all writes since a time": "undo main 2026-01-02T03:04:05Z --in-place",
  },
  async run(kubectl, [name = "", target = ""], flags) {
    const text = target === "-" ? await readText(process.stdin) : target;
    return await undo(await createIo(kubectl, flags), [name, text], flags);
  },
});

/** @throws CommandLineError, KubectlError */
export async function undo(
  io: UndoIo,
  [name, text]: readonly [string, string],
  flags: UndoFlags,
): Promise<PluginCommandResult> {
  if ([flags.apply, flags.into, flags["in-place"]].filter(Boolean).length > 1) {
    throw new CommandLineError("give only one of --apply, --into and --in-place");
  }
  for (const [flag, needed] of PREREQUISITES) {
    if (flags[flag] !== undefined && !flags[needed]) {
      throw new CommandLineError(`--${flag} needs --${needed}`);
    }
  }
  const target = parseUndoTarget(text, io.clock.now());
  if (flags.apply && target.gtids === undefined) {
    throw new CommandLineError(
      `--apply needs GTIDs: kubectl mysql changes ${name} --since ${target.until.time} lists them`,
    );
  }
  const cluster = getCluster(io.kubectl, name);
  const refusal = describeImpossibleTarget(cluster, target, io.clock.now());
  if (refusal !== undefined) throw new KubectlError(refusal);
  if (flags.apply && target.gtids !== undefined) {
    return await applyUndo(io, { cluster, flags, target });
  }
  if (!hasKnownStart(cluster, target)) {
    throw new KubectlError(
      `The order of these GTIDs is unknown. Give only the earliest one: kubectl mysql changes ${name} -o json shows it as "gtid"`,
    );
  }
  return await (flags["in-place"] ? restoreInPlace : restoreCopy)(io, { cluster, flags, target });
}
