// Release 0.4.0, with both of its images, is upgraded and downgraded under load. The agents are
// replaced, and no mysqld restarts.

import t from "tap";
import { type Database, manifest, waitUntilRight } from "./database.ts";
import { apply, kubectl } from "./kubectl.ts";
import { restrictedNamespace } from "./namespace.ts";
import { haveAgentsOf, install, lives, releasedVersion, TODAY } from "./versions.ts";
import { everyRowIsEverywhere, startWriter } from "./writer.ts";
import { POD_SPEC_HASH_ANNOTATION } from "../../src/api/labels.ts";

async function podSpecHashOf({ name, namespace }: Database): Promise<string | undefined> {
  const set = JSON.parse(
    await kubectl(["-n", namespace, "get", "statefulset", name, "-o", "json"]),
  );
  return set.spec.template.metadata.annotations[POD_SPEC_HASH_ANNOTATION];
}

t.test("an upgrade from 0.4.0, and the way back", async (t) => {
  const released = await releasedVersion("0.4.0");
  t.match(released, {
    image: "localhost/mysql-operator:0.4.0",
    operatorImage: "localhost/mysql-operator-minimal:0.4.0",
  });
  t.teardown(() => install(TODAY));
  await install(released);
  const database = { namespace: await restrictedNamespace(t, "upgrade-previous"), name: "main" };
  await apply(manifest(database));
  await waitUntilRight(database, 3, 300_000);
  const writer = await startWriter(t, database, { hosts: ["main-primary"], clients: 2 });
  const before = await lives(database, "mysql");
  const hash = await podSpecHashOf(database);
  t.type(hash, "string");

  for (const version of [TODAY, released]) {
    await install(version);
    await haveAgentsOf(version, database);
    await waitUntilRight(database, 3);
    t.strictSame(await lives(database, "mysql"), before, `${version.image} restarted no mysqld`);
    t.equal(await podSpecHashOf(database), hash, "and no rolling restart is due");
  }
  await everyRowIsEverywhere(t, database, await writer.stop());
});
