// Another version of the operator in the local cluster, applied as people apply it, and what would show that a
// change of versions restarted something.

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { read } from "./api.ts";
import type { Database } from "./database.ts";
import { cluster, kubectl, ROOT, run } from "./kubectl.ts";
import {
  EARLIER_NAMESPACE,
  OPERATOR_NAMESPACE,
  removeOperator,
  waitForOperatorRollout,
} from "./operator.ts";
import { waitFor } from "./wait.ts";
import { AGENT_BEFORE_UPGRADE_ANNOTATION, CLUSTER_LABEL } from "../../src/api/labels.ts";

/** A version: its manifests, the agents' image, and the operator's image if that is another one. */
export type Version = {
  readonly overlay: string;
  readonly image: string;
  readonly operatorImage?: string;
  /** The namespace that the manifests install into, if not that of deploy/install. */
  readonly namespace?: string;
};

export const TODAY: Version = {
  overlay: "fixtures/kubernetes/overlay",
  image: "localhost/mysql-operator:dev",
  operatorImage: "localhost/mysql-operator-minimal:dev",
};

/** A release such as "0.2.0", built from this checkout's history and loaded into the nodes. @throws when it cannot be */
export async function releasedVersion(release: string): Promise<Version> {
  const script = join(ROOT, "fixtures/images/released.sh");
  const { status, stdout, stderr } = await run([script, release], { limitMs: 600_000 });
  if (status !== 0) throw new Error(`there is no released version to upgrade from: ${stderr}`);
  const folder = stdout.trim();
  const load = async (archive: string, nameFile: string): Promise<string> => {
    await cluster(["load", join(folder, archive)], { limitMs: 180_000 });
    return readFileSync(join(folder, nameFile), "utf8").trim();
  };
  const overlay = join(folder, "source/fixtures/kubernetes/overlay");
  const image = await load("operator.tar", "image");
  const hasInstall = existsSync(join(folder, "source/deploy/install"));
  const namespace = hasInstall ? OPERATOR_NAMESPACE : EARLIER_NAMESPACE;
  if (!existsSync(join(folder, "minimal.tar"))) return { overlay, image, namespace };
  return { overlay, image, namespace, operatorImage: await load("minimal.tar", "minimal-image") };
}

/**
 * Applies a version over the one that runs, CustomResourceDefinitions too, and waits until only it
 * runs. An operator in the other namespace is removed first, because the policies allow only one.
 */
export async function install(version: Version): Promise<void> {
  const { overlay, image, operatorImage = image, namespace = OPERATOR_NAMESPACE } = version;
  await removeOperator(namespace === OPERATOR_NAMESPACE ? EARLIER_NAMESPACE : OPERATOR_NAMESPACE);
  await kubectl(["apply", "-k", overlay]);
  await waitForOperatorRollout(namespace);
  await waitFor(`only ${operatorImage} as operator`, 60_000, async () => {
    const pods = await podsOf(namespace, "app.kubernetes.io/name=mysql-operator");
    const images = pods.flatMap(({ spec }) => spec.containers.map((container) => container.image));
    return images.every((each) => each === operatorImage) || images.join();
  });
}

/** Waits until the operator of a version has gone over a Cluster: new Pods of it would have its agents. */
export async function hasTakenOver(
  { image }: Version,
  { namespace, name }: Database,
): Promise<void> {
  type StatefulSet = {
    metadata: { generation: number };
    spec: { template: { spec: PodSpec } };
    status: { observedGeneration?: number };
  };
  await waitFor(`${namespace}/${name} taken over by ${image}`, 60_000, async () => {
    const set = await read<StatefulSet>(
      `/apis/apps/v1/namespaces/${namespace}/statefulsets/${name}`,
    );
    const agent = agentOf(set.spec.template.spec);
    const seen = set.status.observedGeneration === set.metadata.generation;
    return agent === image && seen || `the StatefulSet has agents of ${agent}`;
  });
}

type Container = { name: string; image: string };
/** The agent is a sidecar: an init container that goes on. */
type PodSpec = { containers: Container[]; initContainers?: Container[] };
type ContainerStatus = { name: string; restartCount: number; ready: boolean; containerID?: string };
type Pod = {
  metadata: { name: string; uid: string; annotations?: Record<string, string> };
  spec: PodSpec;
  status: { containerStatuses?: ContainerStatus[]; initContainerStatuses?: ContainerStatus[] };
};

async function podsOf(namespace: string, selector: string): Promise<Pod[]> {
  const query = `labelSelector=${encodeURIComponent(selector)}`;
  return (await read<{ items: Pod[] }>(`/api/v1/namespaces/${namespace}/pods?${query}`)).items;
}

const agentOf = ({ initContainers = [] }: PodSpec): string =>
  initContainers.find(({ name }) => name === "agent")?.image ?? "no agent";

/** Each member's agent image, by Pod. */
export async function agents({ namespace, name }: Database): Promise<Record<string, string>> {
  const pods = await podsOf(namespace, `${CLUSTER_LABEL}=${name}`);
  return Object.fromEntries(
    pods.map(({ metadata, spec }) => [metadata.name, agentOf(spec)]),
  );
}

/**
 * Whether the agent in the Pod's spec is running and ready. After its image is changed, the previous
 * container runs on, and the Cluster stays Ready, until the kubelet replaces that container.
 */
function runsSpecifiedAgent({ metadata, spec, status }: Pod): boolean {
  const agent = status.initContainerStatuses?.find(({ name }) => name === "agent");
  const before = metadata.annotations?.[AGENT_BEFORE_UPGRADE_ANNOTATION] ?? "";
  const [containerId, image] = before.split(" ");
  return agent?.ready === true && (agent.containerID !== containerId || image === agentOf(spec));
}

/** Waits until all members run an agent of this version. */
export async function haveAgentsOf(
  { image }: Pick<Version, "image">,
  database: Database,
): Promise<void> {
  await waitFor(`${database.name}'s agents of ${image}`, 180_000, async () => {
    const pods = await podsOf(database.namespace, `${CLUSTER_LABEL}=${database.name}`);
    const images = pods.map((pod) => runsSpecifiedAgent(pod) ? agentOf(pod.spec) : "restarting");
    return images.every((each) => each === image) || images.join();
  });
}

/** The Pods that this version made: their init container keeps its image when the agent is upgraded. */
export async function podsMadeBy(
  { image }: Version,
  { namespace, name }: Database,
): Promise<string[]> {
  const pods = await podsOf(namespace, `${CLUSTER_LABEL}=${name}`);
  return pods
    .filter(({ spec }) =>
      spec.initContainers?.find(({ name }) => name === "config")?.image === image
    )
    .map(({ metadata }) => metadata.name);
}

/** What would be different if a Pod of the Cluster, or a container of this name, had been restarted. */
export async function lives({ namespace, name }: Database, only?: string): Promise<string[]> {
  const pods = await podsOf(namespace, `${CLUSTER_LABEL}=${name}`);
  return pods.flatMap(({ metadata, status }) =>
    [...status.initContainerStatuses ?? [], ...status.containerStatuses ?? []]
      .filter((container) => only === undefined || container.name === only)
      .map((container) =>
        `${metadata.name} ${metadata.uid} ${container.name}: ${container.restartCount} restarts`
      )
  );
}

/** Runs `work` with the operator of a release or commit, and then installs today's again. */
export async function withVersion<T>(release: string, work: () => Promise<T>): Promise<T> {
  await install(await releasedVersion(release));
  try {
    return await work();
  } finally {
    await install(TODAY);
  }
}
