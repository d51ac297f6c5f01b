// Overridden variables on a real server: how it formats values, and which source it reports for
// them.

import t from "tap";
import { AGENT_PASSWORD, AGENT_USER, startMysqld } from "../../fixtures/mysqld/mod.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { Secret } from "../../src/base/secret.ts";
import {
  changeConnectionLimits,
  type ConnectionLimits,
  raisedConnectionLimits,
  readConnectionUsage,
  withoutReserve,
} from "../../src/mysql/config/connection-limits.ts";
import { describeOverriddenVariables } from "../../src/mysql/config/overrides.ts";
import { openSession } from "../../src/mysql/session.ts";
import { readVariablesWithOrigins } from "../../src/mysql/config/variable-origins.ts";

t.setTimeout(300_000);

/** Values that the server shows in another spelling than the option file's. */
const SPEC: Readonly<Record<string, string>> = {
  "max_connections": "500",
  "sync-binlog": "1",
  "loose_tmp_table_size": "1G",
  "max_allowed_packet": "100000000",
  "join_buffer_size": "300001",
  "innodb_buffer_pool_size": "100M",
  "innodb_redo_log_capacity": "40000000",
  "innodb_log_buffer_size": "2M",
  "innodb_read_io_threads": "2",
  "thread_cache_size": "999999",
  "slow_query_log": "true",
  "skip-innodb-adaptive-hash-index": "",
  "long_query_time": ".5",
  "sql_mode": '"no_auto_value_on_zero,traditional"',
  "log_output": "table,file",
  "transaction_isolation": "read-committed",
  "binlog_row_image": "minimal",
  "binlog_error_action": "1",
  "optimizer_switch": "mrr=off,index_merge=default",
  "character_set_server": "UTF8MB3",
  "default_time_zone": "+2:00",
  "slave_net_timeout": "77",
  "lock_wait_timeout": "50",
  "init_replica": "'SET @token = 4711'",
};

const connectAsAgent = (server: Awaited<ReturnType<typeof startMysqld>>) =>
  openSession({
    server,
    login: { user: AGENT_USER, password: new Secret(AGENT_PASSWORD) },
    connectTimeoutMs: 20_000,
    queryTimeoutMs: 20_000,
    clock,
  });

