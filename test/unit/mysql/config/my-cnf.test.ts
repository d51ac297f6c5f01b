import { readFileSync } from "node:fs";
import t from "tap";
import { changedSettingNames } from "../../../../src/agent/tasks/settings/pending.ts";
import { clusterSpecSchema } from "../../../../src/api/cluster/spec.ts";
import {
  defaultMysqldSettings,
  enforcedSettings,
  type InstanceConfig,
  isForbiddenVariable,
  renderMyCnf,
  renderMyCnfWithoutUserSettings,
  whySettingIsForbidden,
} from "../../../../src/mysql/config/my-cnf.ts";

const PLACE: InstanceConfig = {
  serverId: 1002,
  reportHost: "main-2.main.db.svc.cluster.local",
  port: 3306,
  dataDirectory: "/var/lib/mysql/data",
  runDirectory: "/run/mysql-operator",
  temporaryDirectory: "/tmp",
  series: "9.7",
  unreachableMajorityTimeoutSeconds: 10,
};
const GOLDEN = new URL("../../../../fixtures/my-cnf/", import.meta.url);
const USER_TEXT = `# mine
[client]
user = nobody
[mysqld]
max-connections = 500
innodb_buffer_pool_size=1G
gtid_mode = OFF
skip-networking
plugin-load-add = audit.so
!include /etc/other.cnf
[mysqldump]
quick
[mysqld-9.7]
loose_keyring_file = "/keyring"
`;

