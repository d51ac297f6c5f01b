// Compares a source with the Cluster as their clients see them. It uses none of the product's code,
// and reads whole rows and SHOW statements where the product reads checksums and catalogues.

import { createConnection } from "mysql2/promise";
import { PASSWORD } from "./traits.ts";

export type Address = { host: string; port: number; user: string; password: string };
type Query = (sql: string) => Promise<(string | null)[][]>;

/**
 * Values by "ASPECT of NAME". NAME is what a plan must mention to excuse a difference. Nothing
 * excuses different rows, so their keys have no name.
 */
export type Observation = Map<string, string>;
export type Difference = { what: string; name?: string; source?: string; cluster?: string };

const SYSTEM_USERS = /^(root|rdsadmin|mysql.*)$/;
const SYSTEM_SCHEMAS =
  /^(mysql|sys|(information|performance)_schema|mysql_innodb_cluster_metadata)$/;

/** What each setting does to a new session of an application. */
const EFFECTS = {
  time_zone: "FROM_UNIXTIME(1800000000), FROM_UNIXTIME(1815000000)",
  sql_mode: "'1' || '0', LENGTH('\\\\'), CAST('0000-00-00' AS DATE)",
  transaction_isolation: "@@transaction_isolation",
  autocommit: "@@autocommit",
  collation_server: "@@collation_server",
  div_precision_increment: "1 / 3",
  default_week_format: "WEEK('2027-01-01')",
  lc_time_names: "MONTHNAME('2027-03-01')",
  group_concat_max_len: "LENGTH(GROUP_CONCAT(REPEAT('x', 3000)))",
  block_encryption_mode: "HEX(AES_ENCRYPT('text', 'key'))",
  activate_all_roles_on_login: "CURRENT_ROLE()",
};

/** Values arrive as the server's own bytes, so the driver cannot round or convert them. */
async function connected<T>(address: Address, work: (query: Query) => Promise<T>): Promise<T> {
  const connection = await createConnection({
    ...address,
    ssl: { rejectUnauthorized: false },
    connectTimeout: 60_000,
    rowsAsArray: true,
    typeCast: (field) => field.buffer()?.toString("latin1") ?? null,
  });
  try {
    return await work(async (sql) => (await connection.query({ sql, timeout: 60_000 }))[0] as []);
  } finally {
    connection.destroy();
  }
}

/** `serverId` is the source's. Runs of events elsewhere are not compared as rows. */
export function observe(admin: Address, serverId: number): Promise<Observation> {
  return connected(admin, async (query) => {
    await query("SET time_zone = '+00:00', sql_mode = '', autocommit = 1");
    await query("SET print_identified_with_as_hex = ON");
    const seen = [
      ...await observeSchemas(query, serverId),
      ...await observeEvents(query),
      ...await observeAccounts(query, admin),
      ...await observeSettings(admin),
    ];
    return new Map(seen.map(([key, value]) => [key, JSON.stringify(value)]));
  });
}

type Entries = [string, unknown][];

async function observeSchemas(query: Query, serverId: number): Promise<Entries> {
  const seen: Entries = [];
  for (const [schema] of await query("SHOW DATABASES")) {
    if (SYSTEM_SCHEMAS.test(String(schema))) continue;
    seen.push([`definition of ${schema}`, await query(`SHOW CREATE DATABASE \`${schema}\``)]);
    for (const [name] of await query(`SHOW TABLES FROM \`${schema}\``)) {
      const [id, table] = [`${schema}.${name}`, `\`${schema}\`.\`${name}\``];
      const [[, definition] = []] = await query(`SHOW CREATE TABLE ${table}`);
      // MySQL prints a column's character set only if the statement that created it had one.
      const plain = definition?.replace(/ AUTO_INCREMENT=\d+| CHARACTER SET \w+(?= COLLATE)/g, "");
      seen.push([`definition of ${id}`, plain]);
      // A FLOAT is printed with six digits only.
      const columns = (await query(`SHOW COLUMNS FROM ${table}`))
        .map(([column, type]) => `\`${column}\`${type === "float" ? " + 0e0" : ""}`);
      const where = id === "shop.runs" ? `WHERE server = ${serverId}` : "";
      const rows = await query(`SELECT ${columns} FROM ${table} ${where}`);
      seen.push([`rows in ${id}`, rows.map((row) => JSON.stringify(row)).sort()]);
    }
    for (const kind of ["FUNCTION", "PROCEDURE"]) {
      for (const [, name] of await query(`SHOW ${kind} STATUS WHERE Db = '${schema}'`)) {
        const [row = []] = await query(`SHOW CREATE ${kind} \`${schema}\`.\`${name}\``);
        seen.push([`definition of ${schema}.${name}`, row.slice(1, 3)]);
      }
    }
    for (const [name, ...row] of await query(`SHOW TRIGGERS FROM \`${schema}\``)) {
      const [event, table, body, timing, , mode, definer] = row;
      seen.push([`definition of ${schema}.${name}`, [event, table, body, timing, mode, definer]]);
    }
  }
  return seen;
}

