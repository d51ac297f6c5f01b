// What the archiving agent stores and reports, with a scripted server and fake backup storage.

import t, { type Test } from "tap";
import { deriveAppliedUntil } from "../../../../../src/agent/standby/decide/lag.ts";
import { BinlogArchiver } from "../../../../../src/agent/tasks/archive/archive.ts";
import {
  archivedLogFolderName,
  parseArchiveCheckpoint,
} from "../../../../../src/api/backup/log-archive.ts";
import { formatTime } from "../../../../../src/base/clock.ts";
import { silentLogger as log } from "../../../../../src/base/log.ts";
import { BINLOG_MAGIC_NUMBER } from "../../../../../src/mysql/archive/file.ts";
import type { Session } from "../../../../../src/mysql/session.ts";
import {
  type ObjectStore,
  StoreError,
  type UploadBody,
} from "../../../../../src/objectstore/object-store.ts";
import { UUID } from "../../../backup/binlog-builder.ts";
import { FakeClock } from "../../../base/fake-clock.ts";
import { pollTask } from "../../poll-task.ts";

const HISTORY = { bootstrap: { at: "2026-01-01T00:00:00Z", groupName: "aaaaaaaa-1111" } };

const archiveIn = (bucket: string) => ({
  storageProvider: { s3: { bucket, region: "us-east-1", forcePathStyle: false } },
  intervalSeconds: 10,
});

function start(t: Test, dataDirectory = "/nowhere") {
  const clock = new FakeClock();
  const world = {
    executed: `${UUID}:1-5`,
    hasBacklog: false,
    hangs: false,
    fails: false,
    isDown: false,
    /** Runs before each read of an object. */
    onGet: async (_key: string): Promise<void> => {},
    hasExited: false,
    sourceAppliedUntil: undefined as number | undefined,
    spec: { archive: archiveIn("old") } as object | undefined,
    local: { member: { members: [] }, server: "up" } as object,
  };
  const objects = new Map<string, Buffer>();
  const uploads: string[] = [];
  const store = {
    async put(key: string, { data }: UploadBody) {
      if (world.hangs) await new Promise(() => {});
      if (world.fails) throw new StoreError("503");
      objects.set(key, data);
      uploads.push(key);
    },
    get: (key: string) => world.onGet(key).then(() => objects.get(key)),
    delete: async (key: string) => void objects.delete(key),
    async *list(prefix: string) {
      for (const key of objects.keys()) if (key.startsWith(prefix)) yield { key };
    },
    folders: async (prefix: string) => [
      ...new Set([...objects.keys()].flatMap((key) => key.match(`^${prefix}[^/]+(?=/)`) ?? [])),
    ],
    close: async () => {},
    [Symbol.asyncDispose]: async () => {},
  } as unknown as ObjectStore;
  // One row that answers every query. The log stays empty, so no file is read.
  const query = async () =>
    world.isDown ? Promise.reject(new Error("no answer")) : [{
      ...{ server: UUID, version: "9.7.4", Log_name: "binlog.1", File: "binlog.1", Position: 0 },
      ...{ Event_type: "Previous_gtids", Info: "", purged: "" },
      executed: world.executed,
      timedOut: Number(world.hasBacklog),
    }];
  const archive = new BinlogArchiver({
    clock,
    log,
    archive: archiveIn("old"),
    place: async () => ({ store, root: "c", intervalMs: 10_000 }),
    openSession: async () =>
      ({ query, broken: false, close() {}, [Symbol.dispose]() {} }) as unknown as Session,
    isRunning: async () => !world.hasExited,
    dataDirectory,
    reached: () => {},
    site: world,
  });
  t.teardown(() => Promise.all([archive.close(), clock.advance(5_000)]));
  const windows = new Set<string>();
  const run = async (seconds: number, role: "primary" | "secondary" = "primary") => {
    for (let second = 0; second < seconds; second++) {
      const { local, spec } = world;
      const cluster = {
        ...HISTORY,
        ...spec ? { spec } : { spec: {}, invalidSpec: { unreadable: ["archive"] } },
      };
      pollTask(archive, { archiveRole: role, cluster, local }, clock);
      await clock.advance(1_000);
      if (archive.window) windows.add(archive.window.latest);
    }
  };
  const checkpoint = () =>
    parseArchiveCheckpoint(objects.get("c/logs/aaaaaaaa-0/alive")?.toString());
  const age = () => clock.now() - Date.parse(checkpoint()?.until ?? "");
  return { age, archive, checkpoint, clock, objects, run, uploads, windows, world };
}

