// Three members with an archive take 3 GB of changes on volumes of 2Gi while one of them is away. Its logs are kept until
// the volumes are at risk, it returns by a clone, and the archive restores every change.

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
import {
  CHECKSUM,
  churn,
  eventsOf,
  logBytes,
  nothingWasKilledOrFull,
  prepareChurn,
  SHARE_BYTES,
  SMALL,
} from "../churn.ts";
import { manifest, primaryOf, secondariesOf, sql, waitUntilRight } from "../database.ts";
import { nodeOf } from "../faults.ts";
import { apply, kubectl } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import { waitFor } from "../wait.ts";

t.test("heavy writes with an absent member fill no volume and leave no gap in the archive", async (t) => {
  const storageProvider = storage(await s3ForPods(t), "keys");
  const namespace = await restrictedNamespace(t, "churn-archive");
  const [database, restored] = [{ namespace, name: "main" }, { namespace, name: "again" }];
  const archive = { storageProvider, intervalSeconds: 2 };
  await apply(...secretsOf(namespace), manifest(database, { ...SMALL, archive }));
  await waitUntilRight(database, 3, 300_000);
  const primary = await primaryOf(database);
  const [away = "", staying = ""] = await secondariesOf(database);
  await prepareChurn(database, primary);
  await apply(backup(database, "before", { storageProvider }));
  await waitUntilComplete(database, ["mysqlbackups", "before"], 300_000);

  // Its volume is on that node, so the new Pod stays Pending.
  const node = await nodeOf(database, away);
  await kubectl(["cordon", node]);
  t.teardown(() => kubectl(["uncordon", node]));
  await kubectl(["-n", namespace, "delete", "pod", away], { limitMs: 150_000 });
  const reported = (pattern: string) =>
    waitFor(pattern, 90_000, async () => {
      const events = await eventsOf(database);
      return new RegExp(pattern).test(events) || events;
    });

  await churn(database, primary, 800);
  await reported(`BinaryLogsRetained: .*${away} still needs`);
  t.ok(await logBytes(database, staying) > SHARE_BYTES, "a secondary keeps the logs too");
  await churn(database, primary, 2200);
  await reported(`BinaryLogsPurged: .*${away} rejoins by cloning`);
  const written = Date.now();
  const expected = await sql(database, primary, CHECKSUM);
  t.match(expected, [/^3000\t/], safety("every update is there"));
  await nothingWasKilledOrFull(t, database);
  t.notMatch(await eventsOf(database), /BinaryLogsPurged: .*the archive/, "the archive lost none");

  await kubectl(["uncordon", node]);
  await waitFor("the archive to have the last write", 180_000, async () => {
    const { latest = "" } = (await getClusterStatus(database)).recoveryWindow ?? {};
    return Date.parse(latest) > written || latest;
  });
  // A restore downloads all logs before it replays them.
  const volumeClaimTemplate = { spec: { resources: { requests: { storage: "8Gi" } } } };
  const initFrom = { backup: { name: "before" }, until: { latest: true } };
  await apply(manifest(restored, { members: 1, volumeClaimTemplate, initFrom }));
  await waitUntilRight(database, 3, 400_000);
  t.strictSame(await sql(database, away, CHECKSUM), expected, safety("the member has every row"));
  await waitUntilRight(restored, 1, 900_000);
  t.strictSame(await sql(restored, "again-0", CHECKSUM), expected, safety("the restore is exact"));
});
