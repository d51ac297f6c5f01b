// Users and Databases that a backup tool creates again, without status, UIDs or owner references.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { requestToken } from "../../fixtures/apiserver/tokens.ts";
import { APPLICATIONS_KEY, parseWantedApplications } from "../../src/api/agent/applications.ts";
import type { Database } from "../../src/api/application/database.ts";
import type { User } from "../../src/api/application/user.ts";
import { findCondition } from "../../src/api/conditions.ts";
import { databases, users } from "../../src/api/group.ts";
import { configMaps, type Secret, secrets } from "../../src/api/kinds.ts";
import {
  ACKNOWLEDGE_DROP_ANNOTATION,
  DROPPED_AT_ANNOTATION,
  SECRET_WRITTEN_ANNOTATION,
} from "../../src/api/labels.ts";
import { controllerRef, isControlledBy } from "../../src/api/owner.ts";
import { decodeSecret, encodeSecretPatch } from "../../src/controllers/secret-data.ts";
import type { KubeObject } from "../../src/kube/object.ts";
import type { ResourceType } from "../../src/kube/resource.ts";
import { DATA_VOLUME } from "../unit/controllers/cluster/builders.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

const TIMEOUT_MS = 60_000;
const DROPPED_AT = "2026-01-02T00:00:00Z";

