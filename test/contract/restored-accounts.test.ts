// Who can log in after initialize.sh has taken data over, before and after the agent's first pass.

import { rename, rm, writeFile } from "node:fs/promises";
import t from "tap";
import { applyApplications } from "../../src/agent/tasks/applications/apply-applications.ts";
import { EntryError } from "../../src/agent/tasks/applications/references.ts";
import type { WantedUser } from "../../src/api/agent/applications.ts";
import { RESTORE_REQUEST_FILE } from "../../src/api/agent/pod-paths.ts";
import { PEER_USER } from "../../src/api/cluster/replica-fields.ts";
import { stopTemporaryServer } from "../../src/backup/scratch-server.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { Secret } from "../../src/base/secret.ts";
import { ACCOUNT_ATTRIBUTE } from "../../src/mysql/accounts/read-accounts.ts";
import { sqlErrno } from "../../src/mysql/session.ts";
import { wantedUser } from "../unit/agent/tasks/applications/builders.ts";
import { CopyPod } from "./copy-stage.ts";
import { openTestSession } from "./mysql-session.ts";

t.setTimeout(600_000);
const [DENIED, LOCKED] = [1045, 3118];
const ODD = "o'd\"d` ü%";
const pod = await CopyPod.start(t, { port: 14_897 });
const volume = `${pod.root}/volume`;
let clusterUid = "original";
let root = await pod.replace({ settings: { clusterUid } });
t.teardown(() => root.close());

/** With `request`, the data arrives as a Job leaves it. Without, it stays on the volume. */
async function startAs(
  settings: { clusterUid: string; holdsEvents?: boolean },
  { request, restoreUid = "" }: { request?: object; restoreUid?: string } = {},
): Promise<void> {
  await stopTemporaryServer(root, pod.access, AbortSignal.timeout(120_000));
  if (request) {
    await rename(`${volume}/data`, `${volume}/data.restored`);
    await rm(`${volume}/instance`);
    await writeFile(`${volume}/${RESTORE_REQUEST_FILE}`, JSON.stringify(request));
  }
  clusterUid = settings.clusterUid;
  root = await pod.replace({ settings, restoreUid });
}

/** A Secret's resourceVersion is also its password. */
async function sync(...users: WantedUser[]): Promise<void> {
  const readPassword = ({ secret }: WantedUser) =>
    secret?.resourceVersion === "unreadable"
      ? Promise.reject(new EntryError("Pending", "The password's Secret has changed"))
      : Promise.resolve({ password: new Secret(secret?.resourceVersion ?? "") });
  await applyApplications(
    { clusterUid, revision: 1, users, databases: [] },
    {
      ...{ session: root, log, knownOrigins: new Map(), references: { readPassword } },
      initSql: { runOnce: () => Promise.resolve() },
    },
  );
}

/** By "USER:PASSWORD", "ok" or the number of the error. */
type Logins = Record<string, unknown>;

async function tryLogins(logins: Logins): Promise<Logins> {
  const found: Logins = {};
  for (const key of Object.keys(logins)) {
    const [user = "", password = ""] = key.split(":");
    const login = { user, password: new Secret(password) };
    found[key] = await openTestSession(pod.access.server, clock, login)
      .then((session) => (session.close(), "ok"), sqlErrno);
  }
  return found;
}

const named = (password: string, ...names: string[]) =>
  names.map((one) => wantedUser(one, password));

await t.test("restored and copied data admits only the Users of its Cluster", async (t) => {
  const expectLogins = async (expected: Logins, title: string) =>
    t.strictSame(await tryLogins(expected), expected, title);
  await sync(...named("1", "same", "rotated", "unread", "gone", "hidden", ODD));
  await sync(...named("1", "same", "unread", "gone", "hidden", ODD), wantedUser("rotated", "2"));
  for (
    const statement of [
      `ALTER USER hidden ATTRIBUTE '{"${ACCOUNT_ATTRIBUTE}": null}'`,
      "CREATE USER manual IDENTIFIED BY '1'",
      `CREATE USER '${PEER_USER}' IDENTIFIED BY '1'`,
      "ALTER USER root IDENTIFIED BY 'leaked'",
      `ALTER USER root IDENTIFIED BY '${pod.access.login.password.reveal()}' RETAIN CURRENT PASSWORD`,
    ]
  ) await root.query(statement);
  const before = { "rotated:1": "ok", "root:leaked": "ok", [`${PEER_USER}:1`]: "ok" } as const;
  await expectLogins(before, "the backup has old passwords");

  const [{ gtids } = {}] = await root.query("SELECT @@gtid_executed gtids");
  await startAs({ clusterUid }, { request: { beside: "restore" }, restoreUid: "restore" });
  await expectLogins({
    ...{ "gone:1": LOCKED, "hidden:1": LOCKED, [`${ODD}:1`]: LOCKED, "rotated:2": LOCKED },
    ...{ "root:leaked": DENIED, [`${PEER_USER}:1`]: DENIED, "manual:1": "ok" },
  }, "an in-place Restore revives nothing before the agent's first pass");
  t.strictSame(await root.query("SELECT @@gtid_executed gtids"), [{ gtids }], "it logs nothing");
  await sync(
    wantedUser("same", "1"),
    wantedUser("rotated", "3"),
    wantedUser("unread", "unreadable"),
  );
  await expectLogins({
    ...{ "same:1": "ok", "rotated:3": "ok", "rotated:2": DENIED, "rotated:1": DENIED },
    ...{ "unread:1": LOCKED, "gone:1": LOCKED },
  }, "then the declared Users work, with only their current passwords");

  await startAs({ clusterUid: "recreated", holdsEvents: true });
  await expectLogins({ "same:1": "ok", "rotated:3": "ok" }, "a recreated Cluster locks nothing");

  await startAs({ clusterUid: "standby" }, { request: { requestId: "1" } });
  await expectLogins(
    { "same:1": "ok", "rotated:3": "ok" },
    "a standby keeps its source's accounts",
  );

  await sync(wantedUser("rotated", "4", { uid: "at the standby" }));
  const reclone = { request: { requestId: "2" }, restoreUid: "plan" };
  await startAs({ clusterUid, holdsEvents: true }, reclone);
  await expectLogins({ "same:1": "ok", "rotated:4": LOCKED }, "a reclone locks only its own Users");

  await startAs({ clusterUid: "copy", holdsEvents: true }, { request: { beside: "" } });
  await expectLogins({ "same:1": LOCKED, "manual:1": "ok" }, "a copy locks the original's Users");
  await sync(wantedUser("same", "5", { uid: "at the copy" }));
  await expectLogins({ "same:5": "ok", "same:1": DENIED }, "a declared User needs no adopt");
  await root.query("ALTER USER gone ACCOUNT UNLOCK");
  await startAs({ clusterUid, holdsEvents: true });
  await expectLogins({ "same:5": "ok", "gone:1": "ok" }, "a copy locks only once");
});
