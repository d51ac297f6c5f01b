// The check before a copy: the obstacles of each kind of source, and the choice of the method.

import t from "tap";
import { formatAddress } from "../../../src/migration/check.ts";
import type { Definition } from "../../../src/mysql/dump/write/definitions.ts";
import type { ServerFacts, SourceFacts } from "../../../src/migration/facts.ts";
import {
  classifyClusterClone,
  classifyVerifiedHosts,
  decideSourceCopy,
} from "../../../src/migration/obstacles.ts";
import { truncateMessages } from "../../../src/migration/report.ts";
import { classifyCompressedColumns } from "../../../src/migration/schema-obstacles.ts";
import {
  ACCOUNT,
  aServer,
  DUMP_GRANT,
  EVENT,
  facts,
  FOLLOW,
  grant,
  PEER,
  replica,
  runs,
  set,
  TABLE,
  UUID,
} from "./builders.ts";

const CLONE = { from: { method: "Clone" } } as const;
const DUMP = { from: { method: "Dump" } } as const;
const native = { ...ACCOUNT, plugin: "mysql_native_password" };
const definedBy = (user: string): Partial<ServerFacts> => ({
  definers: [{ user, host: "localhost", object: "v" }],
});

const PEER_GRANTS = [grant(`${FOLLOW}, SHOW VIEW, BACKUP_ADMIN`)];
const PERCONA = set({ version_comment: "Percona Server (GPL), Release 2" });
const AURORA = { aurora_version: "3.08.0" };
const GOOGLE = { version: "8.4.2-google" };
const AZURE = { version: "8.4.2-azure" };
const KEYLESS = { tables: [{ ...TABLE, hasKey: false }] };
const TWO_TABLES = { tables: [TABLE, { ...TABLE, name: "u" }] };
const NEW_TABLE = { tables: [TABLE, { ...TABLE, name: "u", isRecent: true }] };
const LAGGING = { donor: aServer({ executed: `${UUID}:1-3` }) };
const zone = (...hours: number[]) => ({
  systemZone: hours.map((offset, day) => ({ since: day * 86_400, offset: offset * 3600 })),
});
const filtering = (name: string, rule: string) =>
  facts({}, { donor: aServer({ filters: [{ name, rule }] }) });
const cluster = (more: Partial<ServerFacts>) => ({
  target: aServer({ ...more, variables: { server_id: "1000", ...more.variables } }),
});

