// Pure: decides whether a source can be copied and followed, and by which method. Every obstacle is
// one message that ends with its remedy. A remedy must not harm the source or its replicas.

import type { CopyMethod } from "../api/backup/initial-copy.ts";
import { MAX_SOURCE_PASSWORD_BYTES, type ReplicaSpec } from "../api/cluster/replica-fields.ts";
import { isApplicationAccount, SYSTEM_SCHEMAS } from "../api/cluster/source-scope.ts";
import {
  compareVersions,
  parseVersion,
  seriesOf,
  SUPPORTED_MYSQL_SERIES,
} from "../api/cluster/version.ts";
import { MAX_MEMBERS } from "../api/names.ts";
import { quoteAccount } from "../mysql/accounts/accounts.ts";
import { classifyDonor } from "./donor-obstacles.ts";
import type { CopyFacts, ServerFacts, SourceFacts } from "./facts.ts";
import { classifyBinaryLog } from "./log-obstacles.ts";
import { interleave, type MessagesByKind, when } from "./messages.ts";
import { XA_PRIVILEGE } from "./prepared-xa.ts";
import { describeSettingChange, haveSameVendor } from "./providers.ts";
import {
  classifyMissingDefiners,
  classifyOmittedDefiners,
  classifyTables,
} from "./schema-obstacles.ts";
import { classifyDormantEvents, classifyNamedZones, classifySystemZone } from "./time-obstacles.ts";

export type CopyDecision = {
  readonly method: CopyMethod;
  readonly obstacles: readonly string[];
};

const FOLLOW_PRIVILEGES = ["REPLICATION SLAVE", "REPLICATION CLIENT", "SELECT"];
const PRIVILEGES_BY_METHOD = {
  Clone: ["SELECT", "BACKUP_ADMIN"],
  Dump: ["SELECT", "EVENT", "SHOW VIEW", "TRIGGER", "LOCK TABLES"],
};
const MIN_CLONE_PACKET_BYTES = 2 << 20;
/**
 * The settings that the Cluster must take from the source. Where a value is given, only that one
 * matters: it lets the source accept statements at which the standby would stop.
 */
export const REQUIRED_SETTINGS: Readonly<Record<string, string | undefined>> = {
  lower_case_table_names: undefined,
  partial_revokes: undefined,
  log_bin_trust_function_creators: "ON",
  innodb_strict_mode: "OFF",
};

/** The decision for `initFrom.source`. */
export function decideSourceCopy(facts: SourceFacts): CopyDecision {
  const method = decideMethod(facts);
  return { method, obstacles: classifySourceCopy(facts, method) };
}

function classifySourceCopy(facts: SourceFacts, method: CopyMethod): string[] {
  const { donor, from, replica, source } = facts;
  return interleave([
    ...classifyVersion(facts),
    classifyPassword(facts.passwordBytes),
    ...classifyPrivileges(facts, method),
    ...classifyBinaryLog(facts),
    classifyServerIds(facts),
    ...classifyDonor(facts),
    ...classifyTarget(facts),
    classifyApplierSettings(facts),
    classifySystemZone(facts),
    classifyNamedZones(facts, method),
    classifyDormantEvents(source),
    ...classifyTables(donor, facts.target, source.hasReplicas || donor !== source),
    classifyAuthentication(facts),
    classifyOmittedDefiners(donor),
    // A peer already runs as a Cluster without these definers.
    replica.peer ? [] : classifyMissingDefiners(donor),
    ...method === "Clone" ? classifyClone(facts, from.host ?? replica.source.host) : [
      donor.brokenViews.map((name) =>
        `The view ${name} is invalid. Repair it, or drop it if nothing needs its definition. Run: DROP VIEW ${name};`
      ),
    ],
  ]);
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
  // A clone's connection checks the CA, but MySQL cannot make it check the host name.
  if (replica.source.verifyIdentity && classifySourceCopy(facts, "Dump").length === 0) {
    return "Dump";
  }
  const canClone = classifyClone(facts, from.host ?? replica.source.host).flat().length === 0 &&
    missingPrivileges(donor, ["BACKUP_ADMIN"]).length === 0;
  // A peer's account is meant to clone, so the user is told what prevents that.
  const mustClone = replica.peer && missingPrivileges(donor, PRIVILEGES_BY_METHOD.Dump).length > 0;
  return canClone || mustClone ? "Clone" : "Dump";
}

export function classifyPassword(bytes: number): string[] {
  return when(
    bytes > MAX_SOURCE_PASSWORD_BYTES,
    `Replication cannot send a password of more than ${MAX_SOURCE_PASSWORD_BYTES} bytes. Create a ` +
      "separate account with a shorter one, and put it into credentialsSecret.",
  );
}

/**
 * For an IP address, the driver would compare the certificate with "localhost". OpenSSL, which the
 * replication channel uses, does not match a name that ends with a dot.
 */
export function classifyVerifiedHosts(source: ReplicaSpec["source"], donorHost: string): string[] {
  return [...new Set([source.host, donorHost])].flatMap((host) =>
    when(
      source.verifyIdentity && /^[\d.]+$|:|\.$/.test(host),
      `verifyIdentity cannot check the host ${host}. Use a DNS name that its certificate lists, ` +
        "without a final dot.",
    )
  );
}

