// Changes that cannot work: no member is restarted, the condition gives the cause, and reverting
// the change clears it. Volumes that cannot be expanded block no other change, and are expanded
// under load once that is possible.

import t, { type Test } from "tap";
import { checkedLoad } from "../client-guarantees.ts";
import { type Database, manifest, uids } from "../database.ts";
import {
  resizeVolumes,
  ROLLED,
  untilApplied,
  untilTold,
  WITH_MY_CNF,
  writeMyCnf,
} from "../day-two.ts";
import { apply, kubectl, patchSpec } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import { lives } from "../versions.ts";
import { waitFor } from "../wait.ts";

type Step = (database: Database) => Promise<unknown>;
const spec = (fields: object): Step => (database) => patchSpec(database, fields);

const RIGHT_MS = 240_000;
const GOES_ON_MS = 30_000;
const CHANGES: readonly { what: string; make: Step; back: Step; says: RegExp }[] = [
  {
    what: "a typo in my.cnf",
    make: (database) => writeMyCnf(database, "max_conections = 200"),
    back: (database) => writeMyCnf(database, ""),
    says: /unknown variable 'max_conections/,
  },
  {
    what: "an option that this version does not know",
    make: spec({ mysqld: { query_cache_size: 0 } }),
    back: spec({ mysqld: null }),
    says: /unknown variable 'query_cache_size/,
  },
  {
    what: "an image that does not exist",
    make: spec({ repository: "localhost/no-such-server" }),
    back: spec({ repository: null }),
    says: /no-such-server.*(not found|pull|resolve)/i,
  },
  {
    what: "a request that no node can hold",
    make: spec({ resources: { server: { requests: { memory: "9000Gi" } } } }),
    back: spec({ resources: null }),
    says: /memory/,
  },
];

t.test("impossible changes are reported and restart no member", async (t) => {
  const database: Database = { namespace: await restrictedNamespace(t, "refusals"), name: "main" };
  const volumeClaimTemplate = {
    metadata: { name: "data" },
    spec: { resources: { requests: { storage: "2Gi" } } },
  };
  await writeMyCnf(database, "");
  await apply(manifest(database, { ...WITH_MY_CNF, volumeClaimTemplate }));
  await untilApplied(database, RIGHT_MS);
  const load = await checkedLoad(t, database);
  const before = await uids(database);
  for (const { what, make, back, says } of CHANGES) {
    await make(database);
    await untilTold(database, says);
    t.strictSame(await uids(database), before, `${what} restarts no member`);
    const start = Date.now();
    await back(database);
    await untilApplied(database, GOES_ON_MS);
    t.pass(
      `${what}: healthy again ${((Date.now() - start) / 1000).toFixed(1)} s after it was undone`,
    );
  }
  t.strictSame(await uids(database), before, "reverting the changes restarts no member");
  await volumes(t, database);
  await load.end();
});

async function volumes(t: Test, database: Database): Promise<void> {
  const allow = (allowVolumeExpansion: boolean) =>
    kubectl(["patch", "storageclass/standard", "-p", JSON.stringify({ allowVolumeExpansion })]);
  t.teardown(() => allow(true));
  await allow(false);
  const grown = await resizeVolumes(database, "3Gi");
  await untilTold(database, /allowVolumeExpansion .*: enable it, or .* back to 2Gi/);
  await waitFor("a setting in all members", RIGHT_MS, await ROLLED["spec.mysqld"](database, 1));
  t.not(await grown(), true, "a StorageClass without expansion blocks no other change");

  const before = await lives(database);
  await allow(true);
  await untilApplied(database, RIGHT_MS, grown);
  t.strictSame(await lives(database), before, "volumes grow while their members run");
  await patchSpec(database, { members: 4 });
  await untilApplied(database, RIGHT_MS, grown);
  t.pass("a new member has the larger size");
}
