// Draws a database with values and definitions that are hard to dump, as a script for the client.

import type { Chance } from "../model/random.ts";

export const ZONES = ["+00:00", "+09:00", "-03:30", "+05:45", "-08:00", "Test/Summer"];
const MODES = [
  "",
  "ANSI",
  "ANSI_QUOTES",
  "NO_BACKSLASH_ESCAPES",
  "TRADITIONAL",
  "PAD_CHAR_TO_FULL_LENGTH",
  "PIPES_AS_CONCAT,HIGH_NOT_PRECEDENCE",
  "TIME_TRUNCATE_FRACTIONAL",
  "NO_UNSIGNED_SUBTRACTION",
];
const PIECES = [
  "'",
  '"',
  "\\",
  "`",
  "\n",
  "\r\n",
  "\0",
  "\x1a",
  ";",
  ";;",
  "-- ",
  "#",
  "/*",
  "*/",
  "?",
  " ",
  "a",
  "1",
  "é",
  "à",
  "表",
  "🐬",
  "NULL",
  "\nDELIMITER x\n",
  "\\N",
  "%_",
];
const NAMES = [
  "a",
  "my col",
  "é表",
  "a`b",
  "a'b",
  "select",
  "a;b",
  "a.b",
  "a\\",
  "engine",
  "v",
  "n",
  "t",
];
/** As binary text. The second byte of the wide characters is a backslash or a backtick. */
const CLIENT_TEXT = {
  utf8mb4: "\xc3\xa0",
  latin1: "\xe9",
  gbk: "\x95\x5c\x95\x60",
  sjis: "\x95\x5c",
  big5: "\xb3\x5c",
};

const binary = (text: string) => Buffer.from(text).toString("latin1");
const quote = (name: string) => `\`${name.replaceAll("`", "``")}\``;

