// The forms that the generator leaves out, because MySQL replicates them wrongly. The keys are the
// first column of the manual's table "Statements to avoid".

export type Example = {
  readonly setup?: readonly string[];
  readonly avoid: readonly string[];
  readonly instead: readonly string[];
  /** The error with which MySQL 8.4 refuses an alternative that the manual offers only for 9.7. */
  readonly errorOn84?: number;
  /** The applier's error, the object that SchemasDiffer names, or "verify" if only that notices. */
  readonly shownBy: number | string;
  /** Makes the members equal again after SchemasDiffer. */
  readonly repair?: readonly string[];
};

export const POSTS = [
  "CREATE TABLE posts (id INT PRIMARY KEY)",
  `CREATE TABLE comments (id INT PRIMARY KEY, post INT,
    FOREIGN KEY (post) REFERENCES posts (id) ON DELETE CASCADE)`,
  "INSERT INTO posts VALUES (1), (2)",
  "INSERT INTO comments VALUES (10, 1), (20, 2)",
];
const PAGES = [
  "CREATE TABLE t (id INT PRIMARY KEY, day DATE, body TEXT)",
  "INSERT INTO t VALUES (1, '2023-01-01', 'about us')",
];
const THUMB = "kind ENUM('👍', 'none')";
export const LABELS = "ENUM or SET labels of t";

const keyless = (setting: string, column: string, shownBy: number | string): Example => ({
  setup: [`SET ${setting}`],
  avoid: [`CREATE TABLE t (id INT, ${column})`],
  instead: [`CREATE TABLE t (id INT PRIMARY KEY, ${column})`],
  shownBy,
});

const underSetting = (setting: string, change: string, shownBy: string): Example => ({
  setup: PAGES,
  avoid: [`SET ${setting}`, `ALTER TABLE t ADD ${change}`],
  instead: [`ALTER TABLE t ADD ${change}`],
  shownBy,
});

const renumbered = (change: string, shownBy: string): Example => ({
  setup: [
    "CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, u INT UNIQUE)",
    "INSERT IGNORE INTO t (u) VALUES (1), (1), (1)",
  ],
  avoid: [`ALTER TABLE t MODIFY id INT, ${change}`],
  instead: [`ALTER TABLE t MODIFY id INT, ${change}, AUTO_INCREMENT = 1`],
  shownBy,
});

const inTwoZones = (time: string, type = "TIMESTAMP"): string[] => [
  `CREATE TABLE t (id INT PRIMARY KEY, ts ${type}, day DATE AS (DATE(${time})) STORED)`,
  "BEGIN",
  ...["+00:00", "+05:30"].flatMap((zone, id) => [
    `SET time_zone = '${zone}'`,
    `INSERT INTO t (id, ts) VALUES (${id}, '2020-01-01')`,
  ]),
  "COMMIT",
];

const REBUILD = ["ALTER TABLE t FORCE, ALGORITHM = COPY"];
export const VALUES = "computed values of t";

export const LEFT_OUT: Readonly<Record<string, readonly Example[]>> = {
  "A joined `DELETE` from both a parent and its `ON DELETE CASCADE` child": [{
    setup: POSTS,
    avoid: ["DELETE p, c FROM posts p JOIN comments c ON c.post = p.id WHERE p.id = 2"],
    instead: ["DELETE p FROM posts p JOIN comments c ON c.post = p.id WHERE p.id = 2"],
    shownBy: 1032,
  }],
  "A rewritten `CREATE TABLE` with any of these: emoji in an `ENUM` or `SET`; non-ASCII text on a connection that is not UTF-8; the SQL mode `ANSI` or `NO_BACKSLASH_ESCAPES`":
    [
      keyless("NAMES utf8mb4", "kind ENUM('👍', '👎')", 1291),
      { ...keyless("NAMES utf8mb4", THUMB, LABELS), repair: [`ALTER TABLE t MODIFY ${THUMB}`] },
      keyless("NAMES latin1", "name ENUM('grün', 'blau')", "table t"),
      keyless("NAMES latin1", "name VARCHAR(20) DEFAULT 'grün'", "table t"),
      keyless("sql_mode = 'NO_BACKSLASH_ESCAPES'", "path VARCHAR(9) DEFAULT 'a\\b'", "table t"),
      {
        setup: ["SET sql_mode = 'ANSI'"],
        avoid: ["CREATE TABLE t (id INT) CHARSET latin1"],
        instead: ["CREATE TABLE t (id INT PRIMARY KEY) CHARSET latin1"],
        shownBy: "table t",
      },
      ...["(PRIMARY KEY (id)) SELECT * FROM", "LIKE"].map((copy) => ({
        setup: [`CREATE TEMPORARY TABLE old (id INT PRIMARY KEY, ${THUMB})`],
        avoid: [`CREATE TABLE t ${copy} old`],
        instead: [
          `CREATE TABLE t (id INT PRIMARY KEY, ${THUMB})`,
          "INSERT INTO t SELECT * FROM old",
        ],
        shownBy: LABELS,
      })),
    ],
  "DDL that depends on the session's `innodb_ft_enable_stopword`, `innodb_ft_user_stopword_table`, `div_precision_increment`, `default_week_format`, `block_encryption_mode` or `default_storage_engine`":
    [
      {
        ...underSetting(
          "innodb_ft_enable_stopword = OFF",
          "FULLTEXT (body)",
          "full-text stopwords of t",
        ),
        repair: REBUILD,
      },
      {
        ...underSetting(
          "innodb_ft_user_stopword_table = @words",
          "FULLTEXT (body)",
          "full-text stopwords of t",
        ),
        setup: [
          ...PAGES,
          "CREATE TABLE words (value VARCHAR(30) PRIMARY KEY)",
          "SET @words = CONCAT(DATABASE(), '/words')",
        ],
      },
      {
        ...underSetting("div_precision_increment = 12", "g DOUBLE AS (id / 7) STORED", VALUES),
        repair: ["ALTER TABLE t DROP g", "ALTER TABLE t ADD g DOUBLE AS (id / 7) STORED"],
      },
      underSetting("div_precision_increment = 12", "g DOUBLE DEFAULT (id / 7)", VALUES),
      underSetting("default_week_format = 3", "g INT AS (WEEK(day)) VIRTUAL", "table t"),
      underSetting("default_week_format = 3", "g INT AS (EXTRACT(WEEK FROM day)) STORED", VALUES),
      underSetting(
        "block_encryption_mode = 'aes-256-ecb'",
        "g BLOB AS (AES_ENCRYPT(body, 'k')) STORED",
        VALUES,
      ),
      {
        avoid: ["SET default_storage_engine = CSV", "CREATE TABLE t (id INT NOT NULL)"],
        instead: ["CREATE TABLE t (id INT NOT NULL)"],
        shownBy: "table t",
      },
    ],
  "Writes from sessions with different time zones to a table with a stored generated column such as `DATE(ts)` of a `TIMESTAMP`":
    [
      { avoid: inTwoZones("ts"), instead: inTwoZones("ts", "DATETIME"), shownBy: "verify" },
      {
        avoid: inTwoZones("ts"),
        instead: inTwoZones("CAST(ts AT TIME ZONE 'UTC' AS DATETIME)"),
        errorOn84: 1305,
        shownBy: "verify",
      },
    ],
  "An `ALTER TABLE` that moves `AUTO_INCREMENT` to a new column and keeps the old column": [
    renumbered("ADD k SERIAL", VALUES),
    renumbered("DROP PRIMARY KEY, ADD k SERIAL PRIMARY KEY FIRST", "verify"),
  ],
};
