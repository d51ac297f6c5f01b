// Pure: defines the MySQL accounts that a Cluster needs. Renders the SQL files that create them
// before a server accepts connections, and the option file with which mysqladmin and MySQL Shell
// log in.
//
// The SQL files hold password hashes, never passwords, because mysqld can read the files. Their
// statements are not written to the binary log, because a new instance must have an empty GTID set
// and a member must have no errant transactions. Passwords that come from a Secret never expire.

import { hashPassword, SHA2_PLUGIN } from "./password-hash.ts";

export type AccountName = { readonly user: string; readonly host: string };

/** Privileges on one schema. The schema "*" means global privileges. */
export type Grant = { readonly schema: string; readonly privileges: readonly string[] };

export type AccountDefinition = AccountName & {
  /** The clauses of CREATE USER that follow the password. */
  readonly options: string;
  readonly grants: readonly Grant[];
  readonly grantOption: boolean;
};

const NEVER_EXPIRE_CLAUSE = "PASSWORD EXPIRE NEVER";

const splitList = (text: string): string[] => text.split(", ");

/** The privileges that MySQL Shell requires of the account that manages a cluster. */
const SHELL_PRIVILEGES = splitList(
  "RELOAD, SHUTDOWN, PROCESS, FILE, SELECT, REPLICATION SLAVE, REPLICATION CLIENT, CREATE USER, " +
    "EXECUTE, SYSTEM_VARIABLES_ADMIN, PERSIST_RO_VARIABLES_ADMIN, REPLICATION_APPLIER, " +
    "CLONE_ADMIN, REPLICATION_SLAVE_ADMIN, GROUP_REPLICATION_ADMIN, ROLE_ADMIN, CONNECTION_ADMIN",
);

/**
 * The agent needs these to purge binary logs, kill root's connections, use the admin port, clone
 * another member and find the prepared transactions that would block that clone.
 */
const AGENT_PRIVILEGES = splitList(
  "BINLOG_ADMIN, SYSTEM_USER, SERVICE_CONNECTION_ADMIN, BACKUP_ADMIN, XA_RECOVER_ADMIN",
);

/** MySQL Shell requires this privilege from 8.3 on. Older servers reject a GRANT that names it. */
const GTID_TAG_PRIVILEGE = "TRANSACTION_GTID_TAG";

/**
 * The agent's account lacks GTID_TAG_PRIVILEGE if MySQL 8.0 created it.
 * Stored data up to 0.6.0: it also lacks some or all of AGENT_PRIVILEGES. An account that lacks
 * only these is not reported as damaged.
 */
export const PRIVILEGES_ADDED_LATER: readonly string[] = [...AGENT_PRIVILEGES, GTID_TAG_PRIVILEGE];

const METADATA_PRIVILEGES = splitList(
  "ALTER, ALTER ROUTINE, CREATE, CREATE ROUTINE, CREATE TEMPORARY TABLES, CREATE VIEW, DELETE, " +
    "DROP, EVENT, EXECUTE, INDEX, INSERT, LOCK TABLES, REFERENCES, SHOW VIEW, TRIGGER, UPDATE",
);

const METADATA_SCHEMAS = ["", "_bkp", "_previous"].map((suffix) =>
  `mysql_innodb_cluster_metadata${suffix}`
);

/**
 * Defines the agent's account. Set `gtidTags` only if every server that will run the GRANT
 * statements is MySQL 8.3 or later.
 */
export function agentAccount(user: string, gtidTags: boolean): AccountDefinition {
  const global = [
    ...SHELL_PRIVILEGES,
    ...AGENT_PRIVILEGES,
    ...gtidTags ? [GTID_TAG_PRIVILEGE] : [],
  ];
  return {
    user,
    host: "%",
    options: `REQUIRE SSL ${NEVER_EXPIRE_CLAUSE}`,
    grants: [
      { schema: "*", privileges: global },
      ...METADATA_SCHEMAS.map((schema) => ({ schema, privileges: METADATA_PRIVILEGES })),
      { schema: "mysql", privileges: ["INSERT", "UPDATE", "DELETE"] },
    ],
    grantOption: true,
  };
}

