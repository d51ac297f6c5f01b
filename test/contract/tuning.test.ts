// On a real server: variables change without a restart, the buffer pool follows the memory, and the
// slow query log reaches the agent's log.

import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import t from "tap";
import { AGENT_PASSWORD, AGENT_USER, startMysqld } from "../../fixtures/mysqld/mod.ts";
import { LocalServerObserver } from "../../src/agent/observe/local.ts";
import type { Identity } from "../../src/agent/settings.ts";
import { PendingRestartChecker } from "../../src/agent/tasks/settings/pending.ts";
import { DataVolumeFiles } from "../../src/agent/observe/volume.ts";
import { SlowQueryLogger } from "../../src/agent/tasks/settings/slow-queries.ts";
import { VariableReconciler } from "../../src/agent/tasks/variables/reconciler.ts";
import { ServerSizer } from "../../src/agent/tasks/variables/server-sizer.ts";
import { type Clock, systemClock } from "../../src/base/clock.ts";
import { type LogFields, silentLogger } from "../../src/base/log.ts";
import { Secret } from "../../src/base/secret.ts";
import { whySettingIsForbidden } from "../../src/mysql/config/enforced-settings.ts";
import { COLLECTION_VARIABLE } from "../../src/mysql/config/garbage-collection.ts";
import { readVariablesWithOrigins } from "../../src/mysql/config/variable-origins.ts";
import { openSession } from "../../src/mysql/session.ts";
import { waitFor } from "../e2e/wait.ts";
import { findingsOf, pollTask, settleTask } from "../unit/agent/poll-task.ts";
import { withSession } from "./mysql-session.ts";

t.setTimeout(300_000);
const GIB = 2 ** 30;
/** Pauses between rounds pass 20 times faster. Timeouts do not. */
const clock: Clock = { ...systemClock, monotonic: () => systemClock.monotonic() * 20 };
const options = { "innodb-buffer-pool-size": undefined, "max-connections": undefined };
const server = await startMysqld({ port: 14_391, serverId: 1, options });
const runDirectory = t.testdir({ "my.cnf": "[mysqld]\n", "sizes": "", "slow": {} });
const myCnf = () => readFileSync(`${runDirectory}/my.cnf`, "utf8");

const world = { lines: "", approved: "", limit: 2 * GIB, spec: {} as object };
const logged: LogFields[] = [];
const record = (msg: string, fields?: LogFields) => void logged.push({ msg, ...fields });
const log = { ...silentLogger, info: record, warn: record };
const local = new LocalServerObserver({
  clock,
  server: { host: server.host, port: server.port },
  login: () => Promise.resolve({ user: AGENT_USER, password: new Secret(AGENT_PASSWORD) }),
  open: openSession,
  ping: () => Promise.reject(new Error("no answer")),
  isRunning: () => Promise.resolve(true),
  checkExpulsion: (member) => member,
});
t.teardown(async () => {
  local.close();
  await server.destroy();
});
const parts = {
  ...{ clock, local, log, runDirectory },
  resources: {
    get current() {
      return { memory: { limit: world.limit }, volumeBytes: GIB, approvedConfig: world.approved };
    },
    run: async () => 0,
  },
  ...{
    identity: {} as Identity,
    open: openSession,
    login: () => Promise.reject(new Error("unused")),
  },
  slowLogFile: `${runDirectory}/slow/slow.log`,
  volume: new DataVolumeFiles(server.directory),
  readMyCnf: () => Promise.resolve(myCnf()),
};
const serverFiles = () =>
  Promise.resolve({
    by: `hash of ${world.lines}`,
    written: { text: myCnf(), own: "" },
    wanted: { text: `[mysqld]\n${world.lines}\n`, own: "" },
  });
const pending = new PendingRestartChecker({ ...parts, serverFiles });
const live = new VariableReconciler({ ...parts, pending });
const slow = new SlowQueryLogger(parts);
// A run that outlasts the last test would write to the folder while it is removed.
t.afterEach(() => Promise.all([pending, live, slow].map(settleTask)));

function until(what: string, holds: () => Promise<boolean> | boolean): Promise<void> {
  return waitFor(what, 60_000, async () => {
    const cluster = { paused: false, spec: world.spec };
    const view = { local: await local.observe(AbortSignal.timeout(30_000)), cluster };
    for (const task of [pending, live, slow]) pollTask(task, view, clock);
    return await holds() ||
      JSON.stringify([live.report, findingsOf(live), findingsOf(slow)]);
  }, 50);
}

