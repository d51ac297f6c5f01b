// What remains of MySQL's errors and of its log. contract/row-values has a real server's errors.

import { execFileSync } from "node:child_process";
import t from "tap";
import {
  renderLogFilter,
  withoutRelayedValues,
  withoutStoredValues,
  withoutValues,
} from "../../../src/mysql/error-text.ts";

const WORKER = "Worker 1 failed executing transaction 'a-1:5' at source log 1-bin.000002, " +
  "end_log_pos 7; Could not execute Write_rows event on table 2024.t1;";

t.test("an error keeps its names and numbers, and nothing from its first value on", (t) => {
  const rows = [
    [
      `${WORKER} Duplicate entry 'a' for key 'b' for key 't1.u', Error_code: 1062; handler error X`,
      `${WORKER} Duplicate entry [hidden] for key 't1.u'`,
    ],
    [`${WORKER} Can't find record in 't1', Error_code: 1032; the event's source log b.000001`],
    [
      "Error 'Duplicate entry 'x\ny' for key 't.u'' on query. Default database: 'a'. Query: 'ALTER'",
      "Error 'Duplicate entry [hidden] for key 't.u'' on query. Default database: 'a'. Query: 'ALTER'",
    ],
    [
      "Error 'Unknown table 'a.t'' on query. Default database: 'a'. Query: 'UPDATE t1 SET n = 7'",
      "Error 'Unknown table 'a.t'' on query. Default database: 'a'. Query: 'UPDATE t1 SET n ...'",
    ],
    ["Table has no partition for value -17", "Table has no partition for value [hidden]"],
    [
      "Incorrect integer value: 'x' for column 'n' at row 3",
      "Incorrect integer value: [hidden] for column 'n' at row 3",
    ],
    ["Duplicate entry 'cut off at the limit", "Duplicate entry [hidden]"],
    ["Access denied for user 'a'@'%' to database 'b'"],
    ["a foreign key constraint fails (`a`.`1`, CONSTRAINT `c` FOREIGN KEY (`p`))"],
  ];
  for (const [message = "", expected = message] of rows) {
    t.equal(withoutValues(message), expected);
    t.equal(withoutValues(expected), expected, "a second pass changes nothing");
  }
  t.equal(withoutValues("no stock for alice", 1644), "[hidden]");
  t.end();
});

t.test("a line of a log loses only what an applier or an event quotes", (t) => {
  const other = "[Error] [MY-011735] Error connecting to '10.0.0.1:3306' after 5 s";
  t.equal(withoutRelayedValues(other), other);
  t.equal(
    withoutRelayedValues("1 [Error] Replica SQL for channel 'c': Duplicate entry '7' for key 'k'"),
    "1 [Error] Replica SQL for channel 'c': Duplicate entry [hidden] for key 'k'",
  );
  t.equal(
    withoutRelayedValues("Event Scheduler: [root@%][a.e] no stock for alice"),
    "Event Scheduler: [root@%][a.e] [hidden]",
  );
  t.end();
});

t.test("a stored message keeps the sentences after the error", (t) => {
  t.equal(
    withoutStoredValues("error 1062: Duplicate entry 'it's' for key 't.u'. Restart main-1"),
    "error 1062: Duplicate entry [hidden] for key 't.u'. Restart main-1",
  );
  t.end();
});

t.test("the filter of mysqld's log", (t) => {
  const at = "2027-01-09T04:00:00.000000Z 12 [ERROR] [MY-010584]";
  const rows: [string, string?][] = [
    [`${at} [Server] Can't open '/a\\b': 13  `],
    [
      `${at} [Repl] Replica SQL for channel 'c': ${WORKER} Duplicate entry '7', Error_code: MY-001062`,
      `${at} [Repl] Replica SQL for channel 'c': Could not execute Write_rows event on table ` +
      "[hidden] Error_code: MY-001062",
    ],
    [
      `${at} [Repl] Replica: Table has no partition for value 7 Error_code: MY-001526`,
      `${at} [Repl] Replica: Table has no partition for value [hidden] Error_code: MY-001526`,
    ],
    [`${at} [Repl] Replica SQL for channel 'c': Relay log read failure`],
    [
      `${at} [Server] Event Scheduler: [root@%][a.e] no [stock] for alice`,
      `${at} [Server] Event Scheduler: [root@%][a.e] [hidden]`,
    ],
    [
      `${at} [InnoDB] Not found: TUPLE (info_bits=0): {alice}`,
      `${at} [InnoDB] Not found: TUPLE [hidden]`,
    ],
    [" 0: len 5; hex 616c696365; asc alice;;", ""],
    ["Query (7f00): INSERT INTO t\nVALUES ('alice')\nConnection ID: 8", "Connection ID: 8"],
    ["the last line has no line break"],
  ];
  const input = rows.map(([line]) => line).join("\n");
  const output = execFileSync("/bin/sh", ["-c", renderLogFilter(`printf '%s\\n' "$line"`)], {
    input,
  });
  t.strictSame(
    String(output).split("\n").filter(Boolean),
    rows.map(([line, expected = line]) => expected).filter(Boolean),
  );
  t.end();
});
