// What people change of a Cluster that runs. Each change is made as they make it, and says how to see that it has arrived.

import { randomUUID } from "node:crypto";
import type { ClusterStatus } from "../../src/api/cluster/cluster.ts";
import { quantityValue } from "../../src/api/quantity.ts";
import { DEFAULT_MYSQL_VERSION } from "../../src/api/cluster/version.ts";
import { read } from "./api.ts";
import { condition, type Database, getCluster, getPods, isRight, sql, uids } from "./database.ts";
import { apply, cluster, kubectl, patchSpec } from "./kubectl.ts";
import { ask } from "./mysql.ts";
import { type Seen, waitFor } from "./wait.ts";

export type Arrived = () => Promise<Seen>;
/** `turn` is larger each time. */
export type Change = (database: Database, turn: number) => Promise<Arrived>;

export const SERVER = "localhost/mysql-server";
export const SERVER_IMAGES = "jsonpath={.items[*].spec.containers[?(@.name=='mysql')].image}";
/** What the kubelets have given the servers. */
export const REQUESTED =
  "jsonpath={.items[*].status.containerStatuses[?(@.name=='mysql')].resources.requests.cpu}";
/** For the spec of a Cluster whose my.cnf writeMyCnf() writes. */
export const WITH_MY_CNF = { config: { name: "mine" } };

/** Each member is restarted for them. */
export const ROLLED = {
  "kubectl rollout restart": async (database) => {
    const before = await uids(database);
    await kubectl(["-n", database.namespace, "rollout", "restart", "statefulset", database.name]);
    return async () => {
      const old = [...await uids(database)].filter(([pod, uid]) => before.get(pod) === uid);
      return old.length === 0 || `${old.length} Pods to go`;
    };
  },
  "my.cnf": async (database, turn) => {
    await writeMyCnf(database, `performance_schema_max_file_classes = ${100 + turn}`);
    return everyServerSays(database, "@@global.performance_schema_max_file_classes", 100 + turn);
  },
  "spec.mysqld": async (database, turn) => {
    await patchSpec(database, { mysqld: { back_log: 100 + turn } });
    return everyServerSays(database, "@@back_log", 100 + turn);
  },
  "a limit of memory, added or taken away": async (database) => {
    const limit = async (pod: string) => (await serverOf(database, pod)).resources.limits?.memory;
    const memory = await limit(`${database.name}-0`) === undefined ? "3Gi" : undefined;
    const server = { requests: { memory: "640Mi" }, limits: memory ? { memory } : null };
    await patchSpec(database, { resources: { server } });
    return everyPod(database, limit, memory);
  },
  "the image's tag": async (database) => {
    const version = await anotherVersion(database);
    await patchSpec(database, { version });
    const image = async (pod: string) => (await serverOf(database, pod)).image;
    return everyPod(database, image, `${SERVER}:${version}`);
  },
  "another Secret for root": async (database, turn) => {
    const [name, password] = [`root-${turn}`, randomUUID()];
    const metadata = { name, namespace: database.namespace };
    await apply({ apiVersion: "v1", kind: "Secret", metadata, stringData: { password } });
    await patchSpec(database, { rootPasswordSecret: { name } });
    database.rootSecret = name;
    return everyServerSays(database, "1", 1);
  },
} satisfies Record<string, Change>;

/** The servers go on. */
export const IN_PLACE = {
  "root's password": async (database) => {
    await drawPassword(database, database.rootSecret ?? `${database.name}-root-password`);
    return everyServerSays(database, "1", 1);
  },
  "the agents' password": async (database) => {
    const login = {
      user: "mysqlagent",
      password: await drawPassword(database, `${database.name}-agent`),
    };
    return async () => {
      for (const { status: { podIP: address = "" } } of await getPods(database)) {
        await ask({ address, ...login }, "SELECT 1");
      }
      return true;
    };
  },
  "a larger volume": (database, turn) => resizeVolumes(database, `${2048 + 64 * turn}Mi`),
  "processor time": async (database, turn) => {
    const cpu = `${101 + turn % 100}m`;
    await patchSpec(database, { resources: { server: { requests: { cpu, memory: "640Mi" } } } });
    const asked = async (pod: string) => (await serverOf(database, pod)).resources.requests?.cpu;
    return everyPod(database, asked, cpu);
  },
} satisfies Record<string, Change>;