t.test("an idle primary stores a checkpoint in each interval, and publishes one a minute", async (t) => {
  const { age, archive, run, windows } = start(t);
  await run(10);
  const ages = [];
  for (let second = 0; second < 180; second++) ages.push(await run(1).then(age));
  t.ok(Math.max(...ages) <= 15_000, `at most ${Math.max(...ages)} ms old`);
  t.equal(windows.size, 3);
  t.match(archive, { failure: "", lacksBackup: true });
});

t.test("a primary with a backlog stores no checkpoint", async (t) => {
  const { archive, checkpoint, run, world } = start(t);
  await run(10);
  Object.assign(world, { hasBacklog: true, executed: `${UUID}:1-6` });
  await run(60);
  t.equal(checkpoint()?.gtids, `${UUID}:1-5`);
  t.match(archive.failure, /backlog; the last restorable time is 2023/);
  world.hasBacklog = false;
  await run(12);
  t.equal(checkpoint()?.gtids, `${UUID}:1-6`);
  t.equal(archive.failure, "");
});

t.test("a secondary may purge the logs that were uploaded after the last checkpoint", async (t) => {
  const primary = start(t);
  const secondary = start(t);
  t.equal(await secondary.archive.readArchived(HISTORY), undefined);
  await primary.run(10);
  for (const [key, data] of primary.objects) secondary.objects.set(key, data);
  t.equal(await secondary.archive.readArchived(HISTORY), `${UUID}:1-5`);
  for (const number of [2, 3]) {
    const time = formatTime(primary.clock.now() + number * 1_000);
    const name = archivedLogFolderName({ time, server: UUID, number });
    const begin = JSON.stringify({ format: 1, previous: `${UUID}:1-${number * 10}` });
    secondary.objects.set(`c/logs/aaaaaaaa-0/${name}/begin.json`, Buffer.from(begin));
  }
  t.equal(await secondary.archive.readArchived(HISTORY), `${UUID}:1-30`);
});

t.test("unresponsive backup storage is reported", async (t) => {
  const { archive, run, world } = start(t);
  await run(10);
  world.hangs = true;
  await run(45);
  t.match(archive.failure, /does not answer.*; the last restorable time is 2023/);
});

t.test("an object that only the recovery window needs does not delay the uploads", async (t) => {
  for (const name of ["check", "pruned", "archive-closed"]) {
    for (const how of ["fails", "hangs"]) {
      await t.test(`reading ${name} ${how}`, async (t) => {
        const { age, archive, run, world } = start(t);
        await run(10);
        const before = archive.window;
        const answer = Promise.withResolvers<void>();
        world.onGet = async (key) => {
          if (!key.endsWith(`/${name}`)) return;
          if (how === "fails") throw new StoreError(`403 for ${key}`);
          await answer.promise;
        };
        const ages = [];
        for (let second = 0; second < 120; second++) ages.push(await run(1).then(age));
        t.ok(Math.max(...ages) <= 15_000, `at most ${Math.max(...ages)} ms old`);
        t.strictSame([archive.failure, archive.window], ["", before], "the window stays");
        t.strictSame(
          archive.findings.map(({ message }) => message.includes(`failing: 403 for c/`)),
          how === "fails" ? [true] : [],
        );
        world.onGet = async () => {};
        answer.resolve();
        await run(20);
        t.strictSame(archive.findings, []);
        t.ok(archive.window && before && archive.window.latest > before.latest, "it advances");
      });
    }
  }
});

t.test("a primary reports no window and no lack of backups before it has read them", async (t) => {
  const { archive, checkpoint, run, world } = start(t);
  world.onGet = async (key) => {
    if (key.endsWith("/check")) throw new StoreError("403");
  };
  await run(60);
  t.equal(checkpoint()?.gtids, world.executed);
  t.match(archive, { failure: /^$/, lacksBackup: false, window: undefined });
  t.match(archive.findings, [{ reason: "ActionFailing", message: /still uploaded/ }]);
  await run(1, "secondary");
  t.strictSame(archive.findings, []);
});

