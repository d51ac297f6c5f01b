// Collects a Cluster's objects, Events and logs, and filters them. It reads no Secret or ConfigMap.

import packageJson from "../../../package.json" with { type: "json" };
import type { Cluster } from "../../api/cluster/cluster.ts";
import { crdDefinitions } from "../../api/definition.ts";
import { API_GROUP, clusters } from "../../api/group.ts";
import type { Pod } from "../../api/kinds.ts";
import { APP_NAME_LABEL, CLUSTER_LABEL } from "../../api/labels.ts";
import type { KubeObject } from "../../kube/object.ts";
import { type Kubectl, KubectlError } from "../kubectl.ts";
import { filterLog, filterValue } from "./filter.ts";
import { filterMessage } from "./wording.ts";

export type Report = {
  readonly versions: unknown;
  /** The cause for each part that could not be read. */
  readonly missing: Readonly<Record<string, string>>;
  readonly objects: unknown;
  readonly events: unknown;
  readonly logs: Readonly<Record<string, string>>;
};

type ForCluster = { readonly cluster?: { readonly name?: string } };
type Item = KubeObject & {
  readonly spec?: ForCluster & { readonly backupTemplate?: ForCluster };
  readonly involvedObject?: { readonly name?: string };
};

/** Owners come before what they own. */
const RESOURCES = [
  ...crdDefinitions.flatMap(({ type }) => type === clusters ? [] : `${type.plural}.${API_GROUP}`),
  "statefulsets.apps",
  "jobs.batch",
  "pods",
  "persistentvolumeclaims",
  "services",
  "poddisruptionbudgets.policy",
];
const OPERATOR_NAMESPACES = ["mysql-cluster-operator", "mysql-operator"];
/** The arguments, joined by commas, of a container that runs this program. */
const OWN_ARGUMENTS = /^(operator|agent,(init|run)|backup,[a-z-]+|verify)(,--|$)/;
const LOG_LINES = 2000;
const MAX_JOB_PODS = 10;

/** Notes what it cannot read, instead of failing. */
class Reader {
  readonly failures = new Map<string, string>();
  readonly #kubectl: Pick<Kubectl, "run">;

  constructor(kubectl: Pick<Kubectl, "run">) {
    this.#kubectl = kubectl;
  }

  run(part: string, ...args: string[]): string | undefined {
    try {
      const text = this.#kubectl.run(args);
      this.failures.delete(part);
      return text;
    } catch (error) {
      if (!(error instanceof KubectlError)) throw error;
      this.failures.set(part, error.message);
      return undefined;
    }
  }

  get<T>(part: string, ...args: string[]): T | undefined {
    const text = this.run(part, "get", ...args);
    return text === undefined ? undefined : JSON.parse(text);
  }

  list<T = Item>(part: string, ...args: string[]): T[] | undefined {
    return this.get<{ items: T[] }>(part, ...args, "--output=json")?.items;
  }
}

/** @throws KubectlError if the Cluster does not exist, or nothing of it can be read */
export function collectReport(
  kubectl: Pick<Kubectl, "run">,
  name: string,
  operatorNamespace?: string,
): Report {
  const reader = new Reader(kubectl);
  const resource = `${clusters.plural}.${API_GROUP}`;
  const cluster = reader.get<Cluster>(resource, resource, name, "--output=json");
  const failure = new KubectlError(reader.failures.get(resource));
  if (cluster === undefined && !/forbidden/i.test(failure.message)) throw failure;
  const objects = listRelated(reader, name, cluster);
  if (objects.length === 0) throw failure;
  objects.push(...listOperatorPods(reader, operatorNamespace));
  const names = objects.map(({ metadata }) => metadata.name);
  // The prefix finds the Events of deleted Pods and Jobs.
  const events = reader.list("events", "events")?.filter(({ involvedObject }) =>
    names.includes(involvedObject?.name ?? "") || involvedObject?.name?.startsWith(`${name}-`)
  );
  const pods = objects.filter(({ kind }) => kind === "Pod") as Pod[];
  const sidecars = cluster?.spec?.sidecars?.map((sidecar) => sidecar.name) ?? [];
  const logs: Record<string, string> = {};
  for (const { args, isOwn, part } of planLogs(pods, sidecars)) {
    const log = reader.run(`log ${part}`, "logs", ...args);
    if (log !== undefined) logs[part] = filterLog(log, isOwn);
  }
  const server = reader.get<{ gitVersion: string }>("version", "--raw", "/version");
  const images = pods.flatMap(({ spec }) => spec?.containers ?? []).map(({ image }) => image);
  return {
    versions: {
      plugin: packageJson.version,
      kubernetes: filterValue(server?.gitVersion, "version"),
      images: filterValue([...new Set(images)], "image"),
    },
    missing: Object.fromEntries(
      [...reader.failures].map(([part, text]) => [part, describeFailure(text)]),
    ),
    objects: filterValue(objects),
    events: filterValue(events ?? []),
    logs,
  };
}

