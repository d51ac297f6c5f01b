// `kubectl mysql move-volumes` is killed after each of its writes, and another member's Pod is
// deleted during a clone. The repeated command finishes, and no row is lost.

import t from "tap";
import { manifest, waitUntilRight } from "../database.ts";
import { apply, kubectl, patchSpec } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import { runPlugin } from "../run-plugin.ts";
import { createStorageClass, describeClaims, moveWithKills, volumes } from "../volume-move.ts";
import { everyRowIsEverywhere, startWriter } from "../writer.ts";

const LIMIT = { timeout: 1_800_000 };
t.setTimeout(LIMIT.timeout);

t.test("a move that is killed at each step", LIMIT, async (t) => {
  const database = { namespace: await restrictedNamespace(t, "volume-kills"), name: "main" };
  const inNamespace = (...args: string[]) => kubectl(["-n", database.namespace, ...args]);
  await createStorageClass(t, "killed");
  await apply(manifest(database, volumes("2Gi")));
  await waitUntilRight(database, 3, 300_000);
  const writer = await startWriter(t, database, { hosts: ["main-primary"], clients: 2 });

  await patchSpec(database, volumes("1Gi", "killed"));
  const writes = await moveWithKills(t, database, async (write) => {
    if (write.includes("main-2/eviction")) {
      await inNamespace("delete", "pod", "main-1", "--wait=false");
    }
  });
  t.equal(writes.filter((write) => /persistentvolumeclaims|eviction/.test(write)).length, 6);
  await waitUntilRight(database, 3, 300_000);
  t.match(await describeClaims(database), Array(3).fill(/^killed 1Gi /));
  const comparison = await runPlugin(database.namespace, ["verify", "main"], { limitMs: 300_000 });
  t.match(comparison.stdout, /^Equal: /m);
  await everyRowIsEverywhere(t, database, await writer.stop());
});
