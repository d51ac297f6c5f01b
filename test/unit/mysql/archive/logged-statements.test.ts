import t from "tap";
import {
  applyScheduledEventChanges,
  classifyStatementForReplay,
  type ScheduledEventChange,
} from "../../../../src/mysql/archive/logged-statements.ts";
import { Chance } from "../../../model/random.ts";

const classify = (text: string) => classifyStatementForReplay({ schema: "shop", text });
const DAILY = "ON SCHEDULE EVERY 1 DAY";

/** Starts with one enabled and one disabled event. */
function after(...statements: string[]): Record<string, boolean> {
  const changes = statements.map(classify).filter(Boolean) as ScheduledEventChange[];
  const before = new Map([["shop/on", true], ["shop/off", false]]);
  return Object.fromEntries(
    applyScheduledEventChanges(before, changes, (e) => `${e.schema}/${e.name}`),
  );
}

t.test("logged statements determine which scheduled events are enabled", async (t) => {
  const both = { "shop/on": true, "shop/off": false };
  const rows: [string[], Record<string, boolean>][] = [
    [[`CREATE DEFINER=\`root\`@\`%\` EVENT e ${DAILY} DO DO 0`], { ...both, "shop/e": true }],
    [[`create event a.e ${DAILY} disable do do 0`], { ...both, "a/e": false }],
    [[`CREATE EVENT e ${DAILY} DISABLE ON REPLICA DO DO 0`], { ...both, "shop/e": false }],
    [[`CREATE EVENT disable ${DAILY} COMMENT 'DISABLE' DO DO 0`], {
      ...both,
      "shop/disable": true,
    }],
    [[`CREATE EVENT e ${DAILY} DO ALTER EVENT off DISABLE`], { ...both, "shop/e": true }],
    [[`CREATE EVENT IF NOT EXISTS off ${DAILY} DO DO 0`], both],
    [
      [`/*!50106 CREATE*/ /*!50117 DEFINER=a@b.c*/ /*!50106 EVENT \`a\`\`b\` ${DAILY} DISABLE DO DO 0 */`],
      { ...both, "shop/a`b": false },
    ],
    [["ALTER DEFINER = CURRENT_USER() EVENT off ENABLE"], { ...both, "shop/off": true }],
    [['ALTER EVENT "on" /* ENABLE */ -- ENABLE\n DISABLE'], { ...both, "shop/on": false }],
    [[`ALTER EVENT off ${DAILY}`, "ALTER EVENT `on` DO DO 1"], both],
    [["ALTER EVENT `on` RENAME TO a.größe"], { "shop/off": false, "a/größe": true }],
    [["DROP EVENT IF EXISTS off", `CREATE EVENT off ${DAILY} DO DO 0`], {
      ...both,
      "shop/off": true,
    }],
    [["DROP SCHEMA IF EXISTS sho", "CREATE TABLE event (a INT)"], both],
    [["DROP DATABASE `shop`"], {}],
  ];
  for (const [statements, expected] of rows) {
    t.same(after(...statements), expected, statements.join("; "));
  }
});

t.test("replay skips only statements that concern just the old group's accounts or metadata", async (t) => {
  const account = "'mysql_innodb_cluster_1000'@'%'";
  const own = "mysql_innodb_cluster_metadata";
  const rows: [string, boolean][] = [
    [`CREATE USER IF NOT EXISTS ${account} IDENTIFIED WITH 'x' AS '$A@b\\'@c' REQUIRE NONE`, true],
    [`ALTER USER ${account} IDENTIFIED WITH 'caching_sha2_password' AS 'x'`, true],
    [`DROP USER IF EXISTS ${account}`, true],
    [`GRANT REPLICATION SLAVE, BACKUP_ADMIN ON *.* TO ${account}`, true],
    [`REVOKE BACKUP_ADMIN ON *.* FROM ${account}`, true],
    [`DROP USER ${account}, 'app'@'%'`, false],
    [`DROP USER ${account}, app`, false],
    [`GRANT SELECT ON mysql_innodb_cluster_metadata.* TO 'app'@'%'`, false],
    [`CREATE USER 'app'@'%' COMMENT "${account}"`, false],
    [`CREATE DEFINER=${account} VIEW v AS SELECT 1`, false],
    [`CREATE ALGORITHM=UNDEFINED DEFINER=a@b SQL SECURITY INVOKER VIEW ${own}.v AS SELECT 1`, true],
    [`CREATE DEFINER=a@b PROCEDURE \`${own}\`.p (a INT, b INT) DO 0`, true],
    [`DROP FUNCTION IF EXISTS ${own}.f`, true],
    [`DROP VIEW IF EXISTS ${own}.v, ${own}.w`, true],
    [`DROP VIEW IF EXISTS ${own}.v, w`, false],
    [`CREATE OR REPLACE VIEW v AS SELECT * FROM ${own}.clusters`, false],
    [`CREATE VIEW ${own}_of_mine.v AS SELECT 1`, false],
  ];
  for (const [text, isSkipped] of rows) {
    t.equal(classify(text)?.type === "ofOldGroup", isSkipped, text);
  }
});

t.test("comments, quotes and case never change the result", async (t) => {
  const chance = new Chance(1);
  const noise = () =>
    Array.from(
      { length: chance.below(5) },
      () => chance.of([" DISABLE ", " DO ", "`", "'", '"', "@", "é", "."]),
    )
      .join("");
  const space = () =>
    chance.of([" ", "\n\t", ` /* ${noise()} */ `, ` # ${noise()}\n`, ` -- ${noise()}\n`]);
  const wrong = [];
  for (let run = 0; run < 2_000; run++) {
    const name = `e${noise()}`;
    const status = chance.of(["ENABLE", "disable", ""]);
    const quoted = `\`${name.replaceAll("`", "``")}\``;
    const text = ["alter", "Event", quoted, DAILY, status, "DO", noise()].map((w) => w! + space())
      .join("");
    const enabled = status === "" ? undefined : status === "ENABLE";
    const expected = { type: "alterEvent", event: { schema: "shop", name }, enabled };
    if (JSON.stringify(classify(text)) !== JSON.stringify(expected)) wrong.push(text);
  }
  t.strictSame(wrong, []);
});
