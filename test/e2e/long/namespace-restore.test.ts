// Velero restores a lost namespace in five seeded orders. RESTORE_SEEDS="3 7" selects others.

import t from "tap";
import { s3ForPods } from "../backups.ts";
import { restrictedNamespace } from "../namespace.ts";
import {
  backUpWhileBusy,
  comesBack,
  populate,
  restoresEarlierBackup,
  SEEDS,
} from "../restored-namespace.ts";
import { startVelero, VELERO_BUCKET } from "../velero.ts";

t.test("a namespace comes back without lost rows or repeated work", async (t) => {
  const server = await s3ForPods(t, { buckets: ["backups", VELERO_BUCKET] });
  await startVelero(t, server);
  const database = { namespace: await restrictedNamespace(t, "comes-back"), name: "main" };
  const scene = await populate(t, database, server);
  await backUpWhileBusy(t, scene);
  for (const seed of SEEDS) await comesBack(t, scene, seed);
  await restoresEarlierBackup(t, database);
});
