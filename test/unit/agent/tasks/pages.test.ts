import { existsSync, mkdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import t, { type Test } from "tap";
import { PageRecords } from "../../../../src/agent/observe/damage.ts";
import { PageCheckTask } from "../../../../src/agent/tasks/pages.ts";
import { silentLogger as log } from "../../../../src/base/log.ts";
import { crc32c } from "../../../../src/mysql/pages/checksums.ts";

const PAGE_BYTES = 16_384;
const CLONED_AT = 1_000_000;
const ONLINE = {
  uuid: "a",
  members: ["a", "b"].map((uuid, n) => ({ uuid, host: `main-${n}`, port: 3306, state: "ONLINE" })),
};

/** A tablespace of two pages. `change` edits the second one after its checksum is written. */
function buildFile(change: (page: Buffer) => void = () => {}): Buffer {
  const pages = [0, 1].map((number) => {
    const page = Buffer.alloc(PAGE_BYTES);
    page.writeUInt32BE(number, 4);
    for (const at of [34, 38]) page.writeUInt32BE(7, at);
    const checksum = crc32c(page.subarray(4, 26)) ^ crc32c(page.subarray(38, -8));
    for (const at of [0, PAGE_BYTES - 8]) page.writeInt32BE(checksum | 0, at);
    return page;
  });
  change(pages[1]!);
  return Buffer.concat(pages);
}
const withByte = (value: number): Buffer => buildFile((page) => page[200] = value);

function createMember(t: Test, donor = "main-1:3306") {
  const data = t.testdir({ "ibdata1": "", "t.ibd": buildFile() });
  const state = { now: 0, shown: [] as unknown[], asked: [] as string[], files: ["./t.ibd"] };
  const query = (sql: string, values: unknown[] = []) => {
    if (sql.startsWith("SET")) state.shown.push(values.at(-1));
    if (sql.includes("FILES")) return state.files.map((name) => ({ name, type: "TABLESPACE" }));
    return [{ data, donor, pageSize: PAGE_BYTES, systemFiles: "ibdata1:12M" }];
  };
  const start = () =>
    new PageCheckTask({
      clock: { monotonic: () => state.now },
      identity: {
        podName: "main-0",
        clusterName: "main",
        endpointOf: (n: number) => ({ host: `main-${n}`, port: 3306 }),
      },
      local: {
        invalidateData() {},
        withSession: (work: (s: object) => unknown) => work({ query }),
      },
      log,
      login: () => ({}),
      open: ({ server }: { server: { host: string } }) => ({
        query: () => Promise.resolve(state.asked.push(server.host)),
        close() {},
        [Symbol.dispose]() {},
      }),
      pages: new PageRecords(data),
    } as never);
  const run = (task: PageCheckTask, clonedAt = CLONED_AT) => {
    state.now += 5_000;
    return task.run(
      {
        local: { server: "up", member: ONLINE, clonedAt },
        cluster: { members: 2 },
      } as never,
    );
  };
  const write = (content: Buffer, name = "t.ibd") => writeFileSync(`${data}/${name}`, content);
  return { data, mark: `${data}/pages-damaged`, run, start, state, write };
}

t.test("a clone is checked once, also across restarts of the agent", async (t) => {
  const { run, start, state, write } = createMember(t);
  await run(start());
  t.strictSame(state.shown.splice(0), ["pages:pending", "pages:checked"]);
  write(withByte(1));
  t.equal(await run(start()), undefined, "no check is running");
  t.strictSame(state.shown, ["pages:checked"]);
});

t.test("a page is damaged only if it is bad in the same way twice", async (t) => {
  const { mark, run, start, state, write } = createMember(t);
  const task = start();
  for (const value of [1, 2]) {
    write(withByte(value));
    await run(task);
    t.notOk(existsSync(mark), "the server may be writing it");
  }
  await run(task);
  t.equal(readFileSync(mark, "utf8"), "page 1 of t.ibd has a wrong checksum");
  await run(task);
  await run(task);
  t.match(task.findings, [{
    reason: "PagesDamaged",
    message: /^page 1 of t\.ibd .* repair this with a clone/,
  }]);
  t.equal(state.shown.at(-1), "pages:damaged");
  t.strictSame(state.asked, ["main-1"], "the donor is asked once");
});

t.test("the donor of restored data is not contacted", async (t) => {
  const { mark, run, start, state } = createMember(t, "other-1:3306");
  writeFileSync(mark, "");
  await run(start());
  t.strictSame(state.asked, []);
});

t.test("a renamed table keeps the mark, and a dropped one does not", async (t) => {
  const { data, mark, run, start, state, write } = createMember(t);
  const task = start();
  writeFileSync(mark, "");
  write(withByte(1));
  await run(task);
  rmSync(`${data}/t.ibd`);
  write(withByte(1), "old.ibd");
  state.files = ["./old.ibd"];
  for (let round = 0; round < 2; round++) await run(task);
  t.match(readFileSync(mark, "utf8"), /old\.ibd/);
  rmSync(`${data}/old.ibd`);
  await run(task);
  t.ok(existsSync(mark), "the check is older than the mark");
  await run(task);
  t.notOk(existsSync(mark));
});

t.test("encrypted pages raise no alarm, and clear no mark", async (t) => {
  const { mark, run, start, state, write } = createMember(t);
  write(buildFile((page) => page.writeUInt16BE(15, 24)));
  await run(start());
  t.equal(state.shown.at(-1), "pages:checked");
  writeFileSync(mark, "");
  await run(start());
  t.ok(existsSync(mark));
});

t.test("the mark is reported while mysqld is down, and only a later clone clears it", async (t) => {
  const { data, mark, start } = createMember(t);
  writeFileSync(mark, "");
  const task = start();
  await task.run({ local: { server: "down" }, cluster: { members: 2 } } as never);
  t.match(task.findings, [{ message: /^a page is corrupt\. .* keeps failing to start/ }]);
  const records = new PageRecords(data);
  const cloneEnded = (secondsFromNow: number) => {
    const at = Date.now() / 1000 + secondsFromNow;
    mkdirSync(`${data}/#clone`, { recursive: true });
    writeFileSync(`${data}/#clone/#view_status`, "");
    utimesSync(`${data}/#clone/#view_status`, at, at);
  };
  cloneEnded(-60);
  t.ok(await records.readMark(Date.now() + 300_000), "an earlier clone, with mysqld's clock ahead");
  cloneEnded(60);
  t.ok(await records.readMark(0), "a later clone that failed");
  t.equal(await records.readMark(CLONED_AT), undefined, "a later one, with mysqld's clock behind");
  t.notOk(existsSync(mark));
});

t.test("after an abort, the check runs outside the group, but passes only in it", async (t) => {
  const { mark, start, state, write } = createMember(t);
  const runAs = (task: PageCheckTask, member: object) => {
    state.now += 5_000;
    const local = { server: "up", member, data: { pageCheck: "requested" } };
    return task.run({ local } as never);
  };
  const [outside, task] = [{ uuid: "a", members: [] }, start()];
  for (let round = 0; round < 2; round++) await runAs(task, outside);
  t.equal(state.shown.length, 1, "only the first statement, which keeps the request");
  await runAs(task, ONLINE);
  t.equal(state.shown.length, 2);
  write(withByte(1));
  for (let round = 0; round < 2; round++) await runAs(task, outside);
  t.ok(existsSync(mark));
});
