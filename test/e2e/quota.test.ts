// A change that a ResourceQuota or a LimitRange refuses stops no member and fails no write, and it
// finishes once the obstacle is gone. integration/operator-refusals.test.ts has further obstacles.

import t from "tap";
import { quantityValue } from "../../src/api/quantity.ts";
import { read } from "./api.ts";
import { type Database, manifest, uids } from "./database.ts";
import { resizeVolumes, ROLLED, untilApplied, untilTold } from "./day-two.ts";
import { apply, kubectl, patchSpec } from "./kubectl.ts";
import { restrictedNamespace } from "./namespace.ts";
import { serverPids } from "./processes.ts";
import { waitFor } from "./wait.ts";
import { everyRowIsEverywhere, startWriter } from "./writer.ts";

const LIMIT_MS = 240_000;
const MIB = 2 ** 20;
const volumeClaimTemplate = { spec: { resources: { requests: { storage: "1Gi" } } } };
const requesting = (memory: string) => ({ server: { requests: { cpu: "100m", memory } } });

/** Returns what the namespace uses, once the quota is in force. */
async function setQuota({ namespace }: Database, bytes: number): Promise<number> {
  const spec = { hard: { "requests.memory": String(bytes), "requests.storage": "4Gi" } };
  const metadata = { name: "team", namespace };
  await apply({ apiVersion: "v1", kind: "ResourceQuota", metadata, spec });
  let used = 0;
  await waitFor("the quota's status", 60_000, async () => {
    type Quota = { status?: Partial<Record<"hard" | "used", Record<string, string>>> };
    const { status } = await read<Quota>(`/api/v1/namespaces/${namespace}/resourcequotas/team`);
    used = quantityValue(status?.used?.["requests.memory"] ?? 0) ?? 0;
    const hard = quantityValue(status?.hard?.["requests.memory"] ?? 0);
    return used > 0 && hard === bytes || JSON.stringify(status ?? {});
  });
  return used;
}

t.jobs = 2;
for (const members of [1, 3]) {
  t.test(`a refused resize pauses no write with ${members} member(s)`, async (t) => {
    const namespace = await restrictedNamespace(t, `quota-${members}`);
    const database: Database = { namespace, name: "main" };
    const resources = requesting("600Mi");
    await apply(manifest(database, { members, resources, volumeClaimTemplate }));
    await untilApplied(database, LIMIT_MS);
    const writer = await startWriter(t, database, { hosts: ["main-primary"], clients: 1 });
    const servers = await serverPids(database);
    const pods = await uids(database);
    const used = await setQuota(database, 100_000 * MIB);
    await setQuota(database, used + 10 * MIB);

    await patchSpec(database, { resources: requesting("700Mi") });
    await untilTold(database, /would refuse a new Pod: .*exceeded quota: team/);
    await apply({
      apiVersion: "v1",
      kind: "LimitRange",
      metadata: { name: "team", namespace },
      spec: { limits: [{ type: "Pod", max: { memory: "650Mi" } }] },
    });
    await untilTold(database, /would refuse a new Pod: .*maximum memory usage per Pod/);
    t.strictSame(await uids(database), pods, "every member keeps its Pod");

    await setQuota(database, used + members * 100 * MIB);
    await kubectl(["-n", namespace, "delete", "limitrange", "team"]);
    await untilApplied(database, LIMIT_MS);
    t.strictSame(await serverPids(database), servers, "the resize needed no restart");
    const { failed, longestGapMs } = await writer.report();
    t.equal(failed, 0, `no write failed, and the longest gap was ${longestGapMs} ms`);

    // The quota is now full, so neither a dry run nor the preflight Pod fits beside the members.
    await untilApplied(database, LIMIT_MS, await ROLLED["kubectl rollout restart"](database));
    await everyRowIsEverywhere(t, database, await writer.stop());

    await resizeVolumes(database, "5Gi");
    await untilTold(
      database,
      /exceeded quota: team, .*; raise ResourceQuota team, or .* back to 1Gi/,
    );
  });
}