/** The text that the only obstacle contains, and the source that has it. */
const OBSTACLES: Record<string, SourceFacts> = {
  "cannot follow MariaDB": facts(set({ version: "11.4.2-MariaDB" })),
  "MySQL 5.7.44. Upgrade it to 8.0,": facts(set({ version: "5.7.44" })),
  "MySQL 8.3.0. Upgrade it to 8.4,": facts(set({ version: "8.3.0" })),
  "MySQL 9.5.0. Upgrade it to 9.7, after its replicas, or load a dump with kubectl mysql import":
    facts(set({ version: "9.5.0" })),
  "MySQL 9.10.0, which is too new": facts(set({ version: "9.10.0" })),
  "26.7.0, which is too new for a Cluster to follow. Load a dump with kubectl mysql import": facts(
    set({ version: "26.7.0" }),
  ),
  'spec.version to "8.0"': facts(set({ version: "8.0.40" }), runs("9.7.4")),
  'spec.version to "9.7"': facts(set({ version: "9.7.4" })),
  "9.7.4 cannot clone MySQL 8.4.2": facts({}, { ...CLONE, ...runs("9.7.4") }),
  "more than 32 bytes": facts({}, { passwordBytes: 33 }),
  "GRANT EVENT, SHOW VIEW, TRIGGER, LOCK TABLES ON *.* TO 'm'@'%';": facts({
    grants: [grant(FOLLOW)],
  }),
  "not fully checked": facts({ grants: ["GRANT SELECT ON `a`.* TO `m`@`%`"] }),
  "GRANT BACKUP_ADMIN ON": facts({ grants: [DUMP_GRANT] }, CLONE),
  "GRANT TRIGGER ON `a`.*": facts({
    grants: [DUMP_GRANT, "REVOKE INSERT, TRIGGER ON `a`.* FROM `m`@`%`"],
  }),
  "INSTALL PLUGIN clone": facts({ plugins: [] }, CLONE),
  "option log_bin": facts(set({ log_bin: "OFF" })),
  "Set gtid_mode to ON. Before": facts(set({ gtid_mode: "ON_PERMISSIVE" })),
  "parameter group": facts({ ...set({ gtid_mode: "OFF" }), rdsRetentionHours: 24 }),
  "binlog_format = 'ROW';": facts(set({ binlog_format: "MIXED" })),
  "without binlog_do_db": facts({ hasLogFilter: true }),
  "log_replica_updates=ON": facts({ ...set({ log_replica_updates: "OFF" }), hasChannel: true }),
  "'binlog retention hours', 24);": facts({ rdsRetentionHours: 0 }),
  "binlog_expire_logs_seconds = 90000;": facts(set({ binlog_expire_logs_seconds: "86400" }), {
    replica: { ...replica, delaySeconds: 60 },
  }),
  "baseServerId: 2000": facts(set({ server_id: "1008" })),
  "baseServerId: 3000": facts({ memberIds: [1000, 2001] }),
  "1000 to 1008": facts(set({ server_id: "995" }), PEER),
  "server_id = 2000;": facts(set({ server_id: "0" })),
  'lower_case_table_names: "1"': facts(set({ lower_case_table_names: "1" })),
  'partial_revokes: "ON"': facts(set({ partial_revokes: "ON" })),
  "larger volume": facts({}, { freeBytes: 0 }),
  "ALTER TABLE t ENGINE = InnoDB;": facts({ tables: [{ ...TABLE, engine: "MEMORY" }] }),
  "ALTER TABLE t ADD my_row_id": facts({ tables: [{ ...TABLE, hasKey: false }] }),
  "has no keyring": facts({ tables: [{ ...TABLE, isEncrypted: true }] }),
  'mysql_native_password: "ON"': facts({ accounts: [native] }),
  "CREATE USER IF NOT EXISTS 'o\\'x'@'localhost' ACCOUNT LOCK;": facts(definedBy("o'x")),
  "another DEFINER": facts(definedBy("rdsadmin")),
  "DROP VIEW v;": facts({ brokenViews: ["v"] }, DUMP),
  "that the source lacks": facts({}, { donor: aServer({ executed: `${UUID}:1-10` }) }),
  "that the source has purged": facts({}, { donor: aServer({ executed: `${UUID}:1-2` }) }),

  "it has replicate_ignore_db=mysql,archive": filtering("replicate_ignore_db", "mysql,archive"),
  "it has replicate_do_db=mysql": filtering("replicate_do_db", "mysql"),
  "it has replicate_wild_ignore_table=mysql%.%": filtering(
    "replicate_wild_ignore_table",
    "mysql%.%",
  ),
  "it has replicate_rewrite_db=(a,b)": filtering("replicate_rewrite_db", "(a,b)"),
  "it has replicate_ignore_server_ids=7": filtering("replicate_ignore_server_ids", "7"),
  "replica_skip_errors=1062": facts({}, { donor: aServer(set({ replica_skip_errors: "1062" })) }),
  "IDEMPOTENT": facts({}, { donor: aServer(set({ replica_exec_mode: "IDEMPOTENT" })) }),
  "lacks tables of the source: u. Name": facts(NEW_TABLE, { donor: aServer() }),
  "lacks tables of the source: u. Let it catch up": facts(TWO_TABLES, LAGGING),
  "has tables that the source lacks: u.": facts({}, { donor: aServer(TWO_TABLES) }),
  "GRANT REPLICATION CLIENT ON": facts(
    {},
    { donor: aServer({ grants: [grant("SELECT, BACKUP_ADMIN")] }) },
  ),
  "The source has no transaction with a GTID": facts({ executed: "", purged: "" }),
  "initFrom.source has no transaction": facts({ purged: "" }, { donor: aServer({ executed: "" }) }),

  '{ name: TZ, value: "JST-09:00" }': facts({ ...zone(9), ...set({ system_time_zone: "JST" }) }),
  '{ name: TZ, value: "LOCAL+03:30" }': facts({
    ...zone(-3.5),
    ...set({ system_time_zone: "-0330" }),
  }),
  "At 1970-01-02T00:00:00Z, the offset is +01:00 there and +00:00 here": facts(zone(0, 1, 0)),
  "+00:00 there and +09:00 here": facts({}, cluster(zone(9))),
  "+02:00 there": facts({
    ...zone(2),
    ...set({ time_zone: "+02:00" }),
    events: [{ ...EVENT, timeZone: "SYSTEM" }],
  }),
  "would lack Asia/Tokyo": facts(set({ time_zone: "Asia/Tokyo" }), {
    donor: aServer({ zoneNames: ["UTC"] }),
  }),
  "method to Dump, which keeps": facts(
    {},
    cluster({ ...set({ time_zone: "UTC" }), zoneNames: ["UTC"] }),
  ),
  "= 'latin1', collation_connection = 'latin1_bin'; ALTER DEFINER = 'app'@'%' EVENT e DISABLE;":
    facts({
      ...set({ event_scheduler: "OFF" }),
      events: [EVENT],
    }),
  "does not run": facts({ ...set({ event_scheduler: "DISABLED" }), events: [EVENT] }),
  'log_bin_trust_function_creators: "ON"': facts(set({ log_bin_trust_function_creators: "ON" })),
  'innodb_strict_mode: "OFF"': facts(set({ innodb_strict_mode: "OFF" })),
  "GRANT XA_RECOVER_ADMIN ON": facts({ usesXa: true }, DUMP),
  "another vendor's build (Percona": facts(PERCONA, CLONE),
  "may only clone": facts({ grants: PEER_GRANTS }, { ...PEER, ...DUMP }),
  "the source's platform": facts({
    grants: PEER_GRANTS,
    ...set({ version_compile_machine: "aarch64" }),
  }, PEER),

  "ROW in its DB cluster parameter group, and reboot": facts({
    ...set({ ...AURORA, log_bin: "OFF" }),
    rdsRetentionHours: 24,
  }),
  "automated backups": facts(set({ basedir: "/rdsdbbin/mysql/", log_bin: "OFF" })),
  "point-in-time recovery": facts(set({ ...GOOGLE, log_bin: "OFF" })),
  "seconds to 86400 in its database flags": facts(
    set({ ...GOOGLE, binlog_expire_logs_seconds: "60" }),
  ),
  "seconds to 86400 in its server parameters": facts(
    set({ ...AZURE, binlog_expire_logs_seconds: "0" }),
  ),
  "less than 24 hours": facts({
    ...set({ binlog_expire_logs_seconds: "0" }),
    accounts: [{ ...ACCOUNT, user: "azure_superuser" }],
  }),
  "GTIDs on in its server parameters": facts(set({ ...AZURE, gtid_mode: "OFF" })),
  "expire_logs_days = 2;": facts(set({ binlog_expire_logs_seconds: "0", expire_logs_days: "1" }), {
    replica: { ...replica, delaySeconds: 60 },
  }),
};