async function valueOf(name: string): Promise<string> {
  return String((await server.query(`SELECT CONCAT(@@global.${name}) value`))[0]?.value);
}

/** Offers these lines as the new my.cnf, and returns the agent's verdict. */
async function offer(...lines: string[]): Promise<string | undefined> {
  world.lines = lines.join("\n");
  await until("a verdict", () => {
    const { liveSettings, pendingBy } = live.report;
    return pendingBy === `hash of ${world.lines}` && liveSettings !== "unchecked";
  });
  return live.report.liveSettings;
}

/** Approves the offered lines, and returns whether the agent has applied them. */
async function approve(): Promise<boolean> {
  world.approved = `hash of ${world.lines}`;
  const isApplied = () => live.report.pending?.length === 0;
  await until("the result", () => isApplied() || live.report.liveSettings === "impossible");
  return isApplied();
}

const hasPool = (mib: number) =>
  until(`a buffer pool of ${mib} MiB`, () => {
    const { memory, state, values } = live.report.sizing ?? {};
    return state === "Done" && memory === world.limit &&
      values?.["innodb_buffer_pool_size"] === mib * 2 ** 20;
  });

await t.test("the buffer pool follows the memory", async (t) => {
  await live.prepareFirstStart();
  const startOptions = () => readFileSync(`${runDirectory}/sizes`, "utf8");
  t.match(startOptions(), `innodb_buffer_pool_size ${384 * 2 ** 20}\n`);
  for (
    const [gib, mib, connections] of [[4, 1664, "208"], [2, 384, "151"]] as const
  ) {
    world.limit = gib * GIB;
    await hasPool(mib);
    const [pages] = await server.query("SHOW STATUS LIKE 'Innodb_buffer_pool_pages_total'");
    t.ok(Math.abs(Number(pages?.Value) / 64 - mib) < 2, `InnoDB has ${mib} MiB`);
    t.equal(await valueOf("max_connections"), connections);
  }
  await until("the start options", () => startOptions().includes(` ${384 * 2 ** 20}\n`));
});

await t.test("the buffer pool has the certification reserve only with preemptive collection", async (t) => {
  await server.query("INSTALL PLUGIN group_replication SONAME 'group_replication.so'");
  world.limit = 4 * GIB;
  for (const [value, mib] of [["1", 1920], ["OFF", 1664]] as const) {
    await server.query(`SET PERSIST ${COLLECTION_VARIABLE} = ${value}`);
    await hasPool(mib);
    t.match(readFileSync(`${runDirectory}/sizes`, "utf8"), ` ${mib * 2 ** 20}\n`);
  }
  world.limit = 2 * GIB;
  await hasPool(384);
});

await t.test("dynamic variables are set after approval, in every spelling", async (t) => {
  const lines = {
    "max_connections = 200": ["max_connections", "200"],
    "innodb_buffer_pool_size = 500M": ["innodb_buffer_pool_size", "536870912"],
    "loose_tmp_table_size = 24m": ["tmp_table_size", "25165824"],
    "long_query_time = .5": ["long_query_time", "0.500000"],
    "local_infile = true": ["local_infile", "1"],
    "innodb_print_all_deadlocks": ["innodb_print_all_deadlocks", "1"],
    'sql_mode = "ansi_quotes"': ["sql_mode", "ANSI_QUOTES"],
    "transaction_isolation = READ-COMMITTED": ["transaction_isolation", "READ-COMMITTED"],
    'session_track_system_variables = "x\');--"': ["session_track_system_variables", "x');--"],
  };
  const values = () => Promise.all(Object.values(lines).map(([name = ""]) => valueOf(name)));
  const before = await values();
  t.equal(await offer(...Object.keys(lines)), "possible");
  t.strictSame(await values(), before, "nothing changes before the approval");
  t.ok(await approve(), JSON.stringify(logged.at(-1)));
  await hasPool(512);
  t.strictSame(await values(), Object.values(lines).map(([, value]) => value));
  t.equal(myCnf(), `[mysqld]\n${world.lines}\n`, "a restart keeps them");

  t.equal(await offer(), "possible");
  t.ok(await approve());
  await hasPool(384);
  t.strictSame(await values(), before, "removing the lines restores the defaults and the sizing");
});

