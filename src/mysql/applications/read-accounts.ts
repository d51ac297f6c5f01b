// Reads the server's accounts and databases, for comparison with a Cluster's Users and Databases.

import { z } from "zod";
import { parseJson } from "../../base/json.ts";
import { quoteIdentifier } from "../quote.ts";
import type { Row, Session } from "../session.ts";

/** The key of our record in an account's ATTRIBUTE. It replicates, and backups contain it. */
export const ACCOUNT_ATTRIBUTE = "mysql.oracle.com/user";

const recordSchema = z.object({
  /** The UID of the User. */
  owner: z.string(),
  /** The UID of the User's Cluster. */
  cluster: z.string().optional(),
  /** The UID and resourceVersion of the Secret from which the password was set. */
  secret: z.string().optional(),
  /** A hash of the authentication string that the agent set. */
  fingerprint: z.string().optional(),
  /** "done", or the hash of an init script that has started but not completed. */
  init: z.string().optional(),
});

export type AccountRecord = z.infer<typeof recordSchema>;

export type FoundAccount = {
  /** Undefined if no User has ever managed the account. */
  readonly record: AccountRecord | undefined;
  readonly plugin: string;
  readonly hash: string;
  readonly isLocked: boolean;
  readonly isExpired: boolean;
  /** True if the account has a password lifetime, a lockout or a limit that no User can ask for. */
  readonly hasOtherLimits: boolean;
  readonly maxConnections: number;
  readonly maxQueriesPerHour: number;
  /** "" for REQUIRE NONE, and "ANY" for REQUIRE SSL. */
  readonly sslType: string;
  /** For how long the account has had a secondary password. Undefined if it has none. */
  readonly overlapSeconds: number | undefined;
  /** Each privilege as REVOKE spells it, such as "SELECT ON `shop`.*". */
  readonly privileges: ReadonlySet<string>;
};

export type FoundAccounts = {
  /** The accounts for the host "%", by user name. */
  readonly accounts: ReadonlyMap<string, FoundAccount>;
  /** By user name, another host that has its own account and can match remote clients. */
  readonly otherHosts: ReadonlyMap<string, string>;
};

export type FoundDatabase = { readonly characterSet: string; readonly collation: string };

/** The server variables that decide how names are compared. */
export type NameRules = { readonly isLowerCase: boolean; readonly hasWildcards: boolean };

const LOCAL_HOSTS = ["localhost", "127.0.0.1", "::1"];

const ACCOUNTS_SQL = `
  SELECT CONVERT(User USING utf8mb4) name, Host host, plugin, HEX(authentication_string) hash,
         account_locked = 'Y' locked, password_expired = 'Y' expired,
         NOT password_lifetime <=> 0 OR max_updates > 0 OR max_connections > 0
           OR User_attributes->>'$.Password_locking.failed_login_attempts' > 0 limited,
         max_user_connections connections, max_questions queries, ssl_type ssl_type,
         User_attributes->>'$.metadata."${ACCOUNT_ATTRIBUTE}"' record,
         IF(JSON_CONTAINS_PATH(User_attributes, 'one', '$.additional_password'),
            UNIX_TIMESTAMP() - UNIX_TIMESTAMP(password_last_changed), NULL) overlap
    FROM mysql.user`;

const GRANTEE = `CONCAT('''', User, '''@''', Host, '''') grantee`;
/** The privilege columns of mysql.db, without their suffix. */
const DATABASE_COLUMNS = (
  "Select Insert Update Delete Create Drop Grant References Index Alter Create_tmp_table " +
  "Lock_tables Create_view Show_view Create_routine Alter_routine Execute Event Trigger"
).split(" ");
const DATABASE_PRIVILEGES_SQL = DATABASE_COLUMNS.map((column) => {
  const privilege = column.replace("tmp_table", "temporary_tables").replaceAll("_", " ");
  return `IF(${column}_priv = 'Y', '${privilege}', NULL)`;
}).join(", ");

/** Expands a row with a list of privileges on `scope`. */
const onScope = ({ grantable, list }: Row, scope: string): string[] =>
  [...String(list).toUpperCase().split(","), ...Number(grantable) === 1 ? ["GRANT OPTION"] : []]
    .filter((name) => name !== "USAGE" && name !== "")
    .map((name) => `${name === "GRANT" ? "GRANT OPTION" : name} ON ${scope}`);

const accountOf = ({ a, b }: Row): string => `${quoteIdentifier(a)}@${quoteIdentifier(b)}`;

