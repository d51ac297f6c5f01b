// `kubectl mysql top`. It queries each member from the member's own Pod, because the Services may
// lead nowhere during an incident.

import { listLaggingPods } from "../../api/agent/lag.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import type { PluginCommandResult } from "../cli/command.ts";
import { type Kubectl, KubectlError } from "../kubectl.ts";
import { prepareMysqlClient, requireMember } from "../mysql-client.ts";
import { parseResults, renderResult, renderScript, type SectionResult } from "./results.ts";
import { ACTIVITY_SECTIONS, ALL_SECTIONS, type Section } from "./sections.ts";

type TopFlags = { readonly member?: string | undefined; readonly replica?: boolean | undefined };

/** For a node or a mysqld that does not answer. It exceeds the sum of the queries' own limits. */
const MEMBER_TIMEOUT_MS = 25_000;
const CLIENT_OPTIONS = ["--force", "--unbuffered", "--skip-reconnect", "--connect-timeout=5"];
const ADMIN_INTERFACE = ["--host=127.0.0.1", "--port=33062"];
/** max_connections and max_user_connections, which do not apply to the admin interface. */
const NO_FREE_CONNECTION = /^ERROR (1040|1203) /m;

/** @throws KubectlError */
export function top(kubectl: Kubectl, cluster: Cluster, flags: TopFlags): PluginCommandResult {
  const limited = kubectl.withTimeout(MEMBER_TIMEOUT_MS);
  const lagging = listLaggingPods(cluster.status?.warnings);
  const reports: string[] = [];
  const members: object[] = [];
  let hasAnswer = false;
  for (const name of listMembers(cluster, flags)) {
    const isDetailed = !hasAnswer || lagging.includes(name);
    if (lagging.includes(name)) reports.push(`${name} lags behind the group.\n`);
    try {
      const results = query(limited, cluster, name, isDetailed ? ALL_SECTIONS : ACTIVITY_SECTIONS);
      hasAnswer = true;
      const shown = results.filter(({ error, rows }) => isDetailed || error || rows.length > 0);
      reports.push(...shown.map((result) => renderResult(name, result)));
      if (shown.length === 0) {
        reports.push(`${name} has no client activity and no blocked applier.\n`);
      }
      members.push({
        name,
        ...Object.fromEntries(results.map(({ key, rows }) => [key, rows])),
        errors: Object.fromEntries(
          results.flatMap(({ error, key }) => error ? [[key, error]] : []),
        ),
      });
    } catch (error) {
      if (!(error instanceof KubectlError)) throw error;
      members.push({ name, error: error.message });
      reports.push(`${name} cannot be queried: ${error.message}\n`);
    }
  }
  if (hasAnswer) return { text: reports.join("\n"), data: { members } };
  const { name } = cluster.metadata;
  reports.push(`no member of ${name} has answered; run kubectl mysql status ${name}\n`);
  return { text: reports.join("\n"), code: 1 };
}

/** The primary comes first. @throws KubectlError */
function listMembers(cluster: Cluster, { member, replica }: TopFlags): string[] {
  const { metadata, spec, status } = cluster;
  if (replica && member !== undefined) throw new KubectlError("use either --replica or --member");
  if (member !== undefined) return [requireMember(cluster, member)];
  const instances = status?.instances ?? [];
  if (!replica) {
    return instances.toSorted((a, b) => Number(b.role === "primary") - Number(a.role === "primary"))
      .map(({ name }) => name);
  }
  const secondary = instances.find(({ role }) =>
    role === (spec?.multiPrimary ? "primary" : "secondary")
  );
  if (secondary !== undefined) return [secondary.name];
  throw new KubectlError(
    `no secondary of ${metadata.name} is ONLINE; omit --replica, or use --member POD`,
  );
}

/** @throws KubectlError if the member has answered no query */
function query(
  kubectl: Kubectl,
  cluster: Cluster,
  member: string,
  sections: readonly Section[],
): SectionResult[] {
  const run = (address: readonly string[]): SectionResult[] => {
    const client = prepareMysqlClient(kubectl, cluster, { member }) ?? [];
    try {
      return parseResults(
        sections,
        kubectl.run([...client, ...CLIENT_OPTIONS, ...address], renderScript(sections)),
      );
    } catch (error) {
      if (!(error instanceof KubectlError) || error.output === "") throw error;
      return parseResults(sections, error.output, error.message.split("\n")[0]);
    }
  };
  try {
    return run([]);
  } catch (error) {
    if (error instanceof KubectlError && NO_FREE_CONNECTION.test(error.message)) {
      return run(ADMIN_INTERFACE);
    }
    throw error;
  }
}
