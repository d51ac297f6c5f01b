// A restore's download is killed at drawn points, or its disk loses power. The next attempt gives the
// same files, and fetches little more than was missing. The disk is a real one, which loses what was
// not synced.

import { spawn } from "node:child_process";
import { once } from "node:events";
import {
  closeSync,
  mkdirSync,
  openSync,
  readFileSync,
  readSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import process from "node:process";
import { createInterface } from "node:readline";
import t from "tap";
import { Disk } from "../../fixtures/disk.ts";
import { computeChunkLayout } from "../../src/backup/manifest.ts";
import { Chance } from "../model/random.ts";
import { safety } from "../safety.ts";
import { BackupFixture, contentOf } from "../unit/backup/backup-fixture.ts";

t.setTimeout(900_000);
const PROGRAM = new URL("./backup-process.ts", import.meta.url).pathname;
const BLOCK_BYTES = 16 << 10;
const ROUNDS = 3;
const TRANSFERS = 2;

/** No block is like another, or like a hole. */
function fileOf(blocks: number, label: string): Buffer {
  const file = Buffer.alloc(blocks * BLOCK_BYTES, label);
  for (let block = 0; block < blocks; block++) file.writeUInt32BE(block, block * BLOCK_BYTES);
  return file;
}

t.test(safety("an interrupted download resumes"), async (t) => {
  const fixture = new BackupFixture(t.testdir());
  const { source } = fixture;
  for (let at = 0; at < 4; at++) writeFileSync(`${source}/large${at}.ibd`, fileOf(7_000, `l${at}`));
  mkdirSync(`${source}/many`);
  for (let at = 0; at < 200; at++) writeFileSync(`${source}/many/${at}.ibd`, fileOf(7, `s${at}`));
  const full = await fixture.store("full");
  const fullContent = contentOf(source);
  const layout = computeChunkLayout(full.manifest);
  const disk = new Disk(1_500);
  t.teardown(() => disk.destroy());
  const volume = `${disk.path}/volume`;

  /** Returns how many chunks the attempt has requested. It calls `stop` after `limit` of them. */
  const attempt = async (path: string, limit = Infinity, stop = () => {}): Promise<number> => {
    const options = {
      ...fixture.access,
      path,
      volumeDirectory: volume,
      until: "",
      transfers: TRANSFERS,
    };
    const text = JSON.stringify({ ...options, printsReads: true });
    const child = spawn(process.execPath, [PROGRAM, "restore", text], {
      stdio: ["ignore", "pipe", limit === Infinity ? "inherit" : "ignore"],
    });
    const closed = once(child, "close");
    let requested = 0;
    for await (const line of createInterface(child.stdout)) {
      if (!line.includes("/data/") || ++requested !== limit) continue;
      stop();
      child.kill("SIGKILL");
    }
    const [code] = await closed;
    t.equal(code === 0, limit === Infinity, `exit code ${code} after ${requested} chunks`);
    return requested;
  };
  const countMissingChunks = (): number => {
    const isMissing = (number: number): boolean =>
      [...layout.piecesOf(number)].some(({ length, path, position }) => {
        const [wanted, found] = [source, `${volume}/data.restoring`].map((directory) => {
          const part = Buffer.alloc(length);
          const file = openSync(`${directory}/${path}`, "r");
          readSync(file, part, 0, length, position);
          closeSync(file);
          return part;
        });
        return !wanted!.equals(found!);
      });
    return [...full.manifest.chunks.keys()].filter(isMissing).length;
  };
  const chance = new Chance(4);
  const faults = { "a kill": () => {}, "a power failure": () => disk.losePower() };

  for (const [name, fault] of Object.entries(faults)) {
    await t.test(`a full backup after ${name}`, async (t) => {
      for (let round = 0; round < ROUNDS; round++) {
        rmSync(volume, { recursive: true, force: true });
        // Up to TRANSFERS chunks are written but not yet recorded, so 20 or more must remain.
        await attempt(full.folder, 1 + chance.below(layout.count - 25), fault);
        disk.remount();
        const missing = countMissingChunks();
        const fetched = await attempt(full.folder);
        t.ok(missing <= fetched && fetched <= 1.1 * missing, `${fetched} chunks for ${missing}`);
        t.strictSame(contentOf(`${volume}/data.restored`), fullContent);
      }
    });
  }

  const changed = readFileSync(`${source}/large1.ibd`);
  for (let at = 0; at < changed.length; at += 50 * BLOCK_BYTES) changed.write("changed", at + 9);
  writeFileSync(`${source}/large1.ibd`, changed.subarray(0, 6_000 * BLOCK_BYTES));
  writeFileSync(`${source}/added.ibd`, fileOf(900, "added"));
  const differential = await fixture.store("differential", full);
  const steps = layout.count + differential.manifest.chunks.length;

  for (const [name, fault] of Object.entries(faults)) {
    await t.test(`a differential after ${name} in each of several attempts`, async (t) => {
      rmSync(volume, { recursive: true, force: true });
      let fetched = 0;
      let stops = 0;
      for (; fetched < steps - 50; stops++) {
        fetched += await attempt(differential.folder, 10 + chance.below(25), fault);
        disk.remount();
      }
      fetched += await attempt(differential.folder);
      t.ok(
        fetched <= steps + stops * TRANSFERS,
        `${fetched} chunks for ${steps} in ${stops + 1} attempts`,
      );
      t.strictSame(contentOf(`${volume}/data.restored`), contentOf(source));
    });
  }
});
