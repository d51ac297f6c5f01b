// The backup manifest: chunk layout, encoding with and without encryption, and rejected manifests.

import process from "node:process";
import t from "tap";
import {
  computeChunkLayout,
  decodeManifest,
  deriveBackupTimeWarning,
  encodeManifest,
  type Manifest,
} from "../../../src/backup/manifest.ts";
import {
  compressAndEncrypt,
  decryptAndDecompress,
  deriveEncryptionKey,
} from "../../../src/base/seal.ts";
import { Chance } from "../../model/random.ts";

const manifest: Manifest = {
  format: 1,
  madeBy: "0.1.0",
  cluster: "db/main",
  backup: "nightly",
  instance: "main-1",
  serverVersion: "9.7.4",
  gtidExecuted: "aaaaaaaa-0000-0000-0000-000000000000:1-5",
  copiedAt: "2026-01-02T03:04:00Z",
  completedAt: "2026-01-02T03:04:05Z",
  chunkBytes: 8,
  folders: ["shop"],
  files: [{ path: "shop/customers.ibd", bytes: 9 }],
  chunks: [{ bytes: 1, sha256: "0" }, { bytes: 1, sha256: "1" }],
};
const key = deriveEncryptionKey("a text of more than 32 characters");
const other = deriveEncryptionKey("another text of more than 32 characters");

t.test("computeChunkLayout() assigns each byte of each file to exactly one chunk", async (t) => {
  const seed = Number(process.env["SEED"] ?? 1);
  const chance = new Chance(seed);
  for (let run = 0; run < 300; run++) {
    const files = Array.from({ length: chance.below(8) }, (_, index) => ({
      path: `f${index}`,
      bytes: chance.is(0.3) ? 0 : chance.below(40),
    }));
    const layout = computeChunkLayout({ files, chunkBytes: 1 + chance.below(16) });
    const seen = new Map(files.map(({ path }) => [path, 0]));
    for (let chunk = 0; chunk < layout.count; chunk++) {
      let offset = 0;
      for (const piece of layout.piecesOf(chunk)) {
        const isNext = piece.offset === offset && piece.position === seen.get(piece.path);
        if (!isNext) {
          t.fail(`seed ${seed}, run ${run}: pieces are not contiguous`, { files, piece });
        }
        offset += piece.length;
        seen.set(piece.path, piece.position + piece.length);
      }
      if (offset !== layout.lengthOf(chunk)) t.fail(`seed ${seed}, run ${run}: chunk ${chunk}`);
    }
    const lengths = files.map(({ bytes }) => bytes);
    if ([...seen.values()].join() !== lengths.join()) {
      t.fail(`seed ${seed}, run ${run}: bytes are left over`);
    }
  }
  t.pass("300 lists of files");
});

t.test("a manifest survives a round trip, and an encrypted one needs its key", async (t) => {
  t.strictSame(await decodeManifest(await encodeManifest(manifest)), manifest);
  const sealed = await encodeManifest(manifest, key);
  t.notMatch(sealed.toString(), /customers|db\/main/);
  t.strictSame(await decodeManifest(sealed, key), manifest);
  await t.rejects(decodeManifest(sealed), { message: /name the Secret/ });
  await t.rejects(decodeManifest(sealed, other), { message: /encryptionKeySecret lacks/ });
});

t.test("a manifest with a newer format or a path outside its folder is refused", async (t) => {
  const text = (changes: object) => Buffer.from(JSON.stringify({ ...manifest, ...changes }));
  await t.rejects(decodeManifest(text({ format: 4 })), {
    message: /newer version.*is 4, this operator/,
  });
  const base = { name: "b-1", sha256: "" };
  for (const wrong of [{ format: 2 }, { base }, { format: 2, base: { ...base, name: "../b" } }]) {
    await t.rejects(decodeManifest(text(wrong)), { message: /damaged/ }, JSON.stringify(wrong));
  }
  for (const path of ["../a", "/a", "a/../../b", "a/..", ".", ""]) {
    await t.rejects(decodeManifest(text({ files: [{ path, bytes: 1 }] })), path);
    await t.rejects(decodeManifest(text({ folders: [path] })), path);
  }
  const odd = [
    { path: "we@0020ird/..a.ibd", bytes: 1 },
    { path: "#innodb_redo/#ib_redo1", bytes: 1 },
  ];
  t.strictSame((await decodeManifest(text({ files: odd }))).files, odd);
});

t.test("decryption needs the same name, the same key and undamaged data", async (t) => {
  const data = Buffer.from("text ".repeat(100));
  t.strictSame(
    await decryptAndDecompress(await compressAndEncrypt(data, "a"), "a"),
    data,
    "without a key",
  );
  const sealed = await compressAndEncrypt(data, "a", key);
  t.strictSame(await decryptAndDecompress(sealed, "a", key), data);
  await t.rejects(decryptAndDecompress(sealed, "b", key));
  await t.rejects(decryptAndDecompress(sealed, "a", other));
  const damaged = Buffer.from(sealed);
  damaged[20] = (damaged[20] ?? 0) ^ 1;
  await t.rejects(decryptAndDecompress(damaged, "a", key));
  await t.rejects(decryptAndDecompress(sealed.subarray(0, -1), "a", key));
  t.throws(() => deriveEncryptionKey("short"), {
    message: /has 5 characters but needs at least 32/,
  });
});

t.test("no changed byte of an unencrypted chunk gives other data", async (t) => {
  const data = Buffer.from(Array.from({ length: 200 }, (_, index) => index));
  const sealed = await compressAndEncrypt(data, "a");
  const unnoticed: number[] = [];
  for (const position of sealed.keys()) {
    const changed = Buffer.from(sealed.map((byte, at) => at === position ? byte ^ 1 : byte));
    const opened = await decryptAndDecompress(changed, "a").catch(() => data);
    if (opened.length === data.length && !opened.equals(data)) unnoticed.push(position);
  }
  t.strictSame(unnoticed, []);
});

t.test("the restore of a long copy says up to when its data can reach", async (t) => {
  const warningFor = (completeUntil?: string) =>
    deriveBackupTimeWarning({ ...manifest, completeUntil }).warning;
  t.match(warningFor("2026-01-02T03:02:59Z"), /writes up to 2026-01-02T03:04:00Z/);
  t.equal(warningFor("2026-01-02T03:03:00Z"), undefined);
  t.equal(warningFor(), undefined, "an earlier release's backup reports the end of its copy");
});

t.test("an unreadable manifest is reported as damaged", async (t) => {
  const sealed = JSON.parse(String(await encodeManifest(manifest, key)));
  const changed = JSON.stringify({ ...sealed, sealed: `AAAA${sealed.sealed}` });
  for (const text of ['{"format":1,"made', '{"format":1}', changed]) {
    await t.rejects(decodeManifest(Buffer.from(text), key), {
      message: "its manifest.json is damaged",
    });
  }
});