await t.test("removing a line restores a value that was set with SET PERSIST", async (t) => {
  await server.query("SET PERSIST max_connections = 77, PERSIST wait_timeout = 88");
  for (const lines of [["max_connections = 200", "wait_timeout = 99"], []]) {
    await offer(...lines);
    t.ok(await approve());
  }
  t.strictSame([await valueOf("max_connections"), await valueOf("wait_timeout")], ["77", "88"]);
  for (const name of ["max_connections", "wait_timeout"]) {
    await server.query(`RESET PERSIST ${name}`);
    await server.query(`SET GLOBAL ${name} = DEFAULT`);
  }
});

await t.test("generated passwords stay short enough for replication", async (t) => {
  const name = "generated_random_password_length";
  await server.query(`SET PERSIST ${name} = 40`);
  await until("the lowered length", async () => await valueOf(name) === "32");
  await server.query(`RESET PERSIST ${name}`);
  // An existing Pod has the line in its my.cnf, and the operator now leaves it out.
  writeFileSync(`${runDirectory}/my.cnf`, `[mysqld]\n${name} = 40\n`);
  t.equal(await offer("# ignored"), "possible", "no restart is needed");
  t.ok(await approve());
  t.equal(await valueOf(name), "20");
});

await t.test("a flag that is removed from optimizer_switch gets its default", async (t) => {
  for (const flags of ["mrr=off,skip_scan=off", "mrr=off"]) {
    await offer(`optimizer_switch = ${flags}`);
    t.ok(await approve());
  }
  t.match(await valueOf("optimizer_switch"), /mrr=off.*skip_scan=on/);
});

await t.test("any other variable needs a restart, and nothing is applied", async (t) => {
  const others = [
    "back_log = 99",
    "no_such_variable = 1",
    "default_time_zone = +01:00",
    "skip_local_infile",
    "replica_parallel_workers = 8",
    "binlog_row_metadata = FULL",
    "tls_version = TLSv1.3",
    "character_set_server = latin1",
    "event_scheduler = OFF",
    "max_connections = 100000",
  ];
  for (const line of others) {
    t.equal(await offer("wait_timeout = 99", line), "impossible", line);
    t.strictSame(live.report.needRestart, [line.split(" ")[0]], "the report names only that one");
  }
  t.equal(await offer("wait_timeout = 99", "innodb_doublewrite = ON"), "possible");
  t.notOk(await approve(), "a value that only a restart accepts");
  t.equal(await offer("wait_timeout = 99", "sql_mode = NO_SUCH_MODE"), "possible");
  t.notOk(await approve(), "a value that mysqld rejects by name");
  t.strictSame(live.report.needRestart, ["sql_mode"]);
  for (
    const sql of [
      "SET GLOBAL partial_revokes = ON",
      "CREATE USER most",
      "GRANT SELECT ON *.* TO most",
      "REVOKE SELECT ON mysql.* FROM most",
    ]
  ) await server.query(sql);
  await offer("wait_timeout = 99", "partial_revokes = OFF");
  t.notOk(await approve(), "a value that the server's state forbids");
  t.equal(await valueOf("wait_timeout"), "28800");
  await offer();
  await approve();
});

await t.test("a value that mysqld does not keep stays pending until it is undone", async (t) => {
  await offer("wait_timeout = 99", "innodb_max_dirty_pages_pct_lwm = 95");
  t.notOk(await approve(), "mysqld lowers the value to innodb_max_dirty_pages_pct");
  t.equal(await valueOf("wait_timeout"), "99");
  await offer();
  t.strictSame(live.report.pending, ["innodb_max_dirty_pages_pct_lwm", "wait_timeout"]);
  await offer("innodb_io_capacity = 300");
  t.ok(await approve());
  t.equal(await valueOf("wait_timeout"), "28800");
  t.equal(await valueOf("innodb_io_capacity_max"), "600", "as after a restart");
});

