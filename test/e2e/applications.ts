// Manifests of Databases and Users, and checks of their status and their logins.

import type { User } from "../../src/api/application/user.ts";
import { read } from "./api.ts";
import { type Database, getPods, primaryOf } from "./database.ts";
import { apply, kubectl } from "./kubectl.ts";
import { askOnce, type Server } from "./mysql.ts";
import { waitFor } from "./wait.ts";

const manifestOf = (kind: string) => (cluster: Database, name: string, spec: object = {}) => ({
  apiVersion: "mysql.oracle.com/v1alpha1",
  kind,
  metadata: { name, namespace: cluster.namespace },
  spec: { cluster: { name: cluster.name }, ...spec },
});

export const databaseManifest = manifestOf("Database");
export const userManifest = manifestOf("User");
export const grant = (database: string, access: string) => ({ grants: [{ database, access }] });

/** `object` is a path such as "mysqlusers/shop". */
export const getObject = <T = User>({ namespace }: Database, object: string): Promise<T> =>
  read(`/apis/mysql.oracle.com/v1alpha1/namespaces/${namespace}/${object}`);

export function reasonOf({ metadata, status }: User): string {
  if (status?.observedGeneration !== metadata.generation) return "an older status";
  const ready = status?.conditions?.find(({ type }) => type === "Ready");
  return `${ready?.reason}: ${ready?.message}`;
}

export function untilReason(cluster: Database, object: string, wanted = /^Applied/, ms = 60_000) {
  return waitFor(`${object} is ${wanted}`, ms, async () => {
    const reason = reasonOf(await getObject(cluster, object));
    return wanted.test(reason) || reason;
  }, 100);
}

export async function readSecret({ namespace }: Database, name: string) {
  type Secret = { metadata: { resourceVersion: string }; data: Record<string, string> };
  const { data, metadata } = await read<Secret>(`/api/v1/namespaces/${namespace}/secrets/${name}`);
  const values = Object.entries(data).map(([key, value]) =>
    [key, Buffer.from(value, "base64").toString()] as const
  );
  return { version: metadata.resourceVersion, values: Object.fromEntries(values) };
}

export type Credentials = Pick<Server, "user" | "password">;

export async function credentialsOf(cluster: Database, user: string): Promise<Credentials> {
  const { values } = await readSecret(cluster, `${user}-connection`);
  return { user: values["username"] ?? "", password: values["password"] ?? "" };
}

/** Waits until the password in the User's connection Secret is in effect. */
export function untilPasswordIsSet(cluster: Database, user: string, secret = `${user}-connection`) {
  return waitFor(`the password of ${user}`, 60_000, async () => {
    const { version } = await readSecret(cluster, secret);
    const found = await getObject(cluster, `mysqlusers/${user}`);
    return found.status?.secretVersion === version || reasonOf(found);
  }, 100);
}

export const addressesOf = async (cluster: Database): Promise<string[]> =>
  (await getPods(cluster)).map(({ status }) => status.podIP ?? "");

/** Waits until a statement gives this result or error on every member. */
export function untilEveryMember(
  cluster: Database,
  login: Credentials,
  sql: string,
  wanted: RegExp,
) {
  return waitFor(`${sql} gives ${wanted}`, 60_000, async () => {
    for (const address of await addressesOf(cluster)) {
      const result = await askOnce({ address, ...login }, sql).then(String, String);
      if (!wanted.test(result)) return `${address}: ${result}`;
    }
    return true;
  });
}

const MANY_USERS_MS = 300_000;

export function untilAllApplied(cluster: Database): Promise<void> {
  return waitFor("every User is Ready", MANY_USERS_MS, async () => {
    const { items } = await getObject<{ items: User[] }>(cluster, "mysqlusers");
    return items.map(reasonOf).find((reason) => !reason.startsWith("Applied")) ?? true;
  }, 1_000);
}

/** Creates numbered owners of the database shop, and waits until they are Ready. */
export async function createUsers(cluster: Database, prefix: string, count: number): Promise<void> {
  const items = Array.from(
    { length: count },
    (_, index) => userManifest(cluster, `${prefix}${index}`, grant("shop", "Owner")),
  );
  const input = JSON.stringify({ apiVersion: "v1", kind: "List", items });
  await kubectl(["create", "-f", "-"], { input, limitMs: MANY_USERS_MS });
  await untilAllApplied(cluster);
}

/** The milliseconds from `kubectl apply` of a User until it can use the existing database shop. */
export async function timeNewUser(cluster: Database, name: string): Promise<number> {
  const address = (await addressesOf(cluster))[Number((await primaryOf(cluster)).at(-1))] ?? "";
  const start = Date.now();
  await apply(userManifest(cluster, name, grant("shop", "Owner")));
  await waitFor(`a login of ${name}`, 60_000, async () => {
    await askOnce({ address, ...await credentialsOf(cluster, name) }, "USE shop");
    return true;
  }, 100);
  const ms = Date.now() - start;
  await untilReason(cluster, `mysqlusers/${name}`);
  return ms;
}

/** Runs the command in the condition DatabaseDropped, and waits until the Database is Ready. */
export async function acknowledgeDrop(cluster: Database, name: string): Promise<void> {
  const object = `mysqldatabases/${name}`;
  await untilReason(cluster, object, /^DatabaseDropped/);
  const [, command = ""] = reasonOf(await getObject(cluster, object)).split("kubectl ");
  await kubectl(["-n", cluster.namespace, ...command.split(" ")]);
  await untilReason(cluster, object);
}
