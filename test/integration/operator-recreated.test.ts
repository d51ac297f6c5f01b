// Backups, Restores and Jobs that a backup tool creates again, on a real API server with the shipped
// permissions. There is no node, so the test runs each Job's command on a folder.

import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import process from "node:process";
import t from "tap";
import { clusterStorageRoot } from "../../src/api/backup/log-archive.ts";
import { findCondition } from "../../src/api/conditions.ts";
import { backups, backupSchedules, restores } from "../../src/api/group.ts";
import { type Job, jobs, type Pod, pods, secrets } from "../../src/api/kinds.ts";
import { RECORD_ANNOTATION, RELEASED_POD_ANNOTATION } from "../../src/api/labels.ts";
import { formatTime } from "../../src/base/clock.ts";
import { withoutGate } from "../../src/controllers/jobs/gate.ts";
import type { KubeObject } from "../../src/kube/object.ts";
import { FolderStore } from "../../src/objectstore/folder.ts";
import { putJsonObject } from "../../src/objectstore/records.ts";
import { safety } from "../safety.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

const LIMIT_MS = 60_000;
const apiVersion = "mysql.oracle.com/v1alpha1";
const s3 = { bucket: "b", credentialsSecret: { name: "keys" } };
const spec = { cluster: { name: "main" }, storageProvider: { s3 } };
const volumeClaimTemplate = { spec: { resources: { requests: { storage: "1Gi" } } } };
const statusPatch = (status: object) => ({ body: { status }, subresource: "status" });

/** What a backup tool keeps of an object. */
function copyOf<T extends KubeObject>(object: T, changes: object = {}): T {
  const { metadata: { annotations, labels, name, namespace }, status: _, ...rest } = object as T & {
    status?: object;
  };
  const copy = structuredClone({ ...rest, metadata: { annotations, labels, name, namespace } });
  Object.assign(copy.metadata, changes);
  if (object.kind === "Job") {
    const { spec } = copy as unknown as Job;
    delete spec.selector;
    for (const key of ["controller-uid", "batch.kubernetes.io/controller-uid"]) {
      delete spec.template.metadata?.labels?.[key];
    }
  }
  return copy as T;
}

t.setTimeout(400_000);

