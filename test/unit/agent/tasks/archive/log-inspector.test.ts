// Which gaps the inspector records. Transaction N is committed at second N.

import t, { type Test } from "tap";
import { BinlogInspector } from "../../../../../src/agent/tasks/archive/log-inspector.ts";
import { readGaps } from "../../../../../src/archive/gaps.ts";
import { silentLogger as log } from "../../../../../src/base/log.ts";
import { type Session, SqlError } from "../../../../../src/mysql/session.ts";
import { FolderStore } from "../../../../../src/objectstore/folder.ts";
import { buildLog, UUID } from "../../../backup/binlog-builder.ts";
import { FakeClock } from "../../../base/fake-clock.ts";

const signal = new AbortController().signal;
const iso = (second: number) => new Date(second * 1000).toISOString();

/** A log with the transactions 11 to `last`, of which `isBad` selects the unreplayable ones. */
function start(t: Test, last: number, isBad: (number: number) => boolean, damagedAt?: number) {
  const { bytes, ends } = buildLog(Array.from({ length: last - 10 }, (_, index) => {
    const number = index + 11;
    return { number, time: number * 1000, ...(isBad(number) && { sql: "DROP TABLE mysql.user" }) };
  }));
  const endOf = (number: number) => ends[number - 11]!;
  if (damagedAt !== undefined) bytes.fill(0, endOf(damagedAt), endOf(damagedAt) + 19);
  const folder = t.testdir({ log: bytes, store: {} });
  const store = new FolderStore(`${folder}/store`);
  const inspector = (inspected = 0) =>
    new BinlogInspector(
      { clock: new FakeClock(), log, signal, onGap() {}, openRootSession: () => Promise.reject() },
      { store, epochFolder: "e", path: `${folder}/log`, previous: `${UUID}:1-10`, inspected },
    );
  const read = () => readGaps({ store, epochFolder: "e" }, signal);
  return { endOf, inspector, read, store };
}

t.test("a transaction is recorded once, however the log is split and resumed", async (t) => {
  const { endOf, inspector, read } = start(t, 30, (number) => number === 15 || number === 25);
  const first = inspector();
  for (let until = 7; until < endOf(15); until += 37) await first.inspect(until);
  t.equal((await read()).gap, undefined);
  await first.inspect(endOf(20));
  await inspector(endOf(20)).inspect(endOf(30));
  await inspector().inspect(endOf(30));
  t.match((await read()).gap, { gtids: `${UUID}:1-10:15:25`, cause: /:25 replaces a table/ });
  t.strictSame((await read()).stops, [
    { until: iso(15), gtids: `${UUID}:15` },
    { until: iso(25), gtids: `${UUID}:25` },
  ]);
});

t.test("a statement on views is a gap if the views cannot be listed in time", async (t) => {
  const { bytes } = buildLog([{ number: 11, time: 0, sql: "CREATE VIEW app.v AS SELECT 1" }]);
  const folder = t.testdir({ log: bytes });
  const store = new FolderStore(folder);
  const gapAfter = async (query: () => Promise<never[]>) => {
    const openRootSession = async () => ({ query, [Symbol.dispose]() {} }) as unknown as Session;
    await new BinlogInspector(
      { clock: new FakeClock(), log, signal, onGap() {}, openRootSession },
      { store, epochFolder: "e", path: `${folder}/log`, previous: "", inspected: 0 },
    ).inspect(bytes.length);
    return (await readGaps({ store, epochFolder: "e" }, signal)).gap?.cause;
  };
  t.equal(await gapAfter(async () => []), undefined);
  t.match(await gapAfter(() => Promise.reject(new SqlError("", { timedOut: true }))), /timed out/);
});

t.test("a failed write is repeated", async (t) => {
  const { endOf, inspector, read, store } = start(t, 20, (number) => number === 15);
  const one = inspector();
  const { put } = store;
  store.put = () => Promise.reject(new Error("503"));
  await t.rejects(one.inspect(endOf(20)), { message: "503" });
  store.put = put;
  await one.inspect(endOf(20));
  t.match((await read()).gap, { gtids: /:15$/ });
});

t.test("the list is bounded, and keeps the earliest time", async (t) => {
  const { endOf, inspector, read } = start(t, 115, () => true);
  const one = inspector();
  for (let number = 11; number <= 115; number++) await one.inspect(endOf(number));
  const { stops } = await read();
  t.strictSame([stops.length, stops[0]], [100, { until: iso(11), gtids: `${UUID}:16` }]);
});

t.test("a damaged log is a gap up to its end, and does not stop the upload", async (t) => {
  const { endOf, inspector, read } = start(t, 30, () => false, 20);
  const one = inspector();
  await one.inspect(endOf(20));
  await one.noteUploaded(`${UUID}:1-20`);
  t.equal((await read()).gap, undefined);
  await one.inspect(endOf(30));
  await one.noteUploaded(`${UUID}:1-30`);
  t.match((await read()).gap, { gtids: `${UUID}:1-30`, cause: /damaged/ });
  t.match((await read()).stops, [{ until: iso(20) }]);
});
