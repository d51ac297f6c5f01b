import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { gzipSync, zstdCompressSync } from "node:zlib";
import t from "tap";
import { openDumpFile } from "../../../../../src/mysql/dump/source/file.ts";
import { renderFolderScript } from "../../../../../src/mysql/dump/source/folder.ts";
import { Chance } from "../../../../model/random.ts";

const file = join(t.testdir({ inner: {}, "outer.sql": "DO 1;" }), "inner/dump");
const SQL = "DO 'Zoë 🐬';\nDO 2;\n";
/** That text as the files "a" and "__MACOSX/a". */
const ZIP = Buffer.from(
  "UEsDBBQAAAAIAGR9n12B4xCsGAAAABYAAAABAAAAYXPxV1CPyj+8WuHD/Alr1K25XPwVjKy5AFBLAwQUAAAACABk" +
    "fZ9dgeMQrBgAAAAWAAAACgAAAF9fTUFDT1NYL2Fz8VdQj8o/vFrhw/wJa9StuVz8FYysuQBQSwECFAMUAAAACABk" +
    "fZ9dgeMQrBgAAAAWAAAAAQAAAAAAAAAAAAAAgAEAAAAAYVBLAQIUAxQAAAAIAGR9n12B4xCsGAAAABYAAAAKAAAA" +
    "AAAAAAAAAACAATcAAABfX01BQ09TWC9hUEsFBgAAAAACAAIAZwAAAHcAAAAAAA==",
  "base64",
);

async function readStatements(content: Buffer | string): Promise<string> {
  writeFileSync(file, content);
  const dump = await openDumpFile(file);
  const items = (await Readable.from(dump.read(() => {})).toArray().finally(dump.close)).flat();
  const text = items.map((item) => item.kind === "statement" ? `${item.sql.text};\n` : "").join("");
  return Buffer.from(text, "latin1").toString();
}

t.test("compression and encoding are recognised by content", async (t) => {
  const utf16 = (text: string): Buffer => Buffer.from(text, "utf16le");
  const halves = [SQL.slice(0, 3), SQL.slice(3)];
  const skippableFrame = Buffer.from("502a4d1802000000abcd", "hex");
  const rows: [string, Buffer | string][] = [
    ["plain", SQL],
    ["zip", ZIP],
    ["BOM", `\ufeff${SQL}`],
    ["UTF-16LE", utf16(`\ufeff${SQL}`)],
    ["UTF-16LE without a BOM", utf16(SQL)],
    ["UTF-16BE", utf16(`\ufeff${SQL}`).swap16()],
    ["gzip of UTF-16", gzipSync(utf16(`\ufeff${SQL}`))],
    ["two gzip members", Buffer.concat(halves.map((half) => gzipSync(half)))],
    ["zstd frames", Buffer.concat([skippableFrame, ...halves.map((h) => zstdCompressSync(h))])],
  ];
  for (const [name, content] of rows) t.equal(await readStatements(content), SQL, name);
});

t.test("an unusable file is refused", async (t) => {
  const tar = Buffer.alloc(1024);
  tar.write("dump.sql");
  tar.write("ustar", 257);
  const rows: [string, Buffer, RegExp][] = [
    ["cut gzip", gzipSync(SQL).subarray(0, -4), /truncated or damaged/],
    ["cut zstd", zstdCompressSync(SQL).subarray(0, -1), /truncated/],
    ["text after zstd", Buffer.concat([zstdCompressSync(SQL), Buffer.from(SQL)]), /damaged/],
    ["cut UTF-16", Buffer.from(SQL, "utf16le").subarray(0, -1), /truncated or damaged/],
    ["cut zip", ZIP.subarray(0, -9), /truncated/],
    [
      "two files",
      Buffer.from(ZIP.toString("latin1").replaceAll("MACOSX", "folder"), "latin1"),
      /has 2 files.*unzip -p/,
    ],
    ["xz", Buffer.from("fd377a585a00", "hex"), /xz -dc FILE \| kubectl mysql import CLUSTER -/],
    ["a script outside the folder", Buffer.from("source ../outer.sql"), /finds no/],
    ["a script that includes itself", Buffer.from("source dump"), /nested/],
    ["tar.gz", gzipSync(tar), /tar -xOf/],
  ];
  for (const [name, content, message] of rows) {
    await t.rejects(readStatements(content), { message }, name);
  }
  await t.rejects(openDumpFile(`${file}.missing`), { message: /cannot be read/ });
  t.throws(() => renderFolderScript(["@.json"]), { message: /MySQL Shell.*util load-dump/ });
  t.throws(() => renderFolderScript(["metadata.partial"]), { message: /not finished/ });
  t.throws(() => renderFolderScript(["a.sql"]), { message: /cat FOLDER/ });
});

t.test("a zip archive with a changed byte gives the right text or an error", async (t) => {
  const outcomes = new Set();
  for (let at = 4; at < ZIP.length; at++) {
    const damaged = Buffer.from(ZIP);
    damaged[at]! ^= 1 + new Chance(at).below(255);
    outcomes.add(await readStatements(damaged).catch((error) => error.code));
  }
  t.strictSame([...outcomes].sort(), [SQL, "DUMP"]);
});
