import t from "tap";
import { type ImportFlags, parseImportFlags } from "../../../../src/plugin/dump/import.ts";

t.test("import is strict unless the user says otherwise", async (t) => {
  const rows: ImportFlags[] = [{}, { strict: true }, { "allow-inexact": true }];
  t.strictSame(rows.map((flags) => parseImportFlags(flags).isStrict), [true, true, false]);
});

t.test("import refuses flags that it cannot honour", async (t) => {
  const rows: [ImportFlags, RegExp][] = [
    [{ database: ["a", "b"] }, /only once/],
    [{ database: ["mysql"] }, /--database must name an application's/],
    [{ database: [""] }, /--database must name an application's/],
    [{ rename: ["a=b", "b=c"] }, /both an old and a new/],
    [{ rename: ["a"] }, /OLD=NEW/],
    [{ rename: ["a=SYS"] }, /--rename must name an application's/],
    [{ rename: ["a=c", "b=c"] }, /only once/],
    [{ rename: ["a=b", "a=c"] }, /only once/],
  ];
  for (const [flags, message] of rows) t.throws(() => parseImportFlags(flags), { message });
});
