// Mistakes that the seeds do not draw. Each runs in a new database `app`.

export type Case = {
  readonly setup: readonly string[];
  readonly mistake: readonly string[];
  readonly later?: readonly string[];
  /** The report of an undo that must write nothing. Otherwise, the setup's data must return. */
  readonly report?: object;
};

const numbers = (count: number): string =>
  `WITH RECURSIVE n (i) AS (SELECT 1 UNION SELECT i + 1 FROM n WHERE i < ${count})`;
const conflict = (kind: string) => ({ outcome: "Conflicts", conflicts: [{ kind }] });
const refused = (message: RegExp) => ({ outcome: "Refused", message });

const FAMILY = [
  "CREATE TABLE p (id INT PRIMARY KEY, n INT, j JSON)",
  `CREATE TABLE c (id INT PRIMARY KEY, p INT,
    FOREIGN KEY (p) REFERENCES p (id) ON DELETE CASCADE ON UPDATE CASCADE)`,
  `INSERT INTO p ${numbers(4)} SELECT i, i, JSON_OBJECT('a', REPEAT('x', 99), 'b', 1) FROM n`,
  "INSERT INTO c SELECT id, id FROM p",
];

/** Three values of each type. */
const KEYS = {
  "BIGINT UNSIGNED": "0, 18446744073709551614, 18446744073709551615",
  "INT AUTO_INCREMENT": "0, -1, 5",
  "INT(5) ZEROFILL": "0, 8, 10",
  "DECIMAL(65, 30)": "-1, 1.000000000000000000000000000001, 1.000000000000000000000000000002",
  FLOAT: "0.1, 16777216, -1e-30",
  "BIT(64)": "0, 49, 18446744073709551615",
  "BINARY(3)": "0x00, 0xff27, 0x20",
  "VARCHAR(99) COLLATE utf8mb4_0900_bin": "'a', 'a ', REPEAT('😀', 99)",
  "CHAR(4) CHARSET utf16": "'', 'ß', '?'",
  "ENUM('2', '1', '')": "'1', '2', ''",
  "SET('2', '1')": "'', '1', '2,1'",
  DATE: "'0000-00-00', '2024-02-31', '2024-00-00'",
  "TIMESTAMP(6)": "0, '2024-10-27 02:30:00.000001', '2024-10-27 02:30:00.000002'",
  "TIME(1)": "'-838:59:59', '-00:00:00.1', '25:00:00'",
  YEAR: "0, 2000, 1901",
};

const keyCase = (type: string, values: string): Case => ({
  setup: [
    "SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES'",
    `CREATE TABLE t (k ${type} PRIMARY KEY, n INT)`,
    `INSERT INTO t VALUES ${values.split(/, (?!\d+\))/).map((value, at) => `(${value}, ${at})`)}`,
  ],
  mistake: ["DELETE FROM t WHERE n = 0", "UPDATE t SET n = 9"],
});

const zoned = (zone: string): string[] => [
  "CREATE TABLE p (id INT PRIMARY KEY, n INT)",
  `CREATE TABLE t (id INT PRIMARY KEY, n INT UNIQUE, p INT, at TIMESTAMP, local DATETIME AS (at) STORED,
    FOREIGN KEY (p) REFERENCES p (id) ON DELETE CASCADE)`,
  "INSERT INTO p VALUES (1, 0)",
  `SET time_zone = '${zone}'`,
  "INSERT INTO t (id, n, p, at) VALUES (1, 1, 1, '2020-01-01'), (2, 2, 1, '2020-06-01')",
];
/** It leaves its time zone in the secondary's applier. */
const IN_TOKYO = [
  "SET time_zone = '+09:00'",
  "INSERT INTO t (id, at) VALUES (9, '2020-01-01')",
  "DELETE FROM t WHERE id = 9",
];

const VALUES = [
  "SET sql_mode = 'ALLOW_INVALID_DATES'",
  `CREATE TABLE t (id INT PRIMARY KEY, old INT, \`new?\` INT INVISIBLE DEFAULT 3, position DOUBLE,
    e ENUM('a'), d DATETIME, g POINT NOT NULL SRID 4326, /*!90000 v VECTOR(2), */ b LONGBLOB, words TEXT, j JSON,
    token BINARY(16) DEFAULT (UUID_TO_BIN(UUID())), seen TIMESTAMP(6) DEFAULT NOW(6) ON UPDATE NOW(6),
    SPATIAL KEY (g), FULLTEXT (words))`,
  `INSERT INTO t (id, old, position, e, d, g, /*!90000 v, */ b, words, j) ${numbers(3)}
    SELECT i, i, -0e0, 'invalid', '2023-02-30', ST_SRID(POINT(i, 2), 4326),
      /*!90000 TO_VECTOR('[0.1, 2]'), */
      REPEAT(0xff00, 9000), 'some words', JSON_ARRAY(1.10, 1e0, NOW(), 0xff) FROM n`,
];

