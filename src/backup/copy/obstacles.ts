// Pure: decides whether a source can be copied and followed, and by which method. Every obstacle is
// one message that ends with its remedy.

import type { CopyMethod, SourceRequest } from "../../api/backup/initial-copy.ts";
import { MAX_SOURCE_PASSWORD_BYTES } from "../../api/cluster/replica-fields.ts";
import { parseVersion, seriesOf, SUPPORTED_MYSQL_SERIES } from "../../api/cluster/version.ts";
import { MAX_MEMBERS } from "../../api/names.ts";
import { quoteAccount } from "../../mysql/accounts/accounts.ts";
import { describeGtidSet } from "../../mysql/replication/gtid.ts";
import { GtidSet } from "../../mysql/replication/gtid-set.ts";
import type { ServerFacts } from "./facts.ts";
import {
  classifyMissingDefiners,
  classifyOmittedDefiners,
  classifyTables,
} from "./schema-obstacles.ts";
import { isApplicationAccount, SYSTEM_SCHEMAS } from "../../api/cluster/source-scope.ts";

export type CopyFacts = {
  /** The server that is copied. */
  readonly donor: ServerFacts;
  /** The temporary mysqld, which has the first member's version and settings. */
  readonly target: ServerFacts;
  readonly freeBytes: number;
};

export type SourceFacts = CopyFacts & SourceRequest & {
  /** The server that is followed. If it is not the donor, it was read after the donor. */
  readonly source: ServerFacts;
  readonly passwordBytes: number;
};

export type CopyDecision = {
  readonly method: CopyMethod;
  readonly obstacles: readonly string[];
};

/** For each kind of obstacle, its instances. */
type Obstacles = readonly (readonly string[])[];

const FOLLOW_PRIVILEGES = ["REPLICATION SLAVE", "REPLICATION CLIENT", "SELECT"];
const PRIVILEGES_BY_METHOD = {
  Clone: ["SELECT", "BACKUP_ADMIN"],
  Dump: ["SELECT", "EVENT", "SHOW VIEW", "TRIGGER", "LOCK TABLES"],
};
const MIN_RETENTION_HOURS = 24;
const MIN_CLONE_PACKET_BYTES = 2 << 20;
const GTID_MODES = ["OFF", "OFF_PERMISSIVE", "ON_PERMISSIVE", "ON"];

const when = (applies: boolean, message: string): string[] => applies ? [message] : [];

/** The decision for `initFrom.source`. */
export function decideSourceCopy(facts: SourceFacts): CopyDecision {
  const { donor, from, replica } = facts;
  const method = decideMethod(facts);
  const obstacles = interleave([
    ...classifyVersion(facts),
    classifyPassword(facts.passwordBytes),
    ...classifyPrivileges(facts, method),
    ...classifyBinaryLog(facts.source),
    classifyRetention(facts),
    classifyServerIds(facts),
    ...classifyDonorHistory(facts),
    ...classifyTarget(facts),
    ...classifyTables(donor, facts.target),
    classifyAuthentication(facts),
    classifyOmittedDefiners(donor),
    // A peer already runs as a Cluster without these definers.
    replica.peer ? [] : classifyMissingDefiners(donor),
    ...method === "Clone" ? classifyClone(facts, from.host ?? replica.source.host) : [
      donor.brokenViews.map((name) => `The view ${name} is invalid. Run: DROP VIEW ${name};`),
    ],
  ]);
  return { method, obstacles };
}

/** The obstacles for `initFrom.clone`, which follows nothing. */
export function classifyClusterClone(facts: CopyFacts): string[] {
  return interleave([
    ...classifyClone(facts, ""),
    ...classifyTarget(facts),
    classifyOmittedDefiners(facts.donor),
  ]);
}

function decideMethod(facts: SourceFacts): CopyMethod {
  const { donor, from, replica } = facts;
  if (from.method !== "Auto") return from.method;
  const canClone = classifyClone(facts, from.host ?? replica.source.host).flat().length === 0 &&
    missingPrivileges(donor, ["BACKUP_ADMIN"]).length === 0;
  return canClone ? "Clone" : "Dump";
}

/** Puts one obstacle of each kind first, so that a truncated list still shows every kind. */
function interleave(kinds: Obstacles): string[] {
  const first = kinds.flatMap((kind) => kind.slice(0, 1));
  return [...new Set([...first, ...kinds.flat()])];
}

export function classifyPassword(bytes: number): string[] {
  return when(
    bytes > MAX_SOURCE_PASSWORD_BYTES,
    `Replication cannot send a password of more than ${MAX_SOURCE_PASSWORD_BYTES} bytes. Put a ` +
      "shorter one into credentialsSecret, and run as that account: SET PASSWORD = '...';",
  );
}

function versionOf({ variables }: ServerFacts): { series: string; patch: number; text: string } {
  const text = /^[\d.]*\d/.exec(variables.version ?? "")?.[0] ?? "";
  const version = parseVersion(text);
  return { series: version ? seriesOf(version) : "", patch: version?.patch ?? 0, text };
}

