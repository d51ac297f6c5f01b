import t from "tap";
import { withoutReserve } from "../../../../src/mysql/config/connection-limits.ts";
import { describeOverriddenVariables } from "../../../../src/mysql/config/overrides.ts";
import {
  isEquivalentVariableValue,
  parseSizeWithSuffix,
} from "../../../../src/mysql/config/variable-value.ts";
import type { VariableWithOrigin } from "../../../../src/mysql/config/variable-origins.ts";
import { Chance } from "../../../model/random.ts";

const VALUES: readonly [name: string, wanted: string, actual: string, isSame: boolean][] = [
  ["tmp_table_size", "1G", "1073741824", true],
  ["tmp_table_size", "1g", "1048576", false],
  ["max_connect_errors", "18446744073709551615", "18446744073709551614", false],
  ["max_allowed_packet", "100000000", "99999744", true],
  ["max_connections", "1030", "1024", false],
  ["innodb_redo_log_capacity", "40000000", "39845888", true],
  ["slow_query_log", "true", "ON", true],
  ["slow_query_log", "1", "OFF", false],
  ["long_query_time", ".5", "0.500000", true],
  ["long_query_time", "1", "10.000000", false],
  ["binlog_row_image", "min", "MINIMAL", true],
  ["binlog_row_image", "minimal", "FULL", false],
  ["binlog_error_action", "1", "ABORT_SERVER", true],
  ["event_scheduler", "OFF", "DISABLED", false],
  ["log_output", "table, file", "FILE,TABLE", true],
  ["log_output", "table", "FILE,TABLE", false],
  [
    "sql_mode",
    "ansi",
    "REAL_AS_FLOAT,PIPES_AS_CONCAT,ANSI_QUOTES,IGNORE_SPACE,ONLY_FULL_GROUP_BY,ANSI",
    true,
  ],
  ["sql_mode", "", "ANSI_QUOTES", false],
  ["optimizer_switch", "mrr=off,skip_scan=default", "index_merge=on,mrr=off,skip_scan=on", true],
  ["optimizer_switch", "mrr=off", "index_merge=on,mrr=on", false],
  ["collation_server", "utf8_bin", "utf8mb3_bin", true],
  ["character_set_server", "utf8", "utf8mb4", false],
  ["time_zone", "+2:00", "+02:00", true],
  ["time_zone", "+2:00", "SYSTEM", false],
  ["init_connect", "SET @a = 'x'", "SET @a = 'X'", false],
];

t.test("different spellings of a variable's value are equivalent", async (t) => {
  for (const [name, wanted, actual, isSame] of VALUES) {
    t.equal(
      isEquivalentVariableValue({ name, min: "0", max: "0" }, wanted, actual),
      isSame,
      `${name}: ${wanted}, ${actual}`,
    );
  }
  t.ok(
    isEquivalentVariableValue(
      { name: "thread_cache_size", min: "0", max: "16384" },
      "99999",
      "16384",
    ),
    "range",
  );
  const pool = { name: "innodb_buffer_pool_size", min: "0", max: "0", step: 2n ** 27n };
  t.ok(isEquivalentVariableValue(pool, "200M", String(2 ** 28)), "rounded up to whole chunks");
  t.notOk(isEquivalentVariableValue(pool, "200M", String(2 ** 27)));
});

t.test("a size with a suffix equals its number of bytes, and not twice that", async (t) => {
  const chance = new Chance(1);
  const type = { name: "sort_buffer_size", min: "0", max: "0" };
  const wrong = Array.from(
    { length: 500 },
    () => [1 + chance.below(5000), chance.below(7)] as const,
  )
    .filter(([count, power]) => {
      const text = `${count}${["", "k", "M", "g", "T", "p", "E"][power]}`;
      const bytes = BigInt(count) << BigInt(10 * power);
      return parseSizeWithSuffix(text) !== bytes ||
        !isEquivalentVariableValue(type, text, String(bytes)) ||
        isEquivalentVariableValue(type, text, String(2n * bytes));
    });
  t.strictSame(wrong, []);
});

type Case = {
  readonly variable: Partial<VariableWithOrigin>;
  readonly spec?: Record<string, string | number>;
  /** The lines of the option file that the server started with, if not those of `spec`. */
  readonly written?: string;
  /** Lines that the operator adds. */
  readonly ours?: string;
  readonly mayBootstrap?: boolean;
  readonly says?: RegExp;
};

const BOOTSTRAPPING: Case = {
  variable: { name: "group_replication_bootstrap_group", value: "ON", setBy: "mysqlagent" },
  spec: {},
  ours: "loose_group_replication_bootstrap_group = OFF",
};

