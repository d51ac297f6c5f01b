import { readdir } from "node:fs/promises";
import t from "tap";
import { ApplierErrorRecord } from "../../../../src/agent/observe/applier-error.ts";
import { parseApplierError } from "../../../../src/mysql/replication/applier.ts";
import * as a from "../builders.ts";

const GTID = `${a.GROUP}:77`;
const failing = (errno: number, at: number) =>
  a.data({ applierError: parseApplierError(`${errno} ${GTID} ${at} 1 it failed`) });

t.test("an error is repeated only if it occurs again, also on a volume that takes no writes", async (t) => {
  const record = new ApplierErrorRecord(`${t.testdir()}/missing`);
  const repeats = [];
  for (const data of [failing(1205, 1), failing(1205, 1), failing(3140, 2), failing(3140, 3)]) {
    repeats.push((await record.update(data))?.isRepeated);
  }
  t.strictSame(repeats, [false, false, false, true]);
});

t.test("the record outlasts restarts, until the server has the transaction or is erased", async (t) => {
  const folder = t.testdir();
  for (const executed of [GTID, ""]) {
    await new ApplierErrorRecord(folder).update(failing(3140, 1));
    const record = new ApplierErrorRecord(folder);
    t.match(await record.update(a.data()), { message: "error 3140: it failed", isRepeated: false });
    t.equal(await record.update(a.data({ executed })), undefined);
    t.strictSame(await readdir(folder), []);
  }
});

t.test("a message keeps the statement's object, but none of its literals", (t) => {
  const intro = "Error 'It failed' on query. Default database: ''. Query:";
  for (
    const [statement, kept] of [
      ["CREATE TABLE `a(b` (\n id INT)", "CREATE TABLE `a(b` ..."],
      ["CREATE USER u IDENTIFIED WITH 'plugin' AS 'hash'", "CREATE USER u IDENTIFIED WITH ..."],
      ["DROP TABLE `t`", "DROP TABLE `t`"],
    ]
  ) {
    t.equal(
      parseApplierError(`1 ${GTID} 1 1 ${intro} '${statement}'`).message,
      `error 1: ${intro} '${kept}'`,
    );
  }
  t.end();
});
