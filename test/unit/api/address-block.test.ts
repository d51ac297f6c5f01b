// Addresses and blocks in the form that Kubernetes accepts.

import { createHash } from "node:crypto";
import { BlockList } from "node:net";
import t from "tap";
import { toCidrBlock } from "../../../src/api/address-block.ts";

t.test("toCidrBlock() normalises addresses and blocks, and leaves invalid input unchanged", async (t) => {
  const rows = {
    "10.1.2.3": "10.1.2.3/32",
    "10.1.2.3/16": "10.1.0.0/16",
    "10.1.255.3/17": "10.1.128.0/17",
    "10.1.2.3/0": "0.0.0.0/0",
    "2001:DB8:0:0::1": "2001:db8::1/128",
    "2001:db8:abcd::1/36": "2001:db8:a000::/36",
    "::1/0": "::/0",
    "::ffff:10.1.2.3/112": "10.1.0.0/16",
    "10.1.2.300/8": "10.1.2.300/8",
    "10.1.2.3/33": "10.1.2.3/33",
    "1::2::3": "1::2::3",
  };
  for (const [text, block] of Object.entries(rows)) t.equal(toCidrBlock(text), block, text);
});

t.test("a block contains its address, and all its addresses give the same block", async (t) => {
  const wrong: string[] = [];
  for (let seed = 0; seed < 500; seed++) {
    const bytes = createHash("sha256").update(`${seed}`).digest();
    const family = seed % 2 === 0 ? "ipv4" : "ipv6";
    const size = family === "ipv4" ? 4 : 16;
    const length = bytes.readUInt8(31) % (size * 8);
    const text = () =>
      family === "ipv4"
        ? bytes.subarray(0, 4).join(".")
        : bytes.toString("hex", 0, 16).replace(/(.{4})(?!$)/g, "$1:");
    const address = text();
    const block = toCidrBlock(`${address}/${length}`);
    const list = new BlockList();
    list.addSubnet(block.split("/")[0] ?? "", length, family);
    // The first bit after the prefix.
    bytes.writeUInt8(bytes.readUInt8(length >> 3) ^ 128 >> length % 8, length >> 3);
    const isRight = list.check(address, family) && toCidrBlock(`${text()}/${length}`) === block &&
      toCidrBlock(block) === block;
    if (!isRight) wrong.push(`${address}/${length}`);
  }
  t.strictSame(wrong, []);
});