await t.test("slow queries are logged, at a limited rate", async (t) => {
  const slowQueries = () => logged.filter(({ msg }) => msg === "slow query");
  const gtids = await valueOf("gtid_executed");
  world.spec = { logs: { slowQueries: { thresholdSeconds: 0 } } };
  await until("the log", async () => await valueOf("slow_query_log") === "1");
  await withSession(server, async (session) => {
    for (let count = 0; count < 100; count++) await session.query("DO 1");
    await session.query(`DO SLEEP(0.2), '${"x".repeat(3000)}'`);
    await session.query("SET sql_log_bin = 0");
    await session.query("CREATE USER quiet IDENTIFIED BY 'not-in-any-log'");
  });
  const isLong = ({ seconds }: LogFields) => Number(seconds) >= 0.2;
  await until("the entry", () => slowQueries().some(isLong));
  t.match(slowQueries().find(isLong), { user: "root", truncated: true, statement: /^DO SLEEP/ });
  t.ok(slowQueries().length < 100 && logged.some(({ skipped }) => Number(skipped) > 60));
  t.notMatch(JSON.stringify(logged), "not-in-any-log");
  t.notOk(slowQueries().some(({ user }) => user === AGENT_USER));

  await offer("innodb_io_capacity = 300", "long_query_time = 5");
  await approve();
  await until("a warning", () => live.findings.length > 0);
  t.match(live.findings, [{ reason: "SlowLogUnavailable", message: /set long_query_time/ }]);
  await until("no file", () => readdirSync(`${runDirectory}/slow`).length === 0);
  t.strictSame(
    [await valueOf("slow_query_log"), await valueOf("long_query_time")],
    ["0", "5.000000"],
    "the user's own setting stays",
  );
  t.equal(await valueOf("gtid_executed"), gtids, "without a transaction");
});

await t.test("the slow log does not overwrite a threshold that is being applied", async (t) => {
  await offer("innodb_io_capacity = 300");
  t.ok(await approve());
  await until("the log", async () => await valueOf("slow_query_log") === "1");
  await offer("innodb_io_capacity = 300", "long_query_time = 7");
  t.ok(await approve());
  await until("the end of the log", async () => await valueOf("slow_query_log") === "0");
  t.equal(await valueOf("long_query_time"), "7.000000");
});

await t.test("a variable and its cap are raised together", async (t) => {
  await offer("innodb_io_capacity = 30000", "innodb_io_capacity_max = 40000");
  t.ok(await approve());
  t.equal(await valueOf("innodb_io_capacity"), "30000");
});

await t.test("a restarted agent does not shrink the caches before it has read its Pod", async (t) => {
  let now = 0;
  const restarted = new ServerSizer({ ...parts, clock: { ...clock, monotonic: () => now } });
  const unread = { memory: undefined, volumeBytes: GIB, options: new Map() };
  for (now of [0, 9_000, 11_000]) {
    const { sizes } = await withSession(
      server,
      async (session) => restarted.plan(session, await readVariablesWithOrigins(session), unread),
    );
    t.equal(sizes.has("temptable_max_ram"), now > 10_000);
  }
});

await t.test("the status shows the buffer pool's size, not its target, during a resize", async (t) => {
  await hasPool(384);
  const resizing = {
    query: (sql: string) =>
      sql.includes("resize_status_code")
        ? [{ status: "Innodb_buffer_pool_resize_status_code", value: 3 }]
        : server.query(sql),
  };
  const variables = (await withSession(server, readVariablesWithOrigins)).map((one) =>
    one.name === "innodb_buffer_pool_size" ? { ...one, value: String(GIB) } : one
  );
  const sizer = new ServerSizer(parts);
  await sizer.plan(resizing as never, variables, {
    ...parts.resources.current,
    options: new Map(),
  });
  t.equal(sizer.sizing?.values["innodb_buffer_pool_size"], 384 * 2 ** 20);
});

await t.test("a setting that locks accounts out is ignored, or undone by a restart", async (t) => {
  t.match(whySettingIsForbidden("innodb-redo-log-archive-dirs", "a:/b"), /page checks/);
  t.match(whySettingIsForbidden("caching_sha2_password_enforce_storage_format", "ON"), /expire/);
  await server.query(`ALTER USER ${AGENT_USER} PASSWORD EXPIRE`);
  t.equal(
    await offer(
      "innodb_io_capacity = 30000",
      "innodb_io_capacity_max = 40000",
      "wait_timeout = 77",
    ),
    "impossible",
  );
  t.strictSame(live.report.needRestart, ["wait_timeout"]);
});
