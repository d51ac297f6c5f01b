// Describes what a call changed on the servers, in the format of the recordings' notes: `changed:
// 4101 variable offline_mode: ON -> OFF`. Both sides are normalised and sorted before the
// comparison.
import type { Mysqld } from "../../fixtures/mysqld/mod.ts";

/** Facts of one server by name. */
export type Snapshot = ReadonlyMap<string, string>;

const METADATA = "mysql_innodb_cluster_metadata";
const QUERIES: readonly string[] = [
  "SELECT CONCAT('account ', User, '@', Host) name, HEX(authentication_string) " +
  "value FROM mysql.user WHERE User LIKE 'mysql\\_innodb\\_cluster%'",
  "SELECT CONCAT('member ', COALESCE(MEMBER_PORT, @@port)) name, " +
  "CONCAT(MEMBER_STATE, ' ', MEMBER_ROLE) value FROM performance_schema.replication_group_members",
  "SELECT CONCAT('persisted ', VARIABLE_NAME) name, VARIABLE_VALUE value " +
  "FROM performance_schema.persisted_variables",
  "SELECT CONCAT('variable ', VARIABLE_NAME) name, VARIABLE_VALUE value " +
  "FROM performance_schema.global_variables WHERE VARIABLE_NAME REGEXP " +
  "'^(group_replication_|auto_increment_|offline_mode$|read_only$|super_read_only$)'",
  "SELECT CONCAT('recovery ', CHANNEL_NAME) name, USER value " +
  "FROM performance_schema.replication_connection_configuration",
];
const METADATA_QUERIES: readonly string[] = [
  `SELECT CONCAT('metadata clusters ', cluster_name) name, CONCAT(attributes, ' ', primary_mode) value ` +
  `FROM ${METADATA}.clusters`,
  `SELECT CONCAT('metadata instance ', address) name, instance_name value FROM ${METADATA}.instances`,
];

/** Undefined for a server that is down. */
export async function takeSnapshot(server: Mysqld): Promise<Snapshot | undefined> {
  if (server.pid === undefined) return undefined;
  const [schema] = await server.query(`SHOW DATABASES LIKE '${METADATA}'`);
  const facts = new Map<string, string>();
  for (const sql of schema === undefined ? QUERIES : [...QUERIES, ...METADATA_QUERIES]) {
    for (const { name, value } of await server.query(sql)) facts.set(String(name), String(value));
  }
  return facts;
}

/** One line for each fact that changed. */
export function changesOf(port: number, before: Snapshot, after: Snapshot): string[] {
  const names = new Set([...before.keys(), ...after.keys()]);
  return [...names].flatMap((name) => {
    const [was, is] = [before, after].map((facts) => facts.get(name) ?? "(none)");
    return was === is ? [] : [`changed: ${port} ${name}: ${was} -> ${is}`];
  });
}

/** Normalises values that vary between runs. `like` shows which kinds of lines were recorded. */
export function normaliseChanges(lines: readonly string[], like: readonly string[]): string[] {
  const instances = like.some((line) => / metadata instance /.test(line));
  return lines.filter((line) => instances || !/ metadata instance /.test(line)).map(normaliseLine)
    .filter((line) => line !== undefined).sort();
}

function normaliseLine(line: string): string | undefined {
  const [, what = "", was = "", is = ""] = /^changed: (.*?): (.*?) -> (.*)$/.exec(line) ?? [];
  const [before, after] = [was, is].map((value) => normaliseValue(what, value));
  // Ignore a metadata row whose label is unchanged: only its time or account differs.
  const same = before === after && /metadata instance/.test(what);
  return same ? undefined : `${what}: ${before} -> ${after}`;
}

function normaliseValue(what: string, value: string): string {
  if (value === "(none)") return value;
  if (/ account /.test(what)) return "<password>";
  if (/ metadata instance /.test(what)) return value.replace(/ \{.*/, "");
  if (/group_seeds$/.test(what)) return value.split(",").sort().join(",");
  return value.replace(/\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b/g, "<uuid>").trim();
}