function describeFailure(message: string): string {
  if (/forbidden/i.test(message)) return "forbidden";
  const isUnknown = /doesn't have a resource type|could not find the requested resource/;
  return isUnknown.test(message) ? "not installed" : filterMessage(message);
}

function listRelated(reader: Reader, name: string, cluster: Cluster | undefined): KubeObject[] {
  const objects: KubeObject[] = cluster ? [cluster] : [];
  for (const resource of RESOURCES) {
    const owners = new Set(objects.map(({ metadata }) => metadata.uid));
    const isRelated = ({ metadata, spec }: Item): boolean | undefined =>
      metadata.labels?.[CLUSTER_LABEL] === name ||
      (spec?.backupTemplate ?? spec)?.cluster?.name === name ||
      metadata.ownerReferences?.some(({ uid }) => owners.has(uid));
    objects.push(...reader.list(resource, resource)?.filter(isRelated) ?? []);
  }
  return objects;
}

/** Without access to all namespaces, this tries the Cluster's and the usual ones. */
function listOperatorPods(reader: Reader, namespace: string | undefined): Pod[] {
  const flagsFor = (name: string): string[] => [`--namespace=${name}`];
  const scopes = namespace === undefined
    ? [["--all-namespaces"], [], ...OPERATOR_NAMESPACES.map(flagsFor)]
    : [flagsFor(namespace)];
  for (const scope of scopes) {
    const selector = `--selector=${APP_NAME_LABEL}=mysql-operator`;
    const pods = reader.list<Pod>("operator", "pods", selector, ...scope);
    if (pods?.length) return pods;
  }
  if (!reader.failures.has("operator")) reader.failures.set("operator", "not found");
  return [];
}

/** A log's name, the arguments of `kubectl logs`, and whether this program wrote the log. */
type LogSource = { readonly part: string; readonly args: string[]; readonly isOwn: boolean };

function* planLogs(pods: Pod[], sidecars: readonly unknown[]): Generator<LogSource> {
  const createdAt = ({ metadata }: Pod): string => metadata.creationTimestamp ?? "";
  const older = pods.filter(({ metadata }) => metadata.ownerReferences?.[0]?.kind === "Job")
    .sort((a, b) => createdAt(b).localeCompare(createdAt(a))).slice(MAX_JOB_PODS);
  for (const { metadata, spec, status } of pods.filter((pod) => !older.includes(pod))) {
    const containers = [...status?.initContainerStatuses ?? [], ...status?.containerStatuses ?? []];
    const declared = [...spec?.initContainers ?? [], ...spec?.containers ?? []];
    for (const { lastState, name, state } of containers) {
      if (sidecars.includes(name)) continue;
      const part = `${metadata.name}/${name}`;
      const scope = `--namespace=${metadata.namespace}`;
      const args = [metadata.name, `--container=${name}`, scope, `--tail=${LOG_LINES}`];
      const isOwn = OWN_ARGUMENTS.test(String(declared.find((one) => one.name === name)?.args));
      if (lastState?.terminated) {
        yield { part: `${part} (previous)`, args: [...args, "--previous"], isOwn };
      }
      if (!state?.waiting) yield { part, args, isOwn };
    }
  }
}
