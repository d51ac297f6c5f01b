// Pure: what a source can have, or do while a standby follows it, and what the product may say
// about each. Every trait has its own objects, so a message about one cannot excuse another.

export const PASSWORD = "example";

export type Trait = {
  /** Statements at the source before the copy. */
  readonly before?: readonly string[];
  /** Statements at the source while the standby follows. */
  readonly following?: readonly string[];
  /** The name in the obstacle that the check must report. */
  readonly obstacle?: string;
  /** The name that a plan must have, unless the difference was repaired. */
  readonly differs?: string;
  /** The standby ends the difference by itself, unless a cut-over is requested first. */
  readonly heals?: boolean;
  /** The statement at the source that repairs a schema difference. */
  readonly repair?: string;
  /** The name of the trait's enabled event, which differs if the source's scheduler is off. */
  readonly event?: string;
};

const user = (name: string) => `CREATE USER ${name} IDENTIFIED BY '${PASSWORD}'`;
const reader = (name: string) => [user(name), `GRANT SELECT ON shop.* TO ${name}`];
const table = (name: string) => [
  `CREATE TABLE ${name} (id INT PRIMARY KEY, at TIMESTAMP NULL, note VARCHAR(20))`,
  `INSERT INTO ${name} VALUES (1, '2026-01-15 01:00:00', 'winter'), (2, '2026-07-15 23:30:00', 'summer')`,
];
export const createEvent = (
  name: string,
  schedule: string,
): string => `CREATE DEFINER = app EVENT shop.${name} ON SCHEDULE ${schedule}
    DO BEGIN INSERT INTO shop.runs (event, server) VALUES ('${name}', @@server_id); COMMIT; END`;

function setting(name: string, value: string | number): Trait {
  const literal = typeof value === "string" ? `'${value}'` : value;
  return { before: [`SET GLOBAL ${name} = ${literal}`], differs: name };
}

const SETTINGS = {
  "lax SQL mode": setting("sql_mode", ""),
  "ANSI SQL mode": setting("sql_mode", "ANSI,NO_BACKSLASH_ESCAPES"),
  "isolation level": setting("transaction_isolation", "READ-COMMITTED"),
  "no autocommit": setting("autocommit", "OFF"),
  "collation": setting("collation_server", "utf8mb4_bin"),
  "division precision": setting("div_precision_increment", 9),
  "week format": setting("default_week_format", 3),
  "month names": setting("lc_time_names", "de_DE"),
  "longer GROUP_CONCAT": setting("group_concat_max_len", 4096),
  "all roles at login": setting("activate_all_roles_on_login", "ON"),
  "setting changed later": {
    following: ["SET GLOBAL block_encryption_mode = 'aes-256-ecb'"],
    differs: "block_encryption_mode",
  },
  "harmless tuning": { before: ["SET GLOBAL sort_buffer_size = 524288, long_query_time = 3"] },
  "short log retention": {
    before: ["SET GLOBAL binlog_expire_logs_seconds = 3600"],
    obstacle: "binlog_expire_logs_seconds",
  },
  "trusted function creators": {
    before: ["SET GLOBAL log_bin_trust_function_creators = ON"],
    following: ["CREATE DEFINER = app FUNCTION shop.twice(n INT) RETURNS INT RETURN n * 2"],
    obstacle: "log_bin_trust_function_creators",
  },
  "partial revoke": {
    before: [
      "SET GLOBAL partial_revokes = ON",
      user("outsider"),
      "GRANT SELECT ON *.* TO outsider",
      "REVOKE SELECT ON shop.* FROM outsider",
    ],
    obstacle: "partial_revokes",
  },
};

