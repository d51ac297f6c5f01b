// Volumes are expanded with the spec. Deleting a Cluster keeps or deletes them according to its
// current deletionPolicy, even with foreground deletion or while it is paused.

import t from "tap";
import { safety } from "../safety.ts";
import { type Database, manifest, sql, waitUntilRight } from "./database.ts";
import { IN_PLACE, untilApplied } from "./day-two.ts";
import { apply, kubectl, patchSpec } from "./kubectl.ts";
import { restrictedNamespace } from "./namespace.ts";
import { quantityValue } from "../../src/api/quantity.ts";
import { waitFor } from "./wait.ts";

t.test("volumes expand online, and are kept or deleted according to deletionPolicy", async (t) => {
  const namespace = await restrictedNamespace(t, "deletion");
  const [kept, gone]: Database[] = [{ namespace, name: "kept" }, { namespace, name: "gone" }];
  const spec = { members: 1, deletionPolicy: "Delete" };
  const inNamespace = (...args: string[]) => kubectl(["-n", namespace, ...args]);
  const erase = async (name: string) => {
    const how = ["--cascade=foreground", "--timeout=120s"];
    await kubectl(["-n", namespace, "delete", "mysqlcluster", name, ...how], { limitMs: 130_000 });
  };
  const claims = async () =>
    (await inNamespace("get", "pvc", "-o", "name")).trim().split("\n").sort();
  const untilNoPods = (name: string) =>
    waitFor(`the end of ${name}'s Pods`, 120_000, async () => {
      const pods = await inNamespace("get", "pods", "-o", "name");
      return !pods.includes(`pod/${name}-`) || pods;
    });

  await apply(manifest(kept!, spec), manifest(gone!, spec));
  await waitUntilRight(kept!, 1);
  await waitUntilRight(gone!, 1);
  await sql(kept!, "kept-0", "CREATE USER kept");

  const size =
    '{"spec":{"volumeClaimTemplate":{"spec":{"resources":{"requests":{"storage":"2Gi"}}}}}}';
  const since = await sql(kept!, "kept-0", "SHOW STATUS LIKE 'Uptime'");
  await inNamespace("patch", "mysqlcluster", "kept", "--type=merge", "-p", size);
  await waitFor("a larger volume", 120_000, async () => {
    const column = "-o=jsonpath={.status.capacity.storage}";
    const capacity = await inNamespace("get", "pvc", "data-kept-0", column);
    return quantityValue(capacity) === 2 * 2 ** 30 || capacity;
  });
  const uptime = await sql(kept!, "kept-0", "SHOW STATUS LIKE 'Uptime'");
  // Guarantee: volume-expansion
  t.ok(
    secondsOf(uptime) >= secondsOf(since),
    "the volume is expanded without a restart",
  );
  await waitUntilRight(kept!, 1);

  await patchSpec(gone!, { stopped: true });
  await untilNoPods("gone");
  const taken = await IN_PLACE["root's password"](gone!);
  await patchSpec(gone!, { stopped: false });
  await untilApplied(gone!, 120_000, taken);
  t.pass("a password that was changed while the Cluster was stopped takes effect");

  // Paused, the operator carries out no change of the spec.
  await inNamespace(
    "patch",
    "mysqlcluster",
    "kept",
    "--type=merge",
    "-p",
    '{"spec":{"paused":true}}',
  );
  const retain = '{"spec":{"deletionPolicy":"Retain"}}';
  await inNamespace("patch", "mysqlcluster", "kept", "--type=merge", "-p", retain);
  await erase("kept");
  await untilNoPods("kept");
  await erase("gone");
  await untilNoPods("gone");
  await waitFor("the end of one claim", 60_000, async () => {
    const left = await claims();
    return left.length === 1 || left.join();
  });
  const left = ["persistentvolumeclaim/data-kept-0"];
  // Guarantee: deletion-policy
  t.strictSame(await claims(), left, safety("volumes follow deletionPolicy"));

  await apply(manifest(kept!, { members: 1 }));
  await waitUntilRight(kept!, 1);
  const found = await sql(kept!, "kept-0", "SELECT user FROM mysql.user WHERE user = 'kept'");
  t.strictSame(found, ["kept"], safety("a new Cluster of that name finds the data"));

  // By the default memory request, and by the grown claim instead of the 1Gi of this spec.
  await waitFor("a message cache of 128 MiB and log files of about 32 MiB", 30_000, async () => {
    const sizes = "SELECT @@group_replication_message_cache_size >> 20, @@max_binlog_size >> 20";
    const [row = ""] = await sql(kept!, "kept-0", sizes);
    return /^128\t3[0-2]$/.test(row) || row;
  });
});

function secondsOf([row = ""]: readonly string[]): number {
  return Number(row.split("\t")[1]);
}
