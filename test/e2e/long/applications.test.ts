// Databases and Users at scale, and through a complete outage and a restore. The times are printed,
// and only the limit of 5 s for a new User is asserted.

import t from "tap";
import {
  acknowledgeDrop,
  createUsers,
  credentialsOf,
  databaseManifest,
  grant,
  timeNewUser,
  untilAllApplied,
  untilEveryMember,
  untilPasswordIsSet,
  untilReason,
  userManifest,
} from "../applications.ts";
import { readAudited } from "../audit-log.ts";
import { backup, restore, s3ForPods, secretsOf, storage, waitUntilComplete } from "../backups.ts";
import { type Database, manifest, primaryOf, sql, waitUntilRight } from "../database.ts";
import { killServer } from "../faults.ts";
import { apply, kubectl } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";

t.setTimeout(1_800_000);
const LIMIT_MS = 300_000;
const s3 = await s3ForPods(t);
const namespace = await restrictedNamespace(t, "many-users");
const main: Database = { namespace, name: "main" };
const user = (name: string, access = "Owner") => userManifest(main, name, grant("shop", access));
const onPrimary = async (statement: string) => sql(main, await primaryOf(main), statement);

/** The milliseconds from `kubectl apply` to the first login, for five new Users, sorted. */
async function timeNewUsers(prefix: string): Promise<number[]> {
  const times = [];
  for (let index = 0; index < 5; index++) times.push(await timeNewUser(main, `${prefix}${index}`));
  return times.sort((a, b) => a - b);
}

await t.test("Users match their specs after a restore to before they were created", async (t) => {
  await apply(...secretsOf(namespace), manifest(main), user("early"), user("removed"));
  await waitUntilRight(main, 3, LIMIT_MS);
  await untilAllApplied(main);
  const removed = await credentialsOf(main, "removed");
  await apply(backup(main, "full", { storageProvider: storage(s3, "keys") }));
  await waitUntilComplete(main, ["mysqlbackups", "full"], LIMIT_MS);
  await apply(databaseManifest(main, "shop"), user("late"), user("early", "ReadOnly"));
  await kubectl(["-n", namespace, "delete", "mysqluser/removed", "secret/early-connection"]);
  await untilPasswordIsSet(main, "early");
  await untilAllApplied(main);

  await apply(restore(main, "back", { backup: { name: "full" } }));
  await untilReason(main, "mysqlusers/late", /^ClusterNotReady/);
  await untilReason(main, "mysqlusers/late", /^Applied/, LIMIT_MS);
  t.strictSame(await onPrimary("SELECT User FROM mysql.user WHERE User = 'late'"), ["late"]);
  await waitUntilComplete(main, ["mysqlrestores", "back"], LIMIT_MS);
  await waitUntilRight(main, 3, LIMIT_MS);
  await acknowledgeDrop(main, "shop");
  await untilEveryMember(main, await credentialsOf(main, "late"), "USE shop", /^$/);
  await untilEveryMember(main, await credentialsOf(main, "early"), "SHOW GRANTS", /SHOW VIEW ON/);
  await untilEveryMember(main, removed, "DO 1", /Account is locked/);
});

await t.test("a new User can log in within 5 s, with few Users and with 500", async (t) => {
  const few = await timeNewUsers("few");
  await createUsers(main, "u", 500);
  const many = await timeNewUsers("many");
  t.ok(Math.max(...few) <= 5_000, `with few: ${few.join(", ")} ms`);
  t.ok(Math.max(...many) <= 5_000, `with 500: ${many.join(", ")} ms`);
});

await t.test("a quiet minute has no SQL write and no API write", async (t) => {
  const writes = () =>
    readAudited().filter(({ objectRef, requestURI, user, verb }) =>
      requestURI.includes(`/${namespace}/`) && !["get", "list", "watch"].includes(verb) &&
      /:mysql-operator$|-agent$/.test(user.username) && objectRef?.resource !== "events"
    ).map(({ requestURI }) => requestURI);
  const gtids = await onPrimary("SELECT @@gtid_executed");
  const before = writes().length;
  await new Promise((resolve) => setTimeout(resolve, 60_000)); // the minute under test
  t.strictSame(writes().slice(before), []);
  t.strictSame(await onPrimary("SELECT @@gtid_executed"), gtids);
});

await t.test("a User that is created during a complete outage works afterwards", async (t) => {
  await Promise.all([0, 1, 2].map((ordinal) => killServer(main, `main-${ordinal}`)));
  await apply(user("during"));
  await untilReason(main, "mysqlusers/during", /^Applied/, LIMIT_MS);
  await waitUntilRight(main, 3, LIMIT_MS);
  await untilAllApplied(main);
  for (const name of ["during", "u0", "u499"]) {
    await untilEveryMember(main, await credentialsOf(main, name), "SHOW GRANTS", /GRANT ALL/);
  }
  t.strictSame(await onPrimary("SELECT COUNT(*) FROM mysql.user WHERE User RLIKE '^u[0-9]'"), [
    "500",
  ]);
});