t.test("overrides by SET GLOBAL, SET PERSIST and SET PERSIST_ONLY are reported with a remedy", async (t) => {
  const server = await startMysqld({ port: 10_470, serverId: 1, options: SPEC });
  t.teardown(() => server.destroy());
  const lines = Object.entries(SPEC).map(([name, value]) => value ? `${name} = ${value}` : name);
  const userText = `[mysqld]\n${lines.join("\n")}\n`;
  const file = `${userText}gtid_mode = ON\nreplica_preserve_commit_order = ON\n`;
  let agent = await connectAsAgent(server);
  t.teardown(() => agent.close());
  const run = async (statements: string) => {
    for (const statement of statements.split("; ")) await server.query(statement);
  };
  const overrides = async (original?: ConnectionLimits) => {
    const variables = withoutReserve(await readVariablesWithOrigins(agent), original);
    const user = { userText };
    return describeOverriddenVariables({
      variables,
      written: file,
      wanted: file,
      user,
      agentUser: AGENT_USER,
    });
  };
  const cure = async () => {
    for (const message of await overrides()) {
      await run(/Run on this member: (.*?)(\. |$)/.exec(message)?.[1] ?? "DO 0");
    }
  };
  t.strictSame((await overrides()).map((one) => one.split(", but")[0]), [
    "thread_cache_size is 16384, because mysqld lowered it at startup",
  ], "an unmodified server");

  const dynamic = Object.keys(SPEC).filter((name) => name !== "innodb_read_io_threads")
    .map((name) => name.replaceAll("-", "_").replace(/^(loose|skip|default)_/, ""));
  for (const name of dynamic) await run(`SET PERSIST ${name} = @@global.${name}`);
  t.strictSame(await overrides(), [], "every value persisted as the server spells it");
  await run("RESET PERSIST; SET SESSION sql_mode = ''; SET GLOBAL wait_timeout = 500");
  t.strictSame(await overrides(), [], "session values, and variables that the spec does not name");

  // After the restart below, this keeps the value from counting as lowered.
  await run("SET PERSIST thread_cache_size = 16384");
  const original = await readConnectionUsage(agent);
  const raised = raisedConnectionLimits(original);
  await changeConnectionLimits(agent, { from: original, to: raised });
  t.strictSame(await overrides(original), [], "the agent's reserve of connections");
  await run("SET GLOBAL max_connections = 100");
  await changeConnectionLimits(agent, { from: raised, to: original });
  t.match(await overrides(), [/^max_connections is set to 100/], "an override during the reserve");

  await run(
    "SET PERSIST max_connections = 40; SET GLOBAL sync_binlog = 0; SET PERSIST_ONLY tmp_table_size = 1048576; " +
      "SET GLOBAL sql_mode = ''; SET GLOBAL replica_net_timeout = 5; SET GLOBAL binlog_format = STATEMENT; " +
      "SET PERSIST replica_preserve_commit_order = OFF; SET GLOBAL innodb_adaptive_hash_index = ON",
  );
  // The agent's new session sets its own sql_mode.
  agent.close();
  agent = await connectAsAgent(server);
  t.strictSame(await overrides(), [
    "binlog_format is set to another value, but the operator requires 'ROW'. Run on this member: SET GLOBAL binlog_format = 'ROW'",
    "innodb_adaptive_hash_index is set to ON, but the spec says OFF. Run on this member: SET GLOBAL innodb_adaptive_hash_index = OFF",
    "max_connections is set to 40, but the spec says 500. Run on this member: RESET PERSIST max_connections; SET GLOBAL max_connections = 500",
    "replica_net_timeout is set to 5, but the spec says 77. Run on this member: SET GLOBAL replica_net_timeout = 77",
    "replica_preserve_commit_order is set to OFF, but the operator requires ON. Run on this member: " +
    "RESET PERSIST replica_preserve_commit_order; SET GLOBAL replica_preserve_commit_order = ON",
    "sql_mode is set to another value, but the spec says 'no_auto_value_on_zero,traditional'. Run on this member: " +
    "SET GLOBAL sql_mode = 'no_auto_value_on_zero,traditional'",
    "sync_binlog is set to 0, but the spec says 1. Run on this member: SET GLOBAL sync_binlog = 1",
    "tmp_table_size is persisted with 1048576 for the next start, but the spec says 1073741824. Run on this member: RESET PERSIST tmp_table_size",
  ]);
  await cure();
  t.strictSame(await overrides(), [], "the statements in the messages cure them");

  await run(
    "SET PERSIST sync_binlog = 0; SET PERSIST_ONLY innodb_read_io_threads = 3; SET PERSIST init_replica = 'SET @token = 815'",
  );
  agent.close();
  await server.restart();
  agent = await connectAsAgent(server);
  const restarted = await overrides();
  t.match(restarted, [
    /^init_replica is set to another value, but the spec says otherwise\. .*RESET PERSIST init_replica\. Then delete its Pod/,
    /^innodb_read_io_threads is set to 3, .*If the variable is read-only/,
    /^sync_binlog is set to 0, but the spec says 1\. .*RESET PERSIST sync_binlog; SET GLOBAL/,
  ]);
  t.notMatch(restarted.join(), /4711|815/, "text that may be a secret is not shown");
  await run("RESET PERSIST");
  t.equal((await overrides()).length, 3, "RESET PERSIST alone leaves the running values");
});

t.test("a boolean value that mysqld does not recognize is reported", async (t) => {
  const options = { require_secure_transport: "yes", slow_query_log: "ONN", general_log: "no" };
  const server = await startMysqld({ port: 10_470, serverId: 1, options });
  t.teardown(() => server.destroy());
  const agent = await connectAsAgent(server);
  t.teardown(() => agent.close());
  const file = ["[mysqld]", ...Object.entries(options).map((pair) => pair.join("="))].join("\n");
  const messages = describeOverriddenVariables({
    variables: await readVariablesWithOrigins(agent),
    written: file,
    wanted: file,
    user: { mysqld: options },
    agentUser: AGENT_USER,
  });
  const cause = "is OFF, because mysqld did not recognize its value. Write ON or OFF in the spec";
  t.strictSame(messages, [`require_secure_transport ${cause}`, `slow_query_log ${cause}`]);
});