function settings(text: string): Map<string, string | undefined> {
  const lines = text.split("\n").filter((line) => line !== "" && !/^[#[]/.test(line));
  return new Map(lines.map((line) => line.split(" = ") as [string, string | undefined]));
}

t.test("renderMyCnf() matches the golden files in fixtures/my-cnf", (t) => {
  const golden = (name: string) => readFileSync(new URL(name, GOLDEN), "utf8");
  t.equal(renderMyCnf({ place: PLACE }).text, golden("plain.cnf"));
  const mysqld = { max_connections: 900, innodb_io_capacity: "2000" };
  const full = { place: { ...PLACE, tlsDirectory: "/etc/ssl/mysql" }, userText: USER_TEXT, mysqld };
  t.equal(renderMyCnf(full).text, golden("full.cnf"));
  t.equal(renderMyCnf({ ...full, initialize: true }).text, golden("initialize.cnf"));
  t.end();
});

t.test("renderMyCnf() applies defaults, my.cnf, spec.mysqld and enforced settings in that order", (t) => {
  const place = PLACE;
  const of = (userText: string, mysqld = {}) =>
    settings(renderMyCnf({ place, userText, mysqld }).text);
  t.equal(of("").get("local_infile"), "OFF", "our default");
  t.equal(of("[mysqld]\nlocal-infile=ON").get("local_infile"), "ON", "the user's file");
  t.equal(of("[mysqld]\nlocal-infile=ON", { local_infile: "OFF" }).get("local_infile"), "OFF");
  t.equal(of("[mysqld]\nloose_local_infile=ON").get("local_infile"), undefined, "replaced");
  t.equal(of("[mysqld]\nserver_id=7").get("server_id"), "1002", "enforced");
  t.end();
});

t.test("renderMyCnf() reports the settings that it ignores", (t) => {
  const { ignored, text } = renderMyCnf({ place: PLACE, userText: USER_TEXT, mysqld: { port: 1 } });
  t.match(ignored, [
    { line: 10, message: /other files are not read/ },
    { line: 7, message: /^gtid_mode is ignored: the group identifies/ },
    { line: 8, message: /^skip-networking is ignored: members reach/ },
    { message: /^port is ignored: Services/ },
  ]);
  t.equal(ignored.length, 4);
  t.match(text, /^plugin_load_add = audit\.so$/m);
  t.notMatch(text, /nobody|quick|include/);
  t.end();
});

t.test("old variable names and option prefixes do not bypass enforced settings", (t) => {
  const refused = [
    "log_slave_updates=OFF",
    "skip-log-replica-updates",
    "skip_performance_schema",
    "skip-offline-mode",
    "loose-disable-offline-mode",
    "skip-slave-start=0",
    "slave_preserve_commit_order=OFF",
    "slave_skip_errors=1062,1032",
    "replica-exec-mode = IDEMPOTENT",
    "loose_slave_type_conversions=ALL_LOSSY",
    "generated_random_password_length=33",
    "loose-generated-random-password-length = '255'",
    "max_allowed_packet=1M",
    "max-allowed-packet = '1024'",
  ];
  for (const line of refused) {
    const { ignored, text } = renderMyCnf({ place: PLACE, userText: `[mysqld]\n${line}` });
    t.equal(ignored.length, 1, line);
    t.notMatch(text, line.split(/ ?=/)[0]!.replaceAll("-", "_"), line);
  }
  const fine = [
    "generated_random_password_length=32",
    "max_allowed_packet=64M",
    "slave_net_timeout=4",
    "skip_show_database",
  ];
  for (const line of fine) {
    const { ignored, text } = renderMyCnf({ place: PLACE, userText: `[mysqld]\n${line}` });
    t.strictSame(ignored, [], line);
    t.match(text, line.split("=")[0], line);
  }
  t.end();
});

t.test("enforced settings come after all user settings", (t) => {
  const { text } = renderMyCnf({ place: PLACE, userText: USER_TEXT, mysqld: { zzz: 1 } });
  const lines = text.split("\n");
  const first = lines.findIndex((line) => line.startsWith("# enforced"));
  t.ok(lines.indexOf("zzz = 1") < first);
  t.ok(lines.indexOf("max_connections = 500") < lines.indexOf("zzz = 1"), "spec.mysqld is later");
  t.end();
});

t.test("a repeated option keeps all its values", (t) => {
  const userText =
    "[mysqld]\nperformance-schema-instrument='a=ON'\nperformance-schema-instrument='b=ON'";
  const { text } = renderMyCnf({ place: PLACE, userText });
  t.match(text, "performance_schema_instrument = 'a=ON'\nperformance_schema_instrument = 'b=ON'\n");
  t.end();
});

t.test("MySQL 8.0 gets the WRITESET tracking that the AdminAPI requires", (t) => {
  const line = "binlog_transaction_dependency_tracking = WRITESET";
  t.match(renderMyCnf({ place: { ...PLACE, series: "8.0" } }).text, line);
  t.notMatch(renderMyCnf({ place: PLACE }).text, line);
  t.end();
});

t.test("renderMyCnf() gives the same text for the same input in another order", (t) => {
  const one = renderMyCnf({ place: PLACE, mysqld: { a_one: 1, b_two: 2 } });
  const two = renderMyCnf({ place: PLACE, mysqld: { b_two: 2, a_one: 1 } });
  t.equal(one.text, two.text);
  t.end();
});

t.test("renderMyCnf() starts the server fenced, and keeps the user's init_connect", (t) => {
  const of = (userText: string) =>
    settings(renderMyCnf({ place: PLACE, userText: `[mysqld]\n${userText}` }).text);
  t.equal(of("").get("init_connect"), "CLOSED_BY_THE_AGENT;");
  const own = { "SET NAMES utf8mb4": "CLOSED_BY_THE_AGENT;SET NAMES utf8mb4" };
  const quoted = { '"SET @a=1"': '"CLOSED_BY_THE_AGENT;SET @a=1"' };
  for (const [written, expected] of Object.entries({ ...own, ...quoted })) {
    const both = [`init-connect=${written}`, `loose_init_connect = ${written}`];
    for (const line of both) {
      const text = settings(renderMyCnf({ place: PLACE, userText: `[mysqld]\n${line}` }).text);
      t.equal([...text.keys()].filter((name) => name.endsWith("init_connect")).length, 1);
    }
    const { text } = renderMyCnf({ place: PLACE, userText: `[mysqld]\n${both[0]}` });
    t.ok(text.includes(`\ninit_connect = ${expected}\n`), text);
  }
  t.end();
});

t.test("a value cannot inject another line", (t) => {
  const { text } = renderMyCnf({ place: PLACE, mysqld: { a_one: "1\nserver_id=9" } });
  t.match(text, /^a_one = 1 server_id=9$/m);
  t.end();
});

t.test("a forbidden variable is recognised in any spelling", (t) => {
  for (
    const name of ["server_id", "server-id", "LOOSE-server_id", "skip-log-bin", "replicate-do-db"]
  ) {
    t.ok(isForbiddenVariable(name), name);
  }
  for (const name of ["group_replication_group_name", "loose-group-replication-start-on-boot"]) {
    t.ok(isForbiddenVariable(name), name);
  }
  for (const name of ["max_connections", "innodb_buffer_pool_size", "plugin_load_add"]) {
    t.equal(whySettingIsForbidden(name), undefined, name);
  }
  t.end();
});

t.test("enforcedSettings are sorted, have reasons, and do not overlap the defaults", (t) => {
  const names = enforcedSettings.map(({ name }) => name.replace(/^loose_/, ""));
  const sortable = enforcedSettings.map(({ name }) => name);
  t.same(sortable, sortable.toSorted(), "sorted");
  t.equal(new Set(names).size, names.length, "once each");
  for (const { name, reason } of enforcedSettings) t.ok(reason.length > 10, name);
  for (const name of Object.keys(defaultMysqldSettings)) t.notOk(isForbiddenVariable(name), name);
  t.end();
});

t.test("deploy/docs/configure.md lists every default with its value", (t) => {
  const page = readFileSync(
    new URL("../../../../deploy/docs/configure.md", import.meta.url),
    "utf8",
  );
  const section = page.slice(page.indexOf("## Defaults that differ"));
  const rows = [...section.matchAll(/^\| `(\w+)` \| `([^`]*)` \|/gm)];
  t.strictSame(
    Object.fromEntries(rows.map(([, name, value]) => [name, value])),
    defaultMysqldSettings,
  );
  t.end();
});

t.test("the refusal of a Group Replication variable names only fields that exist", (t) => {
  const fields = [
    "group_replication_autorejoin_tries",
    "group_replication_consistency",
    "group_replication_flow_control_max_quota",
    "group_replication_member_expel_timeout",
    "loose-group-replication-message-cache-size",
    "group_replication_preemptive_garbage_collection",
    "group_replication_transaction_size_limit",
  ].map((name) => /spec\.groupReplication\.(\w+)/.exec(whySettingIsForbidden(name) ?? "")?.[1]);
  const known = Object.keys(clusterSpecSchema.shape.groupReplication.unwrap().shape);
  t.strictSame([...fields, "unreachableMajorityTimeoutSeconds"].sort(), known.sort());
  t.notMatch(whySettingIsForbidden("group_replication_flow_control_mode"), "spec.groupReplication");
  const refused = clusterSpecSchema.safeParse({ mysqld: { group_replication_member_weight: 1 } });
  for (const field of known) t.match(refused.error?.message, field, `spec.mysqld names ${field}`);
  t.end();
});

t.test("the default for foreign keys yields to the user, and alone restarts nothing", async (t) => {
  const name = "innodb_native_foreign_keys";
  const file = (nativeForeignKeys: boolean, line = "") => {
    const myCnf = renderMyCnf({
      place: { ...PLACE, nativeForeignKeys },
      userText: `[mysqld]\n${line}`,
    });
    return { text: myCnf.text, own: renderMyCnfWithoutUserSettings(myCnf) };
  };
  const line = `loose_${name} = ON`;
  t.notMatch(file(false).text, name);
  for (const own of ["", "enable_cascade_triggers = OFF"]) t.match(file(true, own).text, line);
  for (const own of [`${name} = OFF`, `skip-${name}`, "enable-cascade-triggers"]) {
    t.notMatch(file(true, own).text, line, own);
  }
  const rows = [
    ["another operator", file(false), file(true), []],
    ["the default, spelled out", file(true), file(true, `${name} = ON`), []],
    ["the remedy", file(false), file(false, `${name} = ON`), [name]],
    ["the remedy in an older operator's Pod", file(false), file(true, `${name} = ON`), [name]],
    ["the user's OFF", file(true), file(true, `${name} = OFF`), [name]],
    ["cascade triggers", file(true), file(true, "enable_cascade_triggers = ON"), [
      "enable_cascade_triggers",
      name,
    ]],
  ] as const;
  for (const [title, one, other, names] of rows) {
    t.strictSame(
      [changedSettingNames(one, other), changedSettingNames(other, one)],
      [names, names],
      title,
    );
  }
});