const INDEXED = [
  `CREATE TABLE t (id INT PRIMARY KEY, mail VARCHAR(20) COLLATE utf8mb4_bin, name VARCHAR(20), j JSON,
    UNIQUE ((LOWER(mail))), UNIQUE (name(3)), KEY ((CAST(j AS UNSIGNED ARRAY))))`,
  "INSERT INTO t VALUES (1, 'Ann', 'Anna', '[1, 2]'), (2, 'Bob', 'Bobby', '[3]')",
];

export const CASES: Readonly<Record<string, Case>> = {
  ...Object.fromEntries(
    Object.entries(KEYS).map(([type, values]) => [`a key of type ${type}`, keyCase(type, values)]),
  ),
  ...Object.fromEntries(
    [
      "binlog_row_image = MINIMAL",
      "binlog_row_value_options = PARTIAL_JSON",
      "binlog_transaction_compression = ON",
    ].map((setting) => [`a mistake with ${setting}`, {
      setup: FAMILY,
      mistake: [
        `SET ${setting}`,
        "UPDATE p SET j = JSON_SET(j, '$.b', 2)",
        "UPDATE p SET id = 9 WHERE id = 1",
        "DELETE FROM p WHERE id = 2",
      ],
    }]),
  ),
  "unusual values": {
    setup: VALUES,
    mistake: ["DELETE FROM t WHERE id = 1", "UPDATE t SET old = 0, words = 'other'"],
  },
  "functional and multi-valued indexes": {
    setup: INDEXED,
    mistake: ["DELETE FROM t WHERE id = 1", "UPDATE t SET mail = 'ANN', j = '[1]'"],
  },
  "a row of the largest possible size": {
    setup: [
      "CREATE TABLE t (id INT PRIMARY KEY, body VARCHAR(16382) CHARSET utf8mb4)",
      "INSERT INTO t VALUES (1, 'a')",
    ],
    mistake: ["DELETE FROM t"],
    report: refused(/app\.t cannot be copied/),
  },
  "an XA transaction": {
    setup: FAMILY,
    mistake: ["XA START 'a'", "DELETE FROM c", "XA END 'a'", "XA PREPARE 'a'", "XA COMMIT 'a'"],
    report: refused(/XA/),
  },
  "a cascade into composite keys that changes only their case": {
    setup: [
      "CREATE TABLE p (a CHAR(3) PRIMARY KEY)",
      `CREATE TABLE c (a CHAR(3), b INT, PRIMARY KEY (a, b),
        FOREIGN KEY (a) REFERENCES p (a) ON UPDATE CASCADE)`,
      `CREATE TABLE g (id INT PRIMARY KEY, a CHAR(3), b INT,
        FOREIGN KEY (a, b) REFERENCES c (a, b) ON UPDATE CASCADE)`,
      "INSERT INTO p VALUES ('x'), ('y')",
      "INSERT INTO c VALUES ('x', 1), ('X', 2), ('y', 1)",
      "INSERT INTO g VALUES (1, 'x', 1), (2, 'x', 2), (3, 'y', NULL)",
    ],
    mistake: ["UPDATE p SET a = UPPER(a)"],
  },
  "tables that refer to each other": {
    setup: [...FAMILY, "ALTER TABLE p ADD FOREIGN KEY (n) REFERENCES c (id) ON DELETE SET NULL"],
    mistake: ["DELETE FROM c WHERE id = 1", "DELETE FROM p"],
  },
  "unique values in a cycle that is longer than a batch": {
    setup: [...FAMILY, "ALTER TABLE p ADD UNIQUE (n)"],
    mistake: ["UPDATE p SET n = -n", "UPDATE p SET n = 1 + id % 4"],
  },
  "a dropped table that had an orphan": {
    setup: [...FAMILY, "SET foreign_key_checks = 0", "INSERT INTO c VALUES (9, 9)"],
    mistake: ["DROP TABLE c"],
  },
  "a dropped database with stored programs": {
    setup: [
      ...VALUES,
      "CREATE FUNCTION f (a INT) RETURNS CHAR(2) DETERMINISTIC RETURN '😀'",
      "CREATE VIEW z AS SELECT f(id) a FROM t",
      "CREATE VIEW a AS SELECT a FROM z",
      "CREATE TRIGGER a BEFORE INSERT ON t FOR EACH ROW SET NEW.old = 1",
      "CREATE TRIGGER z BEFORE INSERT ON t FOR EACH ROW PRECEDES a SET NEW.old = 2",
      "CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO DELETE FROM t",
      "CREATE EVENT paused ON SCHEDULE EVERY 1 DAY DISABLE DO DELETE FROM t",
    ],
    mistake: ["DROP DATABASE app"],
  },
  "dropped views and stored programs": {
    setup: [
      ...FAMILY,
      "CREATE VIEW v AS SELECT id FROM p",
      "CREATE FUNCTION f () RETURNS INT DETERMINISTIC RETURN 1",
      "CREATE TRIGGER a BEFORE INSERT ON p FOR EACH ROW SET NEW.n = 1",
      "CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO DELETE FROM c",
    ],
    mistake: ["DROP VIEW v", "DROP FUNCTION f", "DROP TRIGGER a", "DROP EVENT nightly"],
  },
  "a dropped database with a column that was computed in another time zone": {
    setup: zoned("+05:30"),
    mistake: ["DROP DATABASE app"],
  },
  "a computed column in UTC, after a write in another time zone": {
    setup: zoned("+00:00"),
    mistake: ["DELETE FROM p", ...IN_TOKYO],
  },
  "changed and inserted rows with a column that was computed in another time zone": {
    setup: zoned("-08:00"),
    mistake: [
      "UPDATE p SET n = 1",
      "UPDATE t SET id = 3 WHERE id = 2",
      "UPDATE t SET n = n + 9",
      ...IN_TOKYO,
    ],
  },
  "exchanged values with a column that was computed in another time zone": {
    setup: zoned("-08:00"),
    mistake: ["UPDATE t SET n = -n", "UPDATE t SET n = 3 + n", ...IN_TOKYO],
  },
  "a column that was computed in two time zones": {
    setup: [
      ...zoned("+05:30"),
      "SET time_zone = '-08:00'",
      "INSERT INTO t (id, at) VALUES (3, '2020-01-01')",
    ],
    mistake: ["DROP DATABASE app"],
    report: refused(/would compute local in app\.t differently/),
  },
  "a value that is taken in a functional index": {
    setup: INDEXED,
    mistake: ["DELETE FROM t"],
    later: ["INSERT INTO t (id, mail) VALUES (3, 'BOB')"],
    report: conflict("KeyReused"),
  },
  "a prefix that is taken under the column's collation": {
    setup: INDEXED,
    mistake: ["DELETE FROM t"],
    later: ["INSERT INTO t (id, name) VALUES (3, 'ÄNNE')"],
    report: conflict("KeyReused"),
  },
  "a later child in a new table of another database": {
    setup: FAMILY,
    mistake: ["INSERT INTO p (id) VALUES (9)"],
    later: [
      "CREATE DATABASE app2",
      "CREATE TABLE app2.c (p INT PRIMARY KEY, FOREIGN KEY (p) REFERENCES app.p (id) ON DELETE CASCADE)",
      "INSERT INTO app2.c VALUES (9)",
    ],
    report: conflict("LaterChild"),
  },
  "a cascaded table that was altered since": {
    setup: FAMILY,
    mistake: ["DELETE FROM p"],
    later: ["CREATE UNIQUE INDEX one ON c (p)"],
    report: refused(/app\.c was altered/),
  },
  "a table that was emptied on purpose since": {
    setup: FAMILY,
    mistake: ["DELETE FROM c WHERE id = 1"],
    later: ["/* nightly */ TRUNCATE app . `c`"],
    report: refused(/app\.c was altered/),
  },
  "a mistake that includes an ALTER TABLE": {
    setup: FAMILY,
    mistake: ["DELETE FROM c", "ALTER TABLE p DROP n"],
    report: refused(/is not a DELETE/),
  },
  "a mistake that creates a table from a query": {
    setup: FAMILY,
    mistake: ["CREATE TABLE t (PRIMARY KEY (id)) SELECT * FROM c"],
    report: refused(/is not a DELETE/),
  },
  "another client's XA transaction that was prepared during the mistake": {
    setup: [
      ...FAMILY,
      "XA START 'b'",
      "INSERT INTO p (id) VALUES (9)",
      "XA END 'b'",
      "XA PREPARE 'b'",
    ],
    mistake: ["DELETE FROM p WHERE id = 1"],
    later: ["XA ROLLBACK 'b'"],
  },
};
