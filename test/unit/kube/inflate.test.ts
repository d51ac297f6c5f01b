import { randomBytes } from "node:crypto";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import t from "tap";
import { decompressGzipStream } from "../../../src/kube/inflate.ts";

for (const { size, expected } of [{ size: 100, expected: 2 }, { size: 4_000, expected: 1 }]) {
  t.test(`ten pieces of ${size} bytes that arrive during a pause form one batch`, async (t) => {
    const pieces = Array.from({ length: 11 }, () => randomBytes(size));
    const unsent = [...pieces.map((piece) => gzipSync(piece)), null];
    const body = new Readable({ read() {} });
    body.push(unsent.shift());
    let pauses = 0;
    const sleep = () => {
      pauses++;
      for (const piece of unsent.splice(0)) body.push(piece);
      return Promise.resolve();
    };
    const text = (await buffer(decompressGzipStream(body, sleep))).toString("hex");
    t.equal(text, pieces.map((piece) => piece.toString("hex")).join(""));
    t.equal(pauses, expected, "only a small batch is followed by a pause");
  });
}