export function drawDatabase(chance: Chance, characterSets: readonly string[]): Buffer {
  const one = <T>(...all: readonly T[]) => chance.of(all) as T;
  const some = <T>(limit: number, make: (at: number) => T) =>
    Array.from({ length: chance.below(limit + 1) }, (_, at) => make(at));
  const bytes = (count: number) =>
    Buffer.from(Array.from({ length: count }, () => chance.below(256)));
  const hex = (limit: number) => `x'${bytes(chance.below(limit + 1)).toString("hex")}'`;
  const digits = (limit: number) => some(limit, () => chance.below(10)).join("") || "0";
  const text = () =>
    `_utf8mb4 x'${Buffer.from(some(6, () => one(...PIECES)).join("")).toString("hex")}'`;
  const decimal = () => `${one("", "-")}${digits(one(3, 30))}.${digits(one(3, 30))}`;
  const integer = () =>
    one("0", "~0", "-9223372036854775808", digits(3), `-${digits(9)}`, digits(18));
  const double = () => {
    const value = one(
      bytes(8).readDoubleLE(),
      bytes(4).readFloatLE(),
      (chance.next() - 0.5) * 10 ** chance.below(9),
      Number(decimal()),
    );
    return chance.is(0.2) || !Number.isFinite(value)
      ? one("-0e0", "1234567e0", "1.7976931348623157e308", "5e-324")
      : value.toExponential();
  };
  const moment = () =>
    new Date(86_400_000 + chance.next() * 2.1e12).toISOString().replace("T", " ").replace(
      "Z",
      digits(3),
    );
  const date = () =>
    `'${
      chance.is(0.7) ? moment() : one(
        "0000-00-00",
        "2023-02-30",
        "2020-00-00",
        "9999-12-31 23:59:59",
        "2024-10-27 00:30:00",
        "2024-10-27 01:30:00",
      )
    }'`;
  const time = () => `'${one("", "-")}${chance.below(838)}:${chance.below(60)}:01.${digits(6)}'`;
  const scalar = () =>
    one(
      text,
      decimal,
      integer,
      double,
      () => one("NULL", "TRUE", "CAST(5 AS UNSIGNED)", "CAST(7 AS DECIMAL)", hex(90)),
      () => `CAST(${date()} AS ${one("DATE", "DATETIME(6)")})`,
      () => `CAST(${time()} AS TIME(6))`,
      () => `(SELECT CAST(${one("ts", "bits", "bl", "fixed")} AS JSON) FROM parts)`,
    )();
  const json = (depth = 2): string => {
    const child = () => depth > 0 && chance.is(0.3) ? json(depth - 1) : scalar();
    return one(
      () => `JSON_ARRAY(${some(4, child)})`,
      () => `JSON_OBJECT(${some(4, () => `${text()}, ${child()}`)})`,
      () => `JSON_EXTRACT(JSON_ARRAY(${scalar()}), '$[0]')`,
    )();
  };
  const labels = () =>
    chance.shuffled(["'👍'", "'👎'", "'?'", "'2'", "'it''s'", "'a\\\\b'", "'é'"]).slice(
      0,
      1 + chance.below(7),
    );
  const point = () => `${chance.next() * 80} ${chance.next() * 80}`;
  const fsp = () => chance.below(7);
  const types: (() => [type: string, value: () => string])[] = [
    () => [
      `${one("TINY", "SMALL", "MEDIUM", "", "BIG")}INT ${one("", "UNSIGNED", "ZEROFILL")}`,
      integer,
    ],
    () => [`DECIMAL(${one("65,30", "8,2", "20,0", "5,5")})`, decimal],
    () => [one("FLOAT", "DOUBLE", "FLOAT DEFAULT 1234567", "FLOAT ZEROFILL"), double],
    () => [
      `${one("FLOAT", "DOUBLE")}(${one("9,4", "12,2", "20,15", "20,16", "25,17", "30,20")})`,
      double,
    ],
    () => [`BIT(${1 + chance.below(64)})`, integer],
    () => [one("DATE", `DATETIME(${fsp()})`, `TIMESTAMP(${fsp()}) NULL`), date],
    () => [`TIME(${fsp()})`, time],
    () => ["YEAR", () => one("0", "1901", "2000", "2155")],
    ...Array(4).fill(
      () => [
        `${one("CHAR(20)", "VARCHAR(40)", "TEXT", "LONGTEXT")} CHARSET ${one(...characterSets)}`,
        () => one(text(), hex(8), hex(2), "x'8740'", "x'AAA1'"),
      ],
    ),
    () => [
      one("VARCHAR(60) CHARSET utf8mb4 DEFAULT '🐬'", "TEXT CHARSET utf8mb4 DEFAULT ('🐬''')"),
      text,
    ],
    () => [one("BINARY(5)", "VARBINARY(30)", "BLOB", "LONGBLOB"), () => hex(30)],
    () => {
      const all = labels();
      return [
        `${one("ENUM", "SET")}(${all}) COLLATE ${one("utf8mb4_bin", "utf16_bin", "gb18030_bin")} ${
          one("", `DEFAULT ${all[0]}`)
        }`,
        () => String(chance.below(9)),
      ];
    },
    () => ["ENUM('', x'8740', x'955c') CHARSET sjis", () => String(chance.below(4))],
    ...Array(3).fill(() => ["JSON", json]),
    () => [
      "GEOMETRY",
      () =>
        `ST_GeomFromText('${one(`POINT(${point()})`, `LINESTRING(${point()}, ${point()})`)}', ${
          one(0, 4326)
        })`,
    ],
    () => ["VECTOR(2)", () => `TO_VECTOR('[${point().replace(" ", ",")}]')`],
  ];
  const generated = [
    "DATE AS (DATE(at))",
    "INT AS (HOUR(at) * 60 + MINUTE(at))",
    "DATETIME AS (FROM_UNIXTIME(k * 1000))",
    "CHAR(20) AS (FROM_UNIXTIME(k, '%H'))",
    "CHAR(9) CHARSET utf8mb4 AS (CONCAT(k, '🐬'))",
    "FLOAT AS (k / 7)",
    "TEXT CHARSET utf8mb4 AS (MONTHNAME(at))",
  ];

  function table(name: string): string[] {
    const columns = chance.shuffled(NAMES).slice(0, 1 + chance.below(NAMES.length)).map((name) =>
      [quote(name), ...one(...types)()] as const
    );
    const elements = [
      `id INT ${one("PRIMARY KEY", "AUTO_INCREMENT PRIMARY KEY", "NOT NULL UNIQUE", "")}`,
      "k INT, at TIMESTAMP(3) NULL",
      ...columns.map(([name, type]) =>
        `${name} ${type} ${one("", "", "INVISIBLE", "COMMENT 'é; \\''")}`
      ),
      ...some(2, (at) => `g${at} ${one(...generated)} ${one("STORED", "STORED", "VIRTUAL")}`),
    ];
    const rows = some(
      12,
      (
        id,
      ) => `SET time_zone = '${one(...ZONES)}', lc_time_names = '${
        chance.is(0.03) ? "de_DE" : "en_US"
      }';
       INSERT IGNORE INTO ${name} (id, k, at, ${columns.map(([name]) => name)})
       VALUES (${id}, ${chance.below(2e6)}, ${date()}, ${
         columns.map(([, , value]) => chance.is(0.85) ? value() : one("NULL", "DEFAULT"))
       });`,
    );
    return [`CREATE TABLE ${name} (${elements.join(", ")});`, ...rows];
  }

  function program(at: number): string {
    const [encoding, letters] = one(...Object.entries(CLIENT_TEXT));
    const mode = one(...MODES);
    const literal = `'${letters};${mode === "NO_BACKSLASH_ESCAPES" ? "\\" : "\\'"}${
      one("", "*/ ;;", "\n-- ")
    }'`;
    const name = `\`p${at}${encoding === "gbk" ? "" : one("", letters)}\``;
    const body =
      one(`SET @a = ${literal}`, `BEGIN /* it's */ IF 1 THEN SET @a = ${literal}; END IF; END`) +
      one("", "; DO 1", " -- it's the end\n", " /* end */", " # ;\n");
    const comment = one("", `COMMENT '${encoding === "latin1" ? letters : "a"}'`);
    const definition = one(
      // MySQL cannot parse its own trigger if the name ends in such a character.
      `TRIGGER ${encoding === "big5" ? `p${at}` : name} ${
        one("BEFORE", "AFTER")
      } INSERT ON parts FOR EACH ROW ${body}`,
      `PROCEDURE ${name} (IN a INT) ${comment} ${body}`,
      `FUNCTION ${name} () RETURNS TEXT CHARSET utf8mb4 DETERMINISTIC ${comment} RETURN ${literal}`,
      `EVENT ${name} ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' ${
        one("ENABLE", "DISABLE")
      } ${comment} DO ${body}`,
      `VIEW ${name} AS SELECT ${literal} a, id FROM z_view`,
    );
    return `SET sql_mode = '${mode}', time_zone = '${
      one(...ZONES)
    }';\ncharset ${encoding}\nDELIMITER //\nCREATE ${definition}//\nDELIMITER ;`;
  }

  const tables = [
    `CREATE DATABASE shop CHARSET ${one("utf8mb4", "latin1", "gbk")}; USE shop;`,
    "SET sql_mode = 'ALLOW_INVALID_DATES,NO_AUTO_VALUE_ON_ZERO';",
    "CREATE TABLE parts (id INT PRIMARY KEY, ts TIMESTAMP(6), bits BIT(12), bl MEDIUMBLOB, fixed BINARY(3));",
    `INSERT INTO parts VALUES (1, '${moment()}', ${chance.below(4096)}, ${hex(9)}, ${hex(3)});`,
    "CREATE VIEW z_view AS SELECT id, '🐬' dolphin FROM parts;",
    ...chance.shuffled(NAMES).slice(0, 2).flatMap((name) => table(quote(name))),
  ];
  const ending = one("", "ALTER DATABASE shop COLLATE utf8mb4_bin;");
  return Buffer.from([binary(tables.join("\n")), ...some(4, program), ending].join("\n"), "latin1");
}
