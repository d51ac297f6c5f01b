// The statements that neither block an undo nor count as destructive.

import t from "tap";
import { changesNothingStored } from "../../../../src/mysql/archive/harmless-statements.ts";

const CASES = {
  "/*!40000 ALTER TABLE `item` DISABLE KEYS */": true,
  "alter table shop.item enable keys": true,
  "ALTER TABLE t ADD INDEX (a, b(3)), DROP KEY `old`, ALGORITHM=INPLACE, LOCK NONE": true,
  "ALTER TABLE t ADD FULLTEXT words (a) COMMENT ', DROP a'": true,
  "ALTER TABLE t RENAME INDEX a TO b, ALTER INDEX c INVISIBLE": true,
  "ALTER TABLE t AUTO_INCREMENT = 7": true,
  "ALTER TABLE t COMMENT 'orders', ENGINE = InnoDB": true,
  "/* migration */ CREATE INDEX i ON t (a)": true,
  "DROP INDEX i ON t": true,
  "FLUSH /* GTID probe 1 */ OPTIMIZER_COSTS": true,
  "OPTIMIZE TABLE t": true,
  "CREATE UNIQUE INDEX i ON t (a)": false,
  "ALTER TABLE t ADD UNIQUE KEY (a)": false,
  "ALTER TABLE t ADD INDEX (a), DROP b": false,
  "ALTER TABLE t DROP `index`": false,
  "ALTER TABLE t ADD `key` INT": false,
  "ALTER TABLE t DROP PRIMARY KEY": false,
  "ALTER TABLE t RENAME TO u": false,
  "ALTER TABLE t AUTO_INCREMENT = 7 ENGINE = BLACKHOLE": false,
  "ALTER TABLE t ADD INDEX (a) PARTITION BY HASH (a)": false,
  "ALTER TABLE t TRUNCATE PARTITION p0": false,
  "DROP TABLE `index`": false,
  "": false,
};

t.test("only statements that leave rows and columns alone are harmless", async (t) => {
  for (const [text, expected] of Object.entries(CASES)) {
    t.equal(changesNothingStored({ text }), expected, text);
  }
});
