// Sidecars, volumes and environment on a running Cluster: a sidecar that cannot start restarts no
// member, one that breaks later costs no writes, and Jobs still end.

import t from "tap";
import { backup, s3ForPods, secretsOf, storage, waitUntilComplete } from "../backups.ts";
import {
  getCluster,
  manifest,
  primaryOf,
  secondariesOf,
  sql,
  uids,
  waitUntilRight,
} from "../database.ts";
import { SERVER, untilApplied, untilTold } from "../day-two.ts";
import { killServer } from "../faults.ts";
import { apply, kubectl, patchSpec } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import { requestPrimary } from "../pools.ts";
import { waitFor } from "../wait.ts";
import { everyRowIsEverywhere, startWriter } from "../writer.ts";

t.setTimeout(1_800_000);
const LIMIT_MS = 400_000;
const s3 = await s3ForPods(t);
const namespace = await restrictedNamespace(t, "extensions");
const database = { namespace, name: "main" };
const run = (...args: string[]) => kubectl(["-n", namespace, ...args]);

await apply(...secretsOf(namespace), manifest(database));
await waitUntilRight(database, 3, LIMIT_MS);
const image = `${SERVER}:${(await getCluster(database)).spec["version"]}`;
const scratch = [{ name: "scratch", mountPath: "/scratch" }];
const sidecar = {
  name: "side",
  image,
  command: [
    "/bin/sh",
    "-c",
    "trap exit TERM; until [ -e /scratch/broken ]; do sleep 1; done; exit 1",
  ],
  resources: { requests: { cpu: 0.01 } },
  volumeMounts: scratch,
};
const volumes = [{ name: "scratch", emptyDir: {} }];

await t.test("a sidecar that cannot start restarts no member", async (t) => {
  const before = await uids(database);
  await patchSpec(database, { volumes, sidecars: [{ ...sidecar, image: "localhost/missing:1" }] });
  await untilTold(database, /container side is waiting: (ErrImage|ImagePull)/);
  await patchSpec(database, { sidecars: [{ ...sidecar, command: ["/missing"] }] });
  await untilTold(database, /preflight check failed: .*side.*missing/);
  t.strictSame(await uids(database), before);
});

await t.test("members get the sidecars, volumes and environment, and Jobs get no sidecar", async (t) => {
  await patchSpec(database, {
    sidecars: [sidecar],
    server: { env: [{ name: "TZ", value: "XYZ-3" }], volumeMounts: scratch },
    serviceAccountMetadata: { annotations: { "example.com/role": "r" } },
  });
  await untilApplied(database, LIMIT_MS);
  t.strictSame(await sql(database, "main-0", "SELECT @@system_time_zone"), ["XYZ"]);
  t.match(await run("get", "serviceaccount/main-agent", "-o", "yaml"), "example.com/role: r");
  await apply(backup(database, "full", { storageProvider: storage(s3, "keys") }));
  await waitUntilComplete(database, ["mysqlbackups", "full"], LIMIT_MS);
  t.notMatch(await run("get", "jobs", "-o", "jsonpath={..containers[*].name}"), "side");
});

await t.test("a switchover away from a primary with a broken sidecar refuses no client", async (t) => {
  const first = await primaryOf(database);
  await run("exec", first, "-c", "mysql", "--", "touch", "/scratch/broken");
  await waitFor("the readiness override", LIMIT_MS, async () => {
    const service = await run("get", "service/main-primary", "-o", "yaml");
    return service.includes("publishNotReadyAddresses: true") || "it is not set";
  });
  const [target = ""] = await secondariesOf(database);
  await requestPrimary(database, target);
  await waitFor(
    "the switchover",
    LIMIT_MS,
    async () => await primaryOf(database) === target || first,
  );
  const log = await run("logs", first, "-c", "agent");
  t.match(log, "clients moved to the future primary");
  t.notMatch(log, "does not reach the member");
});

await t.test("sidecars that break cost no writes, even across a failover", async (t) => {
  for (const pod of (await uids(database)).keys()) {
    await run("exec", pod, "-c", "mysql", "--", "touch", "/scratch/broken");
  }
  await waitFor("three warnings", LIMIT_MS, async () => {
    const warnings = await run("get", "mysqlcluster/main", "-o", "jsonpath={.status.warnings}");
    return ["0", "1", "2"].every((n) => warnings.includes(`main-${n} runs, but`)) || warnings;
  });
  const first = await primaryOf(database);
  await killServer(database, first);
  await waitFor("a failover", LIMIT_MS, async () => await primaryOf(database) !== first || first);
  const writer = await startWriter(t, database, { hosts: ["main-primary"], clients: 1 });
  const written = await writer.stop();
  await patchSpec(database, { sidecars: null });
  await untilApplied(database, LIMIT_MS);
  await everyRowIsEverywhere(t, database, written);
});