function classifyVersion({ donor, source, target }: SourceFacts): Obstacles {
  const supported: readonly string[] = SUPPORTED_MYSQL_SERIES;
  const ours = versionOf(target).series;
  return [source, donor].map((server) => {
    const { series, text } = versionOf(server);
    if (/mariadb/i.test(server.variables.version ?? "")) {
      return ["MySQL cannot follow MariaDB. Load a dump with kubectl mysql import instead."];
    }
    if (!supported.includes(series)) {
      return [`The source runs MySQL ${text}. Upgrade it to one of ${supported.join(", ")}.`];
    }
    const ahead = supported.indexOf(ours) - supported.indexOf(series);
    return when(
      ahead < 0 || ahead > 1,
      `MySQL ${ours} cannot follow MySQL ${text}. Set spec.version to "${series}".`,
    );
  });
}

function missingPrivileges({ grants }: ServerFacts, needed: readonly string[]): string[] {
  const held = grants.flatMap((line) =>
    /^GRANT ([A-Z_0-9, ]+) ON \*\.\* TO /.exec(line)?.[1]?.split(/, ?/) ?? []
  );
  if (held.includes("ALL PRIVILEGES")) return [];
  return needed.filter((privilege) => !held.includes(privilege));
}

function classifyPrivileges(
  { donor, replica, source }: SourceFacts,
  method: CopyMethod,
): Obstacles {
  const account = quoteAccount(source.account);
  const missing = new Set([
    ...missingPrivileges(source, [...FOLLOW_PRIVILEGES, ...replica.peer ? [] : ["EVENT"]]),
    ...missingPrivileges(donor, PRIVILEGES_BY_METHOD[method]),
  ]);
  const caveat = missing.has("SELECT") ? ", so tables and accounts are not fully checked" : "";
  // A partial revoke would hide a schema, or some of its objects, without any error.
  const revoked = donor.grants.flatMap((line) => {
    const [, list = "", schema = ""] = /^REVOKE ([A-Z, ]+) ON `(.+)`\.\* FROM /.exec(line) ?? [];
    const needed = SYSTEM_SCHEMAS.includes(schema) ? ["SELECT"] : PRIVILEGES_BY_METHOD[method];
    const lost = list.split(", ").filter((privilege) => needed.includes(privilege)).join(", ");
    return when(
      lost !== "",
      `The account has a partial revoke. Run: GRANT ${lost} ON \`${schema}\`.* TO ${account};`,
    );
  });
  const grant = `GRANT ${[...missing].join(", ")} ON *.* TO ${account};`;
  return [
    when(
      missing.size > 0,
      `The account lacks privileges (method ${method})${caveat}. Run: ${grant}`,
    ),
    revoked,
  ];
}

function classifyBinaryLog(source: ServerFacts): Obstacles {
  const { binlog_format: format = "ROW", gtid_mode: mode = "ON", log_bin } = source.variables;
  const { log_replica_updates, log_slave_updates } = source.variables;
  const isRds = source.rdsRetentionHours !== undefined;
  const gtidSteps = GTID_MODES.slice(GTID_MODES.indexOf(mode) + 1)
    .map((step) => `SET PERSIST gtid_mode = ${step};`).join(" ");
  const gtidRemedy = isRds
    ? "Set gtid-mode and enforce_gtid_consistency to ON in its parameter group, and reboot it."
    : `Run: SET PERSIST enforce_gtid_consistency = ON; ${gtidSteps}`;
  const formatRemedy = isRds
    ? "Set binlog_format to ROW in its parameter group."
    : "Run: SET PERSIST binlog_format = 'ROW';";
  const logRemedy = isRds
    ? "Turn on its automated backups."
    : "Restart it with the option log_bin.";
  return [
    when(log_bin !== "ON", `The source writes no binary log. ${logRemedy}`),
    when(mode !== "ON", `The source has gtid_mode=${mode}. ${gtidRemedy}`),
    when(
      format !== "ROW",
      `The source has binlog_format=${format}; its clients must reconnect after the change. ${formatRemedy}`,
    ),
    when(
      source.hasLogFilter,
      "The source filters its binary log. Restart it without binlog_do_db and binlog_ignore_db.",
    ),
    when(
      source.hasChannel && (log_replica_updates ?? log_slave_updates) !== "ON",
      "The source does not log what it replicates. Restart it with log_replica_updates=ON.",
    ),
  ];
}

function classifyRetention({ replica, source }: SourceFacts): string[] {
  const { rdsRetentionHours, variables } = source;
  const needed = MIN_RETENTION_HOURS + Math.ceil(replica.delaySeconds / 3600);
  const problem = `The source keeps its binary logs for less than ${needed} hours. Run:`;
  if (rdsRetentionHours !== undefined) {
    return when(
      rdsRetentionHours < needed,
      `${problem} CALL mysql.rds_set_configuration('binlog retention hours', ${needed});`,
    );
  }
  const seconds = Number(variables.binlog_expire_logs_seconds) ||
    Number(variables.expire_logs_days) * 86_400 || Infinity;
  return when(
    variables.binlog_expire_logs_auto_purge !== "OFF" && seconds < needed * 3600,
    `${problem} SET PERSIST binlog_expire_logs_seconds = ${needed * 3600};`,
  );
}