t.test("each obstacle is reported with its remedy", async (t) => {
  for (const [text, given] of Object.entries(OBSTACLES)) {
    const found = decideSourceCopy(given).obstacles.map((one) => one.includes(text) ? text : one);
    t.strictSame(found, [text], text);
  }
});

/** Sources at which the obvious statement would harm applications or replicas. */
const WITHOUT_STATEMENT: Record<string, SourceFacts> = {
  "GTIDs that are off": facts(set({ gtid_mode: "OFF" })),
  "a table without a key, with a replica": facts({ ...KEYLESS, hasReplicas: true }),
  "a table without a key, in a group": facts({
    ...KEYLESS,
    ...set({ group_replication_group_name: UUID }),
  }),
  "a table without a key, copied from a replica": facts(KEYLESS, { donor: aServer(KEYLESS) }),
  "a BLACKHOLE table": facts({ tables: [{ ...TABLE, engine: "BLACKHOLE" }] }),
  "an encrypted table": facts({ tables: [{ ...TABLE, isEncrypted: true }] }),
  "a missing definer whose user has another host": facts(definedBy("app")),
  "a password that other replicas may use": facts({}, { passwordBytes: 33 }),
  "an old authentication plugin": facts({ accounts: [native] }),
};

t.test("no harmful statement is proposed", async (t) => {
  for (const [name, given] of Object.entries(WITHOUT_STATEMENT)) {
    const { obstacles } = decideSourceCopy(given);
    t.equal(obstacles.length, 1, name);
    t.notMatch(obstacles[0], /run\b.*:|;$/i, name);
  }
});