t.test("restored Users and Databases", async (t) => {
  const world = await World.start(t);
  const { client } = world;
  world.operator(t);

  async function createCluster(namespace: string): Promise<string> {
    await world.create(await world.namespace(namespace), { ...DATA_VOLUME, members: 1 });
    return namespace;
  }

  const declare = (kind: string, namespace: string, name: string) =>
    ({
      apiVersion: "mysql.oracle.com/v1alpha1",
      kind,
      metadata: { name, namespace },
      spec: { cluster: { name: "main" } },
    }) as never;

  function restore<T extends KubeObject>(type: ResourceType<T>, saved: T, namespace: string) {
    const { annotations, labels, name } = saved.metadata;
    const metadata = { annotations, labels, name, namespace };
    return client.of(type).create({ ...saved, metadata, status: undefined }, LIMIT);
  }

  async function until<T extends KubeObject>(
    type: ResourceType<T>,
    [namespace, name]: [string, string],
    holds: (object: T) => unknown,
  ): Promise<T> {
    let found: T | undefined;
    await waitFor(`${type.kind} ${name}: ${holds}`, TIMEOUT_MS, async () => {
      found = await client.of(type).get({ namespace, name }, LIMIT);
      return Boolean(found && holds(found)) || JSON.stringify(found?.metadata ?? "absent");
    });
    return found as T;
  }

  const hasReason = (reason: string) => ({ status }: Database | User) =>
    findCondition(status?.conditions, "Ready")?.reason === reason;

  const origin = await createCluster("origin");
  await client.of(users).create(declare("User", origin, "shop"), LIMIT);
  const savedUser = await until(
    users,
    [origin, "shop"],
    ({ metadata }) => metadata.annotations?.[SECRET_WRITTEN_ANNOTATION],
  );
  const savedSecret = await until(secrets, [origin, "shop-connection"], () => true);
  const { password } = decodeSecret(savedSecret);

  async function expectTakenBack(namespace: string): Promise<void> {
    const user = await until(users, [namespace, "shop"], ({ status }) => status?.binding);
    const secret = await until(secrets, [namespace, "shop-connection"], () => true);
    t.ok(isControlledBy(secret, user), `${namespace}: the User owns its Secret`);
    const values = decodeSecret(secret);
    t.has(values, {
      password,
      uri: `mysql://shop:${password}@main-primary.${namespace}.svc:3306/`,
    });
    t.notMatch(Object.values(values).join(), ".origin.svc", "no key leads to the original");
  }

  await createCluster("secret-first");
  await restore(secrets, savedSecret, "secret-first");
  // As 0.5.0 left it: the Secret is the same, and the User has no annotation.
  await client.of(users).create(declare("User", "secret-first", "shop"), LIMIT);
  await expectTakenBack("secret-first");

  await createCluster("user-first");
  await restore(users, savedUser, "user-first");
  await until(users, ["user-first", "shop"], hasReason("ReferenceMissing"));
  await restore(secrets, savedSecret, "user-first");
  await expectTakenBack("user-first");

  await t.test("a deleted Secret still rotates the password of a restored User", async (t) => {
    await client.of(secrets).delete(
      { namespace: "user-first", name: "shop-connection" },
      {},
      LIMIT,
    );
    const secret = await until(secrets, ["user-first", "shop-connection"], () => true);
    t.not(decodeSecret(secret).password, password);
  });

  await t.test("neither the operator nor its account takes a foreign Secret", async (t) => {
    const namespace = await createCluster("foreign");
    const { data: own, metadata } = savedSecret;
    const edited = (values: object) => ({ data: { ...own, ...encodeSecretPatch({ ...values }) } });
    const rows: [name: string, changes: object, isAdmitted: boolean][] = [
      ["opaque", { ...edited({ username: "opaque" }), type: "Opaque" }, false],
      ["provider", edited({ username: "provider", provider: "bitnami" }), false],
      ["account", {}, true],
      ["cluster", edited({ username: "cluster", host: "other-primary.foreign.svc" }), true],
    ];
    const tokenFile = join(world.server.dir, "operator-token");
    const account = { namespace: "mysql-operator", name: "mysql-operator" };
    writeFileSync(tokenFile, await requestToken(client, account, LIMIT));
    const asOperator = await world.server.tokenClient(tokenFile);
    for (const [name, changes, isAdmitted] of rows) {
      const ref = { namespace, name: `${name}-connection` };
      const foreign = { ...savedSecret, ...changes, metadata: { ...metadata, ...ref } } as Secret;
      const before = await restore(secrets, foreign, namespace);
      await client.of(users).create(declare("User", namespace, name), LIMIT);
      const user = await until(users, [namespace, name], hasReason("NameConflict"));
      t.strictSame(await client.of(secrets).get(ref, LIMIT), before, `${name}: it is unchanged`);
      const patch = (body: object) => asOperator.of(secrets).patch(ref, { body }, LIMIT);
      const refusal = { message: /only connection Secrets/ };
      await t.rejects(patch({ metadata: { labels: { a: "b" } } }), refusal);
      const ownerReferences = [controllerRef(user)];
      if (!isAdmitted) await t.rejects(patch({ metadata: { ownerReferences } }), refusal);
      const renamed = { metadata: { ownerReferences }, data: encodeSecretPatch({ username: "x" }) };
      await t.rejects(patch(renamed), refusal);
    }
  });

  await t.test("a dropped database still waits for the acknowledgement", async (t) => {
    const ref = { namespace: origin, name: "orders" };
    const publishedIn = async (namespace: string, expected: string) => {
      const entriesOf = ({ data }: { data?: Record<string, string> | undefined }) =>
        parseWantedApplications(data?.[APPLICATIONS_KEY])?.databases;
      const { metadata } = await until(databases, [namespace, "orders"], () => true);
      return await until(
        configMaps,
        [namespace, "main-applications"],
        (map) => entriesOf(map)?.some((one) => one.uid === metadata.uid && one.origin === expected),
      );
    };
    await client.of(databases).create(declare("Database", origin, "orders"), LIMIT);
    // The ConfigMap is where the operator notes an agent's report of a drop.
    const { data, metadata } = await publishedIn(origin, "Unknown");
    const text = data?.[APPLICATIONS_KEY]?.replace(
      '"origin":"Unknown"',
      `"origin":"Dropped","droppedAt":"${DROPPED_AT}"`,
    );
    await client.of(configMaps).patch(
      metadata,
      { body: { data: { [APPLICATIONS_KEY]: text } } },
      LIMIT,
    );
    const saved = await until(databases, [origin, ref.name], hasReason("DatabaseDropped"));

    const namespace = await world.namespace("dropped");
    await restore(configMaps, await publishedIn(origin, "Dropped"), namespace);
    await restore(databases, saved, namespace);
    await until(databases, [namespace, ref.name], hasReason("ClusterNotReady"));
    await createCluster(namespace);
    const restored = await until(databases, [namespace, ref.name], hasReason("DatabaseDropped"));
    t.equal(restored.status?.droppedAt, DROPPED_AT);
    await publishedIn(namespace, "Dropped");

    const body = { metadata: { annotations: { [ACKNOWLEDGE_DROP_ANNOTATION]: DROPPED_AT } } };
    await client.of(databases).patch({ ...ref, namespace }, { body }, LIMIT);
    await publishedIn(namespace, "Unknown");
    await until(
      databases,
      [namespace, ref.name],
      ({ metadata }) => !metadata.annotations?.[DROPPED_AT_ANNOTATION],
    );
  });

  await t.test("ChangeCapture with a database is refused only for a new User", async (t) => {
    const namespace = await createCluster("capture");
    const create = (name: string, grants: object[], annotations = {}) => {
      const spec = { cluster: { name: "main" }, grants };
      const user = { ...savedUser, metadata: { name, namespace, annotations }, spec };
      return client.of(users).create({ ...user, status: undefined } as never, LIMIT);
    };
    const narrow = [{ database: "shop", access: "ChangeCapture" }];
    await create("new", narrow);
    await create("restored", narrow, { [SECRET_WRITTEN_ANNOTATION]: "earlier" });
    await create("wide", [{ access: "ChangeCapture" }]);
    await t.rejects(create("bare", [{ access: "ReadOnly" }]), { message: /need a database/ });
    const { status } = await until(users, [namespace, "new"], hasReason("InvalidSpec"));
    t.match(
      findCondition(status?.conditions, "Ready")?.message,
      "{ access: ChangeCapture } beside",
    );
    const listed = ({ data }: { data?: Record<string, string> | undefined }) =>
      parseWantedApplications(data?.[APPLICATIONS_KEY])?.users.map(({ name }) => name) ?? [];
    const list = await until(
      configMaps,
      [namespace, "main-applications"],
      (one) => listed(one).includes("wide"),
    );
    t.strictSame(listed(list), ["restored", "wide"]);
  });
});