function classifyServerIds({ replica, source, target }: SourceFacts): string[] {
  const base = Number(target.variables.server_id);
  const own = Number(source.variables.server_id);
  const ids = [own, ...source.memberIds.filter((id) => id > 0)];
  // A peer may be scaled up later.
  if (replica.peer) ids.push(Math.min(...ids) + MAX_MEMBERS - 1);
  const overlaps = (first: number): boolean =>
    ids.some((id) => id >= first && id < first + MAX_MEMBERS);
  let free = 1000;
  while (free === base || overlaps(free)) free += 1000;
  if (own === 0) return [`The source has no server ID. Run: SET PERSIST server_id = ${free};`];
  return when(
    overlaps(base),
    `The server IDs ${base} to ${base + MAX_MEMBERS - 1} of this Cluster overlap the source's. ` +
      `Create the Cluster again with spec.baseServerId: ${free}.`,
  );
}

function classifyDonorHistory({ donor, source }: SourceFacts): Obstacles {
  if (donor === source) return [];
  const executed = new GtidSet(donor.executed);
  const extra = String(executed.minus(new GtidSet(source.executed)));
  const replica = "The replica in spec.initFrom.source";
  return [
    when(donor.variables.gtid_mode !== "ON", `${replica} has no GTIDs. Name another replica.`),
    when(
      extra !== "",
      `${replica} has transactions that the source lacks: ${
        describeGtidSet(extra)
      }. Name another replica.`,
    ),
    when(
      !executed.contains(new GtidSet(source.purged)),
      `${replica} lacks transactions that the source has purged. Name another replica.`,
    ),
  ];
}

function classifySetting({ donor, target }: CopyFacts, name: string): string[] {
  const [theirs, ours] = [donor.variables[name], target.variables[name]];
  return when(
    theirs !== undefined && theirs !== ours,
    `The source has ${name}=${theirs} and this Cluster has ${ours}. Set ${name}: "${theirs}" in spec.mysqld.`,
  );
}

function classifyTarget(facts: CopyFacts): Obstacles {
  const bytes = facts.donor.tables.reduce((sum, table) => sum + table.bytes, 0);
  const gib = (size: number): string => `${(size / 2 ** 30).toFixed(2)} GiB`;
  return [
    facts.donor.variables.lower_case_table_names === "2"
      ? ["Linux has no lower_case_table_names=2. Load a dump with kubectl mysql import instead."]
      : classifySetting(facts, "lower_case_table_names"),
    classifySetting(facts, "partial_revokes"),
    when(
      bytes > facts.freeBytes,
      `The source's tables take ${gib(bytes)}, and the volume has ${gib(facts.freeBytes)} free. ` +
        "Request a larger volume in spec.volumeClaimTemplate.",
    ),
  ];
}

function classifyAuthentication({ donor, target }: CopyFacts): string[] {
  return donor.accounts.filter(isApplicationAccount)
    .filter(({ plugin }) => !target.plugins.includes(plugin))
    .map((account) => {
      const canEnable = account.plugin === "mysql_native_password" &&
        versionOf(target).series === "8.4";
      return `This Cluster lacks the authentication plugin ${account.plugin}. ` +
        (canEnable ? 'Set mysql_native_password: "ON" in spec.mysqld, or run: ' : "Run: ") +
        `ALTER USER ${quoteAccount(account)} IDENTIFIED WITH caching_sha2_password BY '...';`;
    });
}

function classifyClone(facts: CopyFacts, host: string): Obstacles {
  const { donor, target } = facts;
  const [theirs, ours] = [versionOf(donor), versionOf(target)];
  // Before 8.0.37, CLONE works only between servers of the same release.
  const needsSameRelease = theirs.series === "8.0" && Math.min(theirs.patch, ours.patch) < 37;
  const platformOf = ({ variables }: ServerFacts): string =>
    `${variables.version_compile_os} ${variables.version_compile_machine}`;
  return [
    when(
      needsSameRelease ? theirs.text !== ours.text : theirs.series !== ours.series,
      `MySQL ${ours.text} cannot clone MySQL ${theirs.text}. Set spec.version to "${theirs.text}".`,
    ),
    when(
      platformOf(donor) !== platformOf(target),
      `A clone needs the source's platform, ${platformOf(donor)}. Use such nodes, or a dump.`,
    ),
    when(
      !donor.plugins.includes("clone"),
      "The source lacks the clone plugin. Run: INSTALL PLUGIN clone SONAME 'mysql_clone.so';",
    ),
    when(
      Number(donor.variables.max_allowed_packet) < MIN_CLONE_PACKET_BYTES,
      `A clone needs larger packets. Run: SET PERSIST max_allowed_packet = ${MIN_CLONE_PACKET_BYTES};`,
    ),
    when(host.includes(":"), "A clone cannot use an IPv6 address. Use the source's DNS name."),
    classifySetting(facts, "innodb_page_size"),
  ];
}
