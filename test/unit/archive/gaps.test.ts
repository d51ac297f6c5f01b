// Gaps that several agents record at once, and those in archives of earlier releases.

import t, { type Test } from "tap";
import { readGaps, recordGap } from "../../../src/archive/gaps.ts";
import { FolderStore } from "../../../src/objectstore/folder.ts";
import { listObjectKeys } from "../../../src/objectstore/object-store.ts";
import { putJsonObject } from "../../../src/objectstore/records.ts";
import { UUID } from "../backup/binlog-builder.ts";

const signal = new AbortController().signal;
const at = (second: number, numbers: number | string) => ({
  until: new Date(second * 1000).toISOString(),
  gtids: `${UUID}:${numbers}`,
});
const unreplayable = (number: number) => ({ ...at(number, number), stop: at(number, number) });

function start(t: Test) {
  const store = new FolderStore(t.testdir({}));
  const location = { store, epochFolder: "e" };
  return {
    store,
    record: (gap: Parameters<typeof recordGap>[1]) => recordGap(location, gap, signal),
    read: () => readGaps(location, signal),
    put: (name: string, record: object) =>
      putJsonObject(store, { key: `e/${name}`, record }, signal),
  };
}

t.test("no gap is lost if all writers read before any of them writes", async (t) => {
  const { read, record, store } = start(t);
  const gaps = [at(10, "1-10"), unreplayable(15), unreplayable(25)];
  const allHaveRead = Promise.withResolvers<void>();
  const put = store.put.bind(store);
  let writes = 0;
  let queue = allHaveRead.promise;
  store.put = async (...args) => {
    if (++writes === gaps.length) allHaveRead.resolve();
    await (queue = queue.then(() => put(...args)));
  };
  await Promise.all(gaps.map(record));
  t.strictSame(await read(), { gap: at(25, "1-10:15:25"), stops: [at(15, 15), at(25, 25)] });
});

t.test("the gaps in an archive of 0.5.0 are merged with new ones", async (t) => {
  const { put, read, record } = start(t);
  await put("gap", at(12, 12));
  await put("unreplayable", [at(12, 12)]);
  t.strictSame(await read(), { gap: at(12, 12), stops: [at(12, 12)] });
  await record(unreplayable(15));
  t.strictSame(await read(), { gap: at(15, "12:15"), stops: [at(12, 12), at(15, 15)] });
});

t.test("a gap is one object, even if it is recorded again", async (t) => {
  const { record, store } = start(t);
  t.equal(await record(unreplayable(15)), true);
  t.equal(await record(unreplayable(15)), false);
  t.match((await listObjectKeys(store, "e/", signal)).join(), /^e\/gaps\/\w+$/);
});

t.test("many gaps take few objects, and the list of stops keeps the earliest time", async (t) => {
  const { read, record, store } = start(t);
  for (let number = 1; number <= 105; number++) await record(unreplayable(number));
  const { gap, stops } = await read();
  t.strictSame([gap, stops.length, stops[0]], [at(105, "1-105"), 100, at(1, 6)]);
  t.equal((await listObjectKeys(store, "e/gaps/", signal)).length, 5);
});