/** Waits until the Cluster says that it is what its spec asks for, and it is. */
export function untilApplied(database: Database, limitMs: number, ...changes: Arrived[]) {
  return waitFor(`${database.name} as its spec says`, limitMs, async () => {
    const object = await getCluster(database);
    const applied = condition(object, "Applied");
    if (object.status?.observedGeneration !== object.metadata.generation) return "an older status";
    if (applied?.status !== "True") return `Applied: ${applied?.message}`;
    for (const arrived of [...changes, () => isRight(database, Number(object.spec["members"]))]) {
      const seen = await arrived();
      if (seen !== true) return seen;
    }
    return true;
  }, 1000);
}

/** Waits until `Ready` or `Applied` says this. */
export function untilTold(database: Database, cause: RegExp, limitMs = 120_000): Promise<void> {
  return waitFor(`the cause ${cause}`, limitMs, async () => {
    const object = await getCluster(database);
    const told = ["Ready", "Applied"].map((type) => condition(object, type)?.message ?? "");
    const { warnings = [] } = (object.status ?? {}) as ClusterStatus;
    const named = warnings.filter(({ reason }) => told.some((message) => message.includes(reason)));
    told.push(...named.map(({ message }) => message));
    return told.some((message) => cause.test(message)) || told.join("; ");
  });
}

export function everyPod<T>(database: Database, look: (pod: string) => Promise<T>, wanted: T) {
  return async (): Promise<Seen> => {
    const seen = await Promise.all([...(await uids(database)).keys()].map((pod) => look(pod)));
    return seen.length > 0 && seen.every((one) => one === wanted) || `${seen}, not ${wanted}`;
  };
}

function everyServerSays(database: Database, what: string, value: number): Arrived {
  const look = async (pod: string) => Number((await sql(database, pod, `SELECT ${what}`))[0]);
  return everyPod(database, look, value);
}

export function writeMyCnf({ namespace }: Database, lines: string): Promise<string> {
  const metadata = { ...WITH_MY_CNF.config, namespace };
  const data = { "my.cnf": `[mysqld]\n${lines}\n` };
  return apply({ apiVersion: "v1", kind: "ConfigMap", metadata, data });
}

export async function resizeVolumes(database: Database, storage: string): Promise<Arrived> {
  const spec = { resources: { requests: { storage } } };
  await patchSpec(database, { volumeClaimTemplate: { spec } });
  return everyPod(database, async (pod) => {
    type Claim = { status: { capacity: { storage: string } } };
    const path = `/api/v1/namespaces/${database.namespace}/persistentvolumeclaims/data-${pod}`;
    return quantityValue((await read<Claim>(path)).status.capacity.storage);
  }, quantityValue(storage));
}

/** The same server under another tag, in every node: a package revision of its version. */
export async function anotherVersion(database: Database): Promise<string> {
  const version = String((await getCluster(database)).spec["version"] ?? DEFAULT_MYSQL_VERSION);
  if (version.endsWith("-2")) return version.slice(0, -2);
  await tagImage(`${SERVER}:${version}`, `${SERVER}:${version}-2`);
  return `${version}-2`;
}

export async function tagImage(image: string, name: string): Promise<void> {
  for (const node of ["node1", "node2", "node3"]) {
    await cluster(["on", node, "ctr", "-n", "k8s.io", "images", "tag", "--force", image, name]);
  }
}

async function drawPassword({ namespace }: Database, secret: string): Promise<string> {
  const password = randomUUID();
  const live = await read<object>(`/api/v1/namespaces/${namespace}/secrets/${secret}`);
  const input = JSON.stringify({ ...live, data: { password: btoa(password) } });
  await kubectl(["replace", "-f", "-"], { input });
  return password;
}

async function serverOf({ namespace }: Database, pod: string) {
  type Amounts = { cpu?: string; memory?: string };
  type Container = { image: string; resources: { limits?: Amounts; requests?: Amounts } };
  const path = `/api/v1/namespaces/${namespace}/pods/${pod}`;
  return (await read<{ spec: { containers: [Container] } }>(path)).spec.containers[0];
}

/** A maintenance window that opens this many hours from now. */
export const windowIn = (hours: number) => ({
  start: new Date(Date.now() + hours * 3_600_000).toISOString().slice(11, 16),
  duration: "2h",
});
