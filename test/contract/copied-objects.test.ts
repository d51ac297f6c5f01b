// The warning about accounts that came with another Cluster's data.

import t from "tap";
import { OrphanedAccountObserver } from "../../src/agent/tasks/applications/orphaned-accounts.ts";
import type { SiteRole, Task, TaskView } from "../../src/agent/tasks/task.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { ACCOUNT_ATTRIBUTE } from "../../src/mysql/accounts/read-accounts.ts";
import { wantedUser } from "../unit/agent/tasks/applications/builders.ts";
import { openApplicationsStage } from "./applications-stage.ts";
import { openTestSession } from "./mysql-session.ts";

t.setTimeout(180_000);
const { asRoot, attempt, server, sync } = await openApplicationsStage(14_889);
const root = { openSession: () => openTestSession(server, clock) };
await asRoot("SET GLOBAL read_only = OFF, GLOBAL offline_mode = OFF");

/** Gives the task one turn, and returns the list of names in its warning. */
async function named(task: Task, view: object): Promise<string | undefined> {
  if (task.isNeeded?.(view as TaskView)) await task.run(view as TaskView, () => {});
  else task.standDown?.();
  return task.findings?.[0]?.message.replace(/.*?: (.*?)\. .*/, "$1");
}

await t.test("accounts whose Users went with an earlier Cluster are reported", async (t) => {
  const site = { role: "active" as SiteRole };
  const task = new OrphanedAccountObserver({ root, site });
  const orphans = (uid = "recreated") => named(task, { cluster: { uid } });
  const users = (...names: string[]) => names.map((name) => wantedUser(name, "pw"));
  await asRoot(
    "CREATE USER manual FAILED_LOGIN_ATTEMPTS 3 PASSWORD_LOCK_TIME 9999",
    "CREATE USER plain",
  );
  await sync(users("app", "hidden", "late", "reader"), [], "first");
  await orphans("first");
  t.equal(await orphans("first"), undefined, "managed accounts and those from SQL are no orphans");

  await asRoot(`ALTER USER hidden ATTRIBUTE '{"${ACCOUNT_ATTRIBUTE}": null}'`);
  t.equal(await orphans(), undefined, "the Users get time to take their accounts over");
  await sync(users("app"), [], "recreated");
  t.equal(await orphans(), "hidden, late, reader");
  t.equal(await attempt("late", "pw"), "ok", "an application whose User is late can log in");

  site.role = "standby";
  t.equal(await orphans(), undefined, "a standby's accounts are its source's");
  site.role = "active";
  await sync(
    [...users("app"), wantedUser("late", "new", { uid: "new", adopt: true })],
    [],
    "recreated",
  );
  t.equal(await attempt("late", "pw"), "ok", "the old password outlasts the adoption");
  t.equal(await orphans(), "hidden, reader");
  await asRoot("ALTER USER reader ACCOUNT LOCK", "DROP USER hidden");
  t.equal(await orphans(), undefined, "each remedy ends the warning");
});