t.test("recreated objects repeat no work", async (t) => {
  const world = await World.start(t);
  const { client } = world;
  const home = t.testdir({ store: {} });
  const store = new FolderStore(`${home}/store`);
  const prepare = async (namespace: string) => {
    await world.namespace(namespace);
    for (const name of ["keys", "new-keys"]) {
      const stringData = { accessKey: "a", secretKey: "s" };
      const metadata = { namespace, name };
      await client.of(secrets).create(
        { apiVersion: "v1", kind: "Secret", metadata, stringData },
        LIMIT,
      );
    }
    return await world.create(namespace, { volumeClaimTemplate });
  };
  const root = clusterStorageRoot("", (await prepare("db")).metadata);
  await prepare("copy");
  const named = (name: string, namespace = "db") => ({ namespace, name });
  const until = async <T>(what: string, read: () => Promise<T | undefined | false>) => {
    let found: T | undefined | false;
    await waitFor(what, LIMIT_MS, async () => Boolean(found = await read()) || "not yet");
    return found as T;
  };
  const untilReason = (type: never, ref: ReturnType<typeof named>, reason: string) =>
    until(`${ref.name} is ${reason}`, async () => {
      const { status } = await client.of(type as typeof backups).get(ref, LIMIT) ?? {};
      const condition = findCondition(status?.conditions, "Complete");
      return condition?.reason === reason && { ...status, message: condition.message };
    });
  const podsOf = async (job: string, namespace: string) =>
    (await world.list(pods, namespace)).filter(({ metadata }) =>
      metadata.name.startsWith(`${job}-`)
    );
  const run = ({ metadata, spec }: Pod) => {
    const [{ args = [], env = [] }] = spec.containers as [Pod["spec"]["containers"][0]];
    const fields: Record<string, string | undefined> = {
      "metadata.uid": metadata.uid,
      [`metadata.annotations['${RELEASED_POD_ANNOTATION}']`]:
        metadata.annotations?.[RELEASED_POD_ANNOTATION] ?? "",
    };
    const variables = env.map(({ name, value, valueFrom }) => [
      name,
      value ?? fields[valueFrom?.fieldRef?.fieldPath ?? ""] ?? "main-0",
    ]);
    return spawnSync(process.execPath, [
      "src/main.ts",
      ...args.slice(0, -1),
      JSON.stringify({ persistentVolumeClaim: { claimName: "c" } }),
      `--backups-directory=${home}/store`,
      `--result-file=${home}/result`,
    ], { env: Object.fromEntries(variables), timeout: LIMIT_MS, encoding: "utf8" });
  };
  const untilReleased = (job: string, namespace: string) =>
    until(
      `a Pod of ${job} is released`,
      async () => (await podsOf(job, namespace)).find((pod) => !pod.spec.schedulingGates?.length),
    );
  const finish = async (job: string, namespace: string) => {
    const pod = await untilReleased(job, namespace);
    const { status: exitCode, stderr } = run(pod);
    if (exitCode !== 0) throw new Error(stderr);
    const terminated = { exitCode, message: readFileSync(`${home}/result`, "utf8") };
    const container = { name: "inspect", image: "x", imageID: "x", ready: false, restartCount: 0 };
    const containerStatuses = [{ ...container, state: { terminated } }];
    await client.of(pods).patch(
      pod.metadata,
      statusPatch({ phase: "Succeeded", containerStatuses }),
      LIMIT,
    );
  };

  // These objects finished under release 0.5.0, which wrote no record.
  const now = formatTime(Date.now());
  const conditions = [
    { type: "Complete", status: "True", reason: "Stored", message: "", lastTransitionTime: now },
  ];
  const path = `${root}/backups/20260301T030000Z-11111111`;
  const location = `${path}-22222222`;
  await client.of(backups).create(
    { apiVersion, kind: "Backup", metadata: named("march"), spec },
    LIMIT,
  );
  const stored = { conditions, path, outcome: { location }, timeCompleted: now, size: "1 GiB" };
  await client.of(backups).patch(named("march"), statusPatch(stored), LIMIT);
  await client.of(restores).create({
    apiVersion,
    kind: "Restore",
    metadata: named("back"),
    spec: { cluster: { name: "main" }, backup: { name: "march" } },
  }, LIMIT);
  await client.of(restores).patch(named("back"), statusPatch({ conditions }), LIMIT);
  const completedAt = "2026-03-01T03:05:00Z";
  const record = {
    ...{ format: 1, madeBy: "0.5.0", cluster: "db/main", backup: "march", instance: "main-1" },
    ...{ serverVersion: "9.7.4", gtidExecuted: "", copiedAt: completedAt, completedAt },
    ...{ chunkBytes: 1, folders: [], files: [], chunks: [] },
  };
  await putJsonObject(store, { key: `${location}/manifest.json`, record }, LIMIT);

  world.operator(t);
  const untilRecorded = <T extends KubeObject>(read: () => Promise<T | undefined>) =>
    until("the record", async () => {
      const object = await read();
      return object?.metadata.annotations?.[RECORD_ANNOTATION] !== undefined && object;
    });
  const march = await untilRecorded(() => client.of(backups).get(named("march"), LIMIT));
  const back = await untilRecorded(() => client.of(restores).get(named("back"), LIMIT));

  await t.test("a Restore is refused", async (t) => {
    await client.of(restores).create(copyOf(back, { namespace: "copy" }), LIMIT);
    const labelled = { name: "old", annotations: {}, labels: { "velero.io/restore-name": "r" } };
    await client.of(restores).create(copyOf(back, labelled), LIMIT);
    for (const ref of [named("back", "copy"), named("old")]) {
      const { message } = await untilReason(restores as never, ref, "Refused");
      t.match(message, RECORD_ANNOTATION);
      t.strictSame(await world.list(jobs, ref.namespace), [], safety("it has no Job"));
    }
  });

  await t.test("a Backup gets its status back from the record and the manifest", async (t) => {
    await client.of(backups).create(copyOf(march, { namespace: "copy" }), LIMIT);
    const pod = await untilReleased("march-check", "copy");
    t.equal(
      (await client.of(backups).get(named("march", "copy"), LIMIT))?.status?.outcome,
      undefined,
    );
    const recreated = await client.of(pods).create(copyOf(pod, named("recreated")), LIMIT);
    t.match(
      run(recreated),
      { status: 2, stderr: /copy of a Job's Pod/ },
      safety("a Pod's copy exits"),
    );
    await finish("march-check", "copy");
    t.match(await untilReason(backups as never, named("march", "copy"), "Stored"), {
      path,
      outcome: { location },
      size: "1 GiB",
      timeCompleted: completedAt,
    });
  });

  await t.test("a renamed, forged or unfinished Backup is refused", async (t) => {
    const create = (name: string, record?: object) => {
      const annotations = { [RECORD_ANNOTATION]: JSON.stringify({ uid: "u", name, ...record }) };
      return client.of(backups).create(
        copyOf(march, { name, ...record && { annotations } }),
        LIMIT,
      );
    };
    await create("renamed");
    await create("unfinished", {});
    await create("forged", { status: stored });
    await finish("forged-check", "db");
    const causes = {
      renamed: /mysql.oracle.com\/record .* the original has the name march/,
      unfinished: /records no complete backup/,
      forged: /belongs to another Backup/,
    };
    for (const [name, cause] of Object.entries(causes)) {
      const { message, outcome, path } = await untilReason(
        backups as never,
        named(name),
        "Refused",
      );
      t.match(message, cause);
      t.strictSame([path, outcome], [undefined, undefined], safety("it names no data"));
    }
  });

  await t.test("a Job's copy starts nothing, and frees its name", async (t) => {
    const job = (await client.of(jobs).get(named("march-check", "copy"), LIMIT))!;
    const isReleased = async () =>
      (await podsOf("march-check", "db")).some(({ spec }) => !spec.schedulingGates);
    await client.of(jobs).create(copyOf(job, { namespace: "db" }), LIMIT);
    await until("the copy is gone", async () => {
      if (await isReleased()) throw new Error("the copy's Pod was released");
      return await client.of(jobs).get(named("march-check"), LIMIT) === undefined;
    });

    const ownerReferences = [{
      apiVersion,
      kind: "Restore",
      name: "back",
      uid: back.metadata.uid,
      controller: true,
    }];
    const old = withoutGate(copyOf(job, { ...named("back-load"), ownerReferences }));
    old.spec.activeDeadlineSeconds = 1;
    delete old.spec.template.metadata?.labels;
    await client.of(jobs).create(old, LIMIT);
    const failed = await until("the failed Job is changed", async () => {
      const found = await client.of(jobs).get(named("back-load"), LIMIT);
      return found?.spec.parallelism === 0 && found;
    });
    t.match(
      failed.status?.conditions?.at(-1),
      { type: "Failed" },
      "a copy of a 0.5.0 Job has no Pod",
    );
  });

  await t.test("only the names of a Backup's Secrets can change", async (t) => {
    const edit = (spec: object) =>
      client.of(backups).patch(named("march"), { body: { spec } }, LIMIT);
    const credentialsSecret = { name: "new-keys" };
    const changes = [
      ...["bucket", "endpoint", "prefix", "region", "serviceAccountName", "caBundle"]
        .map((field) => ({ storageProvider: { s3: { [field]: "other", credentialsSecret } } })),
      { storageProvider: { s3: { proxy: "http://other" } } },
      { storageProvider: { s3: { credentialsSecret: null } } },
      { storageProvider: { s3: null, persistentVolumeClaim: { claimName: "other" } } },
      { cluster: { name: "other" } },
      { executor: { physical: {} } },
    ];
    for (const change of changes) {
      await t.rejects(edit(change), { message: /immutable/ }, JSON.stringify(change));
    }

    const labels = { "backup-schedule": "nightly" };
    await client.of(backups).patch(named("march"), { body: { metadata: { labels } } }, LIMIT);
    const backupTemplate = { ...spec, storageProvider: { s3: { ...s3, credentialsSecret } } };
    await client.of(backupSchedules).create({
      apiVersion,
      kind: "BackupSchedule",
      metadata: named("nightly"),
      spec: { schedule: "@daily", suspend: true, backupTemplate },
    }, LIMIT);
    const followed = await until("the Backup follows its schedule", async () => {
      const found = await client.of(backups).get(named("march"), LIMIT);
      return found?.spec?.storageProvider.s3?.credentialsSecret?.name === "new-keys" &&
        found.status?.observedGeneration === found.metadata.generation && found;
    });
    t.equal(followed.status?.outcome?.location, location);
  });
});
