// The object store on a local folder.

import { readdirSync, writeFileSync } from "node:fs";
import t from "tap";
import { FolderStore } from "../../../src/objectstore/folder.ts";
import { toUploadBody } from "../../../src/objectstore/object-store.ts";

const signal = new AbortController().signal;

t.test("a folder stores objects, lists only complete ones by key prefix, and deletes them", async (t) => {
  const root = t.testdir({});
  const store = new FolderStore(root);
  const listed = async (prefix: string) => {
    const found: string[] = [];
    for await (const { key, bytes } of store.list(prefix)) found.push(`${key} ${bytes}`);
    return found.sort();
  };
  t.strictSame(await listed("a/"), [], "nothing there yet");
  for (const key of ["a/one-1/x", "a/one-2/y/z", "b/x"]) {
    await store.put(key, toUploadBody(Buffer.from(key)), signal);
  }
  t.equal(String(await store.get("a/one-1/x", signal)), "a/one-1/x");
  await store.put("a/one-1/x", toUploadBody(Buffer.from("new")), signal);
  t.strictSame(await listed("a/one-"), ["a/one-1/x 3", "a/one-2/y/z 11"]);
  t.strictSame(await listed("a/one-1"), ["a/one-1/x 3"]);
  writeFileSync(`${root}/a/half.unfinished`, "");
  t.strictSame(await listed(""), ["a/one-1/x 3", "a/one-2/y/z 11", "b/x 3"]);
  await store.delete("a/one-1/x");
  await store.delete("a/one-1/x");
  t.equal(await store.get("a/one-1/x", signal), undefined);
  await t.rejects(store.get("../secret", signal), { code: "OBJECT_STORE" });
});

t.test("a listing skips keys up to a bound, and a deletion leaves no empty folder", async (t) => {
  const root = t.testdir({ a: { log: { "1": "", "2": "" }, "other": { "1": "" } } });
  const store = new FolderStore(root);
  const keys: string[] = [];
  for await (const { key } of store.list("a/l", signal, "a/log/1")) keys.push(key);
  t.strictSame(keys, ["a/log/2"]);
  await store.delete("a/log/1");
  t.strictSame((await store.folders("a/")).sort(), ["a/log", "a/other"]);
  await store.delete("a/log/2");
  t.strictSame(await store.folders("a/"), ["a/other"]);
  await store.put("a/backup/data/1", toUploadBody(Buffer.from("")), signal);
  await store.delete("a/backup/data/1");
  t.strictSame(await store.folders("a/"), ["a/other"], "nor an empty parent");
  await store.delete("a/other/1");
  t.strictSame(readdirSync(root), [], "but the volume's own folder stays");
});

t.test("a file system error names the remedy", async (t) => {
  const root = t.testdir({ a: "a file" });
  const store = new FolderStore(root);
  await t.rejects(store.put("a/b", toUploadBody(Buffer.from("")), signal), {
    code: "OBJECT_STORE",
    message: /cannot write a\/b on the backup volume: (EEXIST|ENOTDIR); check the volume/,
  });
  t.strictSame(readdirSync(root), ["a"]);
});

t.test("a dump whose name is too long for a file is refused with the cause", async (t) => {
  const store = new FolderStore(t.testdir());
  await t.rejects(
    store.putParts(`main-${"b".repeat(253)}.sql.gz`, [], new AbortController().signal),
    { message: /file name is too long for the volume, so give the Backup a shorter name/ },
  );
});
