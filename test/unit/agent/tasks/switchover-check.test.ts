// What blocks a switchover, when it is checked, and when connections are reserved.

import t from "tap";
import {
  SwitchoverBlockerCheck,
  type SwitchoverBlockerCheckOptions,
} from "../../../../src/agent/tasks/switchover-check.ts";
import { describeBlockers, findBlockers } from "../../../../src/agent/decide/blockers.ts";
import type { ClusterFacts } from "../../../../src/agent/decide/facts.ts";
import { shouldRaiseMaxConnections } from "../../../../src/agent/decide/reserve.ts";
import { TaskRunner } from "../../../../src/agent/tasks/task-runner.ts";
import type { Finding } from "../../../../src/api/agent/findings.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import { ApiError } from "../../../../src/kube/api-error.ts";
import type { Client } from "../../../../src/mysql/clients/activity.ts";
import { raisedConnectionLimits } from "../../../../src/mysql/config/connection-limits.ts";
import { FakeClock, settle } from "../../base/fake-clock.ts";
import { declareTask } from "../poll-task.ts";
import * as a from "../builders.ts";

const UPDATE = { statement: "UPDATE", writes: true };
const CLIENTS: readonly [string, Partial<Client>, string | undefined][] = [
  ["an idle connection", { seconds: 900 }, undefined],
  ["a short write", { ...UPDATE, seconds: 1 }, undefined],
  ["a long write", { ...UPDATE, seconds: 2 }, "UPDATE"],
  ["a short read", { statement: "SELECT" }, undefined],
  ["a long read", { statement: "SELECT", seconds: 900 }, undefined],
  ["a table lock of any age", { lock: "LOCK TABLES" }, "LOCK TABLES"],
  ["a small open transaction", { rowsModified: 99_999 }, undefined],
  ["a large one", { rowsModified: 100_000 }, "large transaction"],
];

for (const [name, client, kind] of CLIENTS) {
  t.test(`blockers: ${name}`, async (t) => {
    t.equal(findBlockers([{ id: 7, user: "app", seconds: 0, ...client }])[0]?.kind, kind);
  });
}

t.test("the message names three connections at most", async (t) => {
  const blockers = [1, 2, 3, 4].map((id) => ({ id, user: "a\nb", kind: "DELETE" }));
  const message = describeBlockers(blockers, "main-0");
  t.match(message, 'connection 3 (user "a\\nb", DELETE) and others on main-0');
  t.match(message, "KILL 1");
});

const RESERVE: readonly [string, boolean, number, number, boolean][] = [
  // name, is open, connected of 151, ms since full, is needed
  ["a full server", false, 151, 0, true],
  ["a nearly full server that refused a connection", false, 148, 0, true],
  ["a nearly full server", false, 148, 2_000, false],
  ["a burst that is over", false, 30, 0, false],
  ["open, and a refused action may be retried", true, 148, 9_000, true],
  ["open, and not full for some time", true, 148, 10_000, false],
  ["open, and clients have left", true, 126, 100, false],
];

for (const [name, isOpen, connected, sinceFullMs, expected] of RESERVE) {
  t.test(`reserve: ${name}`, async (t) => {
    t.equal(shouldRaiseMaxConnections({ isOpen, limit: 151, connected, sinceFullMs }), expected);
  });
}

t.test("the reserve stays within MySQL's range and the user's limit per account", async (t) => {
  t.strictSame(raisedConnectionLimits({ total: 151, perAccount: 0 }), {
    total: 351,
    perAccount: 25,
  });
  t.strictSame(raisedConnectionLimits({ total: 99_999, perAccount: 10 }), {
    total: 100_000,
    perAccount: 10,
  });
});

const webhookFailure = new ApiError("patch", 500, {
  status: { message: "failed calling webhook" },
});

/** The check of a member whose primary runs a long UPDATE until `server.isBusy` is false. */
function world(ordinal = 0) {
  const clock = new FakeClock();
  const server = {
    isBusy: true,
    hasIdleHolder: false,
    lags: false,
    hosts: new Set<string>(),
    isHeld: false,
    isWebhookDown: false,
    differing: [] as string[],
  };
  const answer = (sql: string): object[] => {
    if (/WAIT_FOR/.test(sql)) return [{ applied: server.lags ? 0 : 1 }];
    const update = { thread: 1, id: 7, user: "app", seconds: 9, name: "statement/sql/update" };
    if (server.hasIdleHolder) {
      if (/data_lock_waits|trx_id/.test(sql)) return [{ thread: 1, transaction: 5, holder: 8 }];
      if (/PROCESSLIST_USER user/.test(sql)) {
        return [update, { id: 8, user: "app", command: "Sleep" }];
      }
    }
    if (!server.isBusy || /INNODB_TRX|metadata_locks/.test(sql)) return [];
    return [update];
  };
  const session = { broken: false, query: async (sql: string) => answer(sql), close: () => {} };
  let cluster = a.cluster();
  const check = new SwitchoverBlockerCheck({
    identity: a.identity(ordinal),
    clock,
    log: silentLogger,
    login: async () => ({ user: "agent" }),
    open: async (to: { server: { host: string } }) => (server.hosts.add(to.server.host), session),
    observer: { localFacts: () => a.facts(ordinal, { cluster }) },
    actor: { setSwitchoverBlocked: (isHeld: boolean) => server.isHeld = isHeld },
    drainer: { draining: false },
    client: {
      of: () => ({
        patch: async (_: unknown, { dryRun }: { dryRun: boolean }) => {
          if (!dryRun) throw new Error("the check has changed the Service");
          if (server.isWebhookDown) throw webhookFailure;
        },
        get: async () => {
          const differing = server.differing.map((name) => ({ name, since: "" }));
          return { metadata: {}, status: { verification: { state: "Different", differing } } };
        },
      }),
    },
  } as unknown as SwitchoverBlockerCheckOptions);
  const other = declareTask({});
  const runner = new TaskRunner([check, other], { clock, log: silentLogger });
  const look = async (changes: Partial<ClusterFacts>, findings: Finding[] = []) => {
    cluster = a.cluster(changes);
    for (let n = 0; n < 3; n++) {
      Object.assign(other, { findings });
      runner.poll({ local: a.facts(ordinal).local } as never);
      await settle();
      await clock.advance(1_000);
    }
    return runner.findings.filter((one) => !findings.includes(one)).map(({ message, reason }) =>
      `${reason}: ${message}`
    ).join();
  };
  return { check, look, server };
}

