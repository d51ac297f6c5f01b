// Under a writer and with an archive, three members move to another StorageClass and to half the
// size. A class that provides no volume changes nothing.

import t from "tap";
import { safety } from "../../safety.ts";
import {
  backup,
  getClusterStatus,
  s3ForPods,
  secretsOf,
  storage,
  waitUntilComplete,
} from "../backups.ts";
import { hasShortPause } from "../client-guarantees.ts";
import { condition, getCluster, manifest, sql, waitUntilRight } from "../database.ts";
import { apply, kubectl, patchSpec } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import { runPlugin } from "../run-plugin.ts";
import { createStorageClass, describeClaims, volumes } from "../volume-move.ts";
import { waitFor } from "../wait.ts";
import { everyRowIsEverywhere, startWriter } from "../writer.ts";

const STEP_MS = 300_000;
const LIMIT = { timeout: 1_500_000 };
t.setTimeout(LIMIT.timeout);

t.test("the members move to other volumes", LIMIT, async (t) => {
  const database = { namespace: await restrictedNamespace(t, "volume-move"), name: "main" };
  const inNamespace = (...args: string[]) => kubectl(["-n", database.namespace, ...args]);
  const plugin = (...args: string[]) => runPlugin(database.namespace, args, { limitMs: 900_000 });
  const statefulSetUid = () =>
    inNamespace("get", "statefulset", "main", "-o=jsonpath={.metadata.uid}");
  await createStorageClass(t, "moved");
  await createStorageClass(t, "broken", "example.com/absent");
  const storageProvider = storage(await s3ForPods(t), "keys");
  await apply(
    ...secretsOf(database.namespace),
    manifest(database, {
      ...volumes("2Gi"),
      archive: { storageProvider },
      volumeAutoExpansion: { maxSize: "4Gi" },
    }),
  );
  await waitUntilRight(database, 3, STEP_MS);
  const writer = await startWriter(t, database, { hosts: ["main-primary"], clients: 2 });
  const before = [await describeClaims(database), await statefulSetUid()];

  await patchSpec(database, volumes("100Mi", "broken"));
  t.match(await plugin("move-volumes", "main", "--yes"), { status: 1, stderr: /at\s+least\s+1Gi/ });
  await apply(backup(database, "before", { storageProvider }));
  await waitUntilComplete(database, ["mysqlbackups", "before"], STEP_MS);
  await patchSpec(database, volumes("1Gi", "broken"));
  t.match(await plugin("move-volumes", "main", "--yes", "--timeout=30s"), {
    status: 1,
    stderr: /the test of a volume of 1Gi in the class broken has not finished/,
  });

  await patchSpec(database, volumes("1Gi", "moved"));
  await inNamespace(
    "exec",
    "main-1",
    "-c",
    "mysql",
    "--",
    "mkdir",
    "/var/lib/mysql/data.before-1a2b3c4d",
  );
  t.match(await plugin("move-volumes", "main"), {
    status: 1,
    stdout:
      /volume of main-2 [^]*switchover, delete the volume of main-0[^]*main-1:\S+before-1a2b3c4d/,
    stderr: /add --yes/,
  });
  t.match(condition(await getCluster(database), "Applied"), {
    reason: "VolumeMovePending",
    message: /data-main-0 has 2Gi in the class standard.*kubectl mysql move-volumes main/,
  });
  t.strictSame(
    [await describeClaims(database), await statefulSetUid()],
    before,
    safety("nothing is deleted"),
  );

  await writer.lap();
  const { status, stderr, stdout } = await plugin("move-volumes", "main", "--yes");
  t.match({ status, stdout }, { status: 0, stdout: /all volumes match the spec/ }, { stderr });
  hasShortPause(t, "the move", await writer.lap());
  await waitUntilRight(database, 3, STEP_MS);
  t.match(await describeClaims(database), Array(3).fill(/^moved 1Gi /));
  for (const pod of ["main-0", "main-1", "main-2"]) {
    const state = await sql(database, pod, "SELECT state FROM performance_schema.clone_status");
    t.strictSame(state, ["Completed"], safety(`${pod} is a clone, and not a replay of the logs`));
  }
  t.equal(condition(await getCluster(database), "Applied")?.status, "True");
  t.equal((await getClusterStatus(database)).volumeSize, undefined);
  t.match((await plugin("verify", "main")).stdout, /^Equal: /m);
  const written = await writer.stop();
  await everyRowIsEverywhere(t, database, written);

  const time = new Date().toISOString();
  await waitFor("the archived rows", STEP_MS, async () => {
    const { latest = "" } = (await getClusterStatus(database)).recoveryWindow ?? {};
    return Date.parse(latest) > Date.parse(time) || `the window ends at ${latest}`;
  });
  const copy = { ...database, name: "copy" };
  await apply(
    manifest(copy, { members: 1, initFrom: { backup: { name: "before" }, until: { time } } }),
  );
  await waitUntilRight(copy, 1, STEP_MS);
  await everyRowIsEverywhere(t, copy, written);
});
