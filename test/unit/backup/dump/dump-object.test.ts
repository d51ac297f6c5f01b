import { buffer } from "node:stream/consumers";
import t from "tap";
import { decidePartBytes, packDump, unpackDump } from "../../../../src/backup/dump/dump-object.ts";
import { deriveEncryptionKey } from "../../../../src/base/seal.ts";
import { Chance } from "../../../model/random.ts";

const GIB = 2 ** 30;

t.test("a dump above 156 GiB fits into the 10,000 parts of S3", async (t) => {
  const partsFor = (estimate: number) =>
    Array.from({ length: 10_000 }, (_, at) => decidePartBytes(estimate, at));
  t.equal(decidePartBytes(50 * GIB, 0), 16 * 2 ** 20);
  t.ok(partsFor(0).reduce((a, b) => a + b) > 300 * GIB, "even without an estimate");
  for (const estimate of [200 * GIB, 2000 * GIB]) {
    const equal = partsFor(estimate).filter((size, _, [first]) => size === first);
    t.ok(equal.reduce((a, b) => a + b) >= 2 * estimate, "in equal parts");
  }
});

t.test("an encrypted dump opens whole, and any changed byte is noticed", async (t) => {
  const chance = new Chance(1);
  async function* chunksOf(data: Buffer) {
    for (let at = 0; at < data.length;) {
      yield data.subarray(at, at += 1 + chance.below(data.length / 5));
    }
  }
  const keys = ["a", "b"].map((letter) => deriveEncryptionKey(letter.repeat(32)));
  const open = (data: Buffer) => buffer(unpackDump(chunksOf(data), "a.sql.enc", keys));
  for (const bytes of [1, 2 ** 20, 2 ** 21 + 1]) {
    const text = Buffer.alloc(bytes, "DO 123;");
    const stored = await buffer(packDump(chunksOf(text), keys[1]));
    t.ok(text.equals(await open(stored)));
    await t.rejects(open(stored.subarray(0, -1)), { code: "DUMP" });
    for (let round = 0; round < 15; round++) {
      const damaged = Buffer.from(stored);
      damaged[chance.below(stored.length)]! ^= 1 + chance.below(255);
      await t.rejects(open(damaged), { code: "DUMP" });
    }
  }
});