const METHODS: readonly (readonly [string, SourceFacts, string])[] = [
  ["another release of the series", facts({}), "Clone"],
  ["a peer's account", facts({ grants: [grant(`${FOLLOW}, BACKUP_ADMIN`)] }, PEER), "Clone"],
  ["root as a definer", facts(definedBy("root")), "Clone"],
  ["a provider's account", facts({ accounts: [{ ...native, user: "rdsadmin" }] }), "Clone"],
  ["logs that never expire", facts(set({ binlog_expire_logs_seconds: "0" })), "Clone"],
  ["the next free server ID", facts(set({ server_id: "1009" })), "Clone"],
  ["a replica that lags", facts({}, { donor: aServer({ executed: `${UUID}:1-3` }) }), "Clone"],
  ["a table that a lagging replica has yet to create", facts(NEW_TABLE, LAGGING), "Clone"],
  [
    "a replica of RDS",
    filtering("replicate_ignore_table", "innodb_memcache.config_options,mysql.plugin"),
    "Clone",
  ],
  [
    "a standby",
    filtering("replicate_wild_ignore_table", "mysql.%,mysql\\_innodb\\_cluster\\_metadata%.%"),
    "Clone",
  ],
  ["a source that filters", facts({ filters: [{ name: "replicate_do_db", rule: "a" }] }), "Clone"],
  ["the same zone", facts(zone(1, 2, 1), cluster(zone(1, 2, 1))), "Clone"],
  ["an unused system zone", facts({ ...zone(9), ...set({ time_zone: "+09:00" }) }), "Clone"],
  [
    "a zone in the source's tables",
    facts({ ...set({ time_zone: "utc" }), zoneNames: ["UTC"] }, DUMP),
    "Dump",
  ],
  ["an event that runs", facts({ events: [EVENT] }), "Clone"],
  [
    "a disabled event",
    facts({ ...set({ event_scheduler: "OFF" }), events: [{ ...EVENT, isEnabled: false }] }),
    "Clone",
  ],
  [
    "a stricter source",
    facts(
      set({ log_bin_trust_function_creators: "OFF" }),
      cluster(set({ log_bin_trust_function_creators: "ON" })),
    ),
    "Clone",
  ],
  ["XA transactions", facts({ usesXa: true }), "Clone"],
  [
    "an IAM account",
    facts({ accounts: [{ ...ACCOUNT, plugin: "AWSAuthenticationPlugin" }] }),
    "Clone",
  ],
  ["a removed plugin", facts({ accounts: [native] }, runs("9.7.4")), "Dump"],
  ["a distribution's build", facts(set({ version_comment: "(Ubuntu)" })), "Clone"],
  ["another vendor", facts(PERCONA), "Dump"],
  ["a peer that was given a dump's privileges", facts({ plugins: [] }, PEER), "Dump"],
  ["a requested dump", facts({}, DUMP), "Dump"],
  ["no BACKUP_ADMIN", facts({ grants: [DUMP_GRANT] }), "Dump"],
  ["no plugin", facts({ plugins: [] }), "Dump"],
  ["a source of the previous series", facts({}, runs("9.7.4")), "Dump"],
  ["an early 8.0", facts(set({ version: "8.0.36" }), runs("8.0.40")), "Dump"],
  ["another CPU architecture", facts(set({ version_compile_machine: "aarch64" })), "Dump"],
  ["an IPv6 address", facts({}, { from: { method: "Auto", host: "::1" } }), "Dump"],
];

t.test("a source without obstacles is cloned if possible", async (t) => {
  for (const [name, given, method] of METHODS) {
    t.strictSame(decideSourceCopy(given), { method, obstacles: [] }, name);
  }
});

t.test("cloning a Cluster needs the same MySQL series, and allows the same server IDs", async (t) => {
  t.strictSame(classifyClusterClone(facts(set({ server_id: "1000" }))), []);
  t.match(classifyClusterClone(facts({}, runs("9.7.4"))), [/spec.version to "8.4.2"/]);
});

t.test("a truncated list shows every kind of obstacle", async (t) => {
  const tables = Array.from(
    { length: 999 },
    (_, n) => ({ ...TABLE, name: `t${n}`, hasKey: false }),
  );
  const shown = truncateMessages(decideSourceCopy(facts({ tables, accounts: [native] })).obstacles);
  t.match(shown, [/TABLE t0/, /mysql_native_password/, /TABLE t1/]);
  t.equal(shown.at(-1), `The Job's log lists ${1001 - shown.length} more.`);
});

t.test("every host that the API allows can be copied, and only plain names can be verified", async (t) => {
  const hosts = [
    ["db.example.com", "db.example.com:1", 0],
    ["db_1", "db_1:1", 0],
    ["db.example.com.", "db.example.com.:1", 1],
    ["127.0.0.1", "127.0.0.1:1", 1],
    ["::1", "[::1]:1", 1],
  ] as const;
  const verified = { ...replica.source, verifyIdentity: true };
  for (const [host, address, obstacles] of hosts) {
    t.equal(formatAddress({ host, port: 1 }), address);
    t.strictSame(classifyVerifiedHosts({ ...replica.source, host }, host), []);
    t.equal(classifyVerifiedHosts({ ...verified, host }, host).length, obstacles, host);
    t.equal(classifyVerifiedHosts(verified, host).length, obstacles, `the replica ${host}`);
  }
});

t.test("Percona Server's compressed columns are named", async (t) => {
  const statement = `CREATE TABLE \`t\` (
  \`a\` text COMMENT 'COLUMN_FORMAT COMPRESSED',
  \`b\` blob /*!50633 COLUMN_FORMAT COMPRESSED WITH COMPRESSION_DICTIONARY \`d\` */
)`;
  const found = classifyCompressedColumns([{ kind: "TABLE", id: "t", statement } as Definition]);
  t.match(found, { length: 1, 0: /^The column t.`b` has/ });
});
