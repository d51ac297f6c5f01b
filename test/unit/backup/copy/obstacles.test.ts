// The check before a copy: the obstacles of each kind of source, and the choice of the method.

import t from "tap";
import { replicaSchema } from "../../../../src/api/cluster/replica-fields.ts";
import type { ServerFacts, TableFacts } from "../../../../src/backup/copy/facts.ts";
import {
  classifyClusterClone,
  decideSourceCopy,
  type SourceFacts,
} from "../../../../src/backup/copy/obstacles.ts";
import { truncateMessages } from "../../../../src/backup/copy/report.ts";

const UUID = "aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa";
const FOLLOW = "SELECT, REPLICATION SLAVE, REPLICATION CLIENT";
const grant = (privileges: string): string => `GRANT ${privileges} ON *.* TO \`m\`@\`%\``;
const DUMP_GRANT = grant(`${FOLLOW}, EVENT, SHOW VIEW, TRIGGER, LOCK TABLES`);
const TABLE: TableFacts = {
  name: "t",
  engine: "InnoDB",
  hasKey: true,
  isEncrypted: false,
  bytes: 1,
};
const ACCOUNT = { user: "app", host: "%", plugin: "caching_sha2_password" };
const replica = replicaSchema.parse({
  enabled: true,
  source: { host: "old", credentialsSecret: { name: "old" } },
});

function aServer({ variables, ...more }: Partial<ServerFacts> = {}): ServerFacts {
  return {
    variables: {
      ...{ version: "8.4.2-log", server_id: "1", log_bin: "ON", gtid_mode: "ON" },
      ...{ lower_case_table_names: "0", partial_revokes: "OFF", ...variables },
    },
    ...{ executed: `${UUID}:1-9`, purged: `${UUID}:1-3`, account: { user: "m", host: "%" } },
    ...{
      grants: [DUMP_GRANT, grant("AUDIT_ADMIN,BACKUP_ADMIN")],
      plugins: ["clone", ACCOUNT.plugin],
    },
    ...{ hasKeyring: false, hasLogFilter: false, hasChannel: false, rdsRetentionHours: undefined },
    ...{ memberIds: [], tables: [TABLE], brokenViews: [], accounts: [ACCOUNT], definers: [] },
    ...more,
  };
}

const set = (variables: Record<string, string>): Partial<ServerFacts> => ({ variables });
const runs = (version: string): Pick<SourceFacts, "target"> => ({
  target: aServer(set({ version, server_id: "1000" })),
});

function facts(server: Partial<ServerFacts>, more: Partial<SourceFacts> = {}): SourceFacts {
  const source = aServer(server);
  const limits = { freeBytes: 2 ** 30, passwordBytes: 32 };
  return {
    source,
    donor: source,
    replica,
    from: { method: "Auto" },
    ...runs("8.4.7"),
    ...limits,
    ...more,
  };
}

const CLONE = { from: { method: "Clone" } } as const;
const DUMP = { from: { method: "Dump" } } as const;
const PEER = { replica: { ...replica, peer: true } };
const native = { ...ACCOUNT, plugin: "mysql_native_password" };
const definedBy = (user: string): Partial<ServerFacts> => ({
  definers: [{ user, host: "localhost", object: "v" }],
});

/** The text that the only obstacle contains, and the source that has it. */
const OBSTACLES: Record<string, SourceFacts> = {
  "cannot follow MariaDB": facts(set({ version: "11.4.2-MariaDB" })),
  "MySQL 5.7.44. Upgrade": facts(set({ version: "5.7.44" })),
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
  "consistency = ON; SET PERSIST gtid_mode = ON;": facts(set({ gtid_mode: "ON_PERMISSIVE" })),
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
  "ENCRYPTION = 'N';": facts({ tables: [{ ...TABLE, isEncrypted: true }] }),
  'mysql_native_password: "ON"': facts({ accounts: [native] }),
  "password. Run: ALTER USER 'app'@'%'": facts({ accounts: [native] }, runs("9.7.4")),
  "CREATE USER 'o\\'x'@'localhost' ACCOUNT LOCK;": facts(definedBy("o'x")),
  "another DEFINER": facts(definedBy("rdsadmin")),
  "DROP VIEW v;": facts({ brokenViews: ["v"] }, DUMP),
  "that the source lacks": facts({}, { donor: aServer({ executed: `${UUID}:1-10` }) }),
  "that the source has purged": facts({}, { donor: aServer({ executed: `${UUID}:1-2` }) }),
};

t.test("each obstacle is reported with its remedy", async (t) => {
  for (const [text, given] of Object.entries(OBSTACLES)) {
    const found = decideSourceCopy(given).obstacles.map((one) => one.includes(text) ? text : one);
    t.strictSame(found, [text], text);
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
  t.match(shown, [/TABLE t0/, /ALTER USER/, /TABLE t1/]);
  t.equal(shown.at(-1), `The Job's log lists ${1001 - shown.length} more.`);
});
