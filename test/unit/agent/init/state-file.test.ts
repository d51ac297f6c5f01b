import { mkdirSync, statSync, writeFileSync } from "node:fs";
import t from "tap";
import { z } from "zod";
import { StateFile } from "../../../../src/agent/init/state-file.ts";

const schema = z.object({ count: z.number() });

t.test("a record is read back until it is removed", async (t) => {
  const path = `${t.testdir()}/record`;
  await new StateFile(path, schema, 0o600).write({ count: 2 });
  const file = new StateFile(path, schema);
  t.strictSame([await file.read(), file.readSync()], [{ count: 2 }, { count: 2 }]);
  t.equal(statSync(path).mode & 0o777, 0o600);
  await file.remove();
  t.strictSame([await file.read(), file.readSync()], [undefined, undefined]);
  await t.resolves(file.remove(), "a second removal does no harm");
});

t.test("a damaged record counts as missing", async (t) => {
  const path = `${t.testdir()}/record`;
  const file = new StateFile(path, schema);
  for (const text of ["", '{"count":', '{"count":"2"}', "null", "\0\0\0"]) {
    writeFileSync(path, text);
    t.strictSame(
      [await file.read(), file.readSync()],
      [undefined, undefined],
      JSON.stringify(text),
    );
  }
});

t.test("a file that cannot be read is an error", async (t) => {
  const path = `${t.testdir()}/record`;
  mkdirSync(path);
  await t.rejects(new StateFile(path, schema).read(), { code: "EISDIR" });
  t.throws(() => new StateFile(path, schema).readSync(), { code: "EISDIR" });
});