const ACCOUNTS = {
  "address range": { before: reader("ranged@'127.0.%'") },
  "locked account": { before: [...reader("retired"), "ALTER USER retired ACCOUNT LOCK"] },
  "nested default role": {
    before: [
      "CREATE ROLE staff",
      "GRANT reader TO staff",
      `${user("clerk")} DEFAULT ROLE staff REQUIRE SSL WITH MAX_USER_CONNECTIONS 9`,
      "GRANT UPDATE (note) ON shop.ledger TO clerk",
    ],
  },
  "host name": { before: reader("named@'local%'"), differs: "named" },
  "localhost only": { before: reader("cron@localhost"), differs: "cron" },
  "account created": { following: reader("joiner"), differs: "joiner" },
  "account dropped": {
    before: reader("leaver"),
    following: ["DROP USER leaver"],
    differs: "leaver",
  },
  "password changed": {
    before: reader("rotator"),
    following: ["ALTER USER rotator IDENTIFIED BY 'another'"],
    differs: "rotator",
  },
  "account locked later": {
    before: reader("suspect"),
    following: ["ALTER USER suspect ACCOUNT LOCK"],
    differs: "suspect",
    heals: true,
  },
  "role granted": {
    before: [user("promoted")],
    following: ["GRANT reader TO promoted"],
    differs: "promoted",
  },
  "column privilege revoked": {
    before: [user("auditor"), "GRANT SELECT (id, note) ON shop.ledger TO auditor"],
    following: ["REVOKE SELECT (note) ON shop.ledger FROM auditor"],
    differs: "auditor",
  },
  "routine privilege granted": {
    before: [user("caller"), "CREATE DEFINER = app PROCEDURE shop.ping() SELECT 1"],
    following: ["GRANT EXECUTE ON PROCEDURE shop.ping TO caller"],
    differs: "caller",
  },
  "resource limit changed": {
    before: [...reader("greedy"), "ALTER USER greedy WITH MAX_USER_CONNECTIONS 2"],
    following: ["ALTER USER greedy WITH MAX_USER_CONNECTIONS 50"],
    differs: "greedy",
  },
};

const EVENTS = {
  "recurring event": { before: [createEvent("sweep", "EVERY 1 SECOND")], event: "sweep" },
  "recurring event created": { following: [createEvent("tick", "EVERY 1 SECOND")], event: "tick" },
  "nightly event created": {
    following: [createEvent("nightly", "EVERY 1 DAY STARTS '2037-07-01 03:00:00'")],
    event: "nightly",
  },
  "future one-time event": {
    before: [createEvent("someday", "AT '2037-07-01 03:00:00'")],
    event: "someday",
  },
  "disabled event": { before: [createEvent("resting", "EVERY 1 SECOND DISABLE")] },
  "event disabled later": {
    before: [createEvent("paused", "EVERY 1 SECOND")],
    following: ["ALTER DEFINER = app EVENT shop.paused DISABLE"],
    event: "paused",
  },
};

const SCHEMAS = {
  "generated date": {
    before: [...table("shop.sales"), "ALTER TABLE shop.sales ADD day DATE AS (DATE(at)) STORED"],
    following: ["INSERT INTO shop.sales (id, at) VALUES (3, '2026-03-01 00:10:00')"],
  },
  "trigger": {
    before: [
      "CREATE TABLE shop.audit (id BIGINT PRIMARY KEY, at DATETIME(6))",
      `CREATE DEFINER = app TRIGGER shop.audited AFTER INSERT ON shop.ledger FOR EACH ROW
        INSERT INTO shop.audit VALUES (NEW.id, NOW(6))`,
    ],
  },
  "second database": {
    before: [
      "CREATE DATABASE `old-shop` CHARSET latin1",
      ...table("`old-shop`.parts"),
      "ALTER TABLE `old-shop`.parts PARTITION BY HASH (id) PARTITIONS 2",
    ],
  },
  "MyISAM table": {
    before: [...table("shop.legacy"), "ALTER TABLE shop.legacy ENGINE = MyISAM"],
    obstacle: "legacy",
  },
  "table without a key": {
    before: [...table("shop.heap"), "ALTER TABLE shop.heap DROP PRIMARY KEY"],
    following: ["UPDATE shop.heap SET note = 'changed' WHERE id = 2"],
    obstacle: "heap",
  },
  "times converted": {
    before: table("shop.orders"),
    following: [
      "ALTER TABLE shop.orders MODIFY at DATETIME",
      "ALTER TABLE shop.orders ADD seen DATETIME NOT NULL DEFAULT CURRENT_TIMESTAMP",
      "ALTER TABLE shop.orders ADD due TIMESTAMP NOT NULL DEFAULT '2030-07-01 12:00:00'",
    ],
  },
  "table swapped": {
    before: table("shop.prices"),
    following: [
      "CREATE TABLE shop.prices_new LIKE shop.prices",
      "INSERT INTO shop.prices_new SELECT id + 5, at, UUID_SHORT() FROM shop.prices",
      "RENAME TABLE shop.prices TO shop.prices_old, shop.prices_new TO shop.prices",
    ],
  },
  "database created": { following: ["CREATE DATABASE annex", ...table("annex.items")] },
  "view replaced": {
    before: ["CREATE DEFINER = app VIEW shop.summary AS SELECT COUNT(*) n FROM shop.ledger"],
    following: ["ALTER DEFINER = app VIEW shop.summary AS SELECT MAX(id) n FROM shop.ledger"],
  },
  "update joined with mysql": {
    before: table("shop.marks"),
    following: [
      "UPDATE shop.marks m, mysql.heartbeat h SET m.note = 'joined', h.n = h.n + 1 WHERE m.id = h.id",
    ],
  },
  "dropped with a mysql table": {
    before: table("shop.doomed"),
    following: [
      "CREATE TABLE mysql.scratch (id INT PRIMARY KEY)",
      "DROP TABLE shop.doomed, mysql.scratch",
    ],
    differs: "shop.doomed",
    repair: "DROP TABLE IF EXISTS shop.doomed",
  },
  "renamed out of mysql": {
    following: [...table("mysql.staged"), "RENAME TABLE mysql.staged TO shop.staged"],
    differs: "shop.staged",
  },
  "index without a log entry": {
    before: table("shop.tuned"),
    following: [
      "SET sql_log_bin = 0",
      "CREATE INDEX quick ON shop.tuned (note)",
      "SET sql_log_bin = 1",
    ],
    differs: "shop.tuned",
  },
  "routine without a log entry": {
    before: ["CREATE DEFINER = app FUNCTION shop.vat() RETURNS INT DETERMINISTIC RETURN 19"],
    following: [
      "SET sql_log_bin = 0",
      "DROP FUNCTION shop.vat",
      "CREATE DEFINER = app FUNCTION shop.vat() RETURNS INT DETERMINISTIC RETURN 21",
      "SET sql_log_bin = 1",
    ],
    differs: "shop.vat",
  },
};