t.test("a Cluster that wants no switchover is not checked", async (t) => {
  const w = world();
  t.equal(await w.look({}), "");
  t.equal(w.server.hosts.size, 0);
  t.equal(w.check.report.switchover, "unchecked");
});

t.test("a request is held by a statement, then by the new primary's backlog", async (t) => {
  const w = world();
  const request = { wantedPrimary: "main-1" };
  t.match(await w.look(request), /^SwitchoverBlocked: .* connection 7 \(user "app", UPDATE\)/);
  Object.assign(w.server, { isBusy: false, lags: true });
  t.match(await w.look(request), /^SwitchoverBlocked: .* main-1, which is more than 2 s behind/);
  t.ok(w.server.isHeld);
  w.server.lags = false;
  t.equal(await w.look(request), "");
  t.notOk(w.server.isHeld);
});

t.test("a request and a restart wait while the primary Service cannot be moved", async (t) => {
  const w = world();
  Object.assign(w.server, { isBusy: false, isWebhookDown: true });
  const refusal = /^SwitchoverBlocked: .* Service main-primary: .*failed calling webhook.*exempt/;
  t.match(await w.look({ wantedPrimary: "main-1" }), refusal);
  const restart = { switchover: { restartNext: "main-0" } };
  t.match(await w.look(restart), refusal);
  t.equal(w.check.report.switchover, "unchecked");
  w.server.isWebhookDown = false;
  t.equal(await w.look(restart), "");
  t.equal(w.check.report.switchover, "clear");
});

t.test("a switchover candidate checks for blockers on the primary", async (t) => {
  const w = world(1);
  t.match(await w.look({ upgradeCandidate: "main-1" }), /connection 7 .* on main-0/);
  t.strictSame([...w.server.hosts], [a.hostOf(0)]);
});

t.test("the primary is cleared for a restart only after a requested check", async (t) => {
  const w = world();
  const asked = { switchover: { restartNext: "main-0" } };
  t.match(await w.look(asked), /connection 7/);
  t.equal(w.check.report.switchover, "unchecked");
  w.server.isBusy = false;
  await w.look(asked);
  t.equal(w.check.report.switchover, "clear");
  await w.look({});
  t.equal(w.check.report.switchover, "unchecked");
});

t.test("differing schemas hold a request, unless it is forced", async (t) => {
  const w = world();
  const findings: Finding[] = [{ reason: "SchemasDiffer", message: "" }];
  t.equal(await w.look({}, findings), "");
  t.ok(w.server.isHeld, "before a request arrives");
  t.match(await w.look({ wantedPrimary: "main-1" }, findings), /schemas differ.*force-switchover/);
  t.equal(
    await w.look({ wantedPrimary: "main-1", switchover: { forcedTo: "main-1" } }, findings),
    "",
  );
});

t.test("an unfit member is no target for a request, an agent upgrade or a restart", async (t) => {
  const refusal = /^SwitchoverBlocked: .* data of main-1 differs\. Approve the plan/;
  const [primary, candidate] = [world(), world(1)];
  for (const { server } of [primary, candidate]) {
    Object.assign(server, { isBusy: false, differing: ["main-1"] });
  }
  t.match(await candidate.look({ upgradeCandidate: "main-1" }), refusal);
  t.match(await primary.look({ wantedPrimary: "main-1" }), refusal);
  t.ok(primary.server.isHeld);
  const restart = { switchover: { restartNext: "main-0" } };
  t.equal(await primary.look(restart), "", "main-2 is fit");
  t.equal(primary.check.report.switchover, "clear");
  primary.server.differing.push("main-2");
  t.match(await primary.look(restart), refusal);
  t.equal(primary.check.report.switchover, "unchecked");
});

t.test("the idle holder of a lock is named instead of the statement that waits", async (t) => {
  const w = world();
  w.server.hasIdleHolder = true;
  t.match(
    await w.look({ switchover: { restartNext: "main-0" } }),
    /idle, and holds a lock.*KILL 8 /,
  );
});
