// One member with default settings takes 3 GB of changes on a volume of 2Gi, with a memory limit of 1Gi.

import t from "tap";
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
import { manifest, sql, waitUntilRight } from "../database.ts";
import { fillDisk } from "../disk.ts";
import { apply, patchSpec } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import { waitFor } from "../wait.ts";

const POD = "main-0";

t.test("ordinary writes fill neither the volume nor the memory", async (t) => {
  const database = { namespace: await restrictedNamespace(t, "churn"), name: "main" };
  await apply(manifest(database, { ...SMALL, members: 1 }));
  await waitUntilRight(database, 1, 240_000);
  await prepareChurn(database, POD);
  const most = await churn(database, POD, 3000);
  t.comment(`the binary logs took at most ${Math.round(most / 2 ** 20)} MiB`);
  t.match(await sql(database, POD, CHECKSUM), [/^3000\t/], "every update is there");
  await nothingWasKilledOrFull(t, database);
  await waitFor("the binary logs within their share", 30_000, async () => {
    const bytes = await logBytes(database, POD);
    return bytes <= SHARE_BYTES || `${bytes} bytes`;
  });

  const free = await fillDisk(database, POD);
  await waitFor("a purge on the full volume", 30_000, async () => {
    const bytes = await logBytes(database, POD);
    return bytes < SHARE_BYTES / 4 || `${bytes} bytes`;
  });
  await t.resolves(churn(database, POD, 50), "a full volume takes writes again by itself");
  await free();

  const groupReplication = { messageCacheSize: 2 ** 30, transactionSizeLimit: 200_000_000 };
  await patchSpec(database, { groupReplication });
  await waitFor("the spec's values on the running server", 60_000, async () => {
    const [row = ""] = await sql(
      database,
      POD,
      "SELECT @@group_replication_message_cache_size, @@group_replication_transaction_size_limit",
    );
    return row === Object.values(groupReplication).join("\t") || row;
  });
  await t.rejects(churn(database, POD, 1500), "with mysqld's own cache size the server dies");
  await waitFor("an Event that names the cause", 90_000, async () => {
    const events = await eventsOf(database);
    return /OutOfMemory: .*limits\.memory/.test(events) || events;
  });
  t.pass("and the OOM kill is named");
});