/** Every place where MySQL keeps privileges, with a function that spells a row's privileges. */
const PRIVILEGE_SOURCES: readonly (readonly [string, (row: Row) => string[]])[] = [
  [
    `SELECT GRANTEE grantee, GROUP_CONCAT(PRIVILEGE_TYPE) list, MAX(IS_GRANTABLE) = 'YES' grantable
       FROM information_schema.USER_PRIVILEGES GROUP BY BINARY GRANTEE`,
    (row) => onScope(row, "*.*"),
  ],
  [
    // SCHEMA_PRIVILEGES has a row for each privilege, which is slow with hundreds of accounts.
    `SELECT ${GRANTEE}, CONCAT_WS(',', ${DATABASE_PRIVILEGES_SQL}) list, Db a FROM mysql.db`,
    (row) => onScope(row, `${quoteIdentifier(row.a)}.*`),
  ],
  [
    `SELECT GRANTEE grantee, PRIVILEGE_TYPE privilege, TABLE_SCHEMA a, TABLE_NAME b, COLUMN_NAME c
       FROM information_schema.COLUMN_PRIVILEGES`,
    ({ a, b, c, privilege }) => [
      `${privilege} (${quoteIdentifier(c)}) ON ${quoteIdentifier(a, b)}`,
    ],
  ],
  [
    `SELECT ${GRANTEE}, Table_priv list, Db a, Table_name b FROM mysql.tables_priv`,
    (row) => onScope(row, quoteIdentifier(row.a, row.b)),
  ],
  [
    `SELECT ${GRANTEE}, Proc_priv list, Routine_type type, Db a, Routine_name b
       FROM mysql.procs_priv`,
    (row) => onScope(row, `${row.type} ${quoteIdentifier(row.a, row.b)}`),
  ],
  [
    `SELECT ${GRANTEE}, Proxied_user a, Proxied_host b FROM mysql.proxies_priv`,
    (row) => [`PROXY ON ${accountOf(row)}`],
  ],
  [
    `SELECT ${GRANTEE}, a, b FROM
       (SELECT TO_USER User, TO_HOST Host, FROM_USER a, FROM_HOST b FROM mysql.role_edges) roles`,
    (row) => [accountOf(row)],
  ],
];

/** Restricts a query to rows whose `column` has the bytes of a value. Each value gets a placeholder. */
function restrict(sql: string, column: string, values: readonly string[] | undefined): string {
  if (values === undefined) return sql;
  const list = values.map(() => "?").join(", ");
  return `SELECT * FROM (${sql}) found WHERE CAST(${column} AS BINARY) IN (${list || "NULL"})`;
}

const granteeOf = (name: string): string => `'${name}'@'%'`;

/** Reads the privileges and roles of `grantees` or of all, keyed by 'user'@'host'. @throws SqlError */
export async function readPrivileges(
  session: Session,
  grantees?: readonly string[],
): Promise<ReadonlyMap<string, ReadonlySet<string>>> {
  const privileges = new Map<string, Set<string>>();
  for (const [sql, spell] of PRIVILEGE_SOURCES) {
    for (const row of await session.query(restrict(sql, "grantee", grantees), grantees)) {
      const held = privileges.get(String(row.grantee)) ?? new Set();
      for (const privilege of spell(row)) held.add(privilege);
      privileges.set(String(row.grantee), held);
    }
  }
  return privileges;
}

/** Reads the accounts with the given user names, or all accounts. @throws SqlError */
export async function readApplicationAccounts(
  session: Session,
  names?: readonly string[],
): Promise<FoundAccounts> {
  const privileges = await readPrivileges(session, names?.map(granteeOf));
  const accounts = new Map<string, FoundAccount>();
  const otherHosts = new Map<string, string>();
  for (const row of await session.query(restrict(ACCOUNTS_SQL, "name", names), names)) {
    const [name, host] = [String(row.name), String(row.host)];
    if (host === "%") accounts.set(name, parseAccount(row, privileges.get(granteeOf(name))));
    else if (!LOCAL_HOSTS.includes(host)) otherHosts.set(name, host);
  }
  return { accounts, otherHosts };
}

function parseAccount(row: Row, privileges: ReadonlySet<string> = new Set()): FoundAccount {
  return {
    record: recordSchema.safeParse(parseJson(String(row.record))).data,
    plugin: String(row.plugin),
    hash: Buffer.from(String(row.hash), "hex").toString("latin1"),
    isLocked: Number(row.locked) === 1,
    isExpired: Number(row.expired) === 1,
    hasOtherLimits: Number(row.limited) === 1,
    maxConnections: Number(row.connections),
    maxQueriesPerHour: Number(row.queries),
    sslType: String(row.ssl_type),
    overlapSeconds: row.overlap === null ? undefined : Number(row.overlap),
    privileges,
  };
}

/** @throws SqlError */
export async function readDatabases(session: Session): Promise<Map<string, FoundDatabase>> {
  const rows = await session.query(
    `SELECT SCHEMA_NAME name, DEFAULT_CHARACTER_SET_NAME charset, DEFAULT_COLLATION_NAME collation
       FROM information_schema.SCHEMATA`,
  );
  return new Map(rows.map(({ charset, collation, name }) => [
    String(name),
    { characterSet: String(charset), collation: String(collation) },
  ]));
}

/** @throws SqlError */
export async function readNameRules(session: Session): Promise<NameRules> {
  const [row] = await session.query(
    "SELECT @@lower_case_table_names lower, @@partial_revokes part",
  );
  // With partial_revokes, "_" and "%" in a grant's database name are ordinary characters.
  return { isLowerCase: Number(row?.lower) !== 0, hasWildcards: Number(row?.part) === 0 };
}