export const ROOT_ACCOUNT: AccountDefinition = {
  user: "root",
  host: "%",
  options: NEVER_EXPIRE_CLAUSE,
  grants: [{ schema: "*", privileges: ["ALL"] }],
  grantOption: true,
};

/** The account that a member uses for distributed recovery, as MySQL Shell creates it. */
export function recoveryAccount(serverId: number): AccountDefinition {
  const privileges = splitList(
    "REPLICATION SLAVE, BACKUP_ADMIN, CONNECTION_ADMIN, GROUP_REPLICATION_STREAM",
  );
  return {
    user: `mysql_innodb_cluster_${serverId}`,
    host: "%",
    options: NEVER_EXPIRE_CLAUSE,
    grants: [{ schema: "*", privileges }],
    grantOption: false,
  };
}

/** Formats an account name for SQL, as `'user'@'host'`. */
export function quoteAccount({ host, user }: AccountName): string {
  return `${quoteSql(user)}@${quoteSql(host)}`;
}

/**
 * Returns the IDENTIFIED clause for a password hash. It names the authentication plugin, because
 * the operator's MySQL clients may be unable to load the server's default plugin.
 */
export function identifiedAs(hash: string): string {
  return `IDENTIFIED WITH ${SHA2_PLUGIN} AS ${quoteSql(hash)}`;
}

/** Statements that create the account if needed, unlock it and set its password. */
function createOrResetUserStatements(account: AccountDefinition, hash: string): string[] {
  const clauses = `${quoteAccount(account)} ${identifiedAs(hash)} ${account.options}`;
  return [`CREATE USER IF NOT EXISTS ${clauses}`, `ALTER USER ${clauses} ACCOUNT UNLOCK`];
}

function grantStatements(account: AccountDefinition): string[] {
  const grantee = quoteAccount(account) + (account.grantOption ? " WITH GRANT OPTION" : "");
  return account.grants.map(({ privileges, schema }) =>
    `GRANT ${privileges.join(", ")} ON ${schema}.* TO ${grantee}`
  );
}

export type AgentAccountOptions = {
  readonly agentUser: string;
  readonly agentPassword: string;
  /** Seeds the password salts, so that two Clusters get different hashes for the same password. */
  readonly clusterUid?: string;
};

export type AccountsOptions = AgentAccountOptions & { readonly rootPassword: string };

/** Content of the file for `mysqld --initialize-insecure --init-file`: one statement per line. */
export function renderInitSql(options: AccountsOptions): string {
  const rootHash = hashPassword(options.rootPassword, `root ${options.clusterUid}`);
  const agent = agentAccount(options.agentUser, true);
  return renderUnloggedSqlFile([
    `ALTER USER IF EXISTS 'root'@'localhost' ${identifiedAs(rootHash)} ${NEVER_EXPIRE_CLAUSE}`,
    ...createOrResetUserStatements(ROOT_ACCOUNT, rootHash),
    ...grantStatements(ROOT_ACCOUNT),
    "GRANT PROXY ON ''@'' TO 'root'@'%' WITH GRANT OPTION",
    ...createOrResetUserStatements(agent, agentPasswordHash(options)),
    ...grantsForAnyVersion(agent),
  ]);
}

/**
 * Like `renderInitSql`, for existing data: sets this Cluster's passwords, runs `more`, and shuts
 * down.
 */
export function renderRestoredAccountsSql(options: AccountsOptions, more = ""): string {
  return `${renderInitSql(options)}${more}SHUTDOWN;\n`;
}

/**
 * Renders the init file that mysqld runs at every start. The file recreates the agent's account if
 * needed, with its password and all privileges that this server version needs.
 *
 * At the "first" start in a Pod, the file has the Secret's current password. At a "later" start
 * that password may be outdated, so the file does not set it during a password rotation.
 */
