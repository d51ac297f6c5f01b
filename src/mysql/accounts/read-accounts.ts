// Reads accounts from the grant tables. A dump can overwrite these tables while the server keeps
// using its cached accounts, so neither a login nor information_schema would show that damage.

import { z } from "zod";
import { parseJson } from "../../base/json.ts";
import { quoteIdentifier } from "../quote.ts";
import type { Row, Session } from "../session.ts";
import type { AccountName } from "./accounts.ts";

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
  /** True if a final newline in that Secret was ignored. */
  newline: z.boolean().optional(),
  /** "done", or the hash of an init script that has started but not completed. */
  init: z.string().optional(),
  /** Hashes of the init statements that may have changed rows, until a script completes. */
  applied: z.array(z.string()).optional(),
});

export type AccountRecord = z.infer<typeof recordSchema>;

export type FoundAccount = {
  /** Undefined if no User has ever managed the account. */
  readonly record: AccountRecord | undefined;
  /** PASSWORD_LOCK_TIME. Unlike the record, the account cannot change it. */
  readonly lockDays?: number;
  readonly plugin: string;
  readonly hash: string;
  /** The hash of the secondary password, during a rotation. */
  readonly retainedHash?: string | undefined;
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

const LOCAL_HOSTS = ["localhost", "127.0.0.1", "::1"];

const ACCOUNTS_SQL = `
  SELECT CONVERT(User USING utf8mb4) name, Host host, plugin, HEX(authentication_string) hash,
    HEX(User_attributes->>'$.additional_password') retained,
         account_locked = 'Y' locked, password_expired = 'Y' expired,
         NOT password_lifetime <=> 0 OR max_updates > 0 OR max_connections > 0
           OR User_attributes->>'$.Password_locking.failed_login_attempts' > 0 limited,
         User_attributes->>'$.Password_locking.password_lock_time_days' lockDays,
    max_user_connections connections, max_questions queries, ssl_type ssl_type,
         User_attributes->>'$.metadata."${ACCOUNT_ATTRIBUTE}"' record,
         IF(JSON_CONTAINS_PATH(User_attributes, 'one', '$.additional_password'),
            UNIX_TIMESTAMP() - UNIX_TIMESTAMP(password_last_changed), NULL) overlap
    FROM mysql.user`;

const GRANTEE = "CONVERT(User USING utf8mb4) name, Host host";
/** The privilege columns of mysql.db, without their suffix. */
const DATABASE_COLUMNS = (
  "Select Insert Update Delete Create Drop Grant References Index Alter Create_tmp_table " +
  "Lock_tables Create_view Show_view Create_routine Alter_routine Execute Event Trigger"
).split(" ");
/** mysql.user also has these. */
const GLOBAL_COLUMNS =
  ("Reload Shutdown Process File Show_db Super Repl_slave Repl_client Create_user " +
    "Create_tablespace Create_role Drop_role").split(" ");

function listPrivilegesSql(columns: readonly string[]): string {
  const items = columns.map((column) => {
    const privilege = column.replace("tmp_table", "temporary_tables").replace("_db", "_databases")
      .replace("Repl_", "Replication_").replaceAll("_", " ");
    return `IF(${column}_priv = 'Y', '${privilege}', NULL)`;
  });
  return `CONCAT_WS(',', ${items.join(", ")}) list`;
}

/** Expands a row with a list of privileges on `scope`. */
const onScope = ({ grantable, list }: Row, scope: string): string[] =>
  [...String(list).toUpperCase().split(","), ...Number(grantable) === 1 ? ["GRANT OPTION"] : []]
    .filter((name) => name !== "USAGE" && name !== "")
    .map((name) => `${name === "GRANT" ? "GRANT OPTION" : name} ON ${scope}`);

const accountOf = ({ a, b }: Row): string => `${quoteIdentifier(a)}@${quoteIdentifier(b)}`;

/** Every place where MySQL keeps privileges, with a function that spells a row's privileges. */
const PRIVILEGE_SOURCES: readonly (readonly [string, (row: Row) => string[]])[] = [
  [
    `SELECT ${GRANTEE}, ${
      listPrivilegesSql([...DATABASE_COLUMNS, ...GLOBAL_COLUMNS])
    } FROM mysql.user`,
    (row) => onScope(row, "*.*"),
  ],
  [
    `SELECT ${GRANTEE}, GROUP_CONCAT(PRIV) list, MAX(WITH_GRANT_OPTION = 'Y') grantable
     FROM mysql.global_grants GROUP BY User, Host`,
    (row) => onScope(row, "*.*"),
  ],
  [
    `SELECT ${GRANTEE}, ${listPrivilegesSql(DATABASE_COLUMNS)}, Db a FROM mysql.db`,
    (row) => onScope(row, `${quoteIdentifier(row.a)}.*`),
  ],
  [
    `SELECT ${GRANTEE}, Column_priv list, Db a, Table_name b, Column_name c FROM mysql.columns_priv`,
    (row) =>
      onScope(row, quoteIdentifier(row.a, row.b)).map((one) =>
        one.replace(" ", () => ` (${quoteIdentifier(row.c)}) `)
      ),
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

/** Runs a query for the given user names, compared as bytes, or for all. */
function queryFor(
  session: Session,
  sql: string,
  names: readonly string[] | undefined,
): Promise<Row[]> {
  if (names === undefined) return session.query(sql);
  const list = names.map(() => "?").join(", ") || "NULL";
  return session.query(
    `SELECT * FROM (${sql}) found WHERE CAST(name AS BINARY) IN (${list})`,
    names,
  );
}

const keyOf = ({ host, name }: Row): string => `'${name}'@'${host}'`;

/** Reads privileges and roles, keyed by 'user'@'host'. @throws SqlError */
export async function readPrivileges(
  session: Session,
  names?: readonly string[],
): Promise<ReadonlyMap<string, ReadonlySet<string>>> {
  const privileges = new Map<string, Set<string>>();
  for (const [sql, spell] of PRIVILEGE_SOURCES) {
    for (const row of await queryFor(session, sql, names)) {
      const held = privileges.getOrInsert(keyOf(row), new Set());
      for (const privilege of spell(row)) held.add(privilege);
    }
  }
  return privileges;
}

/** Reads the accounts with the given user names, or all accounts. @throws SqlError */
export async function readAccounts(
  session: Session,
  names?: readonly string[],
): Promise<(AccountName & FoundAccount)[]> {
  const privileges = await readPrivileges(session, names);
  return (await queryFor(session, ACCOUNTS_SQL, names)).map((row) => ({
    user: String(row.name),
    host: String(row.host),
    ...parseAccount(row, privileges.get(keyOf(row))),
  }));
}

/** A global privilege can stay in effect although the grant tables no longer have it. */
const CACHED_PRIVILEGES_SQL = `SELECT GRANTEE name, GROUP_CONCAT(PRIVILEGE_TYPE) list
  FROM information_schema.USER_PRIVILEGES GROUP BY BINARY GRANTEE`;

/** Arranges the accounts for a comparison with Users. @throws SqlError */
export async function readApplicationAccounts(
  session: Session,
  names?: readonly string[],
): Promise<FoundAccounts> {
  const rows = await queryFor(
    session,
    CACHED_PRIVILEGES_SQL,
    names?.map((name) => keyOf({ name, host: "%" })),
  );
  const cached = new Map(rows.map((row) => [row.name, onScope(row, "*.*")]));
  const all = (await readAccounts(session, names)).map((one) => {
    const more = cached.get(keyOf({ name: one.user, host: one.host })) ?? [];
    return { ...one, privileges: new Set([...one.privileges, ...more]) };
  });
  const remote = all.filter(({ host }) => host !== "%" && !LOCAL_HOSTS.includes(host));
  return {
    accounts: new Map(all.filter(({ host }) => host === "%").map((one) => [one.user, one])),
    otherHosts: new Map(remote.map(({ host, user }) => [user, host])),
  };
}

function parseAccount(row: Row, privileges: ReadonlySet<string> = new Set()): FoundAccount {
  return {
    record: recordSchema.safeParse(parseJson(String(row.record))).data,
    lockDays: Number(row.lockDays),
    plugin: String(row.plugin),
    hash: fromHex(row.hash),
    retainedHash: row.retained === null ? undefined : fromHex(row.retained),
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

const fromHex = (hex: unknown): string => Buffer.from(String(hex), "hex").toString("latin1");