function versionOf({ variables }: ServerFacts): { series: string; patch: number; text: string } {
  // Without an update number, which neither replication nor CLONE compares.
  const text = /^\d+(\.\d+){0,2}/.exec(variables.version ?? "")?.[0] ?? "";
  const version = parseVersion(text);
  return { series: version ? seriesOf(version) : "", patch: version?.patch ?? 0, text };
}

function classifyVersion({ donor, source, target }: SourceFacts): MessagesByKind {
  const supported: readonly string[] = SUPPORTED_MYSQL_SERIES;
  const ours = versionOf(target).series;
  return [source, donor].map((server) => {
    const { series, text } = versionOf(server);
    if (/mariadb/i.test(server.variables.version ?? "")) {
      return ["MySQL cannot follow MariaDB. Load a dump with kubectl mysql import instead."];
    }
    if (!supported.includes(series)) return [describeUnsupportedSource(text)];
    const ahead = supported.indexOf(ours) - supported.indexOf(series);
    return when(
      ahead < 0 || ahead > 1,
      `MySQL ${ours} cannot follow MySQL ${text}. Set spec.version to "${series}".`,
    );
  });
}

/** MySQL cannot be downgraded to an older series, and an upgrade cannot skip an LTS series. */
function describeUnsupportedSource(text: string): string {
  const version = parseVersion(text);
  const next = SUPPORTED_MYSQL_SERIES.find((series) => {
    const candidate = parseVersion(series);
    return !version || !candidate || compareVersions(candidate, version) > 0;
  });
  return next === undefined
    ? `The source runs MySQL ${text}, which is too new for a Cluster to follow. Load a dump with ` +
      "kubectl mysql import instead."
    : `The source runs MySQL ${text}. Upgrade it to ${next}, after its replicas, or load a dump ` +
      "with kubectl mysql import.";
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
): MessagesByKind {
  const account = quoteAccount(source.account);
  const missing = new Set([
    ...missingPrivileges(source, [...FOLLOW_PRIVILEGES, ...replica.peer ? [] : ["EVENT"]]),
    // Without REPLICATION CLIENT, a replica's filters are hidden.
    ...missingPrivileges(donor, [...PRIVILEGES_BY_METHOD[method], "REPLICATION CLIENT"]),
    ...missingPrivileges(donor, method === "Dump" && donor.usesXa ? [XA_PRIVILEGE] : []),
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
  const privileges = `${[...missing].join(", ")} ON *.*`;
  const problem = replica.peer && method === "Dump"
    ? "The peer's account may only clone, because a dump needs privileges that let it write. " +
      "Use the method Clone, or grant them at the other site only until the copy is complete " +
      `(REVOKE ${privileges} FROM ${account} takes them back)`
    : `The account lacks privileges (method ${method})${caveat}`;
  return [when(missing.size > 0, `${problem}. Run: GRANT ${privileges} TO ${account};`), revoked];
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
  if (own === 0) {
    return [
      `The source has no server ID. It needs one that no other server has. ${
        describeSettingChange(source, "server_id", free)
      }`,
    ];
  }
  return when(
    overlaps(base),
    `The server IDs ${base} to ${base + MAX_MEMBERS - 1} of this Cluster overlap the source's. ` +
      `Create the Cluster again with spec.baseServerId: ${free}.`,
  );
}

function classifySetting({ donor, target }: Omit<CopyFacts, "freeBytes">, name: string): string[] {
  const [theirs, ours] = [donor.variables[name], target.variables[name]];
  return when(
    theirs !== undefined && theirs !== ours,
    `The source has ${name}=${theirs} and this Cluster has ${ours}. Set ${name}: "${theirs}" in spec.mysqld.`,
  );
}

function classifyApplierSettings({ source, target }: SourceFacts): string[] {
  return Object.entries(REQUIRED_SETTINGS)
    .filter(([name, value]) => value !== undefined && source.variables[name] === value)
    .flatMap(([name]) => classifySetting({ donor: source, target }, name))
    .map((message) => `A schema change could stop replication. ${message}`);
}

function classifyTarget(facts: CopyFacts): MessagesByKind {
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

/** An account whose plugin the Cluster cannot have is copied locked instead (accounts.ts). */
function classifyAuthentication({ donor, target }: CopyFacts): string[] {
  const plugin = "mysql_native_password";
  const user = donor.accounts.filter(isApplicationAccount)
    .find((account) => account.plugin === plugin && !account.isLocked);
  if (user === undefined || target.plugins.includes(plugin)) return [];
  return when(
    versionOf(target).series === "8.4",
    `This Cluster lacks the authentication plugin of accounts such as ${quoteAccount(user)}. ` +
      `Set ${plugin}: "ON" in spec.mysqld.`,
  );
}

function classifyClone(facts: CopyFacts, host: string): MessagesByKind {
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
      !haveSameVendor(donor, target),
      `The source is another vendor's build (${donor.variables.version_comment}), whose files ` +
        "this Cluster may misread. Use the method Dump.",
    ),
    when(
      !donor.plugins.includes("clone"),
      "The source lacks the clone plugin. Run: INSTALL PLUGIN clone SONAME 'mysql_clone.so';",
    ),
    when(
      Number(donor.variables.max_allowed_packet) < MIN_CLONE_PACKET_BYTES,
      `A clone needs larger packets. ${
        describeSettingChange(donor, "max_allowed_packet", MIN_CLONE_PACKET_BYTES)
      }`,
    ),
    when(host.includes(":"), "A clone cannot use an IPv6 address. Use the source's DNS name."),
    classifySetting(facts, "innodb_page_size"),
  ];
}
