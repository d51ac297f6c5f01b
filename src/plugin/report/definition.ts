// `kubectl mysql report`: writes one file for a bug report.

import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { formatTime, systemClock } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import { defineCommand } from "../cli/command.ts";
import { resolveClusterName } from "../cluster-commands.ts";

export const REPORT_COMMAND = defineCommand({
  args: ["[CLUSTER]", "[FILE]"],
  summary: "Write a redacted file for a bug report",
  description: "The YAML file has versions, objects, Events and logs, but no Secret value, " +
    "statement or row value. FILE is a new file, or - for the standard output.",
  flags: {
    "operator-namespace": {
      value: "NAMESPACE",
      help: "Where the operator runs, if you cannot list all Pods",
    },
  },
  examples: { "Write main-report-TIME.yaml": "report main" },
  async run(kubectl, [cluster, given], flags) {
    const name = resolveClusterName(kubectl, cluster);
    const time = formatTime(systemClock.now());
    const file = given ?? `${name}-report-${time.replace(/[-:]/g, "")}.yaml`;
    if (file !== "-" && existsSync(file)) {
      return { text: `${file} already exists; remove it or use another name\n`, code: 1 };
    }
    const { collectReport } = await import("./collect.ts");
    const report = collectReport(kubectl, name, flags["operator-namespace"]);
    const { stringify } = await import("yaml");
    const text = stringify({ time, ...report }, { version: "1.1", lineWidth: 0 });
    if (file === "-") return { text };
    try {
      await writeFile(file, text, { flag: "wx", mode: 0o600 });
    } catch (error) {
      return { text: `cannot write the report: ${describeError(error)}\n`, code: 1 };
    }
    const lines = [
      ...Object.entries(report.missing).map(([part, cause]) => `Not included: ${part} (${cause})`),
      `Wrote ${file}.`,
      "It names your objects, hosts and images, so read it before you share it.\n",
    ];
    return { text: lines.join("\n") };
  },
});