async function observeEvents(query: Query): Promise<Entries> {
  const events = await query(
    `SELECT CONCAT(EVENT_SCHEMA, '.', EVENT_NAME), STATUS = 'ENABLED' AND @@event_scheduler = 'ON',
        CONVERT_TZ(IFNULL(EXECUTE_AT, STARTS), TIME_ZONE, '+00:00'), INTERVAL_VALUE, INTERVAL_FIELD,
        DEFINER, EVENT_DEFINITION, SQL_MODE, ON_COMPLETION
      FROM information_schema.EVENTS`,
  );
  return events.flatMap(([id, isActive, ...definition]): Entries => [
    [`activity of ${id}`, isActive === "1"],
    [`schedule and body of ${id}`, definition],
  ]);
}

async function observeAccounts(query: Query, admin: Address): Promise<Entries> {
  const seen: Entries = [];
  for (const [user, host] of await query("SELECT User, Host FROM mysql.user")) {
    if (SYSTEM_USERS.test(String(user))) continue;
    const account = `\`${user}\`@\`${host}\``;
    const lines = [
      ...await query(`SHOW CREATE USER ${account}`),
      ...await query(`SHOW GRANTS FOR ${account}`),
    ];
    // The remedy for a host name is another host. The login below shows whether that works.
    const portable = /[a-z]/.test(String(host)) ? `\`${user}\`@\`%\`` : account;
    seen.push([`account of ${user}`, lines.map(([line]) => line?.replaceAll(account, portable))]);
    const login = connected({ ...admin, user: String(user), password: PASSWORD }, async (query) => {
      await query("SET ROLE ALL");
      await query("SELECT note FROM shop.ledger LIMIT 1");
      return "reads the ledger";
    });
    seen.push([`login of ${user}`, await login.catch(refusalOf)]);
  }
  return seen;
}

function refusalOf(error: { code: string; sqlState?: string }): string {
  if (error.sqlState === undefined) throw error;
  return error.code;
}

function observeSettings(admin: Address): Promise<Entries> {
  return connected({ ...admin, user: "report", password: PASSWORD }, async (query) => {
    const seen: Entries = [];
    for (const [name, effect] of Object.entries(EFFECTS)) {
      seen.push([`effect of ${name}`, await query(`SELECT ${effect}`)]);
    }
    return seen;
  });
}

/** Pure. The rows of a table that one server lacks are no further difference. */
export function compare(source: Observation, cluster: Observation): Difference[] {
  return [...new Set([...source.keys(), ...cluster.keys()])].flatMap((what): Difference[] => {
    const [there, here] = [source.get(what), cluster.get(what)];
    const name = / of (.+)$/.exec(what)?.[1];
    if (there === here || name === undefined && (there === undefined || here === undefined)) {
      return [];
    }
    let at = 0;
    while (there?.[at] === here?.[at]) at++;
    const excerpt = (text = "(absent)") => text.slice(Math.max(0, at - 100), at + 100);
    return [{ what, ...name && { name }, source: excerpt(there), cluster: excerpt(here) }];
  });
}
