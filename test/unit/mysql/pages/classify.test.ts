// The page check on made-up bytes. test/contract/backup-pages.test.ts has the pages of real servers.

import t from "tap";
import { crc32c, decodeLz4Block } from "../../../../src/mysql/pages/checksums.ts";
import { classifyPage, parseTablespaceHeader } from "../../../../src/mysql/pages/classify.ts";
import { Chance } from "../../../model/random.ts";

const SPACE = {
  id: 7,
  pages: 4,
  pageBytes: 4096,
  isRowCompressed: false,
  isEncrypted: false,
  isHeaderValid: true,
};

t.test("crc32c() gives the published check values", async (t) => {
  t.equal(crc32c(Buffer.from("123456789")), 0xe3069283);
  t.equal(crc32c(Buffer.alloc(32)), 0x8a9136aa);
  t.equal(crc32c(Buffer.alloc(33, 255).subarray(1)), 0x62a8ab43);
});

t.test("decodeLz4Block() repeats an overlapping match, and refuses one before the start", async (t) => {
  const block = (distance: number) => Buffer.of(0x2f, 97, 98, distance, 0, 1, 0x10, 99);
  t.equal(decodeLz4Block(block(2), 100).toString(), `${"ab".repeat(11)}c`);
  t.throws(() => decodeLz4Block(block(3), 100), RangeError);
  t.throws(() => decodeLz4Block(block(2), 22), RangeError);
});

t.test("an encrypted page is unchecked only in an encrypted tablespace", async (t) => {
  const page = Buffer.alloc(4096, "ciphertext");
  page.writeUInt32BE(3, 4);
  page.writeUInt16BE(15, 24);
  page.writeUInt32BE(7, 34);
  const encrypted = { ...SPACE, isEncrypted: true };
  t.equal(classifyPage(page, 3, encrypted), "unchecked");
  t.equal(classifyPage(page, 4, encrypted), "belongs in another place");
  t.equal(classifyPage(page, 3, { ...encrypted, id: 8 }), "belongs in another place");
  t.equal(classifyPage(page, 3, SPACE), "has a wrong checksum");
});

t.test("random bytes are damage, whatever header and page type they have", async (t) => {
  const chance = new Chance(1);
  const verdicts = new Set<string>();
  for (let round = 0; round < 500; round++) {
    const bytes = Buffer.from(Array.from({ length: 4096 }, () => chance.below(256)));
    if (chance.is(0.7)) bytes.writeUInt32BE(14 << 16 | chance.below(3), 24);
    const space = { ...parseTablespaceHeader(bytes, 4096), isEncrypted: false };
    verdicts.add(classifyPage(bytes.subarray(0, space.pageBytes), 1, space));
  }
  t.strictSame([...verdicts], ["has a wrong checksum"]);
});
