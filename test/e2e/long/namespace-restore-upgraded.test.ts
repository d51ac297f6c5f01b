// Release 0.5.0 creates and finishes the objects. After the operator's upgrade, Velero copies the
// namespace beside its original, and then restores it in the orders of namespace-restore.test.ts.

import { createHash } from "node:crypto";
import t, { type Test } from "tap";
import { RECORD_ANNOTATION } from "../../../src/api/labels.ts";
import type { KubeObject } from "../../../src/kube/object.ts";
import { safety } from "../../safety.ts";
import { getObject, readSecret, untilReason } from "../applications.ts";
import { s3ForPods, storage, storedIn } from "../backups.ts";
import { manifest, waitUntilRight } from "../database.ts";
import { apply, kubectl } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import {
  backUpWhileBusy,
  comesBack,
  listBackups,
  populate,
  repeatsNothing,
  restoresEarlierBackup,
  type Scene,
  SEEDS,
} from "../restored-namespace.ts";
import { restartOnVolumes } from "../older-release.ts";
import { restoreNamespace, startVelero, VELERO_BUCKET } from "../velero.ts";
import { hasTakenOver, install, releasedVersion, TODAY } from "../versions.ts";
import { waitFor } from "../wait.ts";

/** The original's agent keeps rewriting these records of its archive. */
const REWRITTEN = /\/logs\/[^/]+\/(alive|check|choices|backup|pruned)$/;

/** By path, a hash of each stored object. */
function storedObjects({ server }: Scene): Map<string, string> {
  const hashOf = (text: string): string => createHash("sha256").update(text).digest("hex");
  const places = [...storedIn({ ...server, folder: `${server.folder}/backups` })];
  return new Map(
    places.map(({ text, where }) => [where, REWRITTEN.test(where) ? "" : hashOf(text)]),
  );
}

/** The copy gets its data as the manual says, applies retention, and loses all its Backups. */
async function copyLeavesOriginalAlone(t: Test, scene: Scene): Promise<void> {
  const { namespace } = scene.database;
  const before = storedObjects(scene);
  const copy = { ...scene.database, namespace: await restrictedNamespace(t, "beside") };
  await restoreNamespace(namespace, {
    namespaceMapping: { [namespace]: copy.namespace },
    excludedResources: ["persistentvolumeclaims"],
  });
  await repeatsNothing(t, { ...scene, database: copy });
  const inCopy = ["-n", copy.namespace, "delete"];
  await kubectl([...inCopy, "mysqlclusters", "--all", "--cascade=foreground"], {
    limitMs: 120_000,
  });
  await kubectl([...inCopy, "persistentvolumeclaims", "--all"]);
  const archive = { storageProvider: storage(scene.server, "keys") };
  await apply(manifest(copy, { members: 1, archive, initFrom: { backup: { name: "earlier" } } }));
  await waitUntilRight(copy, 1, 240_000);
  await untilReason(copy, "mysqlusers/shop");
  const { values } = await readSecret(copy, "shop-connection");
  t.equal(values["host"], "main-primary.beside.svc", safety("its clients stay in the copy"));
  const everyMinute = JSON.stringify({ spec: { schedule: "@every 1m" } });
  await kubectl([
    "-n",
    copy.namespace,
    "patch",
    "mysqlbackupschedule/often",
    "--type=merge",
    "-p",
    everyMinute,
  ]);
  await waitFor("the copy's own Backup, and its retention", 240_000, async () => {
    const own = (await listBackups(copy)).filter(({ metadata, status }) =>
      status?.outcome && !scene.locations.has(metadata.name)
    );
    const schedule = await getObject<{ status: object }>(copy, "mysqlbackupschedules/often");
    const status = JSON.stringify(schedule.status);
    return own.length > 0 && status.includes("Retention leaves") || status;
  });
  await kubectl([...inCopy, "mysqlbackupschedules,mysqlbackups", "--all"], { limitMs: 240_000 });
  await kubectl([...inCopy, "mysqlclusters", "--all"]);

  const after = storedObjects(scene);
  const touched = [...before].filter(([path, hash]) => after.get(path) !== hash);
  t.ok(before.size > scene.locations.size, `the original has ${before.size} stored objects`);
  t.strictSame(touched, [], safety("the copy has neither removed nor changed one"));
}

t.test("objects of 0.5.0 are as safe after the operator's upgrade", async (t) => {
  const released = await releasedVersion("0.5.0");
  t.teardown(() => install(TODAY));
  await install(released);
  const server = await s3ForPods(t, { buckets: ["backups", VELERO_BUCKET] });
  await startVelero(t, server);
  const database = { namespace: await restrictedNamespace(t, "upgraded"), name: "main" };
  const scene = await populate(t, database, server);

  await install(TODAY);
  await restartOnVolumes(database);
  await hasTakenOver(TODAY, database);
  await waitUntilRight(database, 1);
  await waitFor("the records of the finished work", 60_000, async () => {
    const { items } = await getObject<{ items: KubeObject[] }>(database, "mysqlrestores");
    return [...items, ...await listBackups(database)].find(({ metadata }) =>
      !metadata.annotations?.[RECORD_ANNOTATION]
    )?.metadata.name ?? true;
  });
  await backUpWhileBusy(t, scene);
  await copyLeavesOriginalAlone(t, scene);
  for (const seed of SEEDS) await comesBack(t, scene, seed);
  await restoresEarlierBackup(t, database);
});