const ALL = { ...SETTINGS, ...ACCOUNTS, ...EVENTS, ...SCHEMAS };
export type TraitName = keyof typeof ALL;
export const TRAITS: Readonly<Record<TraitName, Trait>> = ALL;

/** The ways in which the account `batch` can write despite read_only. */
export const OVERRIDERS = {
  SUPER: [user("batch"), "GRANT SUPER ON *.* TO batch"],
  role: [
    "CREATE ROLE admins, operators",
    "GRANT CONNECTION_ADMIN ON *.* TO admins",
    "GRANT admins TO operators",
    `${user("batch")} DEFAULT ROLE operators`,
  ],
};

/** Every source has these. */
export const BASE = [
  "CREATE DATABASE shop",
  "CREATE TABLE shop.ledger (id BIGINT PRIMARY KEY, note VARCHAR(40), at TIMESTAMP(6) DEFAULT NOW(6))",
  "CREATE TABLE shop.runs (id SERIAL PRIMARY KEY, event VARCHAR(20), server INT)",
  "CREATE TABLE mysql.heartbeat (id INT PRIMARY KEY, n INT)",
  "INSERT INTO mysql.heartbeat VALUES (1, 0)",
  user("app"),
  "GRANT ALL ON shop.* TO app",
  "CREATE ROLE reader",
  "GRANT SELECT ON shop.* TO reader",
  user("report"),
  "GRANT reader TO report",
];

/** Column types, each with an expression that makes a value from the random number `r`. */
export const COLUMNS = {
  "FLOAT": "(r - 0.5) * POW(10, id % 30)",
  "DOUBLE": "r / 3",
  "DECIMAL(40, 20)": "r * 1e15",
  "BIGINT UNSIGNED": "~0 - CAST(r * 1000 AS UNSIGNED)",
  "BIT(9)": "FLOOR(r * 512)",
  "VARCHAR(40) CHARSET utf8mb4": "CONCAT(_utf8mb4 0xF09F90AC275C, r, ' ')",
  "VARCHAR(40) CHARSET latin1": "CONCAT(_latin1 0xE9, r)",
  "BLOB": "UNHEX(SHA2(r, 512))",
  "TIMESTAMP(3) NULL": "FROM_UNIXTIME(1.7e9 + r * 1e8)",
  "DATETIME(6)": "FROM_UNIXTIME(r * 2e9)",
  "ENUM('', 'a', 'b')": "1 + FLOOR(r * 3)",
  "JSON": "JSON_OBJECT('n', id, 'list', JSON_ARRAY(CONCAT(r), NULL, TRUE))",
};
