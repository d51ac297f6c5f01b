// Brings the Cluster `main` into the states that Restores and reclones start from, without mysqld.

import { backups, clusters } from "../../src/api/group.ts";
import { pods, secrets } from "../../src/api/kinds.ts";
import { APPROVE_PLAN_ANNOTATION } from "../../src/api/labels.ts";
import type { KubeObject } from "../../src/kube/object.ts";
import type { ResourceType } from "../../src/kube/resource.ts";
import { LIMIT, waitFor, type World } from "./operator-world.ts";

const TIMEOUT_MS = 120_000;
const SPEC = {
  members: 1,
  volumeClaimTemplate: { spec: { resources: { requests: { storage: "1Gi" } } } },
};
export const cluster = { name: "main" };
export const storageProvider = {
  s3: { bucket: "backups", region: "any", endpoint: "http://127.0.0.1:1" },
};
export const replica = {
  enabled: true,
  source: { host: "old", credentialsSecret: { name: "login" } },
};
export const STANDBY = {
  role: "Standby",
  enabled: true,
  source: "old:3306",
  message: "m",
} as const;

export function stagingOf(world: World) {
  const { client } = world;
  const main = (namespace: string) => ({ namespace, name: "main" });
  const annotate = (namespace: string, annotations: object) =>
    client.of(clusters).patch(main(namespace), { body: { metadata: { annotations } } }, LIMIT);

  async function create<T extends KubeObject>(
    type: ResourceType<T>,
    namespace: string,
    spec: object,
  ): Promise<void> {
    const object = {
      apiVersion: "mysql.oracle.com/v1alpha1",
      kind: type.kind,
      metadata: { namespace, name: "shop" },
      spec,
    };
    await client.of(type).create(object as unknown as T, LIMIT);
  }

  /** Waits until the JSON of the namespace's objects of this kind matches. */
  async function until<T extends KubeObject>(
    type: ResourceType<T>,
    namespace: string,
    pattern: RegExp,
  ): Promise<void> {
    await waitFor(`${type.plural} in ${namespace} match ${pattern}`, TIMEOUT_MS, async () => {
      const text = JSON.stringify(await world.list(type, namespace));
      return pattern.test(text) || text;
    });
  }

  async function createCluster(namespace: string, spec: object): Promise<void> {
    await world.namespace(namespace);
    const metadata = { namespace, name: "login" };
    const stringData = { username: "mover", password: "secret" };
    await client.of(secrets).create(
      { apiVersion: "v1", kind: "Secret", metadata, stringData },
      LIMIT,
    );
    await world.create(namespace, { ...SPEC, ...spec });
  }

  async function startCluster(namespace: string, spec = {}, report = {}): Promise<void> {
    await createCluster(namespace, spec);
    await until(pods, namespace, /main-0/);
    await world.pretendBootstrapped(namespace);
    await world.pretendOnline(namespace, "main-0", { role: "primary", ...report });
    await until(clusters, namespace, /"onlineMembers":1/);
  }

  async function finishJob(namespace: string, name: string, result: object): Promise<void> {
    const findPod = async () =>
      (await world.list(pods, namespace)).find(({ spec }) => spec.containers[0]?.name === name);
    await waitFor("the Job's Pod", TIMEOUT_MS, async () => !!await findPod() || "none");
    const state = { terminated: { exitCode: 0, message: JSON.stringify(result) } };
    const container = { name, image: "x", imageID: "x", ready: false, restartCount: 0, state };
    const body = { status: { phase: "Succeeded", containerStatuses: [container] } };
    await client.of(pods).patch(
      (await findPod())!.metadata,
      { body, subresource: "status" },
      LIMIT,
    );
  }

  async function storeBackup(namespace: string): Promise<void> {
    await create(backups, namespace, { cluster, storageProvider });
    await finishJob(namespace, "backup", {
      location: "x/backups/1",
      instance: "main-0",
      version: "9.7.4",
      bytes: 1,
      storedBytes: 1,
      completedAt: "2026-01-02T04:00:00Z",
    });
    await until(backups, namespace, /"Stored"/);
  }

  async function approveReclone(namespace: string): Promise<void> {
    await until(clusters, namespace, /RecloneStandby/);
    await annotate(namespace, {
      [APPROVE_PLAN_ANNOTATION]: (await world.cluster(namespace)).status?.plans?.[0]?.hash,
    });
  }

  return {
    annotate,
    approveReclone,
    create,
    createCluster,
    finishJob,
    main,
    startCluster,
    storeBackup,
    until,
  };
}
