// The disk observer detects a full, stalled, failing or recovered disk without blocking on it.

import { setImmediate as turn } from "node:timers/promises";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import { diskProblemWaitAction } from "../../../../src/agent/decide/disk.ts";
import {
  createDiskIo,
  DISK_WRITE_TIMEOUT_MS,
  type DiskIo,
  DiskObserver,
  MIN_FREE_BYTES,
} from "../../../../src/agent/observe/disk.ts";
import { FakeClock } from "../../base/fake-clock.ts";

/** An observer of a fake disk. `later` advances the clock and polls. */
function observed() {
  const clock = new FakeClock();
  const disk: { free: number; lacksInodes?: boolean; write: () => Promise<void> } = {
    free: MIN_FREE_BYTES,
    write: () => Promise.resolve(),
  };
  const ports: DiskIo = {
    freeBytes: () => Promise.resolve(disk.free),
    lacksInodes: () => Promise.resolve(disk.lacksInodes === true),
    write: () => disk.write(),
  };
  const observer = new DiskObserver(ports, clock);
  const later = async (ms: number) => {
    await clock.advance(ms);
    observer.poll();
    await turn();
    return observer.poll();
  };
  return { disk, later, observer };
}

t.test("a writable disk with free space has no problem", async (t) => {
  const { later } = observed();
  t.equal(await later(0), undefined);
  t.equal(await later(5_000), undefined);
});

t.test("a disk is full from when free space drops below the minimum until it recovers", async (t) => {
  const { disk, later } = observed();
  await later(0);
  disk.free = MIN_FREE_BYTES - 1;
  const full = await later(5_000);
  t.match(full, { type: "full" });
  t.same(await later(5_000), full, "the same problem");
  disk.free = MIN_FREE_BYTES;
  t.equal(await later(5_000), undefined);
});

t.test("a disk is stalled from when a write times out until it returns", async (t) => {
  const { disk, later } = observed();
  let thaw = () => {};
  disk.write = () => new Promise((resolve) => thaw = resolve);
  t.equal(await later(0), undefined);
  t.equal(await later(DISK_WRITE_TIMEOUT_MS - 1), undefined, "not yet");
  const stalled = await later(1);
  t.match(stalled, { type: "stalled" });
  t.equal((await later(1000))?.since, stalled?.since, "since it began");
  thaw();
  await turn();
  t.equal(await later(0), undefined);
});

t.test("a failed write is reported with its error", async (t) => {
  const { disk, later } = observed();
  disk.write = () => Promise.reject(new Error("EROFS: read-only file system"));
  const refused = await later(0);
  t.match(refused, { type: "stalled", detail: /EROFS/ });
  t.same(await later(5_000), refused, "since it was first seen");
  disk.write = () => Promise.resolve();
  t.equal(await later(5_000), undefined);
});

t.test("createDiskIo() measures and writes to a real directory", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "volume-"));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const ports = createDiskIo(folder);
  t.ok(await ports.freeBytes() > MIN_FREE_BYTES);
  t.equal(await ports.lacksInodes?.(), false);
  await ports.write();
  await ports.write();
  t.same(readdirSync(folder), ["agent-probe"]);
  await t.rejects(createDiskIo(join(folder, "gone")).write(), { code: "ENOENT" });
});

t.test("a volume without inodes and a read-only volume are named", async (t) => {
  const { disk, later } = observed();
  const describe = async () => {
    const problem = await later(5_000);
    return problem && diskProblemWaitAction(problem);
  };
  disk.lacksInodes = true;
  t.match(await describe(), { reason: "DiskFull", message: /no free inodes/ });
  disk.lacksInodes = false;
  disk.write = () => Promise.reject(Object.assign(new Error("open"), { code: "EROFS" }));
  t.match(await describe(), { reason: "DiskStalled", message: /read-only/ });
  disk.write = () => Promise.resolve();
  t.equal(await describe(), undefined);
});
