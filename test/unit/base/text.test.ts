import t from "tap";
import { decodeText } from "../../../src/base/text.ts";

t.test("decodeText() reads UTF-8 and UTF-16, with or without a byte order mark", async (t) => {
  const text = "[mysqld]\r\nmax_connections = 5 # für";
  const utf16 = Buffer.from(text, "utf16le");
  const swapped = Buffer.from(utf16).swap16();
  const files: Record<string, Uint8Array> = {
    "UTF-8": Buffer.from(text),
    "UTF-8 with a mark": Buffer.from(`\uFEFF${text}`),
    "UTF-16": utf16,
    "UTF-16 with a mark": Buffer.concat([Buffer.from([0xff, 0xfe]), utf16]),
    "UTF-16, the other way round": swapped,
    "the same with a mark": Buffer.concat([Buffer.from([0xfe, 0xff]), swapped]),
  };
  for (const [name, bytes] of Object.entries(files)) t.equal(decodeText(bytes), text, name);
  t.equal(decodeText(Buffer.from(text, "latin1")), text.replace("ü", "\uFFFD"), "a code page");
  t.equal(decodeText(new Uint8Array()), "");
});
