// MySQL replicates a generated column wrongly if it depends on the session's time zone. The agent's
// warning names such columns, and its remedy makes the members equal.

import t from "tap";
import { ZonedColumnObserver } from "../../src/agent/tasks/drift/zoned-columns.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { findZonedColumns } from "../../src/mysql/zoned-columns.ts";
import * as a from "../unit/agent/builders.ts";
import { login, openTestSession } from "./mysql-session.ts";
import type { Series } from "./application-sql/stage.ts";
import { asRoot, UndoStage } from "./undo-apply/stage.ts";
import { plant, verify } from "./verify-stage.ts";

const timeout = 600_000;
t.setTimeout(timeout);
const series = (process.env["SQL_SERIES"] ?? "9.7") as Series;
const stage = await UndoStage.start(t, 18_740, { size: 2, series });
await stage.write(
  "CREATE DATABASE app",
  "CREATE USER reader IDENTIFIED BY 'rootpw'",
  "GRANT SELECT ON *.* TO reader",
);
const session = await openTestSession(stage.primary, clock, { ...login, user: "reader" });
t.teardown(() => session.close());

const REMEDIES = [
  { remedy: "the type is DATETIME", change: "MODIFY at DATETIME", days: "2019-12-31,2020-01-01" },
  ...series === "8.4" ? [] : [{
    remedy: "the expression names its zone",
    change: "MODIFY day DATE AS (DATE(CAST(at AT TIME ZONE 'UTC' AS DATETIME))) STORED",
    days: "2019-12-31,2019-12-31",
  }],
];

for (const { change, days, remedy } of REMEDIES) {
  await t.test(`the warning lasts until ${remedy}`, { timeout }, async (t) => {
    const task = new ZonedColumnObserver({
      clock,
      identity: a.identity(0),
      local: { withSession: (use) => use(session) },
    });
    task.observe({ local: a.up(a.member(0)) } as never);
    const insert = async (id: number) => {
      await stage.write(
        "SET time_zone = '+05:30'",
        "BEGIN",
        `INSERT INTO app.log VALUES (${id})`,
        `INSERT INTO app.sales (id, at) VALUES (${id}, '2020-01-01')`,
        "COMMIT",
      );
      await stage.catchUp();
      await task.run();
      const read = "SELECT day FROM app.sales ORDER BY id";
      return await Promise.all(
        stage.group.members.map(async (one) =>
          String(await asRoot(one, (client) => client.query(read)))
        ),
      );
    };
    await stage.write(
      "DROP TABLE IF EXISTS app.log, app.sales",
      "CREATE TABLE app.log (id INT PRIMARY KEY)",
      "CREATE TABLE app.sales (id INT PRIMARY KEY, at TIMESTAMP, day DATE AS (DATE(at)) STORED)",
    );
    t.strictSame(await insert(1), ["2020-01-01", "2019-12-31"]);
    t.match(task.findings, [{ reason: "GeneratedColumnsUnsafe", message: /: app\.sales\.day\. / }]);
    t.strictSame(task.report, { generatedColumnsSafe: false });
    const report = await verify(stage.group.members, { scope: "generated" });
    t.match(report, { tables: 1, differences: [{ object: "table app.sales" }] }, "the daily run");
    await stage.write("SET time_zone = '+00:00'", `ALTER TABLE app.sales ${change}`);
    t.strictSame(await insert(2), [days, days]);
    t.strictSame([task.findings, task.report], [[], { generatedColumnsSafe: true }]);
  });
}

await t.test("only columns that depend on the time zone are named", { timeout }, async (t) => {
  await stage.write(
    `CREATE TABLE app.t (id INT PRIMARY KEY, \`ä\`\`t\` TIMESTAMP NULL, plain DATETIME,
    hour INT AS (HOUR(\`ä\`\`t\`)), half INT AS (hour DIV 12), twice INT AS (2 * id),
    direct DATETIME AS (\`ä\`\`t\`) STORED, indirect INT AS (half) STORED,
    seconds DATE AS (DATE(FROM_UNIXTIME(id))) STORED,
    active INT AS (IF(\`ä\`\`t\` IS NULL, 1, NULL)) STORED, gone INT AS (\`ä\`\`t\` IS NOT NULL) STORED,
    day DATE AS (DATE(plain)) STORED, other INT AS (twice) STORED)`,
  );
  t.strictSame(await findZonedColumns(session, 10), [
    "app.t.direct",
    "app.t.indirect",
    "app.t.seconds",
  ]);
});

await t.test("the comparison of cascading keys reads only their tables", { timeout }, async (t) => {
  const child = (
    name: string,
    rule: string,
  ) => `CREATE TABLE app.${name} (id INT PRIMARY KEY, parent INT,
      FOREIGN KEY (parent) REFERENCES app.log (id) ${rule})`;
  const rules = { gone: "ON DELETE CASCADE", freed: "ON UPDATE SET NULL", kept: "" };
  await stage.write(...Object.entries(rules).map(([name, rule]) => child(name, rule)));
  await stage.catchUp();
  await plant(
    stage.primary,
    ...Object.keys(rules).map((name) => `INSERT app.${name} VALUES (1, 1)`),
  );
  const { differences } = await verify(stage.group.members, { scope: "cascades" });
  t.strictSame(differences.map(({ object }) => object), ["table app.freed", "table app.gone"]);
});
