// `kubectl mysql logs`: prints the logs of one member, or of all members of a Cluster.

import { systemClock } from "../base/clock.ts";
import { parseTypedTime } from "../base/typed-time.ts";
import { CommandLineError, defineCommand } from "./cli/command.ts";
import { getCluster } from "./cluster-commands.ts";
import { createOptionalReader, type Kubectl } from "./kubectl.ts";

/** kubectl follows only five containers by default. */
const MAX_STREAMS = 200;

export const LOGS_COMMAND = defineCommand({
  args: ["POD|CLUSTER"],
  summary: "Print the logs of one member or of all members",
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
  run(kubectl, [name = ""], { container, follow, previous, since, tail = "-1", timestamps }) {
    if (!/^(-1|\d+)$/.test(tail)) throw new CommandLineError(`--tail: "${tail}" is not a number`);
    const start = since ? parseTypedTime(since, systemClock.now(), "start") : undefined;
    if (start && "problem" in start) throw new CommandLineError(`--since: ${start.problem}`);
    const code = kubectl.runInteractive([
      "logs",
      findTarget(kubectl, name),
      container ? `--container=${container}` : "--all-containers",
      "--ignore-errors", // otherwise kubectl fails if a container has not started yet
      "--prefix",
      `--max-log-requests=${MAX_STREAMS}`,
      `--tail=${tail}`,
      ...start ? [`--since-time=${new Date(start.at).toISOString()}`] : [],
      ...Object.entries({ follow, previous, timestamps }).flatMap(([flag, on]) =>
        on ? `--${flag}` : []
      ),
    ]);
    return { text: "", code };
  },
});

/** A Pod takes precedence. If neither can be read, `kubectl logs` reports why. */
function findTarget(kubectl: Kubectl, name: string): string {
  const { optional } = createOptionalReader();
  if (optional("Pod", () => kubectl.get("pod", name))) return name;
  const selector = optional("Cluster", () => getCluster(kubectl, name).status?.labelSelector);
  return selector ? `--selector=${selector}` : name;
}
