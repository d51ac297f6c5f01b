// A variable reconciler for a test server, with the agent's account.

import { writeFileSync } from "node:fs";
import { AGENT_PASSWORD } from "../../fixtures/mysqld/accounts.ts";
import { DataVolumeFiles } from "../../src/agent/observe/volume.ts";
import { VariableReconciler } from "../../src/agent/tasks/variables/reconciler.ts";
import { AGENT_USER } from "../../src/api/names.ts";
import { systemClock } from "../../src/base/clock.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { Secret } from "../../src/base/secret.ts";
import type { Session } from "../../src/mysql/session.ts";
import type { Mysqld } from "../../fixtures/mysqld/server.ts";
import { openTestSession } from "./mysql-session.ts";
import * as a from "../unit/agent/builders.ts";

/** Runs it once, as on an ONLINE member, and returns the group variables that it has set. */
export async function applyGroupSettings(server: Mysqld, groupReplication: object) {
  const login = { user: AGENT_USER, password: new Secret(AGENT_PASSWORD) };
  const session = await openTestSession(server, systemClock, login);
  const names: string[] = [];
  writeFileSync(`${server.directory}/sizes`, "");
  await new VariableReconciler({
    clock: systemClock,
    log: {
      ...log,
      info: (_: string, { name = "" }) => names.push(name.replace("group_replication_", "")),
    },
    local: {
      session,
      anySession: session,
      withSession: (work: (one: Session) => unknown) => work(session),
    },
    pending: {},
    volume: new DataVolumeFiles(server.directory),
    resources: { current: {} },
    readMyCnf: () => "[mysqld]\nbinlog_row_metadata = FULL\n",
    runDirectory: server.directory,
    slowLogFile: "",
  } as never).run({ local: a.up(a.member(0)), spec: { groupReplication }, mayWrite: true } as never)
    .finally(() => session.close());
  return names;
}
