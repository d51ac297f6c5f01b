import t from "tap";
import { readUtf8File } from "../../../src/base/text.ts";

t.test("readUtf8File() drops a byte order mark, and names a file that is not UTF-8", async (t) => {
  const text = "user: café\r\n";
  const folder = t.testdir({
    plain: text,
    marked: `\uFEFF${text}`,
    latin1: Buffer.from(text, "latin1"),
    utf16: Buffer.from(`\uFEFF${text}`, "utf16le"),
  });
  for (const name of ["plain", "marked"]) t.equal(await readUtf8File(`${folder}/${name}`), text);
  for (const path of [`${folder}/latin1`, `${folder}/utf16`]) {
    await t.rejects(readUtf8File(path), {
      message: `${path} is not UTF-8: save the file as UTF-8`,
    });
  }
});