const CASES: Readonly<Record<string, Case>> = {
  "SET GLOBAL": {
    variable: {},
    says: /^max_connections is set to 40, .*member: SET GLOBAL max_connections = 500$/,
  },
  "raised by the server at its start": { variable: { source: "", value: "512" } },
  "rounded by the server at its start": {
    variable: { name: "sort_buffer_size", source: "", value: "99328" },
    spec: { sort_buffer_size: 100_000 },
  },
  "lowered by the server at its start": {
    variable: { source: "" },
    says: /^max_connections is 40, because mysqld lowered it at startup, but the spec says 500/,
  },
  "overruled by the server at its start": {
    variable: { name: "partial_revokes", source: "", value: "ON" },
    spec: { partial_revokes: "OFF" },
    says: /^partial_revokes is ON, because mysqld overruled/,
  },
  "tuned by the agent": {
    variable: { name: "max_binlog_size", setBy: "mysqlagent" },
    spec: { max_binlog_size: "1G" },
  },
  "set by MySQL Shell during the agent's reboot": { ...BOOTSTRAPPING, mayBootstrap: true },
  "left behind by a reboot": { ...BOOTSTRAPPING, says: /bootstrap_group is set to ON/ },
  "raised by the agent for its reserve": { variable: { value: "700", setBy: "mysqlagent" } },
  "capped by the agent for its reserve": {
    variable: { name: "max_user_connections", value: "25", setBy: "mysqlagent" },
    spec: { max_user_connections: 100 },
  },
  "an override that the agent restored after its reserve": {
    variable: { setBy: "mysqlagent" },
    says: /^max_connections is set to 40, .*member: SET GLOBAL max_connections = 500$/,
  },
  "set for a session of the agent after SET GLOBAL": {
    variable: { name: "lock_wait_timeout", setBy: "mysqlagent" },
    spec: { lock_wait_timeout: 50 },
    says: /lock_wait_timeout is set to 40/,
  },
  "persisted by the agent": {
    variable: { value: "700", setBy: "mysqlagent", persisted: "40" },
    says: /RESET PERSIST max_connections$/,
  },
  "one of the operator's defaults": { variable: {}, spec: {}, ours: "max_connections = 500" },
  "binary log flushing relaxed outside the spec": {
    variable: { name: "sync_binlog", value: "0", persisted: "0" },
    says: /^sync_binlog is set to 0, but durable commits need 1\. .*SET GLOBAL sync_binlog = 1$/,
  },
  "redo log flushing relaxed outside the spec": {
    variable: { name: "innodb_flush_log_at_trx_commit", value: "2" },
    says: /is set to 2, but durable commits need 1/,
  },
  "an exit state action that does not fence": {
    variable: {
      name: "group_replication_exit_state_action",
      value: "READ_ONLY",
      persisted: "READ_ONLY",
    },
    says:
      /fencing needs 'OFFLINE_MODE'\. Run on this member: SET PERSIST group_replication_exit_state_action = 'OFFLINE_MODE'$/,
  },
  "the exit state action that MySQL Shell persists": {
    variable: {
      name: "group_replication_exit_state_action",
      value: "OFFLINE_MODE",
      persisted: "OFFLINE_MODE",
    },
  },
  "flushing relaxed as the spec says": {
    variable: { name: "sync_binlog", value: "0", persisted: "0" },
    spec: { sync_binlog: 0 },
  },
  "set ahead of a pending restart": {
    variable: { value: "500" },
    written: "max_connections = 100",
  },
  "the old value while a restart is pending": { variable: {}, written: "max_connections = 40" },
  "new in the spec, with a restart pending": { variable: {}, written: "" },
  "persisted, so that the pending restart will not help": {
    variable: { persisted: "40" },
    written: "",
    says: /persisted with 40 for the next start, but the spec says 500/,
  },
  "switched by the group": {
    variable: { name: "super_read_only", value: "OFF" },
    ours: "super_read_only = ON",
  },
  "enforced with a loose prefix": {
    variable: { name: "group_replication_start_on_boot", value: "ON" },
    ours: "loose_group_replication_start_on_boot = OFF",
    says: /the operator requires OFF/,
  },
  "refused in the spec": {
    variable: { name: "slave_exec_mode", value: "IDEMPOTENT" },
    says: /SET GLOBAL slave_exec_mode = 'STRICT'/,
  },
  "the agent's prefix to init_connect": {
    variable: { name: "init_connect", value: "CLOSED_BY_THE_AGENT;DO 1" },
    spec: { init_connect: "DO 1" },
  },
  "a switchover's hold in init_connect": {
    variable: { name: "init_connect", value: "/*hold*/DO 0;DO 2/*end*/;DO 1" },
    spec: { init_connect: "DO 1" },
  },
  "a password": {
    variable: { name: "authentication_ldap_simple_bind_root_pwd", value: "1234" },
    spec: { authentication_ldap_simple_bind_root_pwd: "5678" },
    says: /^\D+$/,
  },
};

t.test("only a value that conflicts with the spec or an enforced setting is reported as an override", async (t) => {
  for (
    const [title, { ours = "", says, spec = { max_connections: 500 }, variable, written }] of Object
      .entries(CASES)
  ) {
    const lines = Object.entries(spec).map(([name, value]) => `${name} = ${value}`).join("\n");
    const found = describeOverriddenVariables({
      variables: withoutReserve([{
        name: "max_connections",
        value: "40",
        source: "DYNAMIC",
        setBy: "root",
        min: "0",
        max: "0",
        persisted: undefined,
        ...variable,
      }], { total: 500, perAccount: 100 }),
      written: `[mysqld]\n${written ?? lines}\n${ours}`,
      wanted: `[mysqld]\n${lines}\n${ours}`,
      user: { mysqld: spec },
      agentUser: "mysqlagent",
      mayBootstrap: CASES[title]?.mayBootstrap ?? false,
    });
    if (says === undefined) t.strictSame(found, [], title);
    else t.match(found, [says], title);
  }
});
