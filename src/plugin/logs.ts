// `kubectl mysql logs`: prints the logs of one member, or of all members of a Cluster.

import process from "node:process";
import { systemClock } from "../base/clock.ts";
import { parseTypedTime } from "../base/typed-time.ts";
import { CommandLineError, defineCommand } from "./cli/command.ts";
import { print } from "./cli/terminal.ts";
import { getCluster, resolveClusterName } from "./cluster-commands.ts";
import { createOptionalReader, type Kubectl } from "./kubectl.ts";

/** kubectl follows only five containers by default. */
const MAX_STREAMS = 200;

export const LOGS_COMMAND = defineCommand({
  args: ["[POD|CLUSTER]"],
  summary: "Print the logs of one member or of all members",
  description: "The lines are in time order, except with --follow.",
  flags: {
    follow: { short: "f", help: "Stream the logs" },
    tail: { value: "LINES", help: "Print only the last lines of each container" },
    since: { value: "TIME|AGE", help: "Print only newer lines" },
    container: { short: "c", value: "NAME", help: "Print one container, such as mysql or agent" },
    previous: { short: "p", help: "Print the logs from before each container's last restart" },
    timestamps: { help: "Add the time to each line" },
  },
  examples: {
    "Stream a member's logs": "logs main-0 --follow --tail 20",
    "Print what all agents logged in the last ten minutes": "logs main -c agent --since 10m",
  },
  async run(kubectl, [given], { container, follow, previous, since, tail = "-1", timestamps }) {
    if (!/^(-1|\d+)$/.test(tail)) throw new CommandLineError(`--tail: "${tail}" is not a number`);
    const start = since ? parseTypedTime(since, systemClock.now(), "start") : undefined;
    if (start && "problem" in start) throw new CommandLineError(`--since: ${start.problem}`);
    const args = [
      "logs",
      findTarget(kubectl, resolveClusterName(kubectl, given)),
      container ? `--container=${container}` : "--all-containers",
      "--ignore-errors", // otherwise kubectl fails if a container has not started yet
      "--prefix",
      `--max-log-requests=${MAX_STREAMS}`,
      `--tail=${tail}`,
      ...start ? [`--since-time=${new Date(start.at).toISOString()}`] : [],
      ...Object.entries({ follow, previous, timestamps: timestamps || !follow }).flatMap((
        [flag, on],
      ) => on ? `--${flag}` : []),
    ];
    const lines: string[] = [];
    let [hasErrors, hasLogs] = [false, false];
    const code = await kubectl.readLines(args, async (line) => {
      // With --ignore-errors, kubectl prints errors among the lines, but without the Pod's prefix.
      if (line.startsWith("error: ")) {
        hasErrors = true;
        return await print(process.stderr, `${line}\n`);
      }
      hasLogs = true;
      if (follow) return await print(process.stdout, `${line}\n`);
      lines.push(line);
      return true;
    });
    const text = renderInTimeOrder(lines, timestamps);
    return { text, code: code || Number(hasErrors && !hasLogs), isResult: true };
  },
});

/** A line without a time stays after the line before it. */
export function renderInTimeOrder(lines: readonly string[], keepsTimes = false): string {
  let at = 0;
  const entries = lines.map((line) => {
    const [head = "", prefix = "", time = ""] = /^(\[pod\/\S+\] )(\d{4}-\S+) /.exec(line) ?? [];
    at = Date.parse(time) || at;
    return { at, text: `${keepsTimes ? line : prefix + line.slice(head.length)}\n` };
  });
  return entries.sort((a, b) => a.at - b.at).map(({ text }) => text).join("");
}

/** A Pod takes precedence. If neither can be read, `kubectl logs` reports why. */
function findTarget(kubectl: Kubectl, name: string): string {
  const { optional } = createOptionalReader();
  if (optional("Pod", () => kubectl.get("pod", name))) return name;
  const selector = optional("Cluster", () => getCluster(kubectl, name).status?.labelSelector);
  return selector ? `--selector=${selector}` : name;
}
