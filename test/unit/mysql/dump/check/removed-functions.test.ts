import t from "tap";
import { parseRemovedCalls } from "../../../../../src/mysql/dump/check/removed-functions.ts";
import { SqlText } from "../../../../../src/mysql/dump/sql-text.ts";

t.test("calls of removed functions are told from other uses of their names", async (t) => {
  const rows: Record<string, string> = {
    "SET NEW.h = md5 (NEW.id), NEW.s = SHA1(SHA(MD5(1)))": "MD5,SHA1,SHA",
    "/*!50003 CREATE FUNCTION f () RETURNS TEXT RETURN ENCRYPT('a') */": "ENCRYPT",
    "INSERT t VALUES (1,MD5(1)),(2,GeomFromText('POINT(1 1)'))": "MD5,GEOMFROMTEXT",
    "CREATE TABLE t (a TEXT, KEY ((MD5(a))))": "MD5",
    "SELECT 1 FROM a JOIN b ON MD5(a.x) = b.x": "MD5",
    "SELECT 'MD5(a)', SHA2(a, 256), my_md5(a), db.md5(a), ST_X(p) /* MD5(a) */": "",
    "CREATE TABLE area (md5 TEXT, KEY md5 (a(2), md5(10)), FOREIGN KEY x (a) REFERENCES y (a))": "",
    "CREATE INDEX i ON area (md5(10))": "",
    "INSERT INTO area (a) VALUES (1) AS x (b)": "",
    "WITH x (a) AS (SELECT 1), y (b) AS (SELECT 2) SELECT * FROM (SELECT 1) area (c)": "",
    "CREATE PROCEDURE decode () CALL encode(1)": "",
  };
  for (const [sql, names] of Object.entries(rows)) {
    t.equal(parseRemovedCalls(new SqlText(sql)).join(), names, sql);
  }
});
