// `kubectl mysql version`: the versions of the plugin and of what it manages.

import packageJson from "../../package.json" with { type: "json" };
import { parseInstanceReport } from "../api/agent/instance-report.ts";
import type { Pod } from "../api/kinds.ts";
import { AGENT_REPORT_ANNOTATION, APP_NAME_LABEL, CLUSTER_LABEL } from "../api/labels.ts";
import { defineCommand, OUTPUT_FLAG } from "./cli/command.ts";
import { createOptionalReader, type Kubectl } from "./kubectl.ts";

export type Versions = {
  readonly plugin: string;
  readonly kubernetes?: string | undefined;
  readonly operatorImages?: readonly string[] | undefined;
  readonly members?: readonly { name: string; mysql: string; agent: string }[] | undefined;
  /** Why a part could not be read. */
  readonly notShown?: readonly string[];
};

export const VERSION_COMMAND = defineCommand({
  args: [],
  summary: "Show the plugin's, operator's and members' versions",
  flags: {
    client: { help: "Show only the plugin's version, and contact no server" },
    ...OUTPUT_FLAG,
  },
  examples: {
    "Include the members in the namespace shop": "version -n shop",
    "Show the plugin's version": "version --client",
  },
  run(kubectl, _args, { client }) {
    const data = client ? { plugin: packageJson.version } : readVersions(kubectl);
    const isUnreachable = !client && data.kubernetes === undefined;
    return { text: renderVersions(data), data, code: isUnreachable ? 1 : 0, isResult: true };
  },
});

export function readVersions(kubectl: Kubectl): Versions {
  const { notShown, optional } = createOptionalReader();
  const plugin = packageJson.version;
  const kubernetes = optional(
    "Kubernetes",
    (): string => JSON.parse(kubectl.run(["get", "--raw", "/version"])).gitVersion,
  );
  if (kubernetes === undefined) return { plugin, notShown };
  const listPods = (what: string, ...args: string[]): Pod[] | undefined =>
    optional(what, () => kubectl.get<{ items: Pod[] }>("pods", ...args).items);
  const images = listPods(
    "Operator",
    "--all-namespaces",
    `--selector=${APP_NAME_LABEL}=mysql-operator`,
  )
    ?.flatMap(({ spec }) => spec?.containers[0]?.image ?? []);
  const members = listPods("Members", `--selector=${CLUSTER_LABEL}`)?.flatMap(({ metadata }) => {
    const report = parseInstanceReport(metadata.annotations?.[AGENT_REPORT_ANNOTATION]);
    if (report === undefined) return [];
    const { agentVersion: agent = "unknown", serverVersion: mysql = "unknown" } = report;
    return { name: metadata.name, mysql, agent };
  });
  return { plugin, kubernetes, operatorImages: images && [...new Set(images)], members, notShown };
}

function renderVersions(
  { kubernetes, members = [], notShown = [], operatorImages, plugin }: Versions,
): string {
  return [
    `Plugin: ${plugin}`,
    kubernetes && `Kubernetes: ${kubernetes}`,
    operatorImages && `Operator: ${operatorImages.join(", ") || "no Pod found"}`,
    ...members.map(({ agent, mysql, name }) => `Member ${name}: MySQL ${mysql}, agent ${agent}`),
    ...notShown,
  ].flatMap((line) => line ? `${line}\n` : []).join("");
}