t.test("a failure lasts until a checkpoint is stored, and only on the primary", async (t) => {
  const { archive, checkpoint, run, world } = start(t);
  await run(10);
  world.fails = true;
  await run(15);
  const failures = new Set();
  for (let second = 0; second < 60; second++) {
    failures.add(await run(1).then(() => archive.failure));
  }
  const latest = checkpoint()?.until.replace(".000", "");
  t.strictSame([...failures], [`503; the last restorable time is ${latest}`]);
  t.equal(archive.window?.latest, latest);
  await run(1, "secondary");
  t.match(archive, { failure: /^$/, lacksBackup: false, window: undefined });
});

t.test("a storage error replaces an earlier cause, and a later cause does not replace it", async (t) => {
  const { archive, run, world } = start(t);
  await run(10);
  const causes = [];
  for (const isDown of [true, false, true]) {
    Object.assign(world, { isDown, fails: true });
    await run(20);
    causes.push(archive.failure.split(";")[0]);
  }
  t.strictSame(causes, ["no answer", "503", "503"]);
});

t.test("a shutdown during the last upload does not upload the same bytes again", async (t) => {
  const folder = t.testdir({ "binlog.000001": Buffer.from(BINLOG_MAGIC_NUMBER) });
  const { archive, clock, run, uploads, world } = start(t, folder);
  await run(10);
  world.hasExited = true;
  await clock.advance(10_000);
  pollTask(archive, { archiveRole: undefined, cluster: HISTORY }, clock);
  await archive.close();
  const chunks = uploads.flatMap((key) => /\d{12}-\d{12}$/.exec(key) ?? []);
  t.strictSame(chunks, ["000000000000-000000000004"]);
});

t.test("the storage is marked as closed while the spec names another one, or none", async (t) => {
  const { objects, run, world } = start(t);
  const steps: [string, object | undefined, "primary" | "secondary", boolean][] = [
    ["unchanged", { archive: archiveIn("old") }, "primary", false],
    ["an invalid spec", undefined, "primary", false],
    ["moved", { archive: archiveIn("new") }, "primary", true],
    ["an invalid spec after the move", undefined, "primary", true],
    ["moved back, but not archiving yet", { archive: archiveIn("old") }, "secondary", true],
    ["moved back", { archive: archiveIn("old") }, "primary", false],
    ["turned off", {}, "secondary", true],
  ];
  for (const [name, spec, role, isClosed] of steps) {
    world.spec = spec;
    await run(15, role);
    t.equal(objects.has("c/archive-closed"), isClosed, name);
  }
});

t.test("a storage that cannot be marked as closed is reported, and tried again", async (t) => {
  const { archive, objects, run, world } = start(t);
  await run(10);
  Object.assign(world, { fails: true, spec: {} });
  await run(2);
  t.match(archive.failure, /cannot be marked as closed.*use until\.time .*\(503\)/);
  world.fails = false;
  await run(20);
  t.strictSame([objects.has("c/archive-closed"), archive.failure], [true, ""]);
});

t.test("a primary archives nothing unless its GTID numbering is right", async (t) => {
  const { archive, checkpoint, run, uploads, world } = start(t);
  world.local = { member: { members: [] }, server: "up", drift: { isNumberingUnchecked: true } };
  await run(45);
  t.match(archive.failure, /awaits its GTID check/);
  world.local = { member: { members: [] }, server: "up", data: { isMisnumbered: true } };
  await run(10);
  t.match(archive.failure, /assigns other GTIDs than its peers.*Switch over/);
  t.strictSame(uploads, []);
  world.local = { member: { members: [] }, server: "up" };
  await run(15);
  t.strictSame([checkpoint()?.gtids, archive.failure], [world.executed, ""]);
});

t.test("a standby's checkpoint has its source's time, also after an agent's restart", async (t) => {
  const { checkpoint, run, world } = start(t);
  const samples = [3, 5, 7].map((n) => ({
    at: n,
    executed: `${UUID}:1-${n}`,
    time: `2020-01-0${n}T00:00:00Z`,
  }));
  for (const known of [samples, []]) {
    world.sourceAppliedUntil = deriveAppliedUntil(known, world.executed);
    await run(20);
    t.equal(checkpoint()?.completeUntil, "2020-01-05T00:00:00.000Z");
  }
});
