import t from "tap";
import { parseSlowLog } from "../../../src/mysql/slow-log.ts";
import { Chance } from "../../model/random.ts";

const FILE_HEAD = "/usr/sbin/mysqld, Version: 9.7.4 (MySQL). started with:\n" +
  "Tcp port: 3306  Unix socket: /run/mysqld.sock\nTime                 Id Command    Argument\n";

const entry = (statement: string, { use = "", extra = "", set = "" } = {}) =>
  "# Time: 2026-01-02T03:04:05.000006Z\n# User@Host: shop[shop] @  [10.0.0.7]  Id:    10\n" +
  `# Query_time: 1.500000  Lock_time: 0.250000 Rows_sent: 1  Rows_examined: 900${extra}\n` +
  `${use && `use ${use};\n`}SET ${set}timestamp=1767323045;\n${statement};\n`;

t.test("parseSlowLog() reads every field of an entry", (t) => {
  t.strictSame(parseSlowLog(FILE_HEAD + entry("SELECT 1,\n 2", { use: "orders" })), [{
    at: "2026-01-02T03:04:05.000006Z",
    user: "shop",
    client: "10.0.0.7",
    connection: 10,
    database: "orders",
    seconds: 1.5,
    lockSeconds: 0.25,
    rowsSent: 1,
    rowsExamined: 900,
    statement: "SELECT 1,\n 2",
  }]);
  t.strictSame(parseSlowLog(FILE_HEAD), []);
  t.end();
});

t.test("random statements are parsed intact, and a truncated file loses only its last entry", (t) => {
  const parts = [
    "SELECT",
    "\n",
    ";",
    ";\n",
    "# Time: x\n",
    "use a;\n",
    "SET timestamp=1;\n",
    "é😀",
    "]",
  ];
  const wrong = [];
  for (let seed = 1; seed <= 300; seed++) {
    const chance = new Chance(seed);
    const part = () => parts[chance.below(parts.length)];
    const statements = Array.from(
      { length: 1 + chance.below(5) },
      () => Array.from({ length: 1 + chance.below(6) }, part).join(""),
    );
    const text = statements.map((statement) =>
      (chance.is(0.3) ? FILE_HEAD : "") + entry(statement, {
        use: chance.is(0.5) ? "db" : "",
        extra: chance.is(0.5) ? " Thread_id: 10 Errno: 0" : "",
        set: chance.is(0.5) ? "insert_id=5," : "",
      })
    ).join("");
    const read = (text: string) => parseSlowLog(text).map(({ statement }) => statement);
    const whole = read(text.slice(0, chance.below(text.length))).slice(0, -1);
    const isRight = JSON.stringify([read(text), whole]) ===
      JSON.stringify([statements, statements.slice(0, whole.length)]);
    if (!isRight) wrong.push(seed);
  }
  t.strictSame(wrong, []);
  t.end();
});