export function renderAgentSql(
  options: AgentAccountOptions,
  start: "first" | "later" = "first",
): string {
  const agent = agentAccount(options.agentUser, true);
  const [create = "", alter = ""] = createOrResetUserStatements(agent, agentPasswordHash(options));
  const row = `SELECT 1 FROM mysql.user WHERE User = ${quoteSql(agent.user)}`;
  const rotatingRow =
    `${row} AND JSON_CONTAINS_PATH(User_attributes, 'one', '$.additional_password')`;
  const unlock = `ALTER USER ${quoteAccount(agent)} ACCOUNT UNLOCK`;
  const ifExists = (query: string, then: string, otherwise: string): string[] => [
    "SET SESSION sql_mode = ''",
    `SET @statement = IF(EXISTS (${query}), ${quoteSql(then)}, ${quoteSql(otherwise)})`,
    "PREPARE statement FROM @statement",
    "EXECUTE statement",
  ];
  return renderUnloggedSqlFile([
    // The AdminAPI persists super_read_only = ON, which would block the following statements.
    "SET GLOBAL super_read_only = OFF",
    // Rows that a missing account has left in other grant tables would keep it from being created.
    ...ifExists(row, "DO 0", `DROP USER IF EXISTS ${quoteAccount(agent)}`),
    create,
    ...start === "first" ? [alter] : ifExists(rotatingRow, unlock, alter),
    ...grantsForAnyVersion(agent),
    "SET GLOBAL super_read_only = ON",
  ]);
}

function agentPasswordHash({ agentPassword, agentUser, clusterUid }: AgentAccountOptions): string {
  return hashPassword(agentPassword, `${agentUser} ${clusterUid}`);
}

/**
 * Returns GRANT statements that run on every supported MySQL version. TRANSACTION_GTID_TAG goes
 * into a versioned comment, because during an upgrade the server is older than spec.version.
 */
function grantsForAnyVersion(agent: AccountDefinition): string[] {
  return grantStatements(agent).map((statement) =>
    statement.replace(`, ${GTID_TAG_PRIVILEGE}`, " /*!80300 $& */")
  );
}

function renderUnloggedSqlFile(statements: readonly string[]): string {
  return ["SET SESSION sql_log_bin = 0", ...statements].map((one) => `${one};\n`).join("");
}

/**
 * The option file with which mysqladmin, mysql and MySQL Shell log in as the agent. It must hold
 * only options that all three know: an unknown one, such as `protocol`, makes MySQL Shell fail.
 * @throws if the password cannot be written to an option file
 */
export function renderOptionFile(login: {
  user: string;
  password: string;
  /** File with the CA that the servers' certificates must be signed by. */
  caFile?: string | undefined;
}): string {
  return [
    "[client]",
    `user=${quoteOption(login.user)}`,
    `password=${quoteOption(login.password)}`,
    ...(login.caFile === undefined
      ? ["ssl-mode=REQUIRED"]
      : ["ssl-mode=VERIFY_CA", `ssl-ca=${quoteOption(login.caFile)}`]),
    "",
  ].join("\n");
}

const SQL_ESCAPES: Readonly<Record<string, string>> = {
  "\0": "\\0",
  "\n": "\\n",
  "\r": "\\r",
  "\x1a": "\\Z",
  "'": "\\'",
  "\\": "\\\\",
};

export function quoteSql(text: string): string {
  // deno-lint-ignore no-control-regex
  return `'${text.replace(/[\0\n\r\x1a'\\]/g, (character) => SQL_ESCAPES[character] ?? "")}'`;
}

function quoteOption(text: string): string {
  if (/[\r\n\0]/.test(text)) {
    throw new Error(
      "Cannot write the option file: a password must not contain a line break or a NUL",
    );
  }
  return `"${text.replace(/[\\"]/g, "\\$&")}"`;
}
