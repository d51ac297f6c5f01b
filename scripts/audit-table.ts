// Renders the tables of src/agent/AUDIT.md from the task declarations and the agent's actions.

import { globSync, readFileSync } from "node:fs";
import type { ActionType } from "../src/agent/decide/actions.ts";
import * as taskList from "../src/agent/task-list.ts";

const AGENT = `${import.meta.dirname}/../src/agent`;
const link = (file: string): string => `[${file}](${file})`;

export function auditRows(): Record<"actions" | "tasks", string[][]> {
  const sources = globSync("**/*.ts", { cwd: AGENT }).map((file) => ({
    file,
    text: readFileSync(`${AGENT}/${file}`, "utf8"),
  }));
  const tasks = Object.entries(taskList).flatMap(([className, { declaration }]) => {
    const { intervalMs, name, runsOn, testedBy, whilePaused, writes } = declaration;
    if (writes.length === 0) return [];
    const { file = "" } = sources.find(({ text }) => text.includes(`export class ${className} `)) ??
      {};
    const when = intervalMs === Infinity ? "on a change" : `${intervalMs / 1000} s`;
    const test = testedBy === "simulation" ? testedBy : `[${testedBy}](../../test/${testedBy})`;
    return [[name, writes.join("; "), runsOn, when, whilePaused, link(file), test]];
  });
  const actions = Object.entries(ACTION_EFFECTS).map(([type, [changes, file]]) => {
    const deciders = sources.filter((one) =>
      /^decide\/(?!actions)/.test(one.file) && one.text.includes(`type: "${type}"`)
    );
    return [
      type,
      changes,
      deciders.map((one) => link(one.file)).sort().join(", "),
      link(`act/${file}`),
    ];
  });
  return { tasks: tasks.sort(), actions };
}

/** The type makes a new action need a row. */
const ACTION_EFFECTS: Record<
  Exclude<ActionType, "idle" | "steady" | "wait">,
  [changes: string, file: string]
> = {
  "create-cluster": ["creates the group; erases the GTIDs of an interrupted attempt", "perform.ts"],
  "record-bootstrap": ["status.bootstrap and the first site record", "perform.ts"],
  "clone": ["**replaces the member's data**", "copy/clone.ts"],
  "catch-up": ["applies a member's binary logs through a channel", "copy/catch-up.ts"],
  "stop-copy": ["removes what an interrupted copy has left", "copy/steps.ts"],
  "add-instance": ["joins the group; metadata and recovery accounts", "perform.ts"],
  "start-group-replication": ["joins the group", "perform.ts"],
  "rejoin-instance": ["joins the group; recovery accounts", "perform.ts"],
  "leave-group": ["disconnects clients and leaves the group", "perform.ts"],
  "leave-to-rejoin": ["disconnects clients and leaves the group", "perform.ts"],
  "apply-received": [
    "applies the relay log, or takes a lock that says that mysqld crashes on it",
    "apply-received.ts",
  ],
  "reboot-cluster": [
    "reboots the group, and gives members that must stay out an idle channel; under a plan **discards transactions** and marks excluded members",
    "forced-recovery.ts",
  ],
  "rebuild-metadata": ["under a plan, drops and rebuilds the metadata", "forced-recovery.ts"],
  "mark-excluded": ["commits the exclusion mark", "perform.ts"],
  "record-recovery": ["status.recovery", "forced-recovery.ts"],
  "reclone-instance": [
    "saves errant transactions, then **replaces the member's data**",
    "forced-recovery.ts",
  ],
  "remove-instance": ["removes the member's old entry from the metadata", "perform.ts"],
  "remove-member": ["removes a member from the group and the metadata", "perform.ts"],
  "set-primary": ["switches over; holds and closes client connections", "drain.ts"],
  "set-label": ["the member's label in the metadata", "perform.ts"],
  "keep-account": ["the expiry of the agents' password", "perform.ts"],
};
